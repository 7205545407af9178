/* scenarios.c - see scenarios.h. Each is small, and about one thing. */
#include "tests/unit/golden/scenarios.h"

#include <CUnit/CUnit.h>

#include "libcoord/base/check.h"

enum {
    QUIET_MS = 104, /* all have heard of everything, and a heartbeat was just answered */
    ANSWER_MS = 8,  /* a write and its answer */
    HEARD_MS = 60,  /* the others hear by a heartbeat that it is chosen */
    LEASE_MS = 420, /* whoever starts knows that what it may have granted has run out */
    PATIENCE_MS = 3000,
};

static const char LOCK[] = "/lock";

/* A cell that has a leader and nothing to do. */
static int started(struct cell *c)
{
    int leader;

    cell_start_all(c);
    leader = cell_leader(c);
    cell_run(c, QUIET_MS);
    return leader;
}

static int other_than(int i, int by)
{
    return (i + by) % CELL_MEMBERS;
}

void scenario_first_leader(struct cell *c, struct trace *t)
{
    trace_say(t, "Five members with empty disks start.");
    cell_start_all(c);
    (void)cell_leader(c);
    cell_run(c, HEARD_MS);
}

void scenario_write(struct cell *c, struct trace *t)
{
    int leader = started(c);

    trace_begin(t);
    trace_say(t, "%d leads. A client without a session writes.", leader + 1);
    (void)cell_put(c, leader, "/a", "x");
    cell_run(c, HEARD_MS);
    trace_say(t, "The same at one that does not lead.");
    (void)cell_put(c, other_than(leader, 1), "/a", "y");
    cell_run(c, ANSWER_MS);
}

void scenario_slow_disks(struct cell *c, struct trace *t)
{
    int leader = started(c), first = other_than(leader, 1);

    trace_begin(t);
    t->beats = true;
    trace_say(t, "%d leads. Three disks stand still: what they took does not count.", leader + 1);
    for (int i = 1; i <= 3; i++)
        c->members[other_than(leader, i)].disk_stuck = true;
    (void)cell_put(c, leader, "/a", "x");
    cell_run(c, HEARD_MS);
    trace_say(t, "That of %d goes on: three of five hold the write.", first + 1);
    c->members[first].disk_stuck = false;
    cell_run(c, HEARD_MS);
}

/* ---- reads ---- */

static void read(struct cell *c, int i, Coord__V1__Freshness freshness)
{
    Coord__V1__ExecuteRequest m = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Get get = COORD__V1__GET__INIT;

    get.path = (char *)(uintptr_t) "/a";
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &get;
    read.freshness = freshness;
    m.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
    m.read = &read;
    cell_send(c, cell_open(c, i, REPLICA_STREAM_EXECUTE), &m.base);
    cell_run(c, ANSWER_MS);
}

void scenario_reads(struct cell *c, struct trace *t)
{
    int leader = started(c);

    CHECK(cell_put_done(c, leader, "/a", "x") == (int)COORD__V1__STATUS__OK);
    cell_run(c, QUIET_MS);
    trace_begin(t);
    t->beats = true;
    trace_say(t, "%d leads. A read waits for a round that began after it came.", leader + 1);
    read(c, leader, COORD__V1__FRESHNESS__LEASE);
    trace_say(t, "So does a quorum read, even if the leader trusts the clocks.");
    read(c, leader, COORD__V1__FRESHNESS__QUORUM);
    trace_say(t, "A read that may be stale is answered by any member.");
    read(c, other_than(leader, 1), COORD__V1__FRESHNESS__STALE);
}

/* ---- a lock ---- */

static void acquire(struct cell *c, const struct cell_session *s)
{
    cell_acquire(c, s, 1, LOCK);
    cell_run(c, ANSWER_MS);
}

static void release(struct cell *c, const struct cell_session *s)
{
    cell_release(c, s, 2, LOCK);
    cell_run(c, ANSWER_MS);
}

static void watch_lock(struct cell *c, const struct cell_session *s)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request request = COORD__V1__REQUEST__INIT, *requests[1] = {&request};
    Coord__V1__Watch watch = COORD__V1__WATCH__INIT;

    watch.id = 1;
    watch.path = (char *)(uintptr_t)LOCK;
    watch.lock = true;
    request.kind_case = COORD__V1__REQUEST__KIND_WATCH;
    request.watch = &watch;
    request.seq = 1;
    m.requests = requests;
    m.n_requests = 1;
    cell_send(c, s->stream, &m.base);
    cell_run(c, ANSWER_MS);
}

void scenario_lock_passed_on(struct cell *c, struct trace *t)
{
    int leader = started(c);
    struct cell_session holder = cell_session(c, leader, 1), next = cell_session(c, leader, 2),
                        watcher = cell_session(c, leader, 3);

    CHECK(cell_put_done(c, leader, LOCK, "") == (int)COORD__V1__STATUS__OK);
    cell_run(c, QUIET_MS);
    trace_begin(t);
    trace_say(t, "%d leads, and three clients have sessions. A gets the lock.", leader + 1);
    acquire(c, &holder);
    trace_say(t, "B has to wait for it. The leader holds the request back for the release.");
    acquire(c, &next);
    trace_say(t, "C watches it.");
    watch_lock(c, &watcher);
    trace_say(t, "A lets go. The lock is passed on to B by the same entry, and C is told.");
    release(c, &holder);
}

