# Completion of dfs for bash. Commands and options come from --help, so they are always those of the installed program; paths come from the cluster, if it
# answers within two seconds.
_dfs() {
    local word=${COMP_WORDS[COMP_CWORD]} command=${COMP_WORDS[1]}
    COMPREPLY=()
    if [ "$COMP_CWORD" -eq 1 ]; then
        COMPREPLY=($(compgen -W "$(dfs --help 2>/dev/null | sed -n 's/^  \([a-z]*\) .*/\1/p')" -- "$word"))
    elif [[ $word == -* ]]; then
        COMPREPLY=($(compgen -W "$(dfs "$command" --help 2>/dev/null | grep -o -- '--[a-z-]*' | sort -u)" -- "$word"))
    elif [ "$command" = meta ] && [ "$COMP_CWORD" -eq 2 ]; then
        COMPREPLY=($(compgen -W "backup restore leader" -- "$word"))
    elif [ "$command" = config ] && [ "$COMP_CWORD" -eq 2 ]; then
        COMPREPLY=($(compgen -W "list get set unset" -- "$word"))
    elif [ "$command" = config ] && [ "$COMP_CWORD" -eq 3 ]; then
        COMPREPLY=($(compgen -W "$(timeout 2 dfs config list 2>/dev/null | grep -o '^[a-z_]*')" -- "$word"))
    elif [ "$command" = control ] && [ "$COMP_CWORD" -eq 2 ]; then
        COMPREPLY=($(compgen -W "token join list remove recover" -- "$word"))
    elif [ "$command" = cluster ] && [ "$COMP_CWORD" -eq 2 ]; then
        COMPREPLY=($(compgen -W "init token secret metadata auth backup verify restore scenario" -- "$word"))
    elif [ "$command" = local ] && [ "$COMP_CWORD" -eq 2 ]; then
        COMPREPLY=($(compgen -W "up down status" -- "$word"))
    elif [ "$command" = features ]; then
        COMPREPLY=($(compgen -W enable -- "$word"))
    elif [ "$command" = quota ] && [ "$COMP_CWORD" -eq 2 ]; then
        COMPREPLY=($(compgen -W "list set unset" -- "$word"))
    elif [ "$command" = replication ] && [ "$COMP_CWORD" -eq 2 ]; then
        COMPREPLY=($(compgen -W "set raise" -- "$word"))
        [ "${#COMPREPLY[@]}" -gt 0 ] || _dfs_paths "$word"
    elif [[ " replication du quota ls stat get mkdir rmdir mv ln rm restore versions touch chmod chown set fsck explain " == *" $command "* ]]; then
        _dfs_paths "$word"
    fi
}

# What begins with the word: a folder is offered with its '/', and its content then.
_dfs_paths() {
    local word=$1 above='' path
    [[ $word == */* ]] && above=${word%/*}/
    while IFS= read -r path; do
        [[ $path == "$word"* ]] && COMPREPLY+=("$path")
    done < <(timeout 2 dfs ls -- "$above" 2>/dev/null)
    if [ "${#COMPREPLY[@]}" -gt 0 ]; then
        compopt -o filenames -o nospace 2>/dev/null # bash puts quotes around what needs them
    fi
}
complete -o default -F _dfs dfs
