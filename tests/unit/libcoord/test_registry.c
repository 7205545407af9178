/* test_registry.c - the calls of a service registry: ephemeral writes, keepers, children with
 * their contents, and watches that start with the present state. */
#define _GNU_SOURCE
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "libcoord/src/inner.h"
#include "tests/support/ports.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"
#include "tests/unit/libcoord/future.h"

enum { MS = 30000 };

static struct cell cell;
static struct future f;
static const coord_write_options ephemeral = {.size = sizeof ephemeral,
                                              .flags = COORD_EPHEMERAL | COORD_PARENTS};
static const coord_write_options create = {.size = sizeof create,
                                           .flags = COORD_CREATE | COORD_PARENTS};

static void test_registry__an_ephemeral_set_writes_only_the_sessions_own_node(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    coord_session *owner = open_session(client);
    coord_stat stat;
    OK(coord_set(owner, "/eph/a", "1", 1, &ephemeral, MS, &stat));
    CU_ASSERT_EQUAL(stat.owner_session, coord_session_id(owner));
    OK(AWAIT(&f, coord_set_async, owner, "/eph/a", "2", 1, &ephemeral, MS));
    CU_ASSERT_EQUAL(f.result.stat.instance, stat.instance);
    coord_write_options outdated = ephemeral;
    outdated.if_content_generation = stat.content_generation;
    CU_ASSERT_EQUAL(coord_set(owner, "/eph/a", "3", 1, &outdated, MS, NULL),
                    COORD_ERR_BAD_GENERATION);
    CU_ASSERT_EQUAL(coord_set(owner, "/eph/b", "3", 1, &outdated, MS, NULL), COORD_ERR_NO_NODE);
    CU_ASSERT_EQUAL(coord_set(s, "/eph/a", "4", 1, &ephemeral, MS, NULL), COORD_ERR_NODE_EXISTS);
    CU_ASSERT_EQUAL(coord_set(s, "/eph", "5", 1, &ephemeral, MS, NULL), COORD_ERR_NODE_EXISTS);
    OK(AWAIT(&f, coord_get_async, s, "/eph/a", MS));
    CU_ASSERT_STRING_EQUAL(f.text, "2");
    OK(coord_session_close(owner, MS));
    CU_ASSERT_EQUAL(coord_stat_get(s, "/eph/a", MS, &stat), COORD_ERR_NO_NODE);

    callbacks_pause(s); /* the node appears between the stat and the write */
    OK(coord_set_async(s, "/eph/a", "six", 3, &ephemeral, MS, future_done, &f));
    OK(coord_set(s, "/eph/a", "7", 1, &ephemeral, MS, NULL));
    callbacks_resume();
    OK(future_wait(&f, COORD_OK));
    CU_ASSERT_EQUAL(f.result.stat.content_bytes, 3);
    close_all(client, s);
}

static void enrol(void *context, coord_session *session)
{
    OK(coord_create_async(session, "/kept", "", 0, &ephemeral, MS, future_done, context));
}

/* The cell keeps a killed session until its lease expires, because it holds a lock. */
static void test_registry__a_keeper_starts_over_when_the_old_session_is_gone(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    coord_session_options o = COORD_SESSION_OPTIONS_INIT;
    coord_keeper *keeper = NULL;
    coord_stat stat;
    o.ttl_ms = 4000;
    OK(coord_keeper_open(client, &o, enrol, &f, &keeper));
    OK(future_wait(&f, COORD_OK));
    uint64_t first = f.result.stat.owner_session;
    OK(coord_keeper_error(keeper));
    coord_lock *lock = NULL;
    OK(coord_keeper_lock(keeper, "/kept-lock", NULL, MS, &lock));
    OK(coord_session_kill(s, first, MS));
    OK(future_wait(&f, COORD_OK));
    CU_ASSERT_EQUAL(coord_unlock(lock, MS), COORD_ERR_EXPIRED);
    OK(coord_keeper_error(keeper));
    CU_ASSERT(f.result.stat.owner_session > first);
    OK(AWAIT(&f, coord_keeper_close_async, keeper, MS));
    CU_ASSERT_EQUAL(coord_stat_get(s, "/kept", MS, &stat), COORD_ERR_NO_NODE);

    callbacks_pause(s); /* closed before its first session */
    OK(coord_keeper_open(client, &o, enrol, &f, &keeper));
    OK(coord_keeper_close(keeper, MS));
    callbacks_resume();
    close_all(client, s);
    CU_ASSERT(!f.done);
}

