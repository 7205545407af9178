coord_test(test_text_file LIBS coord_files)
