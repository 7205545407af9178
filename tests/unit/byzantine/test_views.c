/* test_views.c - suspicion, timeouts and changes of view. */
#include "tests/unit/byzantine/script.h"

static void test_views__one_suspicion_ends_no_view_and_two_do(void)
{
    struct world *w = script_open(0, 0);

    step_down(w, M3);
    world_run(w, 1000);
    CU_ASSERT_EQUAL(w->view, 1);
    step_down(w, M4);
    world_run(w, 20);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        CU_ASSERT_EQUAL(status_of(w, m).decided.view, 2);
    script_end(w);
}

static void test_views__one_member_in_a_later_view_takes_nobody_along(void)
{
    struct world *w = script_open(M3 | M4, 0);
    struct bft_message m = {.kind = BFT_MESSAGE_ALIVE, .alive.view = 900};

    deliver_message(w, 4, M0, &m);
    CU_ASSERT_EQUAL(status_of(w, 0).view, 1);
    m.alive.view = 7;
    deliver_message(w, 3, M0, &m);
    CU_ASSERT_EQUAL(status_of(w, 0).view, 7);
    script_end(w);
}

static void test_views__a_dead_leader_is_replaced_after_the_timeout(void)
{
    struct world *w = script_open(0, 0);

    node_crash(&w->nodes[1]);
    world_run(w, BFT_TIMEOUT_MS - BFT_ALIVE_MS);
    CU_ASSERT_EQUAL(w->view, 1);
    world_run(w, BFT_ALIVE_MS + 20);
    CU_ASSERT_EQUAL(status_of(w, 0).decided.view, 2);
    script_end(w);
}

static void test_views__an_input_that_the_leader_lacks_is_forwarded(void)
{
    struct world *w = script_open(0, 0);

    submit(w, M3, 1);
    world_run(w, BFT_FORWARD_MS - 1);
    CU_ASSERT_EQUAL(appliers(w, 1), 0);
    world_run(w, 1000);
    CU_ASSERT_EQUAL(appliers(w, 1), BFT_ALL);
    CU_ASSERT_EQUAL(status_of(w, 3).suspicion, BFT_TRUSTS);
    script_end(w);
}

static void test_views__a_leader_that_leaves_an_input_out_is_replaced(void)
{
    struct world *w = script_open(M1, 0);

    w->plan.lies = 1 << LIE_CENSOR;
    w->plan.lie_percent = 100;
    submit(w, BFT_ALL, 1);
    world_run(w, BFT_TIMEOUT_MS - 1);
    CU_ASSERT_EQUAL(appliers(w, 1), 0);
    world_run(w, 30);
    CU_ASSERT_EQUAL(appliers(w, 1), BFT_ALL);
    script_end(w);
}

static void test_views__waiting_inputs_have_a_bound(void)
{
    struct world *w = script_open(0, 0);
    struct blob *input = keys_body(1), *huge = blob_new(BFT_BODY_BYTES_MAX + 1);
    struct bft *b = w->nodes[0].bft;

    CU_ASSERT_FALSE(bft_await(b, 0, huge, w->now_ns));
    for (uint64_t key = 0; key < BFT_WAITING_MAX; key++)
        CU_ASSERT_TRUE_FATAL(bft_await(b, key, input, w->now_ns));
    CU_ASSERT_FALSE(bft_await(b, BFT_WAITING_MAX, input, w->now_ns));
    bft_settle(b, 500);
    CU_ASSERT_TRUE(bft_await(b, BFT_WAITING_MAX, input, w->now_ns));
    blob_unref(input);
    blob_unref(huge);
    script_end(w);
}

static void test_views__the_timeout_doubles_until_a_view_decides(void)
{
    struct world *w = script_begin(0, 0);

    network_block(w, BFT_ALL, BFT_ALL, NEW_VIEWS);
    world_run(w, (1 + 2 + 4) * BFT_TIMEOUT_MS - 20);
    CU_ASSERT_EQUAL(w->view, 3);
    world_run(w, 40);
    CU_ASSERT_EQUAL(w->view, 4);
    network_heal(w);
    world_run(w, 2 * BFT_RESEND_MS);
    node_crash(&w->nodes[4]);
    world_run(w, BFT_TIMEOUT_MS + 20);
    CU_ASSERT_EQUAL(status_of(w, 0).decided.view, 5);
    script_end(w);
}

