/* test_watch_slow.c - applications that do not take what a watch tells them, against
 * five real servers. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/src/ops/ops.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"

enum { DEADLINE_MS = 10000, CHANGES = 1500, PARTS = 100 };

static struct cell cell;

struct slow_reader {
    atomic_bool go; /* until then the first callback waits */
    uint64_t last, resync;
    atomic_int events, resyncs, wrong;
    atomic_uint_fast64_t seen;
};

static void read_slowly(void *context, const coord_event *event)
{
    struct slow_reader *r = context;
    while (!atomic_load(&r->go))
        sleep_ms(1);
    if (event->kind == COORD_EVENT_RESYNC) {
        r->resync = event->revision;
        atomic_fetch_add(&r->resyncs, 1);
    } else if (event->revision <= r->resync) {
        atomic_fetch_add(&r->wrong, 1); /* what was to be read anew is told as well */
    } else {
        atomic_fetch_add(&r->events, 1);
    }
    if (event->revision < r->last)
        atomic_fetch_add(&r->wrong, 1);
    r->last = event->revision;
    atomic_store(&r->seen, event->revision);
}

struct wanted {
    struct slow_reader *reader;
    uint64_t revision;
};

static bool has_seen(void *context)
{
    struct wanted *w = context;
    return atomic_load(&w->reader->seen) >= w->revision;
}

/* As if other watches of the client had used up the spare room. */
static coord_client *open_crowded_client(void)
{
    coord_client *client = open_client(&cell);
    atomic_store(&client->dispatch.spare_bytes, WATCH_SPARE_BYTES_MAX);
    return client;
}

static uint64_t change(coord_session *s, int count)
{
    coord_txn *txn = NULL;
    coord_txn_result *result = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_txn_new(s, &txn), COORD_OK);
    for (int i = 0; i < count; i++)
        CU_ASSERT_EQUAL(coord_txn_set(txn, "/slow", "x", 1, NULL), COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_txn_commit(txn, DEADLINE_MS, &result), COORD_OK);
    uint64_t revision = result->revision;
    coord_txn_result_free(result);
    coord_txn_free(txn);
    return revision;
}

/* One RESYNC for all that was left waiting, and what came after it. */
static void test_watch_slow__one_that_is_to_be_told_all_is_told_to_read_anew(void)
{
    coord_client *one = open_client(&cell), *two = open_crowded_client();
    coord_session *s1 = NULL, *s2 = NULL;
    coord_node *node = NULL;
    coord_watch *watch = NULL;
    static struct slow_reader reader;
    coord_watch_options o = COORD_WATCH_OPTIONS_INIT;
    CU_ASSERT_EQUAL_FATAL(coord_session_open(one, NULL, &s1), COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_session_open(two, NULL, &s2), COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_open(s1, "/slow", COORD_CREATE, DEADLINE_MS, &node), COORD_OK);
    CU_ASSERT_EQUAL_FATAL(
        coord_watch_open_with(s2, "/slow", &o, read_slowly, &reader, DEADLINE_MS, NULL, &watch),
        COORD_OK);
    uint64_t last = 0;
    for (int i = 0; i < CHANGES / PARTS; i++)
        last = change(s1, PARTS);
    /* Its session lives on, and is answered, with a callback that stands still. */
    coord_stat stat;
    CU_ASSERT_EQUAL(coord_stat_get(s2, "/slow", DEADLINE_MS, &stat), COORD_OK);
    CU_ASSERT_EQUAL(stat.content_generation, last);
    CU_ASSERT(coord_session_safe_ms(s2) > 0);
    atomic_store(&reader.go, true);
    struct wanted wanted = {&reader, last};
    CU_ASSERT(eventually(has_seen, &wanted, DEADLINE_MS));
    CU_ASSERT_EQUAL(reader.resyncs, 1);
    CU_ASSERT(reader.events < CHANGES);
    /* The last revision had many events, of which the first was waited for: one behind them. */
    wanted.revision = change(s1, 1);
    CU_ASSERT(eventually(has_seen, &wanted, DEADLINE_MS));
    int events = reader.events;
    wanted.revision = change(s1, 1);
    CU_ASSERT(eventually(has_seen, &wanted, DEADLINE_MS));
    CU_ASSERT_EQUAL(reader.events, events + 1);
    CU_ASSERT_EQUAL(reader.resyncs, 1);
    CU_ASSERT_EQUAL(reader.wrong, 0);
    coord_watch_close(watch);
    coord_node_close(node);
    CU_ASSERT_EQUAL(coord_session_close(s1, DEADLINE_MS), COORD_OK);
    CU_ASSERT_EQUAL(coord_session_close(s2, DEADLINE_MS), COORD_OK);
    coord_client_close(one);
    coord_client_close(two);
}

