/* test_marks.c - what watches are told besides changes: that there was none, and that
 * they must read anew. */
#include <CUnit/CUnit.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "coordd/state/state.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/bench.h"

enum { MARK_MS = 5000, BEAT_MS = 500, PART = 250, CHANGES = 100, LEVELS = 50, PATH_BYTES = 1000 };

static const Coord__V1__Status OK = COORD__V1__STATUS__OK;

static void send_watch(struct bench *b, const struct bench_session *s, Coord__V1__Watch w)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request request = COORD__V1__REQUEST__INIT, *requests[1] = {&request};

    w.id = 5;
    request.kind_case = COORD__V1__REQUEST__KIND_WATCH;
    request.watch = &w;
    request.seq = 1;
    m.requests = requests;
    m.n_requests = 1;
    bench_send(b, s->stream, &m.base);
}

static void watch(struct bench *b, const struct bench_session *s, const char *path, uint64_t known)
{
    Coord__V1__Watch w = COORD__V1__WATCH__INIT;

    w.path = (char *)(uintptr_t)path;
    w.content = 1;
    w.known_revision = known;
    send_watch(b, s, w);
}

static uint64_t revision_of(const struct bench *b)
{
    return state_revision(replica_state(b->replica));
}

/* The only event that came since the last call, to be freed with the reply; NULL: none
 * or several. */
static const Coord__V1__Event *only_event(const Coord__V1__SessionReply *reply)
{
    const Coord__V1__Event *found = NULL;

    for (size_t i = 0; i < reply->n_items; i++) {
        if (reply->items[i]->kind_case != COORD__V1__ITEM__KIND_EVENT)
            continue;
        if (found != NULL)
            return NULL;
        found = reply->items[i]->event;
    }
    return found;
}

static void test_marks__an_idle_watch_is_told_how_far_it_was_told(void)
{
    struct bench *b = bench_new(1);
    struct bench_session watcher = bench_session(b, 1), writer = bench_session(b, 2);
    Coord__V1__SessionReply *reply;
    const Coord__V1__Event *event;

    watch(b, &watcher, "/quiet", 0);
    CU_ASSERT_EQUAL(bench_put(b, &writer, 1, "/elsewhere", ""), OK);
    coord__v1__session_reply__free_unpacked(bench_replies(b, watcher.stream), NULL);
    for (int ms = 0; ms < MARK_MS; ms += BEAT_MS) {
        bench_run(b, BEAT_MS);
        CU_ASSERT_EQUAL(bench_beat(b, &watcher), OK);
    }
    reply = bench_replies(b, watcher.stream);
    event = only_event(reply);
    CU_ASSERT_PTR_NOT_NULL_FATAL(event);
    CU_ASSERT_EQUAL(event->kind, COORD__V1__EVENT__KIND__PROGRESS);
    CU_ASSERT_EQUAL(event->watch, 0);
    CU_ASSERT_EQUAL(event->revision, revision_of(b));
    coord__v1__session_reply__free_unpacked(reply, NULL);
    bench_free(b);
}

/* Changes that fill the history: each of them remembers a long name. */
static void change_much(struct bench *b, struct bench_session *s, uint64_t seq, const char *parent)
{
    Coord__V1__Put puts[CHANGES];
    char paths[CHANGES][PATH_BYTES];

    for (uint32_t i = 0; i < CHANGES; i++) {
        (void)snprintf(paths[i], PATH_BYTES, "%s/%u", parent, i);
        coord__v1__put__init(&puts[i]);
        puts[i].path = paths[i];
        puts[i].create = puts[i].parents = 1;
    }
    bench_put_all(b, s->stream, seq, puts, CHANGES);
    coord__v1__session_reply__free_unpacked(bench_replies(b, s->stream), NULL);
}

