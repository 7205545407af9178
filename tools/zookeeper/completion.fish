# Fish completion of coord-zookeeper. The commands and options come from its help.

function __coord_zookeeper_complete
    set -l before (commandline -opc)
    if test (count $before) = 1
        $before[1] help | string replace -rf '^coord-zookeeper ([a-z]+).*' '$1'
    else
        $before[1] help $before[2] | string replace -rf -- '^    (--[a-z-]+).*' '$1'
    end
end

complete -c coord-zookeeper -f -n __fish_use_subcommand
complete -c coord-zookeeper -a '(__coord_zookeeper_complete)'