static void test_watch_slow__a_long_replay_arrives_whole_and_returns_its_room(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    coord_node *node = open_node(s, "/slow");
    coord_watch *watch = NULL;
    static struct slow_reader reader = {.go = true};
    struct wanted wanted = {&reader, 0};
    coord_watch_options o = COORD_WATCH_OPTIONS_INIT;
    o.from_revision = change(s, 1);
    for (int i = 0; i < 2 * CHANGES / PARTS; i++)
        change(s, PARTS);
    CU_ASSERT_EQUAL_FATAL(
        coord_watch_open_with(s, "/slow", &o, read_slowly, &reader, DEADLINE_MS, NULL, &watch),
        COORD_OK);
    wanted.revision = change(s, 1);
    CU_ASSERT(eventually(has_seen, &wanted, DEADLINE_MS));
    CU_ASSERT_EQUAL(reader.events, 2 * CHANGES + 1);
    CU_ASSERT_EQUAL(reader.resyncs, 0);
    coord_watch_close(watch);
    CU_ASSERT_EQUAL(client->dispatch.spare_bytes, 0);
    coord_node_close(node);
    close_all(client, s);
}

struct lock_reader {
    struct slow_reader reader;
    atomic_bool held;
};

static void follow_lock(void *context, const coord_event *event)
{
    struct lock_reader *r = context;
    if (event->kind != COORD_EVENT_CONTENT && event->kind != COORD_EVENT_CREATED)
        r->held = event->kind == COORD_EVENT_LOCK_HELD;
    read_slowly(&r->reader, event);
}

static void test_watch_slow__a_deletion_that_ended_a_lock_is_not_skipped(void)
{
    coord_client *one = open_client(&cell), *two = open_crowded_client();
    coord_session *s1 = open_session(one), *s2 = open_session(two);
    coord_node *node = open_node(s1, "/slow");
    coord_watch *watch = NULL;
    coord_lock *lock = NULL;
    static struct lock_reader r;
    struct wanted wanted = {&r.reader, 0};
    CU_ASSERT_EQUAL_FATAL(coord_watch_open(s2, "/slow", COORD_WATCH_CONTENT | COORD_WATCH_LOCK,
                                           follow_lock, &r, DEADLINE_MS, NULL, &watch),
                          COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_trylock(node, DEADLINE_MS, &lock), COORD_OK);
    CU_ASSERT_EQUAL(coord_node_delete(node, DEADLINE_MS), COORD_OK);
    coord_node_close(open_node(s1, "/slow"));
    for (int i = 0; i < CHANGES / PARTS; i++)
        wanted.revision = change(s1, PARTS);
    coord_stat stat; /* all its events are there */
    CU_ASSERT_EQUAL(coord_stat_get(s2, "/slow", DEADLINE_MS, &stat), COORD_OK);
    r.reader.go = true;
    CU_ASSERT(eventually(has_seen, &wanted, DEADLINE_MS));
    CU_ASSERT_FALSE(r.held);
    coord_watch_close(watch);
    (void)coord_unlock(lock, DEADLINE_MS);
    coord_node_close(node);
    close_all(one, s1);
    close_all(two, s2);
}

/* ---- a watch of many nodes ---- */

struct children {
    atomic_bool go; /* until then the first callback waits */
    atomic_bool told[CHANGES], resynced;
};

static void take_child(void *context, const coord_event *event)
{
    struct children *c = context;
    while (!atomic_load(&c->go))
        sleep_ms(1);
    if (event->kind == COORD_EVENT_RESYNC)
        atomic_store(&c->resynced, true);
    if (event->kind == COORD_EVENT_CHILD_ADDED)
        atomic_store(&c->told[strtol(strrchr(event->path, '/') + 1, NULL, 10)], true);
}

static bool last_is_told(void *context)
{
    struct children *c = context;
    return atomic_load(&c->told[CHANGES - 1]);
}

static void make_children(coord_session *s, int from, int to)
{
    coord_txn *txn = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_txn_new(s, &txn), COORD_OK);
    for (int i = from; i < to; i++) {
        char path[32];
        (void)snprintf(path, sizeof path, "/many/%d", i);
        CU_ASSERT_EQUAL(coord_txn_create(txn, path, "", 0, NULL), COORD_OK);
    }
    CU_ASSERT_EQUAL_FATAL(coord_txn_commit(txn, DEADLINE_MS, NULL), COORD_OK);
    coord_txn_free(txn);
}

/* An event is dropped only for a later one of the same node; where there is none such, the
 * application hears that it missed something. */
