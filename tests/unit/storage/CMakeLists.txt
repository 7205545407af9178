add_library(coord_storage_fixture STATIC fixture.c state_fixture.c)
target_link_libraries(coord_storage_fixture PRIVATE coord_flags coord_faults
    PUBLIC coord_storage coord_runner)

foreach(module checkpoint checkpoint_damage checkpoint_faults checkpoint_order
        disk_errors joined_writes reload reserve second_process store
        store_faults store_floor store_items store_log store_damage store_repair torn_sector wal_scan)
    coord_test(test_${module} LIBS coord_storage_fixture coord_faults)
endforeach()
foreach(module checkpoint store)
    coord_test(test_${module}_powercut SOURCES power_child.c LIBS coord_storage_fixture coord_faults)
endforeach()
coord_test(test_checkpoint_lives SOURCES harsh_disk.c LIBS coord_storage_fixture coord_faults)
coord_test(test_page_cache SOURCES harsh_disk.c LIBS coord_storage_fixture coord_faults)
coord_test(test_store_lives SOURCES harsh_disk.c log_model.c LIBS coord_storage_fixture coord_faults)
coord_test(test_store_record SOURCES harsh_disk.c LIBS coord_storage_fixture coord_faults)
coord_test(test_store_length LIBS coord_storage_fixture coord_faults)
coord_test(test_store_repair_powercut SOURCES directory_cut.c LIBS coord_storage_fixture coord_faults)
coord_test(test_set_aside_powercut SOURCES directory_cut.c LIBS coord_storage_fixture)

add_executable(bench-checkpoint bench_checkpoint.c)
target_link_libraries(bench-checkpoint PRIVATE coord_flags coord_storage)
set_target_properties(bench-checkpoint PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
