/* client.c - the program that tests/bench/client measures. It holds a lock until its input ends. */
#include <coord/coord.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { DEADLINE_MS = 30000 };

static void must(coord_error e)
{
    if (e == COORD_OK)
        return;
    (void)fprintf(stderr, "%s: %s\n", coord_error_name(e), coord_error_detail());
    _exit(EXIT_FAILURE);
}

int main(void)
{
    coord_client *client;
    coord_session *session;
    coord_node *node;
    coord_lock *lock;
    must(coord_client_open(getenv("COORD_ENDPOINTS"), NULL, &client));
    must(coord_session_open(client, NULL, &session));
    must(coord_open(session, "/lock", COORD_CREATE, DEADLINE_MS, &node));
    must(coord_lock_acquire(node, DEADLINE_MS, &lock));
    (void)puts("held");
    (void)fflush(stdout);
    (void)getchar();
    must(coord_session_close(session, DEADLINE_MS));
    return EXIT_SUCCESS;
}