static void test_watch_slow__of_many_children_the_last_state_of_none_is_missed(void)
{
    coord_client *one = open_client(&cell), *two = open_crowded_client();
    coord_session *s1 = open_session(one), *s2 = open_session(two);
    coord_node *parent = open_node(s1, "/many");
    coord_watch *watch = NULL;
    static struct children c;
    CU_ASSERT_EQUAL_FATAL(coord_watch_open(s2, "/many", COORD_WATCH_CHILDREN, take_child, &c,
                                           DEADLINE_MS, NULL, &watch),
                          COORD_OK);
    for (int i = 0; i < CHANGES; i += PARTS)
        make_children(s1, i, i + PARTS);
    coord_stat stat; /* all its events are there */
    CU_ASSERT_EQUAL(coord_stat_get(s2, "/many", DEADLINE_MS, &stat), COORD_OK);
    CU_ASSERT_EQUAL(stat.children_count, CHANGES);
    atomic_store(&c.go, true);
    CU_ASSERT(eventually(last_is_told, &c, DEADLINE_MS));
    int missed = 0;
    for (int i = 0; i < CHANGES; i++)
        missed += !atomic_load(&c.told[i]);
    CU_ASSERT(missed > 0 && atomic_load(&c.resynced));
    coord_watch_close(watch);
    coord_node_close(parent);
    close_all(one, s1);
    close_all(two, s2);
}

/* ---- a callback and its caller ---- */

static pthread_mutex_t common = PTHREAD_MUTEX_INITIALIZER;

static void take_common(void *context, const coord_event *event)
{
    (void)context, (void)event;
    pthread_mutex_lock(&common);
    pthread_mutex_unlock(&common);
}

/* The answer waits for the callback, and that for a mutex which the caller holds. */
static void test_watch_slow__a_callback_that_waits_for_the_caller_costs_a_moment_once(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    coord_node *node = open_node(s, "/common");
    coord_watch *watch = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_watch_open(s, "/common", COORD_WATCH_CONTENT, take_common, NULL,
                                           DEADLINE_MS, NULL, &watch),
                          COORD_OK);
    int64_t start_ms = now_ms();
    for (int i = 0; i < 50; i++) {
        pthread_mutex_lock(&common);
        CU_ASSERT_EQUAL(coord_set(s, "/common", "x", 1, NULL, COORD_FOREVER, NULL), COORD_OK);
        pthread_mutex_unlock(&common);
    }
    CU_ASSERT(now_ms() - start_ms < DEADLINE_MS);
    coord_watch_close(watch);
    coord_node_close(node);
    close_all(client, s);
}

/* ---- an answer between events that are dropped ---- */

struct answer_order {
    struct slow_reader reader;
    uint64_t seen_before; /* by the watch, when the answer was delivered */
    atomic_bool done;
};

static void note_order(void *context, const coord_result *result)
{
    struct answer_order *o = context;
    (void)result;
    o->seen_before = atomic_load(&o->reader.seen);
    atomic_store(&o->done, true);
}

static bool is_set(void *flag)
{
    return atomic_load((atomic_bool *)flag);
}

/* Observers rely on this order to report that they missed leaders. */
static void test_watch_slow__a_resync_precedes_answers_that_show_the_dropped_events(void)
{
    coord_client *client = open_crowded_client();
    coord_session *s = open_session(client);
    coord_node *node = open_node(s, "/slow");
    coord_watch *watch = NULL;
    coord_watch_options options = COORD_WATCH_OPTIONS_INIT;
    static struct answer_order o;
    CU_ASSERT_EQUAL_FATAL(coord_watch_open_with(s, "/slow", &options, read_slowly, &o.reader,
                                                DEADLINE_MS, NULL, &watch),
                          COORD_OK);
    change(s, 1); /* its callback blocks */
    uint64_t shown = change(s, 1);
    CU_ASSERT_EQUAL(coord_get_async(s, "/slow", DEADLINE_MS, note_order, &o), COORD_OK);
    for (int i = 0; i < CHANGES / PARTS; i++)
        change(s, PARTS);
    atomic_store(&o.reader.go, true);
    CU_ASSERT_FATAL(eventually(is_set, &o.done, DEADLINE_MS));
    CU_ASSERT(o.seen_before >= shown);
    coord_watch_close(watch);
    coord_node_close(node);
    close_all(client, s);
}

/* ---- cache hits ---- */

static uint64_t awaited; /* the callback that the last call waited for */

void __real_dispatch_await(struct dispatch *d, uint64_t number, int64_t deadline_ns);
void __wrap_dispatch_await(struct dispatch *d, uint64_t number, int64_t deadline_ns);
void __wrap_dispatch_await(struct dispatch *d, uint64_t number, int64_t deadline_ns)
{
    awaited = number;
    __real_dispatch_await(d, number, deadline_ns);
}

