/* test_confirm.c - by default a majority confirms the leader for each answer, although its lease
 * holds. A leader that was frozen with its clock is in the same position as one that is cut off. */
#include <CUnit/CUnit.h>

#include "coordd/paxos/rounds.h"
#include "coordd/service/inner.h"
#include "libcoord/base/units.h"
#include "tests/unit/replica/message.h"
#include "tests/unit/replica/relayed.h"

/* A message takes 1 ms here. */
enum { LEASE_MS = 30000, HEARTBEAT_MS = 50, ROUND_MS = 3, WAIT_MS = PAXOS_AWAIT_MS_MAX + ROUND_MS };
enum { OK = COORD__V1__STATUS__OK };

static struct cell *c;
static int leader;
static struct cell_session session;
static int accepts[CELL_MEMBERS]; /* sent to each */

static bool count_accept(struct cell *cell, const struct cell_letter *l)
{
    Coord__V1__Message *m = cell_message(l);

    (void)cell;
    accepts[l->to] += m->body_case == COORD__V1__MESSAGE__BODY_ACCEPT;
    coord__v1__message__free_unpacked(m, NULL);
    return false;
}

static int take_accepts(void)
{
    int sum = 0;

    for (int i = 0; i < CELL_MEMBERS; i++) {
        sum += accepts[i];
        accepts[i] = 0;
    }
    return sum;
}

static struct cell *with_long_lease(uint32_t members_count, uint32_t heartbeat_ms)
{
    c = cell_new();
    c->config.members_count = members_count;
    c->config.lease_ms = c->config.firm_ms = LEASE_MS;
    c->config.heartbeat_ms = heartbeat_ms;
    for (uint32_t i = 0; i < members_count; i++)
        cell_start(c, (int)i);
    leader = cell_leader(c);
    CU_ASSERT_EQUAL_FATAL(cell_put_done(c, leader, "/a", "old"), OK);
    return c;
}

static void start(uint32_t heartbeat_ms)
{
    (void)with_long_lease(CELL_MEMBERS, heartbeat_ms);
    session = cell_session(c, leader, 1);
    cell_run(c, WAIT_MS);
    c->intercept = count_accept;
    (void)take_accepts();
}

static void pause_followers(bool paused)
{
    for (int i = 0; i < CELL_MEMBERS; i++)
        c->members[i].paused = paused && i != leader;
}

static bool has_output(uint64_t stream)
{
    return c->streams[stream].out.length > 0;
}

static int take_items(Coord__V1__Item__KindCase kind)
{
    Coord__V1__SessionReply *reply = cell_replies(c, session.stream);
    int count = 0;

    for (size_t i = 0; i < reply->n_items; i++)
        count += reply->items[i]->kind_case == kind;
    coord__v1__session_reply__free_unpacked(reply, NULL);
    return count;
}

/* Each of these returns the stream that gets the answer. */
static uint64_t read_node(void)
{
    (void)cell_get(c, leader, "/a", 0);
    return c->last_stream;
}

static uint64_t attach(void)
{
    cell_send_attach(c, leader, &session);
    return session.stream;
}

static uint64_t beat_apart(void)
{
    Coord__V1__KeepAliveRequest m = COORD__V1__KEEP_ALIVE_REQUEST__INIT;
    Coord__V1__Beat beat = cell_beat_of(&session), *beats = &beat;

    m.beats = &beats;
    m.n_beats = 1;
    cell_send(c, cell_open(c, leader, REPLICA_STREAM_KEEPALIVE), &m.base);
    return c->last_stream;
}

static uint64_t beat_inside(void)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Beat beat = cell_beat_of(&session), *beats = &beat;

    m.beats = &beats;
    m.n_beats = 1;
    cell_send(c, session.stream, &m.base);
    return session.stream;
}

static uint64_t ask_cache_lease(void)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__CacheRequest cache = COORD__V1__CACHE_REQUEST__INIT;

    cache.stamp = (uint64_t)c->now_ns;
    m.cache = &cache;
    cell_send(c, session.stream, &m.base);
    return session.stream;
}

static uint64_t watch(void)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request q = COORD__V1__REQUEST__INIT, *list = &q;
    Coord__V1__Watch w = COORD__V1__WATCH__INIT;

    w.id = w.content = 1;
    w.path = TEXT("/a");
    q.kind_case = COORD__V1__REQUEST__KIND_WATCH;
    q.watch = &w;
    q.seq = 1;
    m.requests = &list;
    m.n_requests = 1;
    cell_send(c, session.stream, &m.base);
    return session.stream;
}

static uint64_t remove_a_stranger(void)
{
    return admin_send(c, leader, REMOVE(IDS(77)));
}

static void test_confirm__a_leader_answers_nothing_alone_although_its_lease_holds(void)
{
    uint64_t (*const asks[])(void) = {read_node,       attach, beat_apart,       beat_inside,
                                      ask_cache_lease, watch,  remove_a_stranger};

    for (size_t i = 0; i < sizeof asks / sizeof asks[0]; i++) {
        start(HEARTBEAT_MS);
        pause_followers(true);
        uint64_t stream = asks[i]();
        cell_run(c, 3 * WAIT_MS);
        CU_ASSERT_TRUE(paxos_lease_valid(replica_paxos(c->members[leader].replica), c->now_ns));
        CU_ASSERT_FALSE(has_output(stream));
        pause_followers(false);
        cell_run(c, ROUND_MS);
        CU_ASSERT_TRUE(has_output(stream));
        cell_free(c);
    }
}

