coord_test(test_address LIBS coord_net)
coord_test(test_listen LIBS coord_net)
coord_test(test_window_updates LIBS coord_net)
coord_test(test_tls_chain LIBS coord_net)
