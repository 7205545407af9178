# Bash completion of coord-zookeeper. The commands and options come from its help.

_coord_zookeeper() {
    local typed=${COMP_WORDS[COMP_CWORD]} pattern='s/^    \(--[a-z-]*\).*/\1/p' command=${COMP_WORDS[1]}
    if ((COMP_CWORD == 1)); then
        pattern='s/^coord-zookeeper \([a-z]*\).*/\1/p' command=help
    elif [[ $typed != -* ]]; then
        return
    fi
    mapfile -t COMPREPLY < <(compgen -W "$("$1" help "$command" | sed -n "$pattern")" -- "$typed")
}

complete -o default -F _coord_zookeeper coord-zookeeper
