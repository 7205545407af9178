/* test_terms.c - what a leader finds when its term begins, and leaves when it ends. */
#include <CUnit/CUnit.h>

#include "coordd/replica/inner.h"
#include "coordd/service/inner.h"
#include "coordd/state/epoch.h"
#include "coordd/state/hand_over.h"
#include "coordd/state/machine.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/admin_cell.h"
#include "tests/unit/replica/message.h"

enum { MEMBERS = 3, SOON_MS = 100, EXPIRED_MS = CELL_SESSION_TTL_MS + LEASE_SLACK_MS + SOON_MS };

static struct cell *c;

/* Member 0 leads. */
static void begin(uint32_t turn_work, bool distrusts_clocks)
{
    c = cell_new();
    c->config.members_count = MEMBERS;
    c->config.turn_work = turn_work;
    c->config.distrusts_clocks = distrusts_clocks;
    for (int i = 0; i < MEMBERS; i++)
        cell_start(c, i);
    CU_ASSERT_EQUAL_FATAL(cell_put_done(c, cell_leader(c), "/a", ""), ERR_OK);
    if (cell_leader(c) != 0)
        cell_hand_over(c, cell_leader(c), 0);
}

static struct state *state_of(int i)
{
    return (struct state *)replica_state(c->members[i].replica);
}

static void write_in(const struct cell_session *s, uint64_t seq, Coord__V1__Write *write)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request request = COORD__V1__REQUEST__INIT, *requests = &request;

    request.kind_case = COORD__V1__REQUEST__KIND_WRITE;
    request.write = write;
    request.seq = seq;
    m.requests = &requests;
    m.n_requests = 1;
    cell_send(c, s->stream, &m.base);
}

/* A new session locks this node with a lock delay, and is never renewed. */
static void hold(uint8_t nonce, char *path, uint32_t delay_ms)
{
    struct cell_session s = cell_session(c, 0, nonce);
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Acquire op = COORD__V1__ACQUIRE__INIT;

    CU_ASSERT_EQUAL(cell_put_done(c, 0, path, ""), ERR_OK);
    op.path = path;
    op.handle = 1;
    op.mode = COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE;
    op.lock_delay_ms = delay_ms;
    write.op_case = COORD__V1__WRITE__OP_ACQUIRE;
    write.acquire = &op;
    write_in(&s, 1, &write);
}

static bool is_delayed(int i, const char *path)
{
    struct state_delay delay;

    return state_delay_at(state_of(i), slice_of_string(path), &delay);
}

static bool serves(int i)
{
    struct replica_view view;

    cell_view(c, i, &view);
    return view.serving;
}

/* ---- the end ---- */

static void test_terms__a_term_begins_only_when_all_clients_of_the_last_are_sent_away(void)
{
    enum { STREAMS = 200 };

    begin(1, false);
    uint64_t first = c->last_stream + 1;

    for (int i = 0; i < STREAMS; i++)
        (void)cell_open(c, 0, REPLICA_STREAM_SESSION);
    cell_begin_hand_over(c, 0, 1);
    for (int ms = 0; ms < 1000 && serves(0); ms++)
        cell_run(c, 1);
    if (cell_leader(c) != 0)
        cell_hand_over(c, cell_leader(c), 0);
    for (uint64_t id = first; id < first + STREAMS; id++)
        CU_ASSERT_TRUE(c->streams[id].closed);
    cell_free(c);
}

static void test_terms__no_timer_of_a_lock_delay_outlasts_its_term(void)
{
    char path[] = "/a";

    begin(1, false);
    for (uint8_t nonce = 1; nonce <= 10; nonce++, path[1]++)
        hold(nonce, path, 60000);
    cell_run(c, EXPIRED_MS);
    CU_ASSERT_EQUAL(c->members[0].replica->service.delays.count, 10);
    cell_hand_over(c, 0, 1);
    cell_run(c, SOON_MS);
    CU_ASSERT_EQUAL(c->members[0].replica->service.delays.count, 0);
    cell_free(c);
}

