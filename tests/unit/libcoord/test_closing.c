/* test_closing.c - objects that are closed in any order, and callbacks that close their client.
 * The sanitizer builds see a use of freed memory, or a leak. */
#include <coord/coord.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>

#include "libcoord/base/prng.h"
#include "libcoord/src/inner.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"
#include "tests/unit/libcoord/future.h"

enum { DEADLINE_MS = 30000, ORDERS = 40 };

static struct cell cell;
static struct future f;

static void ignore_event(void *context, const coord_event *event)
{
    (void)context, (void)event;
}

static void ignore_leader(void *context, const coord_leadership *leadership)
{
    (void)context, (void)leadership;
}

static void note_start(void *started, coord_session *session)
{
    (void)session;
    atomic_store((atomic_bool *)started, true);
}

static bool is_set(void *flag)
{
    return atomic_load((atomic_bool *)flag);
}

/* ---- any order ---- */

enum kind { CLIENT, SESSION, KEEPER, NODE, LOCK, ELECTION, WATCH, OBSERVER, TXN, KINDS };

struct objects {
    coord_client *client;
    coord_session *session;
    coord_keeper *keeper;
    coord_node *node;
    coord_lock *lock;
    coord_election *election;
    coord_watch *watch;
    coord_observer *observer;
    coord_txn *txn;
    atomic_bool started;
};

static void open_objects(struct objects *o, int number)
{
    char held[32], led[32];
    (void)snprintf(held, sizeof held, "/held-%d", number);
    (void)snprintf(led, sizeof led, "/led-%d", number);
    o->client = open_client(&cell);
    o->session = open_session(o->client);
    o->node = open_node(o->session, held);
    OK(coord_keeper_open(o->client, NULL, note_start, &o->started, &o->keeper));
    OK(coord_lock_acquire(o->node, DEADLINE_MS, &o->lock));
    OK(coord_campaign(o->session, led, "v", 1, DEADLINE_MS, &o->election));
    OK(coord_watch_open(o->session, held, COORD_WATCH_LOCK | COORD_WATCH_PRESENT, ignore_event,
                        NULL, DEADLINE_MS, NULL, &o->watch));
    OK(coord_observe(o->session, led, ignore_leader, NULL, DEADLINE_MS, &o->observer));
    OK(coord_txn_new(o->session, &o->txn));
    CU_ASSERT_FATAL(eventually(is_set, &o->started, DEADLINE_MS));
}

#define RELEASE(function, object, async)                               \
    (void)((async) ? function##_async(object, DEADLINE_MS, NULL, NULL) \
                   : function(object, DEADLINE_MS))

static void close_object(struct objects *o, enum kind kind, bool async)
{
    if (kind == CLIENT)
        coord_client_close(o->client);
    else if (kind == SESSION)
        RELEASE(coord_session_close, o->session, async);
    else if (kind == KEEPER)
        RELEASE(coord_keeper_close, o->keeper, async);
    else if (kind == LOCK)
        RELEASE(coord_unlock, o->lock, async);
    else if (kind == ELECTION)
        RELEASE(coord_resign, o->election, async);
    else if (kind == NODE)
        coord_node_close(o->node);
    else if (kind == WATCH)
        coord_watch_close(o->watch);
    else if (kind == OBSERVER)
        coord_observe_close(o->observer);
    else
        coord_txn_free(o->txn);
}

static bool is_last_reference(void *client)
{
    return atomic_load(&((coord_client *)client)->references) == 1;
}

/* Every object holds its client, directly or through its session. In odd rounds the test holds it
 * too, and so sees a leak in any build. */
static void test_closing__any_order_frees_everything(void)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (int round = 0; round < ORDERS; round++) {
        struct objects o = {.client = NULL};
        enum kind order[KINDS] = {CLIENT};
        for (uint32_t i = 1; i < KINDS; i++) {
            uint64_t other = prng_below(&prng, i + 1);
            order[i] = order[other];
            order[other] = (enum kind)i;
        }
        open_objects(&o, round);
        bool counts = round % 2 == 1;
        atomic_fetch_add(&o.client->references, counts);
        for (int i = 0; i < KINDS; i++)
            close_object(&o, order[i], prng_below(&prng, 2) == 0);
        if (counts) {
            CU_ASSERT(eventually(is_last_reference, o.client, DEADLINE_MS));
            client_unref(o.client);
        }
    }
}

static void test_closing__a_session_outlives_its_client(void)
{
    for (int async = 0; async < 2; async++) {
        coord_client *client = open_client(&cell);
        coord_session *s = session_ref(open_session(client));
        coord_client_close(client);
        CU_ASSERT_FATAL(atomic_load(&s->references) >= 2);
        session_unref(s);
        coord_session_interrupt(s); /* the threads are gone */
        CU_ASSERT_EQUAL(coord_session_safe_ms(s), 0);
        CU_ASSERT_EQUAL(async ? coord_session_close_async(s, DEADLINE_MS, future_done, &f)
                              : coord_session_close(s, DEADLINE_MS),
                        COORD_ERR_EXPIRED);
        CU_ASSERT_FALSE(atomic_load(&f.done));
    }
}

