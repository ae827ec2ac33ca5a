#!/bin/sh
# usage: man.sh PROGRAM SECTION "WHAT IT IS"
# Prints the manual page of a program: its own help, and then the sections in man/NAME.man.
set -eu
program=$1 section=$2 what=$3
name=$(basename "$program")
here=$(dirname "$0")

format() { awk "$@" -f "$here/man.awk"; }

# The words after the program's name, or a command, in its help.
listed() { "$program" "$@" --help | sed -n -e "s/^  $name /  /" -e 's/^  \([a-z][a-z-]*\).*/\1/p'; }

describe() {
    echo ".SS $name $*"
    "$program" "$@" --help | format
}

printf '.TH %s %s "" "%s" "dfs manual"\n' "$(echo "$name" | tr '[:lower:]' '[:upper:]')" "$section" \
    "$("$program" --version | cut -d' ' -f1,2)"
printf '.nh\n.ad l\n.SH NAME\n%s \\- %s\n' "$name" "$what"
"$program" --help | format -v sections=1
case $name in
dfs | dfs-sim)
    echo '.SH COMMANDS'
    for command in $(listed); do
        describe "$command"
        [ "$name" != dfs ] || for subcommand in $(listed "$command"); do describe "$command" "$subcommand"; done
    done
    ;;
dfs-auth) describe user ;;
esac
if "$program" --help | grep -q -- --help-config; then
    echo '.SH CONFIGURATION'
    "$program" --help-config | format -v keys=1
fi
cat "$here/man/$name.man"
