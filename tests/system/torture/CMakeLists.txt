# What tests/system/torture/run starts beside the servers.
add_executable(torture-wires wires.c)
target_link_libraries(torture-wires PRIVATE coord_flags)

add_executable(torture-probe probe.c)
target_link_libraries(torture-probe PRIVATE coord_flags coord Threads::Threads)

add_executable(torture-client client.c worker.c registers.c locks.c watches.c)
target_link_libraries(torture-client PRIVATE coord_flags coord_history coord Threads::Threads)

set_target_properties(torture-wires torture-probe torture-client PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
