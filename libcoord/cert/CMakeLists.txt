# Makes and reads certificates, for coordctl, `coordd dev` and tests. It loads libcrypto on first use.
add_library(coord_cert STATIC
    byzantine/members.c byzantine/request.c byzantine/users.c
    crypto.c file.c issue.c read.c revoke.c store.c)
target_include_directories(coord_cert SYSTEM PRIVATE ${OPENSSL_INCLUDE_DIRS})
target_link_libraries(coord_cert PRIVATE coord_files coord_flags Threads::Threads ${CMAKE_DL_LIBS})
