/* `lead PATH VALUE` leads whenever it can, through every outage, until it gets SIGTERM. */
#define _GNU_SOURCE 1
#include <coord/coord.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

static coord_keeper *keeper;

static void on_term(int number __attribute__((unused)))
{
    coord_keeper_stop(keeper);
}

static coord_error work(void *name, coord_lock *lock)
{
    while (coord_lock_sleep(lock, 200) == COORD_OK) /* each step must take less than 2 s */
        dprintf(1, "%s leads as %s\n", (char *)name, coord_lock_sequencer(lock));
    return COORD_OK;
}

int main(int argc, char **argv)
{
    coord_error e = argc == 3 ? coord_keeper_connect(NULL, NULL, NULL, &keeper) : COORD_ERR_INVALID;
    if (e == COORD_OK && signal(SIGTERM, on_term) != SIG_ERR)
        e = coord_lead(keeper, argv[1], argv[2], strlen(argv[2]), NULL, work, argv[2]);
    if (e != COORD_ERR_CANCELLED)
        fprintf(stderr, "%s\n", argc == 3 ? coord_error_detail() : "usage: lead PATH VALUE");
    signal(SIGTERM, SIG_IGN);
    coord_keeper_close(keeper, 5000);
    return e != COORD_ERR_CANCELLED;
}
