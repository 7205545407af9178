# What coordd and coord-zookeeper share: settings, listening sockets, TLS files, the metrics page
# and exit codes. It needs neither gRPC nor SQLite, and loads libmicrohttpd only when it is used.
add_library(coord_daemon STATIC
    address.c exit_codes.c http.c listen.c page.c tls_files.c tls_names.c usage.c)
target_include_directories(coord_daemon SYSTEM PRIVATE ${MICROHTTPD_INCLUDE_DIRS})
target_link_libraries(coord_daemon
    PUBLIC coord_os coord_settings_syntax PkgConfig::OPENSSL
    PRIVATE coord_flags Threads::Threads ${CMAKE_DL_LIBS})

# coordctl links this part too, and loads OpenSSL only when it is used.
add_library(coord_settings_syntax STATIC settings.c settings_line.c tls_members.c)
target_include_directories(coord_settings_syntax SYSTEM PUBLIC ${OPENSSL_INCLUDE_DIRS})
target_link_libraries(coord_settings_syntax PUBLIC coord_os coord_files PRIVATE coord_flags)
