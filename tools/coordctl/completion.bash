# Bash completion of coordctl. Installed as bash-completion/completions/coordctl, or:
#
#   source tools/coordctl/completion.bash
#
# Commands and options are what coordctl's own help says. Paths are asked of the cell, if
# COORD_ENDPOINTS is set, for a second at most.

_coordctl_commands() {
    coordctl --help 2>/dev/null | sed -n '/^Commands:/,/^$/s/^  \([a-z-]*\( [a-z]\{1,\}\)\{0,1\}\)  .*/\1/p'
}

_coordctl_options() { # of the command in $@
    coordctl "$@" --help 2>/dev/null | grep -oE '^ +(-[a-zA-Z], )?--[a-z-]+' | grep -oE -- '--?[a-zA-Z-]+'
}

# Into COMPREPLY, as they are typed: anybody can make nodes, and what stands in their names is
# never looked at by the shell (as compgen -W would).
_coordctl_paths() { # that begin with $1, which is as typed
    local typed name
    # shellcheck disable=SC2162 # removes one level of backslashes
    IFS= read typed <<<"$1"
    local folder=${typed%/*}
    [ -n "${COORD_ENDPOINTS-}" ] || return
    while IFS= read -r name; do
        [[ $folder/$name != "$typed"* ]] || COMPREPLY+=("$(printf %q "$folder/$name")")
    done < <(coordctl --deadline 1s ls -o raw "${folder:-/}" 2>/dev/null)
}

_coordctl() {
    local current=${COMP_WORDS[COMP_CWORD]} command='' second='' commands word i
    commands=$(_coordctl_commands)
    for ((i = 1; i < COMP_CWORD; i++)); do
        word=${COMP_WORDS[i]}
        if [ -z "$command" ] && cut -d ' ' -f 1 <<<"$commands" | grep -qxF -- "$word"; then
            command=$word
        elif [ -n "$command" ] && grep -qxF "$command $word" <<<"$commands"; then
            second=$word
        fi
    done
    COMPREPLY=()
    if [ -z "$command" ] && [[ $current != -* ]]; then
        mapfile -t COMPREPLY < <(compgen -W "$(cut -d ' ' -f 1 <<<"$commands")" -- "$current" | sort -u)
    elif [ -z "$second" ] && grep -q "^$command " <<<"$commands" && [[ $current != -* ]]; then
        mapfile -t COMPREPLY < <(compgen -W "$(sed -n "s/^$command //p" <<<"$commands")" -- "$current")
    elif [[ $current == -* ]]; then
        # shellcheck disable=SC2086 # a command may be two words, or none
        mapfile -t COMPREPLY < <(compgen -W "$(_coordctl_options $command $second)" -- "$current")
    elif [[ $current == /* && $command != backup && $command != cert ]]; then
        _coordctl_paths "$current"
    else
        compopt -o filenames 2>/dev/null # readline quotes the file names
        mapfile -t COMPREPLY < <(compgen -f -- "$current")
    fi
}

complete -F _coordctl coordctl
