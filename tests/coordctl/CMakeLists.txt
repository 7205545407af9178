foreach(module agreement arguments event_run output render roster standing txn_script units)
    coord_test(test_${module} LIBS coordctl_parts)
endforeach()
coord_test(test_progress LIBS coord_progress)
