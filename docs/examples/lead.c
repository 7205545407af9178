/* `lead PATH VALUE` leads whenever it can, through every outage, until it gets TERM or INT. */
#define _GNU_SOURCE 1
#include <coord/coord.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

static coord_keeper *keeper;

static void on_signal(int number)
{
    (void)number;
    coord_keeper_stop(keeper);
}

static coord_error work(void *context, coord_lock *lock)
{
    const char *name = (const char *)context;
    coord_write_options fenced = COORD_WRITE_OPTIONS_INIT;
    fenced.flags = COORD_CREATE | COORD_PARENTS;
    fenced.if_sequencer = coord_lock_sequencer(lock); /* the cell refuses a former leader */
    while (coord_lock_sleep(lock, 200) == COORD_OK) {
        coord_error e = coord_set(coord_lock_session(lock), "/demo/state", name, strlen(name),
                                  &fenced, 5000, NULL);
        if (e != COORD_OK)
            return e;
        dprintf(1, "%s leads as %s\n", name, coord_lock_sequencer(lock));
    }
    return COORD_OK;
}

int main(int argc, char **argv)
{
    if (argc != 3) {
        fprintf(stderr, "usage: lead PATH VALUE\n");
        return 2;
    }
    if (coord_keeper_connect(NULL, NULL, NULL, &keeper) != COORD_OK) {
        fprintf(stderr, "lead: %s\n", coord_error_detail());
        return 1;
    }
    signal(SIGTERM, on_signal);
    signal(SIGINT, on_signal);

    coord_error e = coord_lead(keeper, argv[1], argv[2], strlen(argv[2]), NULL, work, argv[2]);
    bool has_failed = e != COORD_OK && e != COORD_ERR_CANCELLED; /* neither done nor stopped */
    if (has_failed)
        fprintf(stderr, "lead: %s\n", coord_error_detail());

    signal(SIGTERM, SIG_IGN); /* the handler must not see a closed keeper */
    signal(SIGINT, SIG_IGN);
    coord_keeper_close(keeper, 5000);
    return has_failed ? 1 : 0;
}