static void fill_history(struct bench *b, struct bench_session *s, uint64_t known)
{
    char parent[3 * PART + 4] = "";

    for (int i = 0; i < 3; i++) {
        size_t at = strlen(parent);

        memset(parent + at, 'p', PART);
        parent[at] = '/';
        parent[at + PART] = '\0';
    }
    for (uint64_t seq = 2; state_history_floor(replica_state(b->replica)) <= known; seq++) {
        CU_ASSERT_TRUE_FATAL(seq < 200);
        change_much(b, s, seq, parent);
        CU_ASSERT_EQUAL(bench_beat(b, s), OK);
    }
}

static void test_marks__who_asks_for_more_than_the_history_has_reads_anew_once(void)
{
    struct bench *b = bench_new(1);
    struct bench_session writer = bench_session(b, 1), watcher;
    Coord__V1__SessionReply *reply;
    const Coord__V1__Event *event;
    uint64_t known;

    CU_ASSERT_EQUAL(bench_put(b, &writer, 1, "/a", "x"), OK);
    known = revision_of(b);
    fill_history(b, &writer, known);
    watcher = bench_session(b, 2);
    watch(b, &watcher, "/a", known);
    reply = bench_replies(b, watcher.stream);
    event = only_event(reply);
    CU_ASSERT_PTR_NOT_NULL_FATAL(event);
    CU_ASSERT_EQUAL(event->kind, COORD__V1__EVENT__KIND__RESYNC);
    CU_ASSERT_EQUAL(event->watch, 5);
    CU_ASSERT_EQUAL(event->revision, revision_of(b));
    CU_ASSERT_PTR_NOT_NULL(bench_answered(reply, 1, true));
    coord__v1__session_reply__free_unpacked(reply, NULL);

    /* What is later is told. */
    CU_ASSERT_EQUAL(bench_put(b, &writer, 1000, "/a", "y"), OK);
    reply = bench_replies(b, watcher.stream);
    event = only_event(reply);
    CU_ASSERT_PTR_NOT_NULL_FATAL(event);
    CU_ASSERT_EQUAL(event->kind, COORD__V1__EVENT__KIND__CONTENT);
    CU_ASSERT_EQUAL(event->revision, revision_of(b));
    coord__v1__session_reply__free_unpacked(reply, NULL);
    bench_free(b);
}

static void test_marks__a_subtree_watch_without_content_reports_children(void)
{
    struct bench *b = bench_new(1);
    struct bench_session live = bench_session(b, 1), late = bench_session(b, 2);
    Coord__V1__Watch w = COORD__V1__WATCH__INIT;
    uint64_t before = revision_of(b);

    w.path = (char *)(uintptr_t) "/";
    w.children = w.subtree = 1;
    send_watch(b, &live, w);
    CU_ASSERT_EQUAL(bench_put(b, &late, 1, "/child", ""), OK);
    w.known_revision = before;
    send_watch(b, &late, w);
    for (int replayed = 0; replayed < 2; replayed++) {
        Coord__V1__SessionReply *reply = bench_replies(b, replayed ? late.stream : live.stream);
        const Coord__V1__Event *event = only_event(reply);

        CU_ASSERT(event != NULL && event->kind == COORD__V1__EVENT__KIND__CHILD_ADDED);
        coord__v1__session_reply__free_unpacked(reply, NULL);
    }
    bench_free(b);
}

