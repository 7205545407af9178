coord_test(test_durable LIBS coord_files)
target_link_options(files-test_durable PRIVATE -Wl,--wrap=fsync)
coord_test(test_text_file LIBS coord_files)
