#compdef coord-zookeeper
# Zsh completion of coord-zookeeper. The commands and options come from its help.

if ((CURRENT == 2)); then
    compadd -- $($words[1] help | sed -n 's/^coord-zookeeper \([a-z]*\).*/\1/p')
elif [[ $PREFIX == -* ]]; then
    compadd -- $($words[1] help $words[2] | sed -n 's/^    \(--[a-z-]*\).*/\1/p')
else
    _files
fi