static void test_marks__a_node_written_twice_in_a_transaction_has_its_value_in_the_last_event(void)
{
    static char paths[][3] = {"/a", "/b", "/a"};
    static uint8_t content[] = "xyz";
    struct bench *b = bench_new(1);
    struct bench_session live = bench_session(b, 1), late = bench_session(b, 2);
    Coord__V1__Watch w = COORD__V1__WATCH__INIT;
    Coord__V1__Put puts[3];

    w.path = (char *)(uintptr_t) "/";
    w.content = w.subtree = w.value = 1;
    w.known_revision = revision_of(b);
    send_watch(b, &live, w);
    for (size_t i = 0; i < 3; i++) {
        coord__v1__put__init(&puts[i]);
        puts[i].path = paths[i];
        puts[i].create = 1;
        puts[i].content = (ProtobufCBinaryData){i + 1, content};
    }
    bench_put_all(b, late.stream, 1, puts, 3);
    send_watch(b, &late, w);
    for (int replayed = 0; replayed < 2; replayed++) {
        Coord__V1__SessionReply *reply = bench_replies(b, replayed ? late.stream : live.stream);
        size_t count = 0;

        for (size_t i = 0; i < reply->n_items; i++) {
            if (reply->items[i]->kind_case != COORD__V1__ITEM__KIND_EVENT)
                continue;
            const Coord__V1__Event *e = reply->items[i]->event;
            count++;
            CU_ASSERT_EQUAL(e->value.len, count == 1 ? 0 : count);
            CU_ASSERT(e->stat == NULL ? count == 1 : e->stat->content_bytes == count);
        }
        CU_ASSERT_EQUAL(count, 3);
        coord__v1__session_reply__free_unpacked(reply, NULL);
    }
    bench_free(b);
}

/* One transaction of CHANGES * LEVELS events: each put creates all its parents. */
static void create_chains(struct bench *b, const struct bench_session *s, uint32_t seq)
{
    Coord__V1__Put puts[CHANGES];
    char paths[CHANGES][PATH_BYTES];

    for (uint32_t i = 0; i < CHANGES; i++) {
        int length = snprintf(paths[i], PATH_BYTES, "/%u-%u", seq, i);

        for (int level = 1; level < LEVELS; level++, length += 2)
            memcpy(paths[i] + length, "/d", sizeof "/d");
        coord__v1__put__init(&puts[i]);
        puts[i].path = paths[i];
        puts[i].create = puts[i].parents = 1;
    }
    bench_put_all(b, s->stream, seq, puts, CHANGES);
}

static void test_marks__a_replay_scans_at_most_20000_events(void)
{
    struct bench *b = bench_new(1);
    struct bench_session writer = bench_session(b, 1), watcher = bench_session(b, 2);
    uint64_t first = revision_of(b);

    CU_ASSERT_EQUAL(bench_put(b, &writer, 1, "/elsewhere", ""), OK);
    for (uint32_t i = 0; i < 20000 / (CHANGES * LEVELS); i++)
        create_chains(b, &writer, 2 + i);
    CU_ASSERT(state_history_floor(replica_state(b->replica)) <= first);
    for (int over = 0; over < 2; over++) {
        watch(b, &watcher, "/quiet", over ? first : first + 1);
        Coord__V1__SessionReply *reply = bench_replies(b, watcher.stream);
        const Coord__V1__Event *event = only_event(reply);

        CU_ASSERT_PTR_NOT_NULL(bench_answered(reply, 1, true));
        CU_ASSERT_EQUAL(reply->n_items, over ? 2 : 1);
        CU_ASSERT(!over || (event != NULL && event->kind == COORD__V1__EVENT__KIND__RESYNC &&
                            event->revision == revision_of(b)));
        coord__v1__session_reply__free_unpacked(reply, NULL);
    }
    bench_free(b);
}

/* Processor time, so that other load on the machine does not count. */
static clock_t cost_of_watched_transaction(bool value)
{
    enum { WATCHERS = 16 };
    struct bench *b = bench_new(1);
    struct bench_session writer = bench_session(b, WATCHERS + 1);
    Coord__V1__Watch w = COORD__V1__WATCH__INIT;

    w.path = (char *)(uintptr_t) "/";
    w.content = w.subtree = 1;
    w.value = value;
    for (uint8_t nonce = 1; nonce <= WATCHERS; nonce++) {
        struct bench_session watcher = bench_session(b, nonce);

        send_watch(b, &watcher, w);
    }
    clock_t start = clock();
    create_chains(b, &writer, 1);
    clock_t cost = clock() - start;
    CU_ASSERT(state_nodes_count(replica_state(b->replica)) >= CHANGES * LEVELS);
    bench_free(b);
    return cost;
}

