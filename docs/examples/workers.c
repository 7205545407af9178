/* A pool of workers that divides shards among its members. The list of members says who should
 * have a shard, and the shard's lock makes sure that two never have it at once. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>

enum { SHARDS = 8 };

/* Everything runs in the loop of main, so nothing needs a mutex. */
static struct shard {
    coord_election *held; /* work on it only while coord_election_safe_ms(held) > 0 */
    bool wanted, pending;
} shards[SHARDS];
static coord_session *session;
static coord_watch *watch;
static coord_done_callback on_done;
static bool leaving, closed;

static void balance(void)
{
    for (int i = 0; i < SHARDS; i++) {
        struct shard *s = &shards[i];
        char path[32];
        snprintf(path, sizeof path, "/demo/shards/%d", i);
        if (s->held != NULL && (leaving || !s->wanted || coord_election_safe_ms(s->held) == 0)) {
            printf("dropped %d\n", i);
            coord_resign_async(s->held, COORD_FOREVER, NULL, NULL);
            s->held = NULL;
        }
        if (leaving || !s->wanted)
            coord_cancel(session, s);
        else if (s->held == NULL && !s->pending && coord_session_safe_ms(session) > 0)
            s->pending =
                !coord_campaign_with_async(session, path, "", 0, NULL, COORD_FOREVER, on_done, s);
    }
}

static void check(coord_error e)
{
    if (e == COORD_OK || e == COORD_ERR_EXPIRED || e == COORD_ERR_CANCELLED ||
        e == COORD_ERR_NOT_HELD || leaving)
        return;
    fprintf(stderr, "workers: %s\n", coord_error_text(e));
    exit(1);
}

static void on_done(void *context, const coord_result *r)
{
    struct shard *s = context;
    check(r->error);
    watch = r->watch != NULL ? r->watch : watch;
    if (s != NULL)
        *s = (struct shard){.held = r->election, .wanted = s->wanted};
    if (r->election != NULL)
        printf("took %d\n", (int)(s - shards));
    for (size_t i = 0; r->children != NULL && r->children->count > 0 && i < SHARDS; i++) {
        const coord_child *member = &r->children->entries[i % r->children->count];
        shards[i].wanted = member->stat.owner_session == coord_session_id(session);
    }
}

static void on_change(void *context, const coord_event *event)
{
    if (event->kind != COORD_EVENT_PRESENT || event->exists)
        check(coord_children_get_async(session, "/demo/workers", COORD_FOREVER, on_done, context));
}

static void on_closed(void *context, const coord_result *r)
{
    (void)context, (void)r;
    closed = true;
}

static void on_start(void *context, coord_session *fresh)
{
    coord_write_options o = COORD_WRITE_OPTIONS_INIT;
    o.flags = COORD_EPHEMERAL | COORD_PARENTS;
    coord_watch_options members = COORD_WATCH_OPTIONS_INIT;
    members.what = COORD_WATCH_CHILDREN | COORD_WATCH_PRESENT;
    coord_watch_close(watch);
    watch = NULL;
    session = fresh;
    check(coord_create_sequential_async(session, "/demo/workers/w", "", 0, &o, COORD_FOREVER,
                                        on_done, context));
    check(coord_watch_open_with_async(session, "/demo/workers", &members, on_change, COORD_FOREVER,
                                      on_done, context));
}

int main(void)
{
    coord_client *client;
    coord_keeper *keeper;
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    sigset_t ends;
    sigemptyset(&ends);
    sigaddset(&ends, SIGTERM);
    sigaddset(&ends, SIGINT);
    sigprocmask(SIG_BLOCK, &ends, NULL);
    setvbuf(stdout, NULL, _IOLBF, 0);
    check(coord_client_open_loop(NULL, NULL, &client));
    check(coord_keeper_open(client, &options, on_start, NULL, &keeper));
    coord_keeper_on_retry(keeper, NULL, NULL); /* says on stderr why it has no session */
    struct pollfd fds[] = {{coord_client_fd(client), POLLIN, 0},
                           {signalfd(-1, &ends, 0), POLLIN, 0}};
    while (!leaving) {
        leaving = poll(fds, 2, -1) > 0 && fds[1].revents != 0;
        coord_client_dispatch(client);
        balance(); /* the loop also wakes at a revocation, and when the lease runs out */
    }
    closed = coord_keeper_close_async(keeper, 500, on_closed, NULL) != COORD_OK;
    while (!closed && poll(fds, 1, -1) >= 0)
        coord_client_dispatch(client);
    coord_client_close(client);
}
