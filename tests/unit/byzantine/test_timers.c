/* test_timers.c - one server's part in leases, lock delays and kept locks. */
#include "coordd/byzantine/agreement/codec.h"
#include "coordd/state/keep.h"
#include "tests/unit/byzantine/caller.h"

enum { SLACK_MS = 400, DELAY_MS = 3000 };

static bool receipts(struct solo *s, enum input_kind kind, uint32_t within_ms)
{
    s->relayed = 0;
    solo_pass(s, within_ms);
    return (s->relayed >> kind & 1) != 0;
}

static struct caller holder_of(struct solo *s, uint32_t delay_ms)
{
    struct caller c = caller_open(s, "user:a", 1);

    (void)caller_write(&c, put_of(s, "/a", slice_of(NULL, 0)));
    CU_ASSERT_EQUAL(caller_write(&c, lock_of(s, "/a", delay_ms)), COORD__V1__STATUS__OK);
    return c;
}

static void test_timers__beats_put_the_end_of_a_lease_off_and_writes_do_not(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_open(s, "user:a", 1);

    for (int i = 0; i < 3; i++) {
        CU_ASSERT_FALSE(receipts(s, INPUT_LEASE_OVER, TTL_MS));
        CU_ASSERT_EQUAL(caller_beat(&c), COORD__V1__STATUS__OK);
    }
    solo_pass(s, TTL_MS);
    (void)caller_write(&c, put_of(s, "/a", slice_of(NULL, 0)));
    CU_ASSERT_TRUE_FATAL(receipts(s, INPUT_LEASE_OVER, SLACK_MS));
    decide(s, &s->over);
    CU_ASSERT_EQUAL(caller_beat(&c), COORD__V1__STATUS__EXPIRED);
    (void)caller_hear(&c);
    CU_ASSERT_TRUE(c.report->last);
    solo_free(s);
}

static void test_timers__after_its_over_a_server_gives_no_ok_until_the_next_link(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_open(s, "user:a", 1);

    CU_ASSERT_TRUE_FATAL(receipts(s, INPUT_LEASE_OVER, TTL_MS + SLACK_MS));
    CU_ASSERT_EQUAL(caller_beat(&c), NO_ANSWER);
    CU_ASSERT_FALSE(caller_attach(&c)->opened->held);
    CU_ASSERT_EQUAL(caller_beat(&c), COORD__V1__STATUS__OK);
    decide(s, &s->over); /* it names the renewal before */
    CU_ASSERT_EQUAL(caller_beat(&c), COORD__V1__STATUS__OK);
    solo_free(s);
}

static void test_timers__an_over_needs_four_witnesses(void)
{
    struct solo *s = solo_new();
    const struct bft_key_set *key_set = bft_replica_key_set(s->replica);
    struct buffer bytes = BUFFER_INIT;

    for (enum input_kind kind = INPUT_LEASE_OVER; kind <= INPUT_DELAY_OVER; kind++) {
        buffer_clear(&bytes);
        input_encode(&(struct input){.kind = kind, .session = 1, .path = slice_of_string("/a")},
                     &bytes);
        for (uint32_t members = 7; members <= 15; members += 8) {
            struct bft_block block = {.time_ms = solo_wall_ms(s),
                                      .body = solo_body(s, buffer_slice(&bytes), members, 0)};

            CU_ASSERT_EQUAL(bft_block_is_valid(key_set, &block), members == 15);
            blob_unref(block.body);
        }
    }
    buffer_release(&bytes);
    solo_free(s);
}

