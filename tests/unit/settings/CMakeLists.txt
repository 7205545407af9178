coord_test(test_settings LIBS coord_settings)
coord_test(test_config LIBS coord_settings)
