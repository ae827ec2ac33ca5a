#!/bin/sh
# Runs a compiler command through ccache. ci/build makes it the compiler's launcher.
#
# An old precompiled header is removed first. ccache would hash it in place of the headers that it is rebuilt from, and
# could return the result of another edit.
previous=
for word; do
    [ "$previous" = -o ] && case $word in *.gch | *.pch) rm -f "$word" ;; esac
    previous=$word
done
CCACHE_SLOPPINESS=pch_defines,time_macros exec ccache "$@"
