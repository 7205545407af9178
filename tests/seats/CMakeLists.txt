coord_test(test_model SOURCES model.c model_cell.c LIBS coord_seat coord_replica)
