add_executable(lock-unlock lock_unlock.c)
target_link_libraries(lock-unlock PRIVATE coord_flags coord)
set_target_properties(lock-unlock PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)

# The load of tests/bench/limits.
add_executable(crowd crowd.c)
target_link_libraries(crowd PRIVATE coord_flags coord Threads::Threads)
set_target_properties(crowd PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)

# The fleet of tests/bench/lines. LD_LIBRARY_PATH can give it the library of an earlier release.
add_executable(watching-holders watching_holders.c)
target_link_libraries(watching-holders PRIVATE coord_flags coord_shared Threads::Threads)
set_target_properties(watching-holders PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)

# The fleet of tests/bench/followers, with the same choice of a library.
add_executable(copies copies.c)
target_link_libraries(copies PRIVATE coord_flags coord_shared Threads::Threads)
set_target_properties(copies PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
