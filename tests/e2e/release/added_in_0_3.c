/* added_in_0_3.c - the same as added_in_0_2.c, for release 0.3.
 *
 *   added_in_0_3 ENDPOINTS */
#include "tests/e2e/release/say.h"

static void semaphores(coord_session *s, coord_session *rival)
{
    coord_lock_options options = COORD_LOCK_OPTIONS_INIT;
    coord_lock *first, *second, *third;
    options.try_deadline_ms = MS;
    must("first permit", coord_semaphore_acquire(s, "/all/permits", 2, NULL, MS, &first));
    must("second", coord_semaphore_acquire(s, "/all/permits", 2, &options, 0, &second));
    say("a try", coord_semaphore_acquire(rival, "/all/permits", 2, &options, 0, &third));
    say("a wait", coord_semaphore_acquire(rival, "/all/permits", 2, NULL, 500, &third));
    say("another limit", coord_semaphore_acquire(rival, "/all/permits", 3, NULL, 0, &third));
    must("unlock", coord_unlock(first, MS));
    must("third", coord_semaphore_acquire(rival, "/all/permits", 2, NULL, MS, &third));
    must("unlock", coord_unlock(second, MS));
    must("unlock", coord_unlock(third, MS));
}

static void several_locks(coord_session *s, coord_session *rival)
{
    const char *const paths[] = {"/all/b", "/all/a", "/all/c"};
    coord_lock *both, *others;
    must("two locks", coord_lock_acquire_all(s, paths, 2, NULL, MS, &both));
    for (size_t i = 0; i < 3; i++)
        printf("sequencer %zu: %d\n", i, coord_lock_sequencer_at(both, i) != NULL);
    say("one is held", coord_lock_acquire_all(rival, paths + 1, 2, NULL, 0, &others));
    must("unlock", coord_unlock(both, MS));
}

static void looks(coord_client *client, coord_session *s)
{
    coord_cell_listing *cells;
    coord_activity *activity;
    coord_znode *znode;
    coord_evidence *evidence;
    must("cells", coord_cells(client, MS, &cells));
    printf("the first is %s\n", cells->cells[0]->name);
    coord_cell_listing_free(cells);
    must("activity", coord_activity_get(client, MS, &activity));
    printf("it has written: %d\n", activity->writes > 0);
    coord_activity_free(activity);
    say("znode", coord_znode_get(s, "/all/none", NULL, MS, &znode));
    say("evidence", coord_evidence_get(client, 1, MS, &evidence));
}

int main(int argc, char **argv)
{
    coord_session_options witnessed = COORD_SESSION_OPTIONS_INIT;
    coord_client *client;
    coord_session *s, *rival;
    witnessed.flags = COORD_WITNESS;
    must("client", coord_client_open(argv[argc - 1], NULL, &client));
    must("session", coord_session_open(client, &witnessed, &s));
    must("rival", coord_session_open(client, NULL, &rival));
    semaphores(s, rival);
    several_locks(s, rival);
    looks(client, s);
    must("close", coord_session_close(s, MS));
    must("close", coord_session_close(rival, MS));
    coord_client_close(client);
    return 0;
}
