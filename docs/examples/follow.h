/* The application of the three loop_ examples: prints a node's content now and after each change.
 * Every function runs in the loop's thread, so nothing needs a lock. */
#include <coord/coord.h>
#include <stdio.h>
#include <stdlib.h>

struct follower {
    coord_client *client;
    coord_keeper *keeper;
    bool finished;
};

static void must(coord_error error)
{
    if (error != COORD_OK) {
        fprintf(stderr, "%s: %s\n", coord_error_name(error), coord_error_detail());
        exit(1);
    }
}

static void on_view(void *context, const coord_view *view)
{
    (void)context;
    if (view->exists)
        printf("%s\n", (const char *)view->value);
    fflush(stdout);
}

/* The keeper sets the follower up in each session, so nothing is left to do here. */
static void on_session(void *context, coord_session *session)
{
    (void)context, (void)session;
}

static void on_closed(void *context, const coord_result *result)
{
    (void)result;
    ((struct follower *)context)->finished = true;
}

/* Returns at once, even if the cell in $COORD_ENDPOINTS is not running yet. */
static void follower_start(struct follower *f, const char *path)
{
    f->finished = false;
    must(coord_client_open_loop(NULL, NULL, &f->client));
    must(coord_keeper_open(f->client, NULL, on_session, NULL, &f->keeper));
    must(coord_keeper_follow(f->keeper, path, on_view, NULL, NULL));
}

/* The loop must keep running until f->finished. */
static void follower_stop(struct follower *f)
{
    if (f->keeper != NULL)
        must(coord_keeper_close_async(f->keeper, 2000, on_closed, f));
    f->keeper = NULL;
}
