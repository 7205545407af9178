/* Adds one line to a file, and nobody else does so at the same time. */
#include <coord/coord.h>
#include <stdio.h>

int main(int argc, char **argv)
{
    coord_keeper *keeper = NULL;
    coord_lock *lock;
    if (argc != 4) {
        fprintf(stderr, "usage: lock ENDPOINTS FILE LINE\n");
        return 2;
    }
    if (coord_keeper_connect(argv[1], NULL, NULL, &keeper) != COORD_OK ||
        coord_keeper_lock(keeper, "/demo/lock", NULL, 30000, &lock) != COORD_OK) {
        fprintf(stderr, "no lock: %s\n", coord_error_detail());
        coord_keeper_close(keeper, 5000);
        return 1;
    }
    printf("we hold %s, for %lld ms at least\n", coord_lock_sequencer(lock),
           (long long)coord_lock_safe_ms(lock));

    FILE *file = fopen(argv[2], "a");
    bool done = file != NULL && coord_lock_safe_ms(lock) > 0 && fprintf(file, "%s\n", argv[3]) > 0;
    if (file != NULL && fclose(file) != 0)
        done = false;
    if (!done)
        fprintf(stderr, "%s: nothing was added\n", argv[2]);
    coord_unlock(lock, 5000);
    coord_keeper_close(keeper, 5000);
    return done ? 0 : 1;
}
