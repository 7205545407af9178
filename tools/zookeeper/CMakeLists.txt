# coord-zookeeper: the relay for ZooKeeper's clients, and the commands that make its trees.
add_executable(coord-zookeeper
    auth.c cell.c connection.c listener.c import.c init.c leader.c main.c monitor.c options.c
    passwords.c security.c serve.c socket.c source.c
    survey.c uplink.c words.c)
target_link_libraries(coord-zookeeper PRIVATE
    coord coord_daemon coord_progress coord_flags)

set(COORD_SASL AUTO CACHE STRING "SASL and Kerberos in the ZooKeeper relay: ON, OFF, or AUTO if found")
if(COORD_SASL)
    pkg_check_modules(SASL IMPORTED_TARGET libsasl2>=2.1.26 krb5 krb5-gssapi)
endif()
if(COORD_SASL AND SASL_FOUND)
    target_sources(coord-zookeeper PRIVATE sasl/acceptor.c sasl/login.c)
    target_link_libraries(coord-zookeeper PRIVATE PkgConfig::SASL)
elseif(COORD_SASL AND NOT COORD_SASL STREQUAL "AUTO")
    message(FATAL_ERROR "COORD_SASL needs the headers of Cyrus SASL and MIT Kerberos")
else()
    message(STATUS "coord-zookeeper is built without SASL and Kerberos")
    target_sources(coord-zookeeper PRIVATE sasl/absent.c)
endif()

target_link_options(coord-zookeeper PRIVATE ${COORD_PLAIN_LINK})
install(TARGETS coord-zookeeper RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(FILES coord-zookeeper.service DESTINATION lib/systemd/system)
install(FILES completion.bash RENAME coord-zookeeper
    DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
install(FILES completion.zsh RENAME _coord-zookeeper
    DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions)
install(FILES completion.fish RENAME coord-zookeeper.fish
    DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
