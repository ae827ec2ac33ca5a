#!/usr/bin/env bash
# Runs one test for ctest, with its output in LOG. A sanitizer's report fails it, from whichever process it comes.
#
#   one.sh LOG SECONDS "TOOL..." COMMAND...
log=$1 seconds=$2 tools=$3
shift 3
mkdir -p "$(dirname "$log")"
rm -f "$log".sanitizer.*
exec >"$log" 2>&1 </dev/null
for tool in $tools; do
    command -v "$tool" >/dev/null || { echo "skipped: $tool is not installed"; exit 77; }
done

# Daemons have no terminal, and a test may expect them to fail: so reports go to files.
export ASAN_OPTIONS=detect_leaks=1:strict_string_checks=1:detect_stack_use_after_return=1:${ASAN_OPTIONS:-}
export UBSAN_OPTIONS=print_stacktrace=1:${UBSAN_OPTIONS:-}
export LSAN_OPTIONS="suppressions='$PWD/tests/leaks.supp':print_suppressions=0"
for options in ASAN_OPTIONS UBSAN_OPTIONS TSAN_OPTIONS; do
    export "$options=${!options:-}:log_path='$log.sanitizer'"
done

timeout --foreground --kill-after 60 "$seconds" "$@"
status=$?
[ $status -ne 124 ] || echo "FAILED: still running after $seconds s"
if compgen -G "$log.sanitizer.*" >/dev/null; then
    cat "$log".sanitizer.*
    status=1
fi
exit $status