/* With a deadline of 0, only a hit succeeds. */
static bool hits_after_a_timeout(void *s)
{
    coord_read_options o = COORD_READ_OPTIONS_INIT;
    coord_stat stat;
    o.freshness = COORD_CACHED;
    CU_ASSERT_EQUAL(coord_stat_get_with(s, "/slow", &o, DEADLINE_MS, &stat, NULL), COORD_OK);
    CU_ASSERT_EQUAL(coord_stat_get_with(s, "/other", &o, 0, &stat, NULL), COORD_ERR_TIMEOUT);
    awaited = 0;
    return coord_stat_get_with(s, "/slow", &o, 0, &stat, NULL) == COORD_OK;
}

static void test_watch_slow__a_cache_hit_waits_for_its_event_after_a_timeout(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    coord_node *node = open_node(s, "/slow");
    coord_watch *watch = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_watch_open(s, "/slow", COORD_WATCH_CONTENT, take_common, NULL,
                                           DEADLINE_MS, NULL, &watch),
                          COORD_OK);
    change(s, 1);
    uint64_t event = awaited;
    CU_ASSERT(eventually(hits_after_a_timeout, s, DEADLINE_MS));
    CU_ASSERT(event != 0 && awaited == event);
    coord_watch_close(watch);
    coord_node_close(node);
    close_all(client, s);
}

/* ---- an observer that starts with a full queue ---- */

static coord_session *filler; /* if set, it fills the queue of the next watch that opens */

__typeof__(call_watch) __real_call_watch, __wrap_call_watch;
coord_error __wrap_call_watch(struct call *c, const Coord__V1__Watch *watch, call_take *take)
{
    coord_error e = __real_call_watch(c, watch, take);
    for (int left = WATCH_EVENTS_QUEUED_MAX; filler != NULL && left > 0; left -= PARTS)
        change(filler, left < PARTS ? left : PARTS);
    filler = NULL;
    return e;
}

static atomic_bool leader_told;

static void note_missed(void *missed, const coord_leadership *leadership)
{
    if (leadership->sequencer != NULL)
        atomic_store(&leader_told, true);
    if (leadership->missed)
        atomic_store((atomic_bool *)missed, true);
}

static void block_until_set(void *flag, const coord_result *result)
{
    (void)result;
    while (!is_set(flag))
        sleep_ms(1);
}

static void test_watch_slow__the_start_of_an_observer_drops_no_queued_event(void)
{
    coord_client *client = open_crowded_client();
    coord_session *s = open_session(client);
    coord_node *node = open_node(s, "/slow");
    coord_observer *observer = NULL;
    static atomic_bool go, missed;
    static struct answer_order rounds[2]; /* the second follows the read that a RESYNC causes */
    CU_ASSERT_EQUAL(coord_get_async(s, "/slow", DEADLINE_MS, block_until_set, &go), COORD_OK);
    filler = s;
    CU_ASSERT_EQUAL(coord_observe(s, "/slow", note_missed, &missed, DEADLINE_MS, &observer),
                    COORD_OK);
    atomic_store(&go, true);
    for (int i = 0; i < 2; i++) {
        CU_ASSERT_EQUAL(coord_get_async(s, "/slow", DEADLINE_MS, note_order, &rounds[i]), COORD_OK);
        CU_ASSERT(eventually(is_set, &rounds[i].done, DEADLINE_MS));
    }
    coord_election *election = NULL;
    CU_ASSERT_EQUAL(coord_campaign(s, "/slow", "x", 1, DEADLINE_MS, &election), COORD_OK);
    CU_ASSERT(eventually(is_set, &leader_told, DEADLINE_MS));
    CU_ASSERT(!is_set(&missed));
    CU_ASSERT_EQUAL(coord_resign(election, DEADLINE_MS), COORD_OK);
    coord_observe_close(observer);
    coord_node_close(node);
    close_all(client, s);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_watch_slow__one_that_is_to_be_told_all_is_told_to_read_anew),
        TEST(test_watch_slow__a_long_replay_arrives_whole_and_returns_its_room),
        TEST(test_watch_slow__a_deletion_that_ended_a_lock_is_not_skipped),
        TEST(test_watch_slow__of_many_children_the_last_state_of_none_is_missed),
        TEST(test_watch_slow__a_callback_that_waits_for_the_caller_costs_a_moment_once),
        TEST(test_watch_slow__a_resync_precedes_answers_that_show_the_dropped_events),
        TEST(test_watch_slow__a_cache_hit_waits_for_its_event_after_a_timeout),
        TEST(test_watch_slow__the_start_of_an_observer_drops_no_queued_event),
    };
    if (!cell_start_steady(&cell))
        return EXIT_FAILURE;
    int result = run_suite("watch slow", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
