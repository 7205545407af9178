# The web console. It is a program of its own, so that coordctl does not load an HTTP library.
set(files index.html style.css icon.svg dom.js api.js charts.js views.js writes.js app.js)
set(arrays "")
set(rows "")
foreach(file IN LISTS files)
    coord_embed(page/${file} bytes)
    string(MAKE_C_IDENTIFIER ${file} name)
    string(APPEND arrays "static const unsigned char ${name}[] = {${bytes}};\n")
    string(APPEND rows "{\"${file}\", ${name}, sizeof(${name})},\n")
endforeach()
file(CONFIGURE OUTPUT page.c @ONLY CONTENT
    "#include \"tools/console/page.h\"\n@arrays@const struct page_file page_files[] = {\n@rows@{0}};\n")

add_executable(coord-console api.c elections.c http.c main.c past.c
    ${CMAKE_CURRENT_BINARY_DIR}/page.c)
target_link_libraries(coord-console PRIVATE coord_web coord_flags)
target_link_options(coord-console PRIVATE ${COORD_PLAIN_LINK})
install(TARGETS coord-console RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
