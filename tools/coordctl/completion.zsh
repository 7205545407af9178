#compdef coordctl
# Zsh completion of coordctl. Installed as zsh/site-functions/_coordctl, or after compinit:
#
#   source tools/coordctl/completion.zsh
#
# `coordctl __complete` finds the candidates, and compadd quotes them.

_coordctl() {
    local -a found parents before=("${(@Q)words[1,CURRENT-1]}")
    local typed=$compstate[quote]$PREFIX$compstate[quote]
    before=("${(@)before/#\~\//$HOME/}")
    found=("${(@f)$("$before[1]" __complete "${(@)before[2,-1]}" "${(Q)typed}" 2>/dev/null)}")
    if [[ $found[1] == files ]]; then
        compset -P 1 '--*='
        _files
        return
    fi
    shift found
    parents=(${${(M)found:#*/}%/})
    found=(${found:#*/})
    compadd -q -S / -a parents
    compadd -- ${found:|parents}
    ((compstate[nmatches] > 0))
}

if [[ $funcstack[1] == _coordctl ]]; then
    _coordctl "$@"
else
    compdef _coordctl coordctl
fi
