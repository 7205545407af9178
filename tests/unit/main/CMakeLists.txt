coord_test(test_turns LIBS coord_main)
