/* The application of the three loop_ examples: prints a node's content now and after each change.
 * Every function runs in the loop's thread, so nothing needs a lock. */
#include <coord/coord.h>
#include <stdio.h>
#include <stdlib.h>

struct follower {
    const char *path;
    coord_client *client;
    coord_keeper *keeper;
    coord_watch *watch;
    bool finished;
};

static void must(coord_error error, const char *detail)
{
    if (error != COORD_OK && error != COORD_ERR_CANCELLED && error != COORD_ERR_EXPIRED) {
        fprintf(stderr, "%s: %s\n", coord_error_name(error),
                detail ? detail : coord_error_detail());
        exit(1);
    }
}

static void on_event(void *context, const coord_event *event)
{
    (void)context;
    if (event->value != NULL)
        printf("%.*s\n", (int)event->value_length, (const char *)event->value);
    fflush(stdout);
}

static void on_watch(void *context, const coord_result *result)
{
    must(result->error, result->detail);
    ((struct follower *)context)->watch = result->watch;
}

/* Runs for the first session, and again after each expiry. */
static void on_session(void *context, coord_session *session)
{
    struct follower *f = context;
    uint32_t what = COORD_WATCH_CONTENT | COORD_WATCH_VALUE | COORD_WATCH_PRESENT;
    coord_watch_close(f->watch);
    f->watch = NULL;
    must(coord_watch_open_async(session, f->path, what, on_event, COORD_FOREVER, on_watch, f),
         NULL);
}

static void on_closed(void *context, const coord_result *result)
{
    (void)result;
    struct follower *f = context;
    coord_watch_close(f->watch);
    f->finished = true;
}

/* Returns at once, even if the cell in $COORD_ENDPOINTS is not running yet. */
static void follower_start(struct follower *f, const char *path)
{
    *f = (struct follower){.path = path};
    must(coord_client_open_loop(NULL, NULL, &f->client), NULL);
    must(coord_keeper_open(f->client, NULL, on_session, f, &f->keeper), NULL);
    coord_keeper_on_retry(f->keeper, NULL, NULL); /* says on stderr why it has no session */
}

/* The loop must keep running until f->finished. */
static void follower_stop(struct follower *f)
{
    if (f->keeper != NULL)
        must(coord_keeper_close_async(f->keeper, 2000, on_closed, f), NULL);
    f->keeper = NULL;
}
