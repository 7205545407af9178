coord_test(test_model SOURCES model.c model_cell.c LIBS coord_seat coord_replica)
coord_test(test_epochs SOURCES epoch_model.c LIBS coord_seat)
coord_test(test_asking LIBS coord_seats)
coord_test(test_founder LIBS coord_seat)
