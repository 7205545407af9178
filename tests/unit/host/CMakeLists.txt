# What of a running cell can be tested without processes; tests/e2e has the rest.
coord_test(test_audit LIBS coord_host)
coord_test(test_vitals LIBS coord_host)
coord_test(test_watchdog LIBS coord_host)
# These bring a store, a network and a replica of their own.
coord_test(test_journal LIBS coord_host)
coord_test(test_saver LIBS coord_host)
coord_test(test_load LIBS coord_host)
coord_test(test_driver LIBS coord_host)