static void test_confirm__nor_a_zookeeper_read_ping_or_handshake(void)
{
    for (int i = 0; i < 3; i++) {
        struct relayed *r = relayed_new_on(with_long_lease(3, HEARTBEAT_MS));
        int connection = i < 2 ? 1 : 2;

        pause_followers(true);
        if (i == 0)
            relayed_ask(r, 1, ZK_OP_PING, "");
        else if (i == 1)
            GET(r, 1, "/missing", false);
        else
            relayed_connect(r, 2, 1, CELL_SESSION_TTL_MS);
        relayed_run(r, 3 * WAIT_MS);
        HEARS(r, connection, "");
        pause_followers(false);
        CU_ASSERT_STRING_NOT_EQUAL(relayed_heard(r, connection), "");
        relayed_free(r);
    }
}

/* Its answers are on their way when the requests arrive. */
static void test_confirm__an_earlier_round_confirms_nothing(void)
{
    start(HEARTBEAT_MS);
    uint64_t first = read_node();
    cell_run(c, 1);
    pause_followers(true);
    uint64_t second = read_node(), apart = beat_apart(), inside = beat_inside();
    cell_run(c, WAIT_MS);
    CU_ASSERT_TRUE(has_output(first));
    CU_ASSERT_FALSE(has_output(second) || has_output(apart) || has_output(inside));
    cell_free(c);
}

static void test_confirm__renewals_start_no_round(void)
{
    enum { QUIET_MS = 1100, SPAN_MS = 600 };
    int idle;

    start(HEARTBEAT_MS);
    (void)ask_cache_lease(); /* the first is recorded in the log */
    cell_run(c, QUIET_MS);
    (void)take_accepts();
    cell_run(c, SPAN_MS);
    idle = take_accepts();
    for (int t = 0; t < SPAN_MS; t++) {
        (void)beat_inside();
        (void)ask_cache_lease();
        if (t % 10 == 0)
            (void)beat_apart();
        cell_run(c, 1);
    }
    CU_ASSERT_EQUAL(take_accepts(), idle);
    CU_ASSERT_TRUE(take_items(COORD__V1__ITEM__KIND_BEAT) >= SPAN_MS / WAIT_MS);
    cell_free(c);
}

static void test_confirm__a_distant_heartbeat_is_brought_forward_for_a_renewal(void)
{
    start(LEASE_MS / 7);
    uint64_t stream = beat_inside();
    cell_run(c, WAIT_MS);
    CU_ASSERT_TRUE(has_output(stream));
    cell_free(c);
}

/* A later round is always under way here. */
static void test_confirm__further_renewals_do_not_put_the_first_off(void)
{
    start(HEARTBEAT_MS);
    c->delay_ms = 2 * HEARTBEAT_MS;
    (void)beat_inside();
    for (int t = 0; t < WAIT_MS + 2 * c->delay_ms; t++) {
        (void)ask_cache_lease();
        cell_run(c, 1);
    }
    CU_ASSERT_EQUAL(take_items(COORD__V1__ITEM__KIND_BEAT), 1);
    cell_free(c);
}

static void test_confirm__a_renewal_waits_for_no_disk(void)
{
    start(LEASE_MS / 7);
    for (int i = 0; i < CELL_MEMBERS; i++)
        c->members[i].disk_stuck = true;
    uint64_t stream = beat_inside();
    cell_run(c, WAIT_MS - 2 * ROUND_MS);
    (void)cell_put(c, leader, "/a", "new"); /* its entry takes the place of a heartbeat */
    cell_run(c, 2 * ROUND_MS);
    CU_ASSERT_TRUE(has_output(stream));
    cell_free(c);
}

/* Its client waits for a sixth of the lease. */
static void test_confirm__a_distant_majority_renews_the_shortest_lease_in_time(void)
{
    enum { ONE_WAY_MS = 140 };

    start(LEASE_MS / 7);
    c->delay_ms = ONE_WAY_MS;
    CU_ASSERT_STRING_EQUAL(cell_get(c, leader, "/a", 3 * ONE_WAY_MS), "old");
    for (int i = 0; i < 12; i++) { /* the leader's estimate follows */
        (void)beat_inside();
        cell_run(c, CELL_SESSION_TTL_MS / 3);
    }
    (void)take_items(COORD__V1__ITEM__KIND_BEAT);
    uint64_t stream = beat_inside();
    cell_run(c, CELL_SESSION_TTL_MS / 6);
    CU_ASSERT_TRUE(has_output(stream));
    cell_free(c);
}

static void test_confirm__a_read_asks_only_a_quorum(void)
{
    start(LEASE_MS / 7);
    CU_ASSERT_STRING_EQUAL(cell_get(c, leader, "/a", ROUND_MS), "old");
    CU_ASSERT_EQUAL(take_accepts(), CELL_MEMBERS / 2);
    cell_free(c);
}

