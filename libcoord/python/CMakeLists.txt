# The Python package, ready to import from build/<preset>/python. Its extension contains the
# library, and works with every CPython from 3.11 on. Without cffi there is no target.
find_program(COORD_PYTHON python3 HINTS /usr/bin DOC "A Python with cffi and Python.h")
execute_process(
    COMMAND ${COORD_PYTHON} -c "import cffi, sysconfig, tomllib; print(sysconfig.get_path('include'))"
    OUTPUT_VARIABLE python_include OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
if(COORD_SANITIZE OR NOT EXISTS "${python_include}/Python.h")
    message(STATUS "No Python package: it needs python3-cffi, python3-dev and no sanitizer")
    return()
endif()

set(site ${PROJECT_BINARY_DIR}/python)
set(assemble ${PROJECT_SOURCE_DIR}/tools/wheel/wheels.py)
file(GLOB sources CONFIGURE_DEPENDS coord/*.py coord/*.pyi coord/py.typed)
file(GLOB headers ../include/coord/*.h ../src/ops/fetch.h ../src/ops/folder.h ../src/session/fetch_rule.h mailbox.h)
add_custom_command(OUTPUT native.stamp BYPRODUCTS native.c
    COMMAND ${COORD_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/generate.py native.c
    COMMAND ${COORD_PYTHON} -B ${assemble} ${site}
    COMMAND ${CMAKE_COMMAND} -E touch native.stamp
    DEPENDS generate.py ${assemble} ${sources} ${headers} ${PROJECT_SOURCE_DIR}/pyproject.toml
    VERBATIM)

add_library(coord_mailbox OBJECT letter.c mailbox.c)
set_target_properties(coord_mailbox PROPERTIES POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden)
target_link_libraries(coord_mailbox PRIVATE coord coord_flags)

add_library(coord_python MODULE ${CMAKE_CURRENT_BINARY_DIR}/native.c native.stamp)
set_target_properties(coord_python PROPERTIES
    PREFIX "" OUTPUT_NAME _native SUFFIX .abi3.so LIBRARY_OUTPUT_DIRECTORY ${site}/coord)
target_include_directories(coord_python SYSTEM PRIVATE ${python_include})
target_include_directories(coord_python PRIVATE . ${PROJECT_SOURCE_DIR})
target_link_libraries(coord_python PRIVATE coord_mailbox coord)
target_link_options(coord_python PRIVATE ${COORD_PLAIN_LINK})
# Another libcoord in the process stays separate.
target_link_options(coord_python PRIVATE -Wl,--exclude-libs,ALL -Wl,-z,relro,-z,now,-z,nodelete)
# The library looks for the witness beside itself.
add_dependencies(coord_python coord-witness)
add_custom_command(TARGET coord_python POST_BUILD
    COMMAND ${CMAKE_COMMAND} -E copy $<TARGET_FILE:coord-witness> ${site}/coord/ VERBATIM)

install(DIRECTORY ${site}/ DESTINATION lib/python3/dist-packages USE_SOURCE_PERMISSIONS
    COMPONENT python EXCLUDE_FROM_ALL PATTERN __pycache__ EXCLUDE)
