#compdef dfs
# The completion for bash finds the words.
local script=${functions_source[_dfs]:h}/../../bash-completion/completions/dfs
local -a found=(${(f)"$(bash $script "${(@Q)words[1,CURRENT]}")"})

(($#found)) || { _files; return }
compadd -S '' -- ${(M)found:#*/}
compadd -- ${found:#*/}
