/* test_narrow_links.c - a cell whose links carry so much a second and no more: what is sent waits
 * for what was sent before. */
#include <CUnit/CUnit.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/paxos/paxos.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/cell.h"
#include "tests/unit/replica/message.h"

enum {
    CONTENT_BYTES = 250 * 1000, /* the bound is 256 KiB */
    VALUES = 4,                 /* at a time, by one client: in one slot */
    ROUNDS = 20,
    ROUND_MS_MAX = 60 * 1000,
    BEAT_MS = 300,
    WAITING_MAX = 4096,
};

struct pipe {
    struct blob *waiting[WAITING_MAX];
    int first, count;
    int64_t bytes, credit;
};

static int bytes_per_ms;
static struct pipe pipes[CELL_MEMBERS][CELL_MEMBERS];
static int64_t longest_bytes;

/* Into the pipe, and not to the receiver yet. */
static bool into_pipe(struct cell *c, const struct cell_letter *l)
{
    struct pipe *p = &pipes[l->from][l->to];

    (void)c;
    CHECK(p->count < WAITING_MAX);
    p->waiting[(p->first + p->count++) % WAITING_MAX] = blob_ref(l->bytes);
    p->bytes += l->bytes->length;
    longest_bytes = p->bytes > longest_bytes ? p->bytes : longest_bytes;
    return true;
}

static void flow(struct cell *c, int from, int to)
{
    struct pipe *p = &pipes[from][to];

    p->credit = p->count == 0 ? 0 : p->credit + bytes_per_ms;
    while (p->count > 0 && p->credit >= (int64_t)p->waiting[p->first]->length) {
        struct blob *bytes = p->waiting[p->first];
        struct replica_event e = {.kind = REPLICA_EVENT_PEER_MESSAGE, .peer = (uint32_t)from + 1};

        p->first = (p->first + 1) % WAITING_MAX;
        p->count--;
        p->bytes -= bytes->length;
        p->credit -= bytes->length;
        e.bytes = blob_slice(bytes);
        cell_step(c, to, &e);
        blob_unref(bytes);
    }
}

static void drain(void)
{
    for (int i = 0; i < CELL_MEMBERS; i++)
        for (int k = 0; k < CELL_MEMBERS; k++) {
            struct pipe *p = &pipes[i][k];

            for (; p->count > 0; p->count--) {
                blob_unref(p->waiting[p->first]);
                p->first = (p->first + 1) % WAITING_MAX;
            }
            *p = (struct pipe){.count = 0};
        }
}

static void run(struct cell *c, int ms)
{
    for (int t = 0; t < ms; t++) {
        cell_run(c, 1);
        for (int i = 0; i < CELL_MEMBERS; i++)
            for (int k = 0; k < CELL_MEMBERS; k++)
                if (i != k)
                    flow(c, i, k);
    }
}

static void beat(struct cell *c, const struct cell_session *s)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Beat beat = cell_beat_of(s), *beats[1] = {&beat};

    m.beats = beats;
    m.n_beats = 1;
    cell_send(c, s->stream, &m.base);
}

/* One client writes some values at once, behind this number. */
static void send_some(struct cell *c, const struct cell_session *s, uint64_t seq,
                      const char *content)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request requests[VALUES], *list[VALUES];
    struct message_put puts[VALUES];

    for (int i = 0; i < VALUES; i++) {
        message_put_init(&puts[i], "/large", content);
        coord__v1__request__init(&requests[i]);
        requests[i].kind_case = COORD__V1__REQUEST__KIND_WRITE;
        requests[i].write = &puts[i].write;
        requests[i].seq = ++seq;
        list[i] = &requests[i];
    }
    m.lowest = requests[0].seq;
    m.requests = list;
    m.n_requests = VALUES;
    cell_send(c, s->stream, &m.base);
}