/* ---- leaders that go ---- */

static uint32_t hearers; /* mask: new values reach no others */

static bool few_hear(struct cell *c, const struct cell_letter *l)
{
    Coord__V1__Message *m = cell_message(l);
    bool lost = m->body_case == COORD__V1__MESSAGE__BODY_ACCEPT && m->accept->n_entries > 0 &&
                (hearers >> l->to & 1) == 0;

    (void)c;
    coord__v1__message__free_unpacked(m, NULL);
    return lost;
}

/* Some hear of a write, and the leader dies before it hears of them. */
static int die_with_a_write(struct cell *c, struct trace *t, int count, const char *what)
{
    int leader = started(c);

    hearers = 0;
    for (int i = 1; i <= count; i++)
        hearers |= 1u << other_than(leader, i);
    c->intercept = few_hear;
    trace_begin(t);
    trace_say(t, "%d leads. %s", leader + 1, what);
    (void)cell_put(c, leader, "/a", "x");
    cell_run(c, 1);
    trace_say(t, "%d dies.", leader + 1);
    cell_crash(c, leader);
    c->intercept = NULL;
    (void)cell_leader(c);
    cell_run(c, HEARD_MS);
    return leader;
}

void scenario_write_of_most(struct cell *c, struct trace *t)
{
    (void)die_with_a_write(c, t, 2,
                           "Two others hold a write with it: it is chosen, and must stay.");
}

void scenario_write_of_few(struct cell *c, struct trace *t)
{
    (void)die_with_a_write(
        c, t, 1,
        "One other holds a write with it: it is not chosen. It could be lost, but is found.");
}

void scenario_write_of_one(struct cell *c, struct trace *t)
{
    int old = die_with_a_write(c, t, 0, "No other hears of a write: it will be lost.");

    trace_say(t, "%d comes back, and what it has written is replaced.", old + 1);
    cell_start(c, old);
    cell_run(c, LEASE_MS);
}

/* Who heard of the leader last is bound for longest. The others elect one meanwhile, of a
 * lower number; it must not be deposed when this one is free to stand. */
void scenario_straggler(struct cell *c, struct trace *t)
{
    c->config.firm_ms = LEASE_MS; /* the whole grant, so that the grants differ by much */
    int leader = started(c), last = other_than(leader, CELL_MEMBERS - 1);

    hearers = 1u << last;
    c->intercept = few_hear;
    cell_run(c, HEARD_MS - 2 * ANSWER_MS);
    trace_begin(t);
    trace_say(t, "%d leads. Only %d hears the last that it says, and is bound for longest.",
              leader + 1, last + 1);
    (void)cell_put(c, leader, "/a", "x");
    cell_run(c, 1);
    trace_say(t, "%d dies. The others do not wait for %d, and it leaves them alone.", leader + 1,
              last + 1);
    cell_crash(c, leader);
    c->intercept = NULL;
    (void)cell_leader(c);
    cell_run(c, LEASE_MS);
}

void scenario_hand_over(struct cell *c, struct trace *t)
{
    int leader = started(c), next = other_than(leader, 1);

    (void)cell_session(c, leader, 1);
    cell_run(c, QUIET_MS);
    trace_begin(t);
    trace_say(t, "%d leads, and is asked to hand over to %d.", leader + 1, next + 1);
    cell_ask_hand_over(c, leader, next);
    for (int i = 0; i < PATIENCE_MS && cell_leader(c) != next; i++)
        cell_run(c, 1);
    CU_ASSERT_EQUAL_FATAL(cell_leader(c), next);
    cell_run(c, HEARD_MS);
}

/* ---- one that was away ---- */

static void until_same_state(struct cell *c, int i, int k)
{
    for (int t = 0; t < PATIENCE_MS && !cell_same_state(c, i, k); t++)
        cell_run(c, 1);
    CU_ASSERT_TRUE_FATAL(cell_same_state(c, i, k));
}

/* Stops one, has so many changes made meanwhile, and starts it again. */
static void come_back(struct cell *c, struct trace *t, int changes)
{
    int leader = started(c), away = other_than(leader, 1);
    struct cell_session s = cell_session(c, leader, 1);
    uint64_t seq = 0;

    cell_run(c, QUIET_MS);
    cell_crash(c, away);
    cell_change(c, &s, &seq, changes);
    cell_run(c, HEARD_MS);
    trace_begin(t);
    trace_say(t, "%d leads. %d was down while %d changes were made, and starts.", leader + 1,
              away + 1, changes);
    cell_start(c, away);
    until_same_state(c, leader, away);
    cell_run(c, ANSWER_MS);
}

void scenario_log_for_one_away(struct cell *c, struct trace *t)
{
    come_back(c, t, 6);
}

void scenario_state_for_one_away(struct cell *c, struct trace *t)
{
    c->config.log_keep_entries = 4;
    c->config.checkpoint_slots = 20;
    c->config.log_keep_slots = 5;
    come_back(c, t, 50);
}
