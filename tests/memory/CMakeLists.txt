coord_test(test_model SOURCES model.c LIBS coord_seat coord_replica)
