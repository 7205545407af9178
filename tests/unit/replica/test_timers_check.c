/* test_timers_check.c - the simulator's check of session timers, on the leader of a played cell. */
#include <CUnit/CUnit.h>

#include "coordd/replica/inner.h"
#include "coordd/service/inner.h"
#include "tests/sim/check_timers.h"
#include "tests/sim/journal.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/cell.h"
#include "tests/unit/replica/message.h"

enum { TTL_MS = CELL_SESSION_TTL_MS, LAPSE_MS = 30 };

static void send_beat(struct timers_check *t, struct cell *c, int leader, struct cell_session *s,
                      struct journal *j)
{
    Coord__V1__KeepAliveRequest m = COORD__V1__KEEP_ALIVE_REQUEST__INIT;
    Coord__V1__Beat beat = cell_beat_of(s), *beats[] = {&beat};
    struct replica_event e = {.kind = REPLICA_EVENT_STREAM_MESSAGE, .now_ns = c->now_ns};
    struct buffer bytes = BUFFER_INIT;
    m.beats = beats;
    m.n_beats = 1;
    message_pack(&m.base, &bytes);
    e.bytes = buffer_slice(&bytes);
    e.stream = cell_open(c, leader, REPLICA_STREAM_KEEPALIVE);
    check_timers_before(t, c->members[leader].replica, &e);
    cell_step(c, leader, &e);
    check_timers(t, c->members[leader].replica, &e, j);
    buffer_release(&bytes);
}

/* The leader leaves a KeepAlive waiting, and is made to expire its session `after_ms` later. */
static bool fails(bool distrusts_clocks, bool majority_answers, int after_ms)
{
    struct cell *c = cell_new();
    struct timers_check t = {0};
    struct journal j;
    journal_init(&j, &c->now_ns, NULL);
    c->config.distrusts_clocks = distrusts_clocks;
    cell_start_all(c);
    int leader = cell_leader(c);
    struct replica *r = c->members[leader].replica;
    struct cell_session s = cell_session(c, leader, 1);
    c->members[leader].cut = true;
    cell_run(c, LAPSE_MS);
    send_beat(&t, c, leader, &s, &j);
    c->members[leader].cut = !majority_answers;
    struct replica_event e = {.kind = REPLICA_EVENT_TIME, .now_ns = c->now_ns};
    int64_t expiry_ns = c->now_ns + ms_to_ns(after_ms);
    for (int i = 0; i < CELL_BEAT_MS; i++) {
        cell_run(c, 1);
        e.now_ns = c->now_ns;
        check_timers(&t, r, &e, &j);
    }
    CU_ASSERT_FALSE(journal_failed(&j));
    struct lease *l = leases_find(&r->service, s.session);
    l->expiring = true;
    e.now_ns = expiry_ns;
    check_timers(&t, r, &e, &j);
    l->expiring = false;
    cell_free(c);
    return journal_failed(&j);
}

static void test_timers__an_expiry_needs_a_whole_lease_and_an_answer_of_the_majority(void)
{
    for (int distrusts = 0; distrusts < 2; distrusts++) {
        CU_ASSERT_FALSE(fails(distrusts, true, TTL_MS));
        CU_ASSERT_TRUE(fails(distrusts, true, TTL_MS - 1));
        CU_ASSERT_TRUE(fails(distrusts, false, 2 * TTL_MS));
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_timers__an_expiry_needs_a_whole_lease_and_an_answer_of_the_majority),
    };
    return run_suite("timers check", cases, sizeof cases / sizeof cases[0], argc, argv);
}
