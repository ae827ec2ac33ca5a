# The completion for bash finds the words.
set -l script (status dirname)/../../bash-completion/completions/dfs

function __dfs_complete --inherit-variable script
    set -l word (commandline -ct | string unescape)
    bash $script (commandline -opc) "$word"; or __fish_complete_path "$word"
end

complete -c dfs -f -a '(__dfs_complete)'