/* ... and waits for the answers: for how long, or -1. */
static int write_some(struct cell *c, const struct cell_session *s, uint64_t seq,
                      const char *content)
{
    int ms = 0, answered = 0;

    send_some(c, s, seq, content);
    for (; ms < ROUND_MS_MAX && answered < VALUES && !c->streams[s->stream].closed; ms++) {
        if (ms % BEAT_MS == 0)
            beat(c, s);
        run(c, 1);
        if (c->streams[s->stream].out.length == 0)
            continue;
        Coord__V1__SessionReply *reply = cell_replies(c, s->stream);
        for (size_t i = 0; i < reply->n_items; i++)
            answered += reply->items[i]->kind_case == COORD__V1__ITEM__KIND_ANSWERED &&
                        reply->items[i]->answered->answer->status == COORD__V1__STATUS__OK;
        coord__v1__session_reply__free_unpacked(reply, NULL);
    }
    return answered == VALUES ? ms : -1;
}

static struct cell *narrow(struct cell *c, int link_bytes_per_ms)
{
    bytes_per_ms = link_bytes_per_ms;
    longest_bytes = 0;
    c->intercept = into_pipe;
    return c;
}

static void end(struct cell *c, char *content)
{
    drain();
    cell_free(c);
    free(content);
}

static char *new_content(void)
{
    char *content = check_malloc(CONTENT_BYTES + 1);

    memset(content, 'x', CONTENT_BYTES);
    content[CONTENT_BYTES] = '\0';
    return content;
}

/* All are answered, with OK, by the same leader, and none waits for more than itself. */
static void write_through(int lease_ms, int link_bytes_per_ms)
{
    struct cell *c = cell_new();
    char *content = new_content();
    int ms = 0, value_ms = VALUES * CONTENT_BYTES / link_bytes_per_ms;

    c->config.lease_ms = (uint32_t)lease_ms;
    cell_start_all(c);
    struct cell_session client = cell_session(c, cell_leader(c), 1);
    (void)narrow(c, link_bytes_per_ms);
    for (int i = 0; i < ROUNDS && ms >= 0; i++) {
        ms = write_some(c, &client, (uint64_t)i * VALUES, content);
        CU_ASSERT_TRUE(ms >= 0 && ms < 2 * value_ms);
    }
    CU_ASSERT_TRUE(longest_bytes < 2 * VALUES * CONTENT_BYTES);
    end(c, content);
}

static void test_narrow__large_values_get_through(void)
{
    write_through(350, 5000); /* the default */
}

static void test_narrow__large_values_get_through_with_a_long_lease(void)
{
    write_through(2000, 2000);
}

/* 10 Mbit/s at 70 ms. Each write is sent by itself, so that each could have a slot of its own. */
static void write_at_a_distance(int writers, size_t bytes)
{
    enum { RUN_MS = 5000 };
    struct cell *c = cell_new();
    char *content = new_content();
    struct replica_view before, after;
    int leader, sent = 0, answered = 0;
    uint64_t most_slots = 0;

    content[bytes] = '\0';
    c->delay_ms = 35;
    cell_start_all(c);
    leader = cell_leader(c);
    cell_run(c, 500);
    cell_view(c, leader, &before);
    (void)narrow(c, 1250);
    for (int ms = 0; ms < RUN_MS; ms++) {
        if (sent - answered < writers && sent < CELL_STREAMS_MAX - 1)
            sent = (int)cell_put(c, leader, "/large", content);
        run(c, 1);
        if (answered < sent && cell_put_answer(c, (uint64_t)answered + 1) >= 0)
            answered++;
        cell_view(c, leader, &after);
        if (after.last_slot - after.chosen > most_slots)
            most_slots = after.last_slot - after.chosen;
    }
    /* The other writes wait in the bounded queue, and not in the log. */
    CU_ASSERT_TRUE(most_slots <= PAXOS_WINDOW || most_slots * bytes < MIB);
    CU_ASSERT_STRING_EQUAL(after.role, "leader");
    CU_ASSERT_TRUE(after.ballot == before.ballot && answered >= writers);
    end(c, content);
}