static void test_confirm__a_follower_that_hangs_delays_one_read_and_is_sent_no_more(void)
{
    for (int i = 0; i < CELL_MEMBERS; i++) {
        start(LEASE_MS / 7);
        c->members[i].paused = i != leader;
        CU_ASSERT_STRING_EQUAL(cell_get(c, leader, "/a", LEADER_ASK_ALL_MS + ROUND_MS), "old");
        for (int k = 0; k < 20; k++)
            CU_ASSERT_STRING_EQUAL(cell_get(c, leader, "/a", ROUND_MS), "old");
        c->delay_ms = LEADER_ASK_ALL_MS; /* so that each read asks all */
        for (int k = 0; k < 12; k++)
            CU_ASSERT_STRING_EQUAL(cell_get(c, leader, "/a", WAIT_MS), "old");
        (void)take_accepts();
        for (int k = 0; k < c->letters_count; k++) /* those that wait for it */
            (void)count_accept(c, &c->letters[k]);
        CU_ASSERT_TRUE(accepts[i] <= 4); /* one round of a read, and heartbeats */
        cell_free(c);
    }
}

static void test_confirm__a_cell_of_one_answers_at_once(void)
{
    (void)with_long_lease(1, HEARTBEAT_MS);
    session = cell_session(c, leader, 1);
    CU_ASSERT_STRING_EQUAL(cell_get(c, leader, "/a", 0), "old");
    CU_ASSERT_TRUE(has_output(beat_inside()));
    cell_free(c);
}

/* Returns what the answer confirms, or zeros if there is none within `ms`. */
static Coord__V1__Confirmation read_with(Coord__V1__Confirmation shown, Coord__V1__Read read,
                                         int ms)
{
    Coord__V1__ExecuteRequest m = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__Confirmation got = COORD__V1__CONFIRMATION__INIT;
    Coord__V1__Get get = COORD__V1__GET__INIT;
    uint64_t stream = cell_open(c, leader, REPLICA_STREAM_EXECUTE);

    get.path = TEXT("/a");
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &get;
    read.confirmation = &shown;
    m.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
    m.read = &read;
    cell_send(c, stream, &m.base);
    cell_run(c, ms);
    if (!has_output(stream))
        return got;
    Coord__V1__Answer *a = message_take(&c->streams[stream].out, &coord__v1__answer__descriptor);
    got.term = a->confirmed_term;
    got.revision = a->revision;
    coord__v1__answer__free_unpacked(a, NULL);
    return got;
}

static void test_confirm__only_its_own_term_and_revision_spare_a_read_its_round(void)
{
    const Coord__V1__Confirmation none = COORD__V1__CONFIRMATION__INIT;
    const Coord__V1__Read plain = COORD__V1__READ__INIT;
    Coord__V1__Read quorum = plain, cached = plain, stale = plain;

    quorum.freshness = COORD__V1__FRESHNESS__QUORUM;
    stale.freshness = COORD__V1__FRESHNESS__STALE;
    cached.cache = true;
    start(HEARTBEAT_MS);
    Coord__V1__Confirmation own = read_with(none, plain, WAIT_MS), later = own, ahead = own;
    CU_ASSERT_NOT_EQUAL(own.term, 0);
    later.term++;
    ahead.revision++;
    pause_followers(true);
    CU_ASSERT_EQUAL(read_with(own, plain, 1).term, own.term);
    CU_ASSERT_EQUAL(read_with(none, stale, 1).term, 0);
    CU_ASSERT_EQUAL(read_with(none, plain, WAIT_MS).revision, 0);
    CU_ASSERT_EQUAL(read_with(later, plain, WAIT_MS).revision, 0);
    CU_ASSERT_EQUAL(read_with(ahead, plain, WAIT_MS).revision, 0);
    CU_ASSERT_EQUAL(read_with(own, quorum, WAIT_MS).revision, 0);
    CU_ASSERT_EQUAL(read_with(own, cached, WAIT_MS).revision, 0);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_confirm__a_leader_answers_nothing_alone_although_its_lease_holds),
        TEST(test_confirm__nor_a_zookeeper_read_ping_or_handshake),
        TEST(test_confirm__an_earlier_round_confirms_nothing),
        TEST(test_confirm__renewals_start_no_round),
        TEST(test_confirm__a_distant_heartbeat_is_brought_forward_for_a_renewal),
        TEST(test_confirm__further_renewals_do_not_put_the_first_off),
        TEST(test_confirm__a_renewal_waits_for_no_disk),
        TEST(test_confirm__a_distant_majority_renews_the_shortest_lease_in_time),
        TEST(test_confirm__a_read_asks_only_a_quorum),
        TEST(test_confirm__a_follower_that_hangs_delays_one_read_and_is_sent_no_more),
        TEST(test_confirm__a_cell_of_one_answers_at_once),
        TEST(test_confirm__only_its_own_term_and_revision_spare_a_read_its_round),
    };

    return run_suite("confirm", cases, sizeof cases / sizeof cases[0], argc, argv);
}
