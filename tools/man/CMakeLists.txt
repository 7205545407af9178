# The man pages come from the programs' own --help, so the build must be able to run them.
if(CMAKE_CROSSCOMPILING OR COORD_SANITIZE)
    return()
endif()
set(pages ${PROJECT_BINARY_DIR}/man/man1)
add_custom_command(OUTPUT ${pages}/coordctl.1
    COMMAND ${CMAKE_COMMAND} -E rm -rf ${pages}
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/generate $<TARGET_FILE_DIR:coordctl> ${pages}
    DEPENDS coordctl coordd generate page.awk
    VERBATIM)
add_custom_target(coord_man ALL DEPENDS ${pages}/coordctl.1)
install(DIRECTORY ${pages} DESTINATION ${CMAKE_INSTALL_MANDIR} OPTIONAL)
