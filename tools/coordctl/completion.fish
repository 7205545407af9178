# Fish completion of coordctl. Installed as fish/vendor_completions.d/coordctl.fish, or:
#
#   source tools/coordctl/completion.fish
#
# `coordctl __complete` finds the candidates, and fish quotes them.

function __coordctl_complete
    set -l before (commandline -opc | string replace -r '^~/' "$HOME/")
    set -l typed (commandline -ct | string unescape)
    set -l found ($before[1] __complete $before[2..] "$typed" 2>/dev/null)
    if test "$found[1]" = files
        set -l option (string match -r -- '^--[^=]*=' "$typed")
        set -l start (string replace -r -- '^--[^=]*=' '' "$typed")
        string join \n -- "$option"(__fish_complete_path "$start")
    else
        string join \n -- $found[2..]
    end
end

complete -c coordctl -f -a '(__coordctl_complete)'
