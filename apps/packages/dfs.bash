# Completion of dfs for bash. Commands and options come from --help, so they are always those of the installed program; paths come from the cluster, if it
# answers within two seconds.
_dfs() {
    local word=${COMP_WORDS[COMP_CWORD]} command=${COMP_WORDS[1]} subcommand='' subcommands=''
    COMPREPLY=()
    [ "$COMP_CWORD" -gt 1 ] && subcommands=$(dfs "$command" --help 2>/dev/null | sed -n 's/^  \([a-z][a-z-]*\) .*/\1/p')
    if [ "$COMP_CWORD" -eq 1 ]; then
        COMPREPLY=($(compgen -W "$(dfs --help 2>/dev/null | sed -n 's/^  \([a-z]*\) .*/\1/p')" -- "$word"))
    elif [[ $word == -* ]]; then
        [ "$COMP_CWORD" -gt 2 ] && [ -n "$subcommands" ] && subcommand=${COMP_WORDS[2]}
        COMPREPLY=($(compgen -W "$(dfs "$command" $subcommand --help 2>/dev/null | grep -o -- '--[a-z0-9-]*' | sort -u)" -- "$word"))
    elif [ "$command" = config ] && [ "$COMP_CWORD" -eq 3 ]; then
        COMPREPLY=($(compgen -W "$(timeout 2 dfs config list 2>/dev/null | grep -o '^[a-z_]*')" -- "$word"))
    elif [ "$COMP_CWORD" -eq 2 ] && [ -n "$subcommands" ]; then
        COMPREPLY=($(compgen -W "$subcommands" -- "$word"))
        [ "${#COMPREPLY[@]}" -gt 0 ] || [ "$command" != replication ] || _dfs_paths "$word"
    elif [[ " replication du df quota ls stat get cp trash snapshot mkdir rmdir mv ln rm restore versions touch chmod chown set fsck explain " == *" $command "* ]]; then
        _dfs_paths "$word"
    fi
}

# What begins with the word: a folder is offered with its '/', and its content then.
_dfs_paths() {
    local word=$1 above='' path
    # bash passes the word as it was typed. zsh and fish have removed its quotes already.
    if [ "${BASH_SOURCE[0]}" != "$0" ]; then
        case $word in
        \'*) word=${word//\'/} ;;
        \"*) word=${word//\"/} ;;
        *) IFS= read word <<<"$word" ;; # removes the backslashes
        esac
    fi
    [[ $word == */* ]] && above=${word%/*}/
    while IFS= read -r path; do
        [[ $path == "$word"* ]] && COMPREPLY+=("$path")
    done < <(timeout 2 dfs ls -- "$above" 2>/dev/null)
    if [ "${#COMPREPLY[@]}" -gt 0 ]; then
        compopt -o filenames -o nospace 2>/dev/null # bash puts quotes around what needs them
    fi
}
complete -o default -F _dfs dfs

# zsh and fish run this file with the words up to the cursor, and get one completion in each line.
if [ "${BASH_SOURCE[0]}" = "$0" ]; then
    COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
    _dfs
    [ "${#COMPREPLY[@]}" -gt 0 ] && printf '%s\n' "${COMPREPLY[@]}"
fi
