# tests/e2e/byzantine has the tests with real servers.
coord_test(test_keys LIBS coord_byzantine)
coord_test(test_gate LIBS coord_byzantine coord_proto)