static void test_terms__a_round_that_the_last_term_left_open_delays_no_keepalive(void)
{
    int status;

    begin(0, true);
    cell_run(c, 3000); /* so the next term has lower numbers of rounds */
    struct cell_session s = cell_session(c, 0, 1);

    c->members[0].cut = true;
    CU_ASSERT_EQUAL(cell_beat(c, 0, &s, 1000, &status), 0);
    c->members[0].cut = false;
    cell_run(c, 500);
    if (cell_leader(c) != 0)
        cell_hand_over(c, cell_leader(c), 0);
    for (int i = 0; i < 3; i++)
        CU_ASSERT_EQUAL(cell_beat(c, 0, &s, 10, &status), 1);
    cell_free(c);
}

static void test_terms__a_release_without_a_session_does_not_disturb_a_hand_over(void)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Release release = COORD__V1__RELEASE__INIT;

    begin(0, false);
    struct cell_session none = {.stream = cell_open(c, 0, REPLICA_STREAM_SESSION)};

    release.path = (char *)"/a";
    release.handle = 1;
    write.op_case = COORD__V1__WRITE__OP_RELEASE;
    write.release = &release;
    (void)cell_put(c, 0, "/a", "holds the hand-over up");
    cell_run(c, 1);
    cell_begin_hand_over(c, 0, 1);
    write_in(&none, 1, &write);
    cell_run(c, SOON_MS);
    CU_ASSERT_EQUAL(cell_leader(c), 1);
    cell_free(c);
}

/* ---- the beginning ---- */

/* Member 0 has died, and the states of the others have been edited alike. */
static int next_leader(void)
{
    cell_crash(c, 0);
    return cell_leader(c);
}

static void test_terms__a_lease_that_a_hand_over_omits_or_overstates_gets_its_full_length(void)
{
    Coord__V1__LeaseLeft left[2] = {COORD__V1__LEASE_LEFT__INIT, COORD__V1__LEASE_LEFT__INIT};
    Coord__V1__LeaseLeft *leases[] = {&left[0], &left[1]};
    Coord__V1__HandOver given = COORD__V1__HAND_OVER__INIT;

    begin(0, false);
    left[0].session = cell_session(c, 0, 1).session;
    left[0].left_ms = 1;
    uint64_t omitted = cell_session(c, 0, 2).session;

    left[1].session = cell_session(c, 0, 3).session;
    left[1].left_ms = 10 * CELL_SESSION_TTL_MS;
    given.leases = leases;
    given.n_leases = 2;
    cell_run(c, SOON_MS);
    for (int i = 1; i < MEMBERS; i++) {
        hand_over_give(state_of(i), &given);
        ledger_settle(state_of(i));
    }
    int leader = next_leader();

    cell_run(c, CELL_SESSION_TTL_MS);
    CU_ASSERT_FALSE(state_session_exists(state_of(leader), left[0].session));
    CU_ASSERT_TRUE(state_session_exists(state_of(leader), omitted));
    cell_run(c, LEASE_SLACK_MS + SOON_MS);
    CU_ASSERT_EQUAL(state_sessions_count(state_of(leader)), 0);
    cell_free(c);
}

static bool has_admitted(int i)
{
    struct replica_view view;

    cell_view(c, i, &view);
    return view.has_admitted;
}

/* Returns whether a write and a new session are served. Both are refused otherwise. */
static bool admits(int i)
{
    uint64_t stream = cell_open(c, i, REPLICA_STREAM_SESSION);
    struct message_open m;
    int status = cell_put_done(c, i, "/b", "");

    message_open_init(&m, (uint8_t)stream, CELL_SESSION_TTL_MS);
    cell_send(c, stream, &m.request.base);
    CU_ASSERT_EQUAL(status, c->streams[stream].closed ? ERR_UNAVAILABLE : ERR_OK);
    return status == ERR_OK;
}

static void test_terms__a_new_epoch_admits_clients_and_counts_lock_delays_only_after_its_wait(void)
{
    enum { WAIT_MS = 2000, DELAY_MS = 1000 };

    begin(0, false);
    hold(1, (char *)"/a", DELAY_MS);
    cell_run(c, SOON_MS);
    for (int i = 1; i < MEMBERS; i++) {
        c->members[i].replica->service.has_admitted = false; /* as after a start */
        (void)state_begin_epoch(
            state_of(i), &(struct epoch_terms){
                             .epoch = 9, .time_s = 9, .cell = c->config.cell, .wait_ms = WAIT_MS});
    }
    int leader = next_leader();

    cell_run(c, WAIT_MS + SOON_MS);
    CU_ASSERT_FALSE(admits(leader) || has_admitted(leader));
    cell_run(c, LEASE_SLACK_MS);
    CU_ASSERT_TRUE(admits(leader) && has_admitted(leader));
    CU_ASSERT_TRUE(is_delayed(leader, "/a"));
    cell_run(c, DELAY_MS);
    CU_ASSERT_FALSE(is_delayed(leader, "/a"));
    cell_free(c);
}

