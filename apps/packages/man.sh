#!/bin/sh
# The manual page of a program on standard output, made from what the program itself says: man.sh PROGRAM "WHAT IT IS"
set -eu
program=$1 what=$2
name=$(basename "$program")

escaped() { sed -e 's/\\/\\e/g' -e 's/-/\\-/g' -e "s/^\\([.']\\)/\\\\\&\\1/"; }

printf '.TH %s 1 "" "%s" "User Commands"\n.SH NAME\n' "$(echo "$name" | tr a-z A-Z)" "$("$program" --version)"
printf '%s \\- %s\n.SH SYNOPSIS\n.nf\n' "$name" "$what"
"$program" --help | escaped
printf '.fi\n'
if [ "$name" = dfs ]; then
    echo '.SH COMMANDS'
    "$program" --help | sed -n 's/^  \([a-z]*\) .*/\1/p' | while read -r command; do
        printf '.SS %s\n.nf\n' "$command"
        "$program" "$command" --help | escaped
        "$program" "$command" --help | sed -n 's/^  \([a-z][a-z-]*\) .*/\1/p' | while read -r subcommand; do
            echo
            "$program" "$command" "$subcommand" --help | escaped
        done
        printf '.fi\n'
    done
elif [ "$name" != mount.dfs ] && [ "$name" != dfs-control ]; then
    printf '.SH CONFIGURATION\n.nf\n'
    "$program" --help-config | escaped
    printf '.fi\n'
fi
