add_library(coord_bft_script STATIC script.c)
target_link_libraries(coord_bft_script PUBLIC coord_sim_byzantine coord_runner PRIVATE coord_flags)

foreach(module agreement choice codec evidence inputs recovery views)
    coord_test(test_${module} LIBS coord_bft_script)
endforeach()

add_library(coord_bft_caller STATIC caller.c)
target_link_libraries(coord_bft_caller PUBLIC coord_sim_solo coord_runner PRIVATE coord_flags)

foreach(module links timers work)
    coord_test(test_${module} LIBS coord_bft_caller)
endforeach()

foreach(module giving_up network overload reconfiguration transfers upgrade)
    coord_test(test_${module} LIBS coord_sim_machines)
endforeach()

coord_test(test_slowness LIBS coord_sim_byzantine)

# tests/e2e/byzantine has the tests with real servers.
coord_test(test_keys LIBS coord_byzantine)
coord_test(test_gate LIBS coord_byzantine coord_proto)