/* Each child holds its name. */
static void add_children(coord_session *s, const char *parent, int hundreds)
{
    for (int i = 0; i < hundreds; i++) {
        coord_txn *txn = NULL;
        OK(coord_txn_new(s, &txn));
        for (int j = 0; j < 100; j++) {
            char path[64];
            (void)snprintf(path, sizeof path, "%s/%05d", parent, 100 * i + j);
            OK(coord_txn_set(txn, path, strrchr(path, '/') + 1, 5, &create));
        }
        OK(coord_txn_commit(txn, MS, NULL));
        coord_txn_free(txn);
    }
}

static bool names_the_refusal(void *keeper)
{
    return coord_keeper_error(keeper) == COORD_ERR_UNAVAILABLE &&
           strstr(coord_error_detail(), "refused") != NULL;
}

static void test_registry__a_keeper_says_why_it_has_no_session(void)
{
    coord_client_options later = COORD_CLIENT_OPTIONS_INIT;
    coord_session_options o = COORD_SESSION_OPTIONS_INIT;
    coord_client *client;
    coord_keeper *keeper;
    char closed_port[32];
    (void)snprintf(closed_port, sizeof closed_port, "127.0.0.1:%d", ports_free(1));
    later.flags = COORD_CLIENT_NO_WAIT;
    o.deadline_ms = 200;
    OK(coord_client_open(closed_port, &later, &client));
    OK(coord_keeper_open(client, &o, enrol, &f, &keeper));
    CU_ASSERT_NOT_EQUAL(coord_keeper_error(keeper), COORD_OK);
    CU_ASSERT(eventually(names_the_refusal, keeper, MS));
    OK(coord_keeper_close(keeper, MS));
    coord_client_close(client);
}

static void test_registry__children_come_in_one_answer_up_to_the_limits(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    static char large[256 * 1024];
    coord_children *all = NULL;
    CU_ASSERT_EQUAL(coord_children_get(s, "/many", MS, &all), COORD_ERR_NO_NODE);
    add_children(s, "/many", 100);
    OK(coord_children_get(s, "/many", MS, &all));
    CU_ASSERT_EQUAL_FATAL(all->count, 10000);
    for (size_t i = 0; i < all->count; i++) {
        CU_ASSERT_EQUAL(strtoul(all->entries[i].name, NULL, 10), i);
        CU_ASSERT_STRING_EQUAL(all->entries[i].content, all->entries[i].name);
    }
    coord_children_free(all);
    OK(coord_create(s, "/many/more", "", 0, NULL, MS, NULL));
    CU_ASSERT_EQUAL(coord_children_get(s, "/many", MS, &all), COORD_ERR_TOO_LARGE);
    for (char path[] = "/large/1"; path[7] <= '8'; path[7]++) {
        OK(coord_set(s, path, large, sizeof large, &create, MS, NULL));
        CU_ASSERT_EQUAL(AWAIT(&f, coord_children_get_async, s, "/large", MS),
                        path[7] < '8' ? COORD_OK : COORD_ERR_TOO_LARGE);
    }
    close_all(client, s);
}

struct view {
    struct future opened;
    char log[64];
    atomic_size_t children, presents;
};

static void on_event(void *context, const coord_event *event)
{
    struct view *v = context;
    size_t used = strlen(v->log);
    bool present = event->kind == COORD_EVENT_PRESENT;
    (void)snprintf(v->log + used, sizeof v->log - used, "%c%s ", present ? '=' : '+',
                   event->value != NULL ? (const char *)event->value : "");
    if (event->children != NULL)
        v->children = event->children->count;
    v->children += event->kind == COORD_EVENT_CHILD_ADDED;
    v->presents += present;
}