static void test_narrow__large_writes_at_a_distance_cause_no_election(void)
{
    write_at_a_distance(4, 100 * 1000);
    write_at_a_distance(16, 100 * 1000);
    write_at_a_distance(32, 50 * 1000);
    write_at_a_distance(64, 20 * 1000);
    write_at_a_distance(2, CONTENT_BYTES);
    write_at_a_distance(4, CONTENT_BYTES);
    write_at_a_distance(16, CONTENT_BYTES);
}

/* Until it has applied that slot: how long it took, `within_ms` if it has not. */
static int catches_up(struct cell *c, int away, uint64_t slot, int within_ms)
{
    struct replica_view view;
    int ms = 0;

    cell_start(c, away);
    do {
        run(c, 100);
        ms += 100;
        cell_view(c, away, &view);
    } while (ms < within_ms && view.applied < slot);
    return ms;
}

static void test_narrow__a_state_gets_through(void)
{
    enum { NODES = 40, SLOW_BYTES_PER_MS = 800 };
    struct cell *c = cell_new();
    char *content = new_content();
    int leader, away, needs_ms = NODES * CONTENT_BYTES / SLOW_BYTES_PER_MS;
    char path[16];
    struct replica_view view;

    c->config.checkpoint_slots = 10;
    c->config.log_keep_slots = 5;
    c->config.log_keep_entries = 4;
    for (int i = 0; i < CELL_MEMBERS; i++)
        c->members[i].chunk_bytes = 512 * 1024; /* CHUNK_SENT_BYTES, as the storage does */
    cell_start_all(c);
    leader = cell_leader(c);
    away = (leader + 1) % CELL_MEMBERS;
    cell_run(c, 100);
    cell_crash(c, away);
    for (int i = 0; i < NODES; i++) {
        (void)snprintf(path, sizeof path, "/n%d", i);
        CU_ASSERT_EQUAL_FATAL(cell_put_done(c, leader, path, content), COORD__V1__STATUS__OK);
    }
    cell_run(c, 500);
    cell_view(c, leader, &view);
    CU_ASSERT_TRUE(view.floor > 10);
    CU_ASSERT_TRUE(catches_up(narrow(c, SLOW_BYTES_PER_MS), away, view.floor, 2 * needs_ms) <
                   2 * needs_ms);
    /* A heartbeat waits behind the queue, so few chunks are on their way. */
    CU_ASSERT_TRUE(longest_bytes < 2 * (int64_t)c->members[leader].chunk_bytes + CONTENT_BYTES);
    end(c, content);
}

/* What it lacks would fill the queue of the link, which is broken then, again and again. */
static void test_narrow__a_long_log_gets_through_and_does_not_fill_the_queue(void)
{
    /* Twice what may be in flight, with its last message: at first the leader does not know how
     * much is held there. */
    enum { SLOTS = 30, SLOW_BYTES_PER_MS = 2000, QUEUE_BYTES_MAX = 2 * 6 * 1024 * 1024 };
    struct cell *c = cell_new();
    char *content = new_content();
    int leader, away, needs_ms = SLOTS * VALUES * CONTENT_BYTES / SLOW_BYTES_PER_MS;
    struct replica_view view;

    c->config.lease_ms = 2000;
    cell_start_all(c);
    leader = cell_leader(c);
    away = (leader + 1) % CELL_MEMBERS;
    struct cell_session client = cell_session(c, leader, 1);
    cell_run(c, 100);
    cell_crash(c, away);
    for (int i = 0; i < SLOTS; i++) {
        send_some(c, &client, (uint64_t)i * VALUES, content);
        cell_run(c, 10);
    }
    cell_view(c, leader, &view);
    CU_ASSERT_TRUE(view.chosen > SLOTS && view.floor == 0);
    CU_ASSERT_TRUE(catches_up(narrow(c, SLOW_BYTES_PER_MS), away, view.chosen, 2 * needs_ms) <
                   2 * needs_ms);
    CU_ASSERT_TRUE(longest_bytes < QUEUE_BYTES_MAX);
    end(c, content);
}

