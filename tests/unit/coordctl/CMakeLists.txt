foreach(module agreement arguments cron data event_run findings flight output render roster signals standing txn_script units verdict)
    coord_test(test_${module} LIBS coordctl_parts)
endforeach()
coord_test(test_shell LIBS coordctl_parts)
coord_test(test_progress LIBS coord_progress)
coord_test(test_silent_cell LIBS coordctl_parts)
target_link_options(coordctl-test_silent_cell PRIVATE -Wl,--wrap=cell_need_holding_session
    -Wl,--wrap=cell_refused_with -Wl,--wrap=coord_stat_get_async)
coord_test(test_step_down LIBS coordctl_parts)
target_link_options(coordctl-test_step_down PRIVATE -Wl,--wrap=signals_now_ms
    -Wl,--wrap=cell_need_client -Wl,--wrap=coord_step_down -Wl,--wrap=coord_status_get
    -Wl,--wrap=coord_status_free)
coord_test(test_mirror LIBS coordctl_parts)
target_link_options(coordctl-test_mirror PRIVATE -Wl,--wrap=coord_stat_get_async -Wl,--wrap=walk_run
    -Wl,--wrap=coord_history -Wl,--wrap=coord_history_page_free)
coord_test(test_left_out LIBS coordctl_parts)
target_link_options(coordctl-test_left_out PRIVATE -Wl,--wrap=fetch_may_serve -Wl,--wrap=walk_run)

# A helper of tests/e2e/schedulers/test_cron_year.py.
add_executable(cron-calls cron_calls.c)
target_link_libraries(cron-calls PRIVATE coord_flags coordctl_parts)
set_target_properties(cron-calls PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
