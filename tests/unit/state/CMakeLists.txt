add_library(coord_state_lab STATIC lab.c lab_command.c lab_past.c script.c)
target_link_libraries(coord_state_lab PUBLIC coord_state PkgConfig::CUNIT PRIVATE coord_flags)

foreach(module
        answer apply cases changes check compare damaged epoch force history keep leader ledger line load lock node pages parts past past_model path read scan seen
        quota reports revocations semaphore sequencer session shared shares table text transaction transient write_set zookeeper)
    coord_test(test_state_${module} LIBS coord_state_lab)
endforeach()
coord_test(test_state_neighbours LIBS coord_state_lab)
coord_test(test_state_stored LIBS coord_state_lab)
coord_test(test_acl LIBS coord_state_lab)
coord_test(test_window_edge LIBS coord_state_lab)
coord_test(test_narrow LIBS coord_state)

# The states of the releases: see hashes/recorded.txt.
add_library(coord_state_log STATIC hashes/commands.c hashes/entry.c hashes/log.c)
target_link_libraries(coord_state_log PUBLIC coord_state_lab PRIVATE coord_flags)
coord_test(test_state_hashes LIBS coord_state_log)
target_compile_definitions(state-test_state_hashes PRIVATE RECORDED_FILE="${CMAKE_CURRENT_SOURCE_DIR}/hashes/recorded.txt")
add_executable(state-log hashes/write_log.c)
add_executable(state-replay hashes/replay.c)
foreach(program state-log state-replay)
    target_link_libraries(${program} PRIVATE coord_state_log coord_flags)
    set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
endforeach()