static void test_timers__no_link_renews_a_session_whose_lock_is_revoked(void)
{
    struct solo *s = solo_new();
    struct caller c = holder_of(s, 0), other = caller_open(s, "user:b", 2);
    Coord__V1__ForceUnlock force = COORD__V1__FORCE_UNLOCK__INIT;
    struct input over = {.kind = INPUT_LEASE_OVER, .session = c.session, .renewal = c.link};

    force.path = (char *)(uintptr_t) "/a";
    CU_ASSERT_EQUAL(caller_write(&other, WRITE_OF(s, FORCE_UNLOCK, force)), COORD__V1__STATUS__OK);
    solo_pass(s, TTL_MS);
    CU_ASSERT_EQUAL(caller_beat(&other), COORD__V1__STATUS__OK);
    CU_ASSERT_EQUAL(caller_beat(&c), COORD__V1__STATUS__NOT_HELD);
    CU_ASSERT_TRUE(caller_attach(&c)->opened->held);
    CU_ASSERT_TRUE(receipts(s, INPUT_LEASE_OVER, SLACK_MS));
    decide(s, &over);
    CU_ASSERT_FALSE(state_session_exists(state_of(s), c.session));
    solo_free(s);
}

static void test_timers__a_restarted_server_gives_no_ok_for_an_earlier_renewal(void)
{
    for (int from_checkpoint = 0; from_checkpoint < 2; from_checkpoint++) {
        struct solo *s = solo_new();
        struct caller c = caller_open(s, "user:a", 1);

        solo_restart(s, from_checkpoint);
        for (int i = 0; i < 2; i++) { /* it still hears them, and keeps its OVER back */
            CU_ASSERT_FALSE(receipts(s, INPUT_LEASE_OVER, TTL_MS));
            CU_ASSERT_EQUAL(caller_beat(&c), NO_ANSWER);
        }
        CU_ASSERT_TRUE(receipts(s, INPUT_LEASE_OVER, TTL_MS + SLACK_MS));
        (void)caller_attach(&c);
        CU_ASSERT_EQUAL(caller_beat(&c), COORD__V1__STATUS__OK);
        solo_free(s);
    }
}

static void test_timers__a_restart_stops_the_oks_only_while_an_over_may_still_count(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_open(s, "user:a", 1);

    decide(s, &(struct input){.kind = INPUT_LEVEL, .level = LEVEL_LATEST});
    for (int i = 0; i < 2; i++) {
        solo_pass(s, SLACK_MS);
        solo_restart(s, i);
        CU_ASSERT_EQUAL(caller_beat(&c), COORD__V1__STATUS__OK);
        CU_ASSERT_TRUE(receipts(s, INPUT_LEASE_OVER, TTL_MS + SLACK_MS));
        for (int restarts = 0; restarts < 3; restarts++) {
            CU_ASSERT_EQUAL(caller_beat(&c), NO_ANSWER);
            solo_pass(s, SLACK_MS);
            solo_restart(s, false);
        }
        (void)caller_attach(&c);
    }
    solo_free(s);
}

static void test_timers__waiting_messages_of_clients_do_not_keep_a_dead_session_alive(void)
{
    struct solo *s = solo_new();
    struct caller hog = caller_open(s, "user:a", 1);
    Coord__V1__Request get = get_of(s, "/");

    solo_pass(s, TTL_MS);
    for (uint32_t i = 0; i < INPUTS_HELD_MAX; i++) {
        struct input in = caller_asking(&hog, &get, 1);

        caller_send(&hog, &in);
    }
    CU_ASSERT_TRUE(receipts(s, INPUT_LEASE_OVER, TTL_MS));
    solo_free(s);
}

static void test_timers__a_server_that_is_behind_calls_no_new_session_expired(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_of(s, "user:a", 1);

    c.session = 1;
    CU_ASSERT_EQUAL(caller_beat(&c), NO_ANSWER);
    solo_free(s);
}