/* The quorum needs a member whose backlog takes twenty leases to send. */
static void test_narrow__a_needed_member_catches_up(void)
{
    enum { SLOTS = 200, VALUE_BYTES = 20 * 1000, SLOW_BYTES_PER_MS = 600 };
    struct cell *c = cell_new();
    char *content = new_content();
    int leader, away, needs_ms = SLOTS * VALUE_BYTES / SLOW_BYTES_PER_MS;
    struct replica_view view;

    content[VALUE_BYTES] = '\0';
    cell_start_all(c);
    leader = cell_leader(c);
    away = (leader + 1) % CELL_MEMBERS;
    cell_run(c, 100);
    cell_crash(c, away);
    for (int i = 0; i < SLOTS; i++)
        CU_ASSERT_EQUAL_FATAL(cell_put_done(c, leader, "/a", content), COORD__V1__STATUS__OK);
    cell_view(c, leader, &view);
    for (int i = 1; i <= CELL_MEMBERS / 2; i++)
        cell_crash(c, (away + i) % CELL_MEMBERS);
    CU_ASSERT_TRUE(catches_up(narrow(c, SLOW_BYTES_PER_MS), away, view.chosen, 2 * needs_ms) <
                   2 * needs_ms);
    CU_ASSERT_TRUE(longest_bytes < PAXOS_LEASE_MS_DEFAULT * SLOW_BYTES_PER_MS);
    end(c, content);
}

static int silenced;

static bool hears_nothing(struct cell *c, const struct cell_letter *l)
{
    (void)c;
    return l->to == silenced;
}

static bool serves(const struct cell *c, int but)
{
    struct replica_view view;
    bool is_so = false;

    for (int i = 0; i < CELL_MEMBERS; i++) {
        if (i == but)
            continue;
        cell_view(c, i, &view);
        is_so |= view.serving;
    }
    return is_so;
}

/* A leader dies with four slots under way, of a megabyte each: the others have them all. */
static void test_narrow__the_next_leader_is_elected(void)
{
    enum { SLOTS = 4, WARM_UP = 3 * SLOTS, SLOW_BYTES_PER_MS = 512 /* PROMISE_BYTES_PER_MS */ };
    struct cell *c = cell_new();
    char *content = new_content();
    struct replica_view view;
    uint64_t chosen;
    int leader, ms = 0, needs_ms = SLOTS * VALUES * CONTENT_BYTES / SLOW_BYTES_PER_MS;

    c->config.lease_ms = 5000;
    cell_start_all(c);
    leader = silenced = cell_leader(c);
    struct cell_session client = cell_session(c, leader, 1);
    for (int i = 0; i < WARM_UP; i++) { /* opens the windows */
        send_some(c, &client, (uint64_t)i * VALUES, content);
        cell_run(c, i % SLOTS == SLOTS - 1 ? 100 : 0);
    }
    cell_view(c, leader, &view);
    chosen = view.chosen;
    c->intercept = hears_nothing;
    for (int i = WARM_UP; i < WARM_UP + SLOTS; i++)
        send_some(c, &client, (uint64_t)i * VALUES, content);
    cell_run(c, 100);
    cell_crash(c, leader);
    for (int i = 0; i < CELL_MEMBERS; i++) {
        if (i == leader)
            continue;
        cell_view(c, i, &view);
        CU_ASSERT_EQUAL(view.last_slot, chosen + SLOTS);
    }
    (void)narrow(c, SLOW_BYTES_PER_MS);
    for (; ms < 3 * needs_ms && !serves(c, leader); ms += 10)
        run(c, 10);
    CU_ASSERT_TRUE(serves(c, leader));
    end(c, content);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_narrow__large_values_get_through),
        TEST(test_narrow__large_values_get_through_with_a_long_lease),
        TEST(test_narrow__large_writes_at_a_distance_cause_no_election),
        TEST(test_narrow__a_state_gets_through),
        TEST(test_narrow__a_long_log_gets_through_and_does_not_fill_the_queue),
        TEST(test_narrow__a_needed_member_catches_up),
        TEST(test_narrow__the_next_leader_is_elected),
    };

    return run_suite("narrow_links", cases, sizeof cases / sizeof cases[0], argc, argv);
}