static void test_terms__no_client_is_admitted_while_the_leases_of_a_rival_epoch_may_last(void)
{
    static struct transport_status transport;

    begin(0, false);
    c->config.transport = &transport;
    for (int i = 0; i < MEMBERS; i++) {
        cell_crash(c, i);
        cell_start(c, i);
    }
    int leader = cell_leader(c);

    transport.epoch.waits_until_ns = c->now_ns + ms_to_ns(SOON_MS);
    CU_ASSERT_FALSE(admits(leader));
    cell_run(c, 2 * SOON_MS);
    CU_ASSERT_TRUE(admits(leader));
    cell_free(c);
}

static void test_terms__no_client_is_admitted_while_a_seat_of_the_founding_is_missing(void)
{
    begin(0, false);
    struct cell_config *list = (struct cell_config *)replica_members(c->members[0].replica);

    c->members[0].replica->service.has_admitted = false; /* as after a start */
    list->members[MEMBERS] = (struct cell_member){.id = list->next_id++,
                                                  .role = MEMBER_INVITED,
                                                  .pending = PENDING_PROMOTE,
                                                  .invited_until_ms = INVITED_BY_FOUNDING};
    CU_ASSERT_FALSE(admits(0) || has_admitted(0));
    cell_free(c);
}

static uint64_t most_work;

static void note_work(void *unused, int i, const struct replica_event *e, const struct effects *out)
{
    (void)unused;
    (void)i;
    if (e->kind == REPLICA_EVENT_TIME && out->work > most_work)
        most_work = out->work;
}

static void test_terms__timers_are_built_and_freed_in_rounds_that_cost_no_lease_time(void)
{
    enum { SESSIONS = 200 };

    begin(1, false);
    for (uint8_t nonce = SESSIONS; nonce > 0; nonce--)
        (void)cell_session(c, 0, nonce);
    c->listen = note_work;
    most_work = 0;
    int leader = next_leader();

    CU_ASSERT_TRUE(most_work < SESSIONS * WORK_ITEM);
    c->listen = NULL;
    cell_run(c, CELL_SESSION_TTL_MS + LEASE_SLACK_MS - SOON_MS);
    CU_ASSERT_EQUAL(state_sessions_count(state_of(leader)), SESSIONS);
    c->listen = note_work;
    c->members[leader].cut = true;
    cell_run(c, 1500);
    CU_ASSERT_TRUE(most_work < SESSIONS * WORK_ITEM);
    cell_free(c);
}

static void test_terms__all_lock_delays_end_if_a_new_leader_reads_them_in_many_rounds(void)
{
    enum { LOCKS = 10, DELAY_MS = 1000 };
    char path[] = "/a";
    struct state_delay delay;

    begin(1, false);
    for (uint8_t nonce = 1; nonce <= LOCKS; nonce++, path[1]++)
        hold(nonce, path, DELAY_MS);
    cell_run(c, EXPIRED_MS);
    int leader = next_leader();
    const struct service *sv = &c->members[leader].replica->service;

    cell_run(c, SOON_MS);
    CU_ASSERT_EQUAL(sv->delays.count, LOCKS);
    cell_run(c, DELAY_MS + SOON_MS);
    CU_ASSERT_FALSE(state_delay_next(state_of(leader), slice_of(NULL, 0), &delay));
    CU_ASSERT_EQUAL(sv->delays.count, 0);
    cell_free(c);
}

