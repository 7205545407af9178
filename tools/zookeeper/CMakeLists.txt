# coord-zookeeper: the relay for ZooKeeper's clients, and the commands that make its trees.
#
# It shares these files with the server. Their libraries would bring gRPC and SQLite along.
set(shared
    host/exit_codes.c metrics/http.c metrics/page.c metrics/usage.c net/address.c net/listen.c
    net/tls_files.c net/tls_names.c settings/settings.c settings/settings_line.c)
list(TRANSFORM shared PREPEND ${PROJECT_SOURCE_DIR}/coordd/)

add_executable(coord-zookeeper
    auth.c cell.c connection.c door.c import.c init.c leader.c main.c monitor.c options.c
    security.c serve.c socket.c source.c survey.c uplink.c words.c ${shared})
target_include_directories(coord-zookeeper SYSTEM PRIVATE ${MICROHTTPD_INCLUDE_DIRS})
target_link_libraries(coord-zookeeper PRIVATE
    coord coord_os coord_encoding coord_progress coord_flags PkgConfig::OPENSSL ${CMAKE_DL_LIBS})
target_link_options(coord-zookeeper PRIVATE ${COORD_PLAIN_LINK})
install(TARGETS coord-zookeeper RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(FILES coord-zookeeper.service DESTINATION lib/systemd/system)
install(FILES completion.bash RENAME coord-zookeeper
    DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
install(FILES completion.zsh RENAME _coord-zookeeper
    DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions)
install(FILES completion.fish RENAME coord-zookeeper.fish
    DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