static void test_timers__a_lock_delay_is_witnessed_as_over_after_its_full_length(void)
{
    struct solo *s = solo_new();
    struct caller c = holder_of(s, DELAY_MS);
    struct state_delay delay;

    decide(s, &(struct input){.kind = INPUT_LEASE_OVER, .session = c.session, .renewal = c.link});
    CU_ASSERT_FALSE(receipts(s, INPUT_DELAY_OVER, DELAY_MS - 1));
    solo_restart(s, false);
    CU_ASSERT_FALSE(receipts(s, INPUT_DELAY_OVER, DELAY_MS - 1));
    CU_ASSERT_TRUE_FATAL(receipts(s, INPUT_DELAY_OVER, SLACK_MS));
    s->over.path = slice_of_string("/a");
    s->over.generation++;
    decide(s, &s->over);
    CU_ASSERT_TRUE(state_delay_at(state_of(s), s->over.path, &delay));
    s->over.generation--;
    decide(s, &s->over);
    CU_ASSERT_FALSE(state_delay_at(state_of(s), s->over.path, &delay));
    CU_ASSERT_FALSE(receipts(s, INPUT_DELAY_OVER, DELAY_MS));
    solo_free(s);
}

static void test_timers__a_kept_lock_counts_from_the_time_of_its_block(void)
{
    struct solo *s = solo_new();
    struct caller c = holder_of(s, 0);
    Coord__V1__Keep keep = COORD__V1__KEEP__INIT;
    Coord__V1__KeepClock clock = COORD__V1__KEEP_CLOCK__INIT;

    keep.path = (char *)(uintptr_t) "/a";
    keep.handle = 1;
    keep.keep_ms = 1000;
    keep.clock = &clock;
    clock.clock_ms = UINT64_C(1) << 50; /* the client's word counts for nothing */
    CU_ASSERT_EQUAL(caller_write(&c, WRITE_OF(s, KEEP, keep)), COORD__V1__STATUS__OK);
    CU_ASSERT_EQUAL(state_keep_clock(state_of(s)).clock_ms, solo_wall_ms(s));
    CU_ASSERT_FALSE(receipts(s, INPUT_KEPT_OVER, 1000));
    CU_ASSERT_TRUE_FATAL(receipts(s, INPUT_KEPT_OVER, SLACK_MS));
    decide(s, &s->over);
    CU_ASSERT_EQUAL(state_keeps_count(state_of(s)), 0);
    solo_free(s);
}

/* All peers have links, and those up to this id send an ALIVE, as release 0.3 does. */
static void hear(struct solo *s, uint32_t last, uint64_t wall_ms)
{
    struct bft_message m = {.kind = BFT_MESSAGE_ALIVE,
                            .alive = {.view = s->last.view, .wall_ms = wall_ms}};
    struct blob *alive = bft_encode(&s->memory, &m);

    for (uint32_t peer = 2; peer <= BFT_MEMBERS; peer++) {
        solo_step(s, (struct replica_event){
                         .kind = REPLICA_EVENT_PEER_LINK, .peer = peer, .link = REPLICA_LINK_UP});
        if (peer <= last)
            solo_tell(s, peer, BFT_FRAME_AGREEMENT, blob_slice(alive));
    }
    blob_unref(alive);
}

/* Two of the three may lie, and the third may be late. */
static void test_timers__messages_without_stamps_do_not_turn_the_time_back(void)
{
    struct solo *s = solo_new();

    hear(s, 4, solo_wall_ms(s) - 10000);
    CU_ASSERT_EQUAL(solo_receipt_ms(s), solo_wall_ms(s));
    solo_free(s);
}

static void test_timers__a_step_of_all_wall_clocks_ends_no_kept_lock_early(void)
{
    enum { KEPT_MS = 5000, STEP_MS = 3600000 };
    enum { FORWARD, AFTER_RESTART, BACK_FIRST };

    for (int kind = FORWARD; kind <= BACK_FIRST; kind++) {
        struct solo *s = solo_new();
        struct caller c = holder_of(s, 0);
        Coord__V1__Keep keep = COORD__V1__KEEP__INIT;

        keep.path = (char *)(uintptr_t) "/a";
        keep.handle = 1;
        keep.keep_ms = KEPT_MS;
        s->skew_ms = kind == BACK_FIRST ? -STEP_MS : 0;
        hear(s, BFT_MEMBERS, solo_wall_ms(s));
        CU_ASSERT_EQUAL(caller_write(&c, WRITE_OF(s, KEEP, keep)), COORD__V1__STATUS__OK);
        solo_pass(s, KEPT_MS / 2);
        if (kind == AFTER_RESTART)
            solo_restart(s, true);
        hear(s, BFT_MEMBERS, solo_wall_ms(s));
        s->skew_ms = STEP_MS;
        CU_ASSERT_FALSE(receipts(s, INPUT_KEPT_OVER, KEPT_MS / 2));
        CU_ASSERT_TRUE(receipts(s, INPUT_KEPT_OVER, SLACK_MS));
        solo_free(s);
    }
}