/* ---- a callback closes the client ---- */

static struct {
    coord_client *client; /* NULL once a callback has closed it */
    bool armed;           /* the next callback closes it */
    int late_count;       /* of callbacks after that */
    int calls_count;
} loop;

static void close_or_count(void)
{
    loop.calls_count++;
    loop.late_count += loop.client == NULL;
    if (loop.armed) {
        coord_client_close(loop.client);
        loop.client = NULL;
    }
}

static void closing_start(void *context, coord_session *session)
{
    (void)context, (void)session;
    close_or_count();
}

static void closing_event(void *context, const coord_event *event)
{
    (void)context, (void)event;
    close_or_count();
}

static void closing_leader(void *context, const coord_leadership *leadership)
{
    (void)context, (void)leadership;
    close_or_count();
}

static void dispatch_once(void)
{
    struct pollfd p = {coord_client_fd(loop.client), POLLIN, 0};
    CU_ASSERT_EQUAL_FATAL(poll(&p, 1, DEADLINE_MS), 1);
    coord_client_dispatch(loop.client);
}

static void await_done(coord_error started)
{
    OK(started);
    while (!atomic_load(&f.done))
        dispatch_once();
    OK(future_wait(&f, COORD_OK));
}

static coord_session *open_loop(void)
{
    loop.armed = false;
    loop.late_count = loop.calls_count = 0;
    OK(coord_client_open_loop(cell.endpoints, NULL, &loop.client));
    await_done(coord_session_open_async(loop.client, NULL, future_done, &f));
    return f.result.session;
}

static void dispatch_until_closed(coord_session *s)
{
    loop.armed = true;
    while (loop.client != NULL)
        dispatch_once();
    CU_ASSERT_EQUAL(loop.late_count, 0);
    CU_ASSERT_EQUAL(coord_session_close(s, DEADLINE_MS), COORD_ERR_EXPIRED);
}

static bool have_results(void *client)
{
    struct dispatch *d = &((coord_client *)client)->dispatch;
    pthread_mutex_lock(&d->mutex);
    bool any = !list_empty(&d->queue);
    pthread_mutex_unlock(&d->mutex);
    return any;
}

/* Does the I/O of a dispatch until a callback is due, but does not run it. */
static void read_until_due(void)
{
    struct poller *p = &loop.client->engine->poller;
    while (!have_results(loop.client)) {
        poller_poll(p, true);
        while (poller_step(p)) {
        }
    }
}

static void test_closing__no_keeper_starts_after_the_close(void)
{
    coord_session *s = open_loop();
    coord_keeper *keeper;
    OK(coord_keeper_open(loop.client, NULL, closing_start, NULL, &keeper));
    read_until_due();
    dispatch_stop(&loop.client->dispatch); /* as a close in an earlier callback does */
    coord_client_dispatch(loop.client);
    CU_ASSERT_EQUAL(loop.calls_count, 0);
    coord_client_close(loop.client);
    (void)coord_keeper_close(keeper, DEADLINE_MS);
    (void)coord_session_close(s, DEADLINE_MS);
}

/* The state that was read and the first change are reported for one event. At level 6 that change
 * is the release, because no cleared value precedes it. */
static void test_closing__an_observer_or_a_watch_stops_between_two_reports(void)
{
    coord_client *other = open_client(&cell);
    for (int observes = 0; observes < 2; observes++) {
        const char *path = observes ? "/observed" : "/watched";
        coord_session *writer = open_session(other);
        coord_election *election;
        OK(coord_campaign(writer, path, "v", 1, DEADLINE_MS, &election));
        coord_session *s = open_loop();
        OK(observes ? coord_observe_async(s, path, closing_leader, DEADLINE_MS, future_done, &f)
                    : coord_watch_open_async(s, path, COORD_WATCH_LOCK | COORD_WATCH_PRESENT,
                                             closing_event, DEADLINE_MS, future_done, &f));
        read_until_due();
        OK(coord_session_close(writer, DEADLINE_MS)); /* after the read, and before the watch */
        (void)coord_resign(election, DEADLINE_MS);
        dispatch_until_closed(s);
        if (future_wait(&f, COORD_OK) == COORD_OK) {
            coord_observe_close(f.result.observer);
            coord_watch_close(f.result.watch);
        }
    }
    coord_client_close(other);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_closing__any_order_frees_everything),
        TEST(test_closing__a_session_outlives_its_client),
        TEST(test_closing__no_keeper_starts_after_the_close),
        TEST(test_closing__an_observer_or_a_watch_stops_between_two_reports),
    };
    if (!cell_start_held(&cell))
        return 1;
    int status = run_suite("closing", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return status;
}