/* Member 0 alone sees the five votes, applies the block and is cut off. */
static void test_views__a_block_with_five_votes_survives_in_the_tails(void)
{
    struct world *w = script_open(0, 0);

    network_block(w, BFT_ALL, BFT_ALL & ~M0, VOTES | COMMITS | RELAYS);
    submit(w, M1, 1);
    world_run(w, 20);
    CU_ASSERT_EQUAL(appliers(w, 1), M0);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        node_crash(&w->nodes[m]);
    network_heal(w);
    network_block(w, BFT_ALL, BFT_ALL, VOTES);
    for (uint32_t m = 1; m < BFT_MEMBERS; m++)
        node_start(&w->nodes[m]);
    network_heal(w);
    world_run(w, 50);
    CU_ASSERT_EQUAL(appliers(w, 1), BFT_ALL);
    CU_ASSERT_EQUAL(w->outcome->counts[TALLY_TAIL_CHOSEN], 1);
    script_end(w);
}

/* All honest members vote for input 1, so the two liars can show five votes at any time. Both bring
 * a rival block into view 2, and member 0's CHANGE is late. */
static void test_views__two_liars_cannot_hide_a_block_with_five_votes(void)
{
    struct world *w = script_open(M1 | M4, 0);
    struct bft_message m = {.kind = BFT_MESSAGE_CHANGE,
                            .change = {.view = 2, .high = w->nodes[0].disk.record.high}};

    network_block(w, BFT_ALL, BFT_ALL, VOTES);
    submit(w, M1, 1);
    world_run(w, 10);
    network_heal(w);
    network_block(w, M0 | M1 | M4, BFT_ALL, CHANGES);
    step_down(w, BFT_ALL);
    m.change.tail[m.change.tail_count++] = block_behind(w, &m.change.high.ref, 1, 7);
    for (m.change.member = 1; m.change.member < BFT_MEMBERS; m.change.member += 3) {
        bft_change_sign(&w->keys[m.change.member].key_set, &m.change);
        deliver_message(w, m.change.member, M2, &m);
    }
    world_run(w, 50);
    CU_ASSERT_EQUAL(status_of(w, 2).high.view, 1);
    CU_ASSERT_EQUAL(status_of(w, 3).convicted, M1);
    network_heal(w);
    world_run(w, BFT_RESEND_MS);
    CU_ASSERT_EQUAL(appliers(w, 1), BFT_ALL);
    bft_message_release(&m);
    script_end(w);
}

/* Only member 0 has the certificate of view 1. View 2 opens in the same slot without it, and four
 * members commit. View 3 hears of both. */
static void test_views__a_certificate_of_a_later_view_wins(void)
{
    struct world *w = script_begin(0, 0);

    network_block(w, BFT_ALL, BFT_ALL & ~M0, VOTES | RELAYS);
    world_run(w, 20);
    network_heal(w);
    network_block(w, BFT_ALL, BFT_ALL, COMMITS | RELAYS);
    network_block(w, BFT_ALL, M0, VOTES | NEW_VIEWS);
    network_block(w, M0, BFT_ALL, CHANGES);
    step_down(w, BFT_ALL);
    world_run(w, 20);
    CU_ASSERT_EQUAL(status_of(w, 0).high.view, 1);
    CU_ASSERT_EQUAL(w->nodes[4].committed.view, 2);
    network_heal(w);
    network_block(w, M4, BFT_ALL, CHANGES);
    step_down(w, BFT_ALL);
    world_run(w, 200);
    CU_ASSERT_TRUE(w->applied[1] != NULL && w->applied[1]->block.ref.view == 2);
    script_end(w);
}

