# What clients did and were told, and the checkers that judge it.
add_library(coord_history STATIC
    access.c
    beliefs.c
    facts.c
    format.c
    history.c
    judge.c
    kept.c
    leaders.c
    locks.c
    once.c
    parse.c
    replay.c
    rights.c
    search.c
    search_lock.c
    search_memo.c
    search_node.c
    search_paths.c
    search_writers.c
    times.c
    watches.c
    words.c)
target_link_libraries(coord_history PRIVATE coord_flags PUBLIC coord_base)

# Judges histories in files; not installed.
add_executable(coord-history main.c)
target_link_libraries(coord-history PRIVATE coord_history coord_flags)

coord_test(test_format LIBS coord_history)
foreach(module access kept leaders nodes locks watches)
    coord_test(test_${module} SOURCES lab.c LIBS coord_history)
endforeach()