/* It would undo what its client has written at another leader since. */
static void test_terms__a_write_that_got_no_slot_is_not_proposed_in_a_later_term(void)
{
    begin(0, false);
    c->members[0].cut = true;
    for (int i = 0; i < SOON_MS; i++) {
        (void)cell_put(c, 0, "/a", "old");
        cell_run(c, 1);
    }
    CU_ASSERT_TRUE(c->members[0].replica->service.queue.count > 0);
    cell_run(c, CELL_SETTLE_MS);
    CU_ASSERT_EQUAL(cell_put_done(c, cell_leader(c), "/a", "new"), ERR_OK);
    c->members[0].cut = false;
    cell_run(c, CELL_SETTLE_MS);
    cell_hand_over(c, cell_leader(c), 0);
    cell_run(c, SOON_MS);
    CU_ASSERT_STRING_EQUAL(cell_get(c, 0, "/a", SOON_MS), "new");
    cell_free(c);
}

/* The session asks for a cache lease, and reads this node for its cache. */
static void cache(const struct cell_session *s, char *path)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request request = COORD__V1__REQUEST__INIT, *requests = &request;
    Coord__V1__CacheRequest lease = COORD__V1__CACHE_REQUEST__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Get get = COORD__V1__GET__INIT;

    get.path = path;
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &get;
    read.cache = true;
    request.kind_case = COORD__V1__REQUEST__KIND_READ;
    request.read = &read;
    request.seq = lease.stamp = (uint64_t)c->now_ns;
    m.requests = &requests;
    m.n_requests = 1;
    m.cache = &lease;
    cell_send(c, s->stream, &m.base);
    cell_run(c, 10);
}

/* In a later term, the end of a lock delay would take that term's timer away, and be refused. */
static void test_terms__no_command_that_waits_for_a_cache_outlasts_its_term(void)
{
    enum { OWNERS = 10 };
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Create create = COORD__V1__CREATE__INIT;
    char path[] = "/e0";

    begin(1, false);
    const struct service *sv = &c->members[0].replica->service;

    create.path = path;
    create.ephemeral = true;
    write.op_case = COORD__V1__WRITE__OP_CREATE;
    write.create = &create;
    for (uint8_t nonce = 1; nonce <= OWNERS; nonce++, path[2]++) {
        struct cell_session owner = cell_session(c, 0, nonce);

        write_in(&owner, 1, &write);
    }
    cell_run(c, CELL_SESSION_TTL_MS / 2);
    struct cell_session reader = cell_session(c, 0, OWNERS + 1);

    cache(&reader, (char *)"/a");
    for (path[2] = '0'; path[2] < '0' + OWNERS; path[2]++)
        cache(&reader, path);
    for (int ms = 0; ms < 2 * CACHE_LEASE_MS && sv->blocked_count < OWNERS; ms++)
        cell_run(c, 1);
    for (int ms = 0; ms < 2 * CACHE_LEASE_MS && list_empty(&sv->blocked_own_todo); ms++)
        cell_run(c, 1);
    cell_begin_hand_over(c, 0, 1);
    CU_ASSERT_FALSE(list_empty(&sv->blocked_own_todo));
    cell_run(c, CELL_SETTLE_MS);
    CU_ASSERT_EQUAL(cell_leader(c), 1);
    CU_ASSERT_EQUAL(sv->blocked_count, 0);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_terms__a_term_begins_only_when_all_clients_of_the_last_are_sent_away),
        TEST(test_terms__no_timer_of_a_lock_delay_outlasts_its_term),
        TEST(test_terms__a_round_that_the_last_term_left_open_delays_no_keepalive),
        TEST(test_terms__a_release_without_a_session_does_not_disturb_a_hand_over),
        TEST(test_terms__a_lease_that_a_hand_over_omits_or_overstates_gets_its_full_length),
        TEST(test_terms__a_new_epoch_admits_clients_and_counts_lock_delays_only_after_its_wait),
        TEST(test_terms__no_client_is_admitted_while_the_leases_of_a_rival_epoch_may_last),
        TEST(test_terms__no_client_is_admitted_while_a_seat_of_the_founding_is_missing),
        TEST(test_terms__timers_are_built_and_freed_in_rounds_that_cost_no_lease_time),
        TEST(test_terms__all_lock_delays_end_if_a_new_leader_reads_them_in_many_rounds),
        TEST(test_terms__a_write_that_got_no_slot_is_not_proposed_in_a_later_term),
        TEST(test_terms__no_command_that_waits_for_a_cache_outlasts_its_term),
    };

    return run_suite("terms", cases, sizeof cases / sizeof cases[0], argc, argv);
}