static void test_views__a_block_ahead_of_time_does_not_hold_up_the_next_view(void)
{
    struct world *w = script_open(M1, 0);
    struct bft_ref opening = status_of(w, 0).high;
    struct bft_block block = block_behind(w, &opening, 1, 7);

    block.time_ms += BFT_VOTE_AHEAD_MS - 100;
    bft_block_sign(&w->keys[1].key_set, &block);
    deliver_block(w, BFT_ALL, &block);
    node_crash(&w->nodes[1]);
    submit(w, BFT_ALL, 1);
    world_run(w, BFT_TIMEOUT_MS + 50);
    CU_ASSERT_EQUAL(appliers(w, 7) & appliers(w, 1), BFT_ALL & ~M1);
    blob_unref(block.body);
    script_end(w);
}

/* Honest CHANGEs for view 2, whose leader lies. Slot 2 is decided. */
static struct world *gather_changes(struct bft_message *m)
{
    struct world *w = script_open(M2, M2);
    struct bft_message heard;

    submit(w, BFT_ALL, 1);
    world_run(w, 20);
    step_down(w, BFT_ALL);
    world_run(w, 20);
    *m = (struct bft_message){.kind = BFT_MESSAGE_NEW_VIEW};
    for (uint32_t i = 0; i < BFT_MEMBERS; i++)
        if (w->gang.changes[i] != NULL && world_decode(w, w->gang.changes[i], &heard))
            m->new_view.changes[m->new_view.changes_count++] = heard.change;
    CU_ASSERT_EQUAL(m->new_view.changes_count, 4);
    m->new_view.opening = block_behind(w, &m->new_view.changes[0].high.ref, 2, 0);
    return w;
}

static bool gets_a_vote(struct world *w, const struct bft_message *m)
{
    deliver_message(w, 2, M0, m);
    world_run(w, 5);
    return w->nodes[0].disk.record.voted.view == 2;
}

static void test_views__an_opening_block_needs_four_changes_and_their_choice(void)
{
    struct bft_message m, bad;
    struct world *w = gather_changes(&m);

    bad = m;
    bad.new_view.changes_count = 3;
    CU_ASSERT_FALSE(gets_a_vote(w, &bad));
    bad = m;
    bad.new_view.changes[3] = bad.new_view.changes[2];
    CU_ASSERT_FALSE(gets_a_vote(w, &bad));
    bad = m;
    bad.new_view.changes[3].signature.bytes[0] ^= 1;
    CU_ASSERT_FALSE(gets_a_vote(w, &bad));
    bad = m;
    bad.new_view.changes[3].view = 3;
    bft_change_sign(&w->keys[bad.new_view.changes[3].member].key_set, &bad.new_view.changes[3]);
    CU_ASSERT_FALSE(gets_a_vote(w, &bad));
    bad = m;
    bad.new_view.opening = block_behind(w, &w->applied[1]->block.ref, 2, 0);
    CU_ASSERT_FALSE(gets_a_vote(w, &bad));
    blob_unref(bad.new_view.opening.body);
    CU_ASSERT_TRUE(gets_a_vote(w, &m));
    bft_message_release(&m);
    script_end(w);
}

static void test_views__a_chosen_tail_must_be_present_valid_and_timely(void)
{
    enum { SOUND, NO_BODY, INVALID, TOO_FAR_AHEAD };

    for (int error = SOUND; error <= TOO_FAR_AHEAD; error++) {
        struct bft_message m;
        struct world *w = gather_changes(&m);
        struct bft_change *c = &m.new_view.changes[m.new_view.changes_count++];

        w->plan.liars |= M1; /* the old leader helps */
        *c = (struct bft_change){.member = 2, .view = 2, .high = m.new_view.changes[0].high};
        c->tail[c->tail_count++] = block_behind(w, &c->high.ref, 1, error == INVALID ? 0 : 7);
        c->tail[0].time_ms += BFT_TAIL_AHEAD_MS + (error == TOO_FAR_AHEAD ? 100 : 0) - 50;
        bft_block_sign(&w->keys[1].key_set, &c->tail[0]);
        bft_change_sign(&w->keys[2].key_set, c);
        if (error == NO_BODY) {
            blob_unref(c->tail[0].body);
            c->tail[0].body = NULL;
        }
        blob_unref(m.new_view.opening.body);
        m.new_view.opening = block_behind(w, &c->tail[0].ref, 2, 0);
        CU_ASSERT_EQUAL(gets_a_vote(w, &m), error == SOUND);
        bft_message_release(&m);
        script_end(w);
    }
}

