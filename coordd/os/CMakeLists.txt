# What the server takes from the operating system: clocks, threads, randomness, memory and output.
add_library(coord_os STATIC
    clock.c cpu_wait.c log.c memory.c notify.c pending_io.c random.c relay.c say.c
    scope.c skew.c text.c thread.c worker.c)
target_link_libraries(coord_os
    PUBLIC coord_base coord_contract
    PRIVATE coord_clock coord_flags Threads::Threads)
