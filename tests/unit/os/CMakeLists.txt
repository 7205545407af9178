coord_test(test_log LIBS coord_os)
coord_test(test_relay LIBS coord_os)
coord_test(test_memory LIBS coord_os)
coord_test(test_cpu_wait LIBS coord_os)