/* Some members have voted for a block. It is too far ahead when the others get it. */
static void test_views__clocks_that_are_set_back_during_a_write_stop_nothing(void)
{
    static const struct {
        uint32_t absent, late, stay_ahead;
    } cases[] = {{0, M3 | M4, 0}, {0, M2 | M3 | M4, M0 | M1}, {0, M0 | M4, M4}, {M0, M4, 0}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct world *w = script_open(0, cases[i].absent);

        set_clocks_ahead(w, BFT_ALL);
        network_block(w, BFT_ALL, cases[i].late, PROPOSALS);
        submit(w, BFT_ALL, 1);
        world_run(w, 10);
        set_clocks_ahead(w, cases[i].stay_ahead);
        network_heal(w);
        submit(w, BFT_ALL, 2);
        world_run(w, BFT_TIMEOUT_MS);
        CU_ASSERT_EQUAL(appliers(w, 1) & appliers(w, 2), BFT_ALL & ~cases[i].absent);
        script_end(w);
    }
}

static void test_views__three_clocks_that_are_set_back_end_one_view(void)
{
    static const struct {
        uint32_t ahead, view;
    } cases[] = {{BFT_ALL, 2}, {M0 | M2 | M3, 2}, {M2 | M3, 1}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct world *w = script_open(0, 0);

        set_clocks_ahead(w, cases[i].ahead);
        world_run(w, 2000);
        set_clocks_ahead(w, 0);
        world_run(w, BFT_PEAK_MS - BFT_TIMEOUT_MS);
        CU_ASSERT_EQUAL(status_of(w, 0).decided.view, 1);
        world_run(w, 3 * BFT_PEAK_MS);
        CU_ASSERT_EQUAL(status_of(w, 0).decided.view, cases[i].view);
        script_end(w);
    }
}

/* Member 2 leads view 2, and brings a block that is a minute ahead into view 3. */
static void test_views__a_tail_may_have_only_a_time_that_three_clocks_lately_showed(void)
{
    static const struct {
        uint32_t ahead, deaf, since_ms, appliers;
    } cases[] = {{M0 | M1 | M2, 0, 0, BFT_ALL},
                 {M0 | M1 | M2, 0, BFT_PEAK_MS + 2 * BFT_TIMEOUT_MS, 0},
                 {M2 | M3, 0, 0, 0},
                 {M3, M3, 0, 0}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct world *w = script_open(M2, 0);
        struct bft_message m = {.kind = BFT_MESSAGE_CHANGE, .change = {.member = 2, .view = 3}};

        set_clocks_ahead(w, cases[i].ahead);
        network_block(w, BFT_ALL & ~M0, cases[i].deaf, EVERYTHING);
        world_run(w, 2000);
        network_heal(w);
        set_clocks_ahead(w, 0);
        world_run(w, cases[i].since_ms);
        if (cases[i].since_ms == 0) /* else the old peak has ended view 1 */
            step_down(w, BFT_ALL);
        world_run(w, 20);
        m.change.high = w->nodes[0].disk.record.high;
        m.change.tail[m.change.tail_count++] = block_behind(w, &m.change.high.ref, 2, 7);
        m.change.tail[0].time_ms += w->plan.skew_ms;
        bft_block_sign(&w->keys[2].key_set, &m.change.tail[0]);
        bft_change_sign(&w->keys[2].key_set, &m.change);
        deliver_message(w, 2, M3, &m);
        step_down(w, BFT_ALL);
        world_run(w, 20);
        CU_ASSERT_EQUAL(status_of(w, 0).decided.view, 3);
        CU_ASSERT_EQUAL(appliers(w, 7), cases[i].appliers);
        bft_message_release(&m);
        script_end(w);
    }
}

