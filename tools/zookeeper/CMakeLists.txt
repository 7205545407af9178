# coord-zookeeper: the relay for ZooKeeper's clients, and the commands that make its trees.
add_executable(coord-zookeeper
    auth.c cell.c connection.c door.c import.c init.c leader.c main.c monitor.c options.c
    passwords.c sasl/acceptor.c sasl/login.c security.c serve.c socket.c source.c
    survey.c uplink.c words.c)
target_link_libraries(coord-zookeeper PRIVATE
    coord coord_daemon coord_progress coord_flags PkgConfig::SASL)
target_link_options(coord-zookeeper PRIVATE ${COORD_PLAIN_LINK})
install(TARGETS coord-zookeeper RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(FILES coord-zookeeper.service DESTINATION lib/systemd/system)
install(FILES completion.bash RENAME coord-zookeeper
    DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
install(FILES completion.zsh RENAME _coord-zookeeper
    DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions)
install(FILES completion.fish RENAME coord-zookeeper.fish
    DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