static void test_registry__a_watch_reports_the_present_and_then_each_change(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    const uint32_t what = COORD_WATCH_CONTENT | COORD_WATCH_VALUE | COORD_WATCH_PRESENT;
    static struct view early, late;
    coord_watch *watch = NULL;
    OK(coord_watch_open(s, "/value", what, on_event, &early, MS, NULL, &watch));
    OK(coord_set(s, "/value", "a", 1, &create, MS, NULL));
    callbacks_pause(s); /* a change between the read and the registration */
    OK(coord_watch_open_async(s, "/value", what, on_event, MS, future_done, &late));
    OK(coord_set(s, "/value", "b", 1, NULL, MS, NULL));
    callbacks_resume();
    OK(future_wait(&late.opened, COORD_OK));
    OK(AWAIT(&f, coord_set_async, s, "/value", "c", 1, NULL, MS));
    CU_ASSERT_STRING_EQUAL(early.log, "= +a +b +c ");
    CU_ASSERT_STRING_EQUAL(late.log, "=a +b +c ");
    coord_watch_close(watch);
    coord_watch_close(late.opened.result.watch);
    close_all(client, s);
}

static bool has_resynced(void *context)
{
    return ((struct view *)context)->presents >= 2;
}

static void test_registry__the_present_follows_a_resync(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    static struct view v;
    OK(coord_create(s, "/flood/first", "", 0, &create, MS, NULL));
    OK(AWAIT(&v.opened, coord_watch_open_async, s, "/flood",
             COORD_WATCH_CHILDREN | COORD_WATCH_PRESENT, on_event, MS));
    CU_ASSERT_EQUAL(v.children, 1);
    callbacks_pause(s);
    client->dispatch.spare_bytes = WATCH_SPARE_BYTES_MAX; /* as if other watches used it */
    add_children(s, "/flood", 12);
    coord_session_interrupt(s); /* does not stop the library's own read */
    callbacks_resume();
    CU_ASSERT(eventually(has_resynced, &v, MS));
    CU_ASSERT_EQUAL(v.children, 1201);
    coord_watch_close(v.opened.result.watch);
    close_all(client, s);
}

/* The session makes such an event when it resumes under another principal. */
static void test_registry__a_resync_at_the_same_revision_brings_the_present_again(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    static struct view v;
    Coord__V1__Event resync = COORD__V1__EVENT__INIT;
    OK(AWAIT(&v.opened, coord_watch_open_async, s, "/same",
             COORD_WATCH_CONTENT | COORD_WATCH_PRESENT, on_event, MS));
    resync.kind = COORD__V1__EVENT__KIND__RESYNC;
    resync.revision = v.opened.result.revision;
    dispatch_event(&client->dispatch, v.opened.result.watch, &resync);
    dispatch_wake(&client->dispatch);
    CU_ASSERT(eventually(has_resynced, &v, MS));
    coord_watch_close(v.opened.result.watch);
    close_all(client, s);
}

static void test_registry__a_watch_stops_reading_while_its_session_closes(void)
{
    enum { CLOSE_MS = 500 };
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    static struct view v;
    OK(AWAIT(&v.opened, coord_watch_open_async, s, "/closing",
             COORD_WATCH_CHILDREN | COORD_WATCH_PRESENT, on_event, MS));
    callbacks_pause(s);
    add_children(s, "/closing", 12); /* queues a RESYNC */
    cell_signal_all(&cell, SIGSTOP);
    coord_error started = coord_session_close_async(s, CLOSE_MS, future_done, &f);
    clock_t before = clock();
    callbacks_resume();
    CU_ASSERT_EQUAL(future_wait(&f, started), COORD_ERR_MAYBE_APPLIED);
    clock_t processor_ms = (clock() - before) * 1000 / CLOCKS_PER_SEC;
    cell_signal_all(&cell, SIGCONT);
    CU_ASSERT(processor_ms < CLOSE_MS / 5);
    coord_watch_close(v.opened.result.watch);
    coord_client_close(client);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_registry__an_ephemeral_set_writes_only_the_sessions_own_node),
        TEST(test_registry__a_keeper_starts_over_when_the_old_session_is_gone),
        TEST(test_registry__a_keeper_says_why_it_has_no_session),
        TEST(test_registry__children_come_in_one_answer_up_to_the_limits),
        TEST(test_registry__a_watch_reports_the_present_and_then_each_change),
        TEST(test_registry__the_present_follows_a_resync),
        TEST(test_registry__a_resync_at_the_same_revision_brings_the_present_again),
        TEST(test_registry__a_watch_stops_reading_while_its_session_closes),
    };
    if (!cell_start(&cell))
        return EXIT_FAILURE;
    int result = run_suite("registry", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