static void test_marks__values_add_little_to_the_cost_of_a_large_transaction(void)
{
    bool cheap = false;

    for (int tries = 0; tries < 3 && !cheap; tries++) {
        clock_t with = cost_of_watched_transaction(true),
                without = cost_of_watched_transaction(false);

        printf("%ld us with values, %ld us without; ", (long)with, (long)without);
        cheap = with < 4 * without;
    }
    CU_ASSERT(cheap);
}

/* /l is created, locked if `held`, and deleted by its owner or with its owner's session. `kinds`
 * has one digit per expected Event.Kind, for a live watch and for a replay. */
static void expect_kinds(Coord__V1__Watch w, bool held, bool ends, const char *kinds)
{
    struct bench *b = bench_new(1);
    struct bench_session live = bench_session(b, 1), late = bench_session(b, 2),
                         owner = bench_session(b, 3);
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Create create = COORD__V1__CREATE__INIT;
    Coord__V1__Delete removal = COORD__V1__DELETE__INIT;
    Coord__V1__EndSession end = COORD__V1__END_SESSION__INIT;

    create.path = removal.path = (char *)(uintptr_t) "/l";
    create.ephemeral = true;
    write.op_case = COORD__V1__WRITE__OP_CREATE;
    write.create = &create;
    bench_write(b, owner.stream, 1, &write);
    w.known_revision = revision_of(b);
    send_watch(b, &live, w);
    if (held)
        bench_acquire(b, &owner, 2, "/l", false);
    removal.handle = 1;
    write.op_case = ends ? COORD__V1__WRITE__OP_END_SESSION : COORD__V1__WRITE__OP_DELETE;
    if (ends)
        write.end_session = &end;
    else
        write.delete_ = &removal;
    bench_write(b, owner.stream, 3, &write);
    send_watch(b, &late, w);
    for (int replayed = 0; replayed < 2; replayed++) {
        Coord__V1__SessionReply *reply = bench_replies(b, replayed ? late.stream : live.stream);
        char got[8] = "";

        for (size_t i = 0, count = 0; i < reply->n_items && count + 1 < sizeof got; i++)
            if (reply->items[i]->kind_case == COORD__V1__ITEM__KIND_EVENT)
                got[count++] = (char)('0' + reply->items[i]->event->kind);
        CU_ASSERT_STRING_EQUAL(got, kinds);
        coord__v1__session_reply__free_unpacked(reply, NULL);
    }
    bench_free(b);
}

static void test_marks__deleting_a_locked_node_frees_it_for_a_lock_watch(void)
{
    for (int ends = 0; ends < 2; ends++) {
        Coord__V1__Watch w = COORD__V1__WATCH__INIT;

        w.path = (char *)(uintptr_t) "/l";
        w.lock = 1;
        expect_kinds(w, true, ends, "45"); /* LOCK_HELD, LOCK_FREE */
        expect_kinds(w, false, ends, "");
        w.path = (char *)(uintptr_t) "/";
        w.children = 1;
        expect_kinds(w, true, ends, "7"); /* CHILD_REMOVED */
        w.subtree = 1;
        expect_kinds(w, true, ends, "457");
        w.content = 1;
        expect_kinds(w, true, ends, "43"); /* LOCK_HELD, DELETED */
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_marks__a_replay_scans_at_most_20000_events),
        TEST(test_marks__values_add_little_to_the_cost_of_a_large_transaction),
        TEST(test_marks__a_subtree_watch_without_content_reports_children),
        TEST(test_marks__an_idle_watch_is_told_how_far_it_was_told),
        TEST(test_marks__who_asks_for_more_than_the_history_has_reads_anew_once),
        TEST(test_marks__a_node_written_twice_in_a_transaction_has_its_value_in_the_last_event),
        TEST(test_marks__deleting_a_locked_node_frees_it_for_a_lock_watch),
    };

    return run_suite("marks", cases, sizeof cases / sizeof cases[0], argc, argv);
}
