/* A cron job on many hosts: each host starts `cron SLOT CMD...`, and one of them runs CMD.
 * SLOT names the run, such as the date. If CMD fails or its host dies, a waiting host takes over.
 */
#include <coord/coord.h>
#include <stdio.h>
#include <string.h>

enum { DEADLINE_MS = 30000 };

static int failed(const char *what)
{
    fprintf(stderr, "cron: %s: %s\n", what, coord_error_detail());
    return 1;
}

/* The node's content is the last slot that succeeded. */
static int run_once(coord_node *node, coord_lock *lock, const char *slot, char **argv)
{
    void *last;
    size_t length;
    if (coord_node_get(node, DEADLINE_MS, &last, &length, NULL) != COORD_OK)
        return failed("cannot read the last slot");
    bool done = strcmp(last, slot) >= 0;
    coord_free(last);
    if (done)
        return 0;

    coord_command *command = NULL;
    coord_command_end end;
    coord_error e = coord_command_start(lock, argv, NULL, &command);
    if (e == COORD_OK)
        e = coord_command_wait(command, COORD_FOREVER, &end);
    coord_command_close(command);
    if (e != COORD_OK)
        return failed(argv[0]);
    if (end.cause != COORD_COMMAND_EXITED) {
        fprintf(stderr, "cron: the lock was lost\n");
        return 76;
    }
    if (end.start_error != 0)
        fprintf(stderr, "cron: %s: %s\n", argv[0], strerror(end.start_error));
    if (end.code != 0)
        return end.code;

    coord_write_options fenced = COORD_WRITE_OPTIONS_INIT;
    fenced.if_sequencer = coord_lock_sequencer(lock);
    if (coord_node_set(node, slot, strlen(slot), &fenced, DEADLINE_MS, NULL) != COORD_OK)
        return failed("cannot record the slot");
    return 0;
}

int main(int argc, char **argv)
{
    coord_guardian_main(argc, argv);
    if (argc < 3) {
        fprintf(stderr, "usage: cron SLOT CMD [ARG...]; later slots must sort higher\n");
        return 2;
    }
    coord_client *client = NULL;
    coord_session *session = NULL;
    coord_node *node = NULL;
    coord_lock *lock = NULL;
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    options.lets_go_late = true; /* a revoked lock passes on only when CMD is dead */
    int code;
    if (coord_client_open(NULL, NULL, &client) != COORD_OK ||
        coord_session_open(client, &options, &session) != COORD_OK ||
        coord_open(session, "/demo/cron", COORD_CREATE | COORD_PARENTS, DEADLINE_MS, &node) !=
            COORD_OK ||
        coord_lock_acquire(node, COORD_FOREVER, &lock) != COORD_OK)
        code = failed("no lock");
    else
        code = run_once(node, lock, argv[1], argv + 2);
    coord_unlock(lock, DEADLINE_MS);
    coord_node_close(node);
    coord_session_close(session, DEADLINE_MS);
    coord_client_close(client);
    return code;
}
