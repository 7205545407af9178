coord_test(test_backup LIBS coord_admin)
coord_test(test_dev LIBS coord_admin)
coord_test(test_epoch_powercut SOURCES ../storage/directory_cut.c ../storage/fixture.c
    LIBS coord_admin coord_faults)
