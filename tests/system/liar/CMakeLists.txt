# coordd with a replica that lies. It is never installed.
add_executable(coordd-liar agreement.c clients.c inputs.c liar.c main.c states.c twin.c)
target_link_libraries(coordd-liar PRIVATE coord_flags coord_main coord_byzantine coord_proto)
set_target_properties(coordd-liar PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
coord_carry_grpc(coordd-liar)

add_executable(contend contend.c)
target_link_libraries(contend PRIVATE coord_flags coord Threads::Threads)
set_target_properties(contend PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)

add_executable(observe observe.c)
target_link_libraries(observe PRIVATE coord_flags coord)
set_target_properties(observe PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