/* Each view opens at once, and then its proposals take longer than the first timeout. */
static void test_views__a_cell_that_is_too_slow_for_the_timeout_lengthens_it_for_a_while(void)
{
    struct world *w = script_open(0, 0);
    uint64_t view;

    for (uint64_t value = 1; value <= 6; value++) {
        network_block(w, BFT_ALL, BFT_ALL, PROPOSALS);
        submit(w, BFT_ALL, value);
        world_run(w, BFT_TIMEOUT_MS + BFT_RESEND_MS);
        network_heal(w);
        world_run(w, 2 * BFT_RESEND_MS);
        CU_ASSERT_EQUAL(appliers(w, value), BFT_ALL);
    }
    CU_ASSERT_EQUAL(view = w->view, 2);
    world_run(w, BFT_CALM_MS);
    node_crash(&w->nodes[bft_leader_of(view)]);
    world_run(w, BFT_TIMEOUT_MS + 20);
    CU_ASSERT_EQUAL(status_of(w, 0).decided.view, view + 1);
    script_end(w);
}

static void test_views__a_view_that_opened_slowly_gives_its_blocks_as_long(void)
{
    struct world *w = script_begin(0, 0);

    network_block(w, BFT_ALL, BFT_ALL, NEW_VIEWS);
    world_run(w, (1 + 2 + 3) * BFT_TIMEOUT_MS);
    network_heal(w);
    world_run(w, 2 * BFT_RESEND_MS);
    network_block(w, BFT_ALL, BFT_ALL, PROPOSALS);
    submit(w, BFT_ALL, 1);
    world_run(w, 3 * BFT_TIMEOUT_MS);
    CU_ASSERT_EQUAL(w->view, 3);
    world_run(w, BFT_TIMEOUT_MS + 20);
    CU_ASSERT_EQUAL(w->view, 4);
    script_end(w);
}

/* The member is stepped alone, and hears nothing. Returns how many large messages it sends. */
static uint32_t count_large(struct world *w, uint32_t member, struct bft_event event)
{
    struct bft_effects out = {0};
    uint32_t count = 0;

    for (int64_t ms = 0; ms < BFT_TIMEOUT_MS; ms += 10, event.kind = BFT_EVENT_TIME) {
        event.now_ns = w->now_ns + ms_to_ns(ms);
        event.wall_ms = world_wall_ms(w) + ms;
        bft_step(w->nodes[member].bft, &event, &out);
        for (size_t i = 0; i < out.count; i++)
            count += out.list[i].kind == BFT_EFFECT_SEND && out.list[i].bytes->length > 4096;
    }
    bft_effects_release(&out);
    return count;
}

static void test_views__a_large_block_or_input_is_sent_once_within_a_timeout(void)
{
    struct world *w = script_open(0, 0);
    struct blob *large = blob_new(BFT_BODY_BYTES_MAX / 2);

    memset(large->data, 1, large->length);
    CU_ASSERT_EQUAL(
        count_large(w, 1,
                    (struct bft_event){.kind = BFT_EVENT_PROPOSE, .bytes = blob_slice(large)}),
        1);
    CU_ASSERT_TRUE(bft_await(w->nodes[0].bft, 1, large, w->now_ns));
    CU_ASSERT_EQUAL(count_large(w, 0, (struct bft_event){.kind = BFT_EVENT_TIME}), 1);
    blob_unref(large);
    script_end(w);
}

/* Their keys are NOISE and up. The leader proposes none of them. */
static void await_long(struct world *w, uint32_t member, uint32_t count)
{
    struct blob *input = blob_new(MIB);

    memset(input->data, 0, input->length);
    for (uint32_t i = 0; i < count; i++)
        CU_ASSERT_TRUE(bft_await(w->nodes[member].bft, NOISE + i, input, w->now_ns));
    blob_unref(input);
}

