# Bash completion of coordctl. Installed as bash-completion/completions/coordctl, or:
#
#   source tools/coordctl/completion.bash
#
# `coordctl __complete` finds the candidates. Anybody can name a node, so neither the command line
# nor a candidate passes through eval or compgen -W.

# Splits the line $1 into `words` without quoting; COMP_WORDS is also split at = and :. Sets
# `quote` to the open quotation mark. Readline replaces only $2, and `kept` characters precede it.
_coordctl_split() {
    local i c word='' begun=''
    for ((i = 0; i < ${#1}; i++)); do
        c=${1:i:1}
        if [[ $c == "$quote" ]]; then
            quote=''
        elif [[ $c == \\ && (-z $quote || ($quote == \" && ${1:i+1:1} == [\\\"\$\`])) ]]; then
            i=$((i + 1))
            word+=${1:i:1}
        elif [[ -z $quote && $c == [\'\"] ]]; then
            quote=$c begun=yes
        elif [[ -z $quote && $c == [[:space:]] ]]; then
            [[ -z $word$begun ]] || words+=("${word/#\~\//"$HOME"/}")
            word='' begun=''
        else
            word+=$c
        fi
        ((i >= ${#1} - ${#2})) || kept=${#word}
    done
    words+=("$word")
}

_coordctl() {
    local IFS=' ' words=() quote='' kept=0 found word c
    local line=${COMP_LINE-${COMP_WORDS[*]}}
    _coordctl_split "${line:0:${COMP_POINT-${#line}}}" "${2-${COMP_WORDS[COMP_CWORD]}}"
    mapfile -t found < <("${words[0]}" __complete "${words[@]:1}" 2>/dev/null)
    COMPREPLY=()
    [[ ${found[0]-} != files ]] || compopt -o default 2>/dev/null
    for word in "${found[@]:1}"; do
        if [[ $word == */ ]]; then
            compopt -o nospace 2>/dev/null
            # The second Tab on a node with children adds the slash.
            [[ ${#found[@]} == 3 && $word == "${words[-1]}/" ]] || continue
            COMPREPLY=()
        fi
        word=${word:kept}
        case $quote in
        \') word=${word//\'/"'\\''"} ;;
        \")
            for c in \\ \" \$ \`; do word=${word//"$c"/"\\$c"}; done
            word=${word//!/'"\!"'}
            ;;
        *) [[ -z $word ]] || printf -v word %q "$word" ;;
        esac
        # Readline closes the quotation unless the word ends with the mark.
        [[ $word != *"$quote" ]] || word+=$quote
        COMPREPLY+=("$word")
    done
}

complete -F _coordctl coordctl
