add_library(coord_session_bench STATIC bench.c fake_cell.c)
target_link_libraries(coord_session_bench PUBLIC coord_session PRIVATE coord_flags)

foreach(module
        session session_alone session_cache session_call session_force session_hold session_limits session_links
        session_leader_watch session_members session_patience session_paused session_proxied session_random session_retract
        session_silence session_watch)
    coord_test(test_${module} LIBS coord_session_bench)
endforeach()

coord_test(test_standby LIBS coord_session)
coord_test(test_reader LIBS coord_session)
coord_test(test_fetch_rule LIBS coord_session)
coord_test(test_hedges LIBS coord_session)
coord_test(test_lifecycle LIBS coord_session)
coord_test(test_once LIBS coord_session)
coord_test(test_jury LIBS coord_session)
coord_test(test_agreed_status LIBS coord_session)

foreach(module address lease_clock sequencer turn)
    coord_test(test_${module} LIBS coord)
endforeach()
target_link_options(libcoord-test_lease_clock PRIVATE -Wl,--wrap=clock_gettime)
coord_test(test_transport SOURCES mock_peer.c LIBS coord)
target_link_options(libcoord-test_transport PRIVATE
    -Wl,--wrap=lease_clock_ns,--wrap=timerfd_settime,--wrap=getaddrinfo,--wrap=freeaddrinfo)

# Against real servers; the folder of the server comes later than this one in a
# build, so its program is named by path.
add_library(coord_test_cell STATIC cell.c clients.c future.c)
target_compile_definitions(coord_test_cell PUBLIC
    COORDD="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/coordd")
target_link_libraries(coord_test_cell PUBLIC coord PRIVATE coord_flags coord_runner)
foreach(module adopt arguments arguments_more async cached campaign cell cells conn defaults detail election engine failover
        backup force fork letting_go memory open search show stale step_down suspend txn watch watch_slow
        closing command denied every_form forms keeper loan ordering past pauses process read_stream recipes registry tasks)
    coord_test(test_${module} LIBS coord_test_cell)
    add_dependencies(libcoord-test_${module} coordd)
endforeach()
target_sources(libcoord-test_election PRIVATE leaders.c)
target_link_options(libcoord-test_recipes PRIVATE -Wl,--wrap=op_create,--wrap=session_step)
target_sources(libcoord-test_campaign PRIVATE leaders.c)
target_link_options(libcoord-test_campaign PRIVATE -Wl,--wrap=lock_acquire -Wl,--wrap=session_step
    -Wl,--wrap=call_until_safe -Wl,--wrap=call_watch)
target_link_options(libcoord-test_keeper PRIVATE -Wl,--wrap=lock_acquire,--wrap=keeper_borrow)
target_link_options(libcoord-test_backup PRIVATE -Wl,--wrap=call_ask_one)
target_link_options(libcoord-test_step_down PRIVATE -Wl,--wrap=call_ask_one -Wl,--wrap=call_reply)
target_link_options(libcoord-test_watch_slow PRIVATE -Wl,--wrap=dispatch_await -Wl,--wrap=call_watch)
target_link_options(libcoord-test_suspend PRIVATE -Wl,--wrap=call_until_safe)
target_link_options(libcoord-test_denied PRIVATE -Wl,--wrap=connect,--wrap=call_answered)
target_compile_definitions(libcoord-test_denied PRIVATE
    COORDCTL="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/coordctl")
add_dependencies(libcoord-test_denied coordctl)
target_link_options(libcoord-test_adopt PRIVATE -Wl,--wrap=call_read)
target_compile_definitions(libcoord-test_fork PRIVATE
    COORD_MAP="${PROJECT_SOURCE_DIR}/libcoord/libcoord.map")
target_link_options(libcoord-test_letting_go PRIVATE -Wl,--wrap=call_begin_release)
target_link_options(libcoord-test_loan PRIVATE
    -Wl,--wrap=wire_await,--wrap=epoll_wait,--wrap=channel_await,--wrap=dispatch_event)
# Its allocations are counted, and fail.
target_link_options(libcoord-test_memory PRIVATE
    -Wl,--wrap=malloc -Wl,--wrap=calloc -Wl,--wrap=realloc)

# Real cells that lose their leader again and again: with sanitizers the others will do.
foreach(module election failover)
    set_property(TEST libcoord/test_${module} APPEND PROPERTY LABELS many)
endforeach()
# The tests of faults in tests/e2e/library build these two with each sanitizer.
add_executable(service-example EXCLUDE_FROM_ALL ${PROJECT_SOURCE_DIR}/docs/examples/service.c)
target_link_libraries(service-example PRIVATE coord coord_flags)
add_executable(keeper-user EXCLUDE_FROM_ALL ../../e2e/library/keeper_user.c)
target_link_libraries(keeper-user PRIVATE coord coord_flags)
coord_test(test_h2_refusals LIBS coord)
coord_test(test_h2_turns LIBS coord)
coord_test(test_h2_transfers LIBS coord)
coord_test(test_session_over LIBS coord_session_bench)
coord_test(test_session_transfers LIBS coord_session_bench)