static void settle_long(struct world *w, uint32_t member, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        bft_settle(w->nodes[member].bft, NOISE + i);
}

static void assert_suspects_after(struct world *w, uint32_t member, uint32_t ms)
{
    world_run(w, ms - 25);
    CU_ASSERT_EQUAL(status_of(w, member).suspicion, BFT_TRUSTS);
    world_run(w, 30);
    CU_ASSERT_EQUAL(status_of(w, member).suspicion, BFT_IGNORED);
}

static void test_views__inputs_ahead_give_a_leader_more_time_up_to_a_bound(void)
{
    static const struct {
        uint32_t ahead, more_ms;
        bool leader_changes;
    } cases[] = {{0, 0, false},
                 {8, 8 * BFT_FORWARD_MS, false},
                 {8, 8 * BFT_FORWARD_MS, true},
                 {100, BFT_QUEUED_MS_MAX, false}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct world *w = script_open(0, 0);

        await_long(w, 3, 5); /* what is settled is ahead of nothing */
        settle_long(w, 3, 5);
        await_long(w, 3, cases[i].ahead + 1);
        if (cases[i].leader_changes) {
            world_run(w, 4 * BFT_FORWARD_MS);
            step_down(w, BFT_ALL);
            world_run(w, 20);
        }
        settle_long(w, 3, cases[i].ahead);
        assert_suspects_after(w, 3, BFT_TIMEOUT_MS + cases[i].more_ms);
        script_end(w);
    }
}

static void test_views__long_inputs_neither_hold_up_a_short_one_nor_excuse_its_leader(void)
{
    struct world *w = script_open(0, 0);

    await_long(w, 3, 20);
    submit(w, M3, 1);
    world_run(w, BFT_FORWARD_MS + 10);
    CU_ASSERT_EQUAL(appliers(w, 1), BFT_ALL);
    network_block(w, BFT_ALL, BFT_ALL, 1 << BFT_MESSAGE_FORWARD);
    submit(w, M3, 2);
    settle_long(w, 3, 19);
    assert_suspects_after(w, 3, BFT_TIMEOUT_MS);
    script_end(w);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_views__one_suspicion_ends_no_view_and_two_do),
        TEST(test_views__one_member_in_a_later_view_takes_nobody_along),
        TEST(test_views__a_dead_leader_is_replaced_after_the_timeout),
        TEST(test_views__an_input_that_the_leader_lacks_is_forwarded),
        TEST(test_views__a_leader_that_leaves_an_input_out_is_replaced),
        TEST(test_views__waiting_inputs_have_a_bound),
        TEST(test_views__the_timeout_doubles_until_a_view_decides),
        TEST(test_views__a_block_with_five_votes_survives_in_the_tails),
        TEST(test_views__two_liars_cannot_hide_a_block_with_five_votes),
        TEST(test_views__a_certificate_of_a_later_view_wins),
        TEST(test_views__a_block_ahead_of_time_does_not_hold_up_the_next_view),
        TEST(test_views__an_opening_block_needs_four_changes_and_their_choice),
        TEST(test_views__a_chosen_tail_must_be_present_valid_and_timely),
        TEST(test_views__clocks_that_are_set_back_during_a_write_stop_nothing),
        TEST(test_views__three_clocks_that_are_set_back_end_one_view),
        TEST(test_views__a_tail_may_have_only_a_time_that_three_clocks_lately_showed),
        TEST(test_views__a_cell_that_is_too_slow_for_the_timeout_lengthens_it_for_a_while),
        TEST(test_views__a_view_that_opened_slowly_gives_its_blocks_as_long),
        TEST(test_views__a_large_block_or_input_is_sent_once_within_a_timeout),
        TEST(test_views__inputs_ahead_give_a_leader_more_time_up_to_a_bound),
        TEST(test_views__long_inputs_neither_hold_up_a_short_one_nor_excuse_its_leader),
    };

    return run_suite("views", cases, sizeof cases / sizeof cases[0], argc, argv);
}
