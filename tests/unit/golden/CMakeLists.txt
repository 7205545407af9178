# What replicas say to each other in a few scenarios, compared with what is kept in *.trace.
coord_test(test_golden SOURCES scenarios.c trace.c words.c LIBS coord_replica_bench)
target_compile_definitions(golden-test_golden PRIVATE GOLDEN_FOLDER="${CMAKE_CURRENT_SOURCE_DIR}")