static struct replica_view view_among(struct solo *s, uint32_t last)
{
    struct replica_view view;

    hear(s, last, solo_wall_ms(s));
    bft_replica_view(s->replica, s->now_ns, &view);
    return view;
}

/* Probes, metrics and scheduled backups go by the view. */
static void test_timers__a_follower_is_ready_among_four_whatever_it_suspects(void)
{
    struct solo *s = solo_new();

    CU_ASSERT_TRUE(view_among(s, 4).led && !view_among(s, 4).serving);
    solo_pass(s, 3000);
    CU_ASSERT_TRUE(!view_among(s, 3).led && view_among(s, 3).leader_heard_ns == 0);
    CU_ASSERT_EQUAL(bft_replica_agreement(s->replica).suspicion, BFT_SILENT);
    CU_ASSERT_TRUE(view_among(s, 4).led && view_among(s, 4).leader_heard_ns == s->now_ns);
    solo_free(s);
}

/* The timers of the servers differ, and a client needs equal answers from them. */
static void test_timers__a_listing_shows_the_whole_length_of_a_lock_delay(void)
{
    struct solo *s = solo_new();
    Coord__V1__ListLocks locks = COORD__V1__LIST_LOCKS__INIT;

    (void)holder_of(s, DELAY_MS);
    CU_ASSERT_TRUE_FATAL(receipts(s, INPUT_LEASE_OVER, TTL_MS + SLACK_MS));
    decide(s, &s->over);
    solo_pass(s, SLACK_MS);
    struct caller reader = caller_open(s, "user:b", 2);

    locks.path = (char *)(uintptr_t) "/";
    const Coord__V1__Answer *answer =
        caller_ask(&reader, READ_OF(s, LOCKS, locks))->items[0]->answered->answer;

    CU_ASSERT_EQUAL_FATAL(answer->locks->n_locks, 1);
    CU_ASSERT_EQUAL(answer->locks->locks[0]->delay_left_ms, DELAY_MS);
    solo_free(s);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_timers__beats_put_the_end_of_a_lease_off_and_writes_do_not),
        TEST(test_timers__after_its_over_a_server_gives_no_ok_until_the_next_link),
        TEST(test_timers__an_over_needs_four_witnesses),
        TEST(test_timers__no_link_renews_a_session_whose_lock_is_revoked),
        TEST(test_timers__a_restarted_server_gives_no_ok_for_an_earlier_renewal),
        TEST(test_timers__a_restart_stops_the_oks_only_while_an_over_may_still_count),
        TEST(test_timers__waiting_messages_of_clients_do_not_keep_a_dead_session_alive),
        TEST(test_timers__a_server_that_is_behind_calls_no_new_session_expired),
        TEST(test_timers__a_lock_delay_is_witnessed_as_over_after_its_full_length),
        TEST(test_timers__a_kept_lock_counts_from_the_time_of_its_block),
        TEST(test_timers__messages_without_stamps_do_not_turn_the_time_back),
        TEST(test_timers__a_step_of_all_wall_clocks_ends_no_kept_lock_early),
        TEST(test_timers__a_follower_is_ready_among_four_whatever_it_suspects),
        TEST(test_timers__a_listing_shows_the_whole_length_of_a_lock_delay),
    };

    return run_suite("timers", cases, sizeof cases / sizeof cases[0], argc, argv);
}
