/* test_agreement.c - votes, certificates and decisions within a view. */
#include "tests/unit/byzantine/script.h"

static void test_agreement__four_members_open_the_cell_and_three_do_not(void)
{
    struct world *w = script_begin(0, M3 | M4);

    submit(w, BFT_ALL, 1);
    world_run(w, 3000);
    CU_ASSERT_EQUAL(status_of(w, 0).decided.slot, 0);
    CU_ASSERT_EQUAL(status_of(w, 0).view, 1); /* no timer runs without four */
    node_start(&w->nodes[3]);
    world_run(w, 200);
    CU_ASSERT_EQUAL(appliers(w, 1), M0 | M1 | M2 | M3);
    script_end(w);
}

static void test_agreement__five_votes_decide_without_commits(void)
{
    struct world *w = script_open(0, 0);

    network_block(w, BFT_ALL, BFT_ALL, COMMITS | RELAYS);
    submit(w, BFT_ALL, 1);
    world_run(w, 10);
    CU_ASSERT_EQUAL(appliers(w, 1), BFT_ALL);
    script_end(w);
}

static void test_agreement__four_votes_need_four_commits(void)
{
    struct world *w = script_open(0, M4);

    network_block(w, M3, BFT_ALL, COMMITS | RELAYS);
    network_block(w, BFT_ALL, M3, COMMITS);
    submit(w, BFT_ALL, 1);
    world_run(w, 150);
    CU_ASSERT_EQUAL(status_of(w, 0).high.slot, 2);
    CU_ASSERT_EQUAL(appliers(w, 1), 0);
    network_heal(w);
    world_run(w, 150);
    CU_ASSERT_EQUAL(appliers(w, 1), BFT_ALL & ~M4);
    script_end(w);
}

/* Member 0 alone sees the five votes. The others open view 2 behind the genesis block. */
static void test_agreement__five_votes_do_not_decide_an_opening_block(void)
{
    struct world *w = script_begin(0, 0);

    network_block(w, BFT_ALL, BFT_ALL & ~M0, VOTES | COMMITS | RELAYS);
    world_run(w, 20);
    CU_ASSERT_EQUAL(status_of(w, 0).high.view, 1);
    network_heal(w);
    network_block(w, M0, BFT_ALL, EVERYTHING);
    step_down(w, BFT_ALL);
    world_run(w, 200);
    CU_ASSERT_EQUAL(status_of(w, 3).decided.view, 2);
    CU_ASSERT_EQUAL(status_of(w, 3).decided.slot, 1);
    script_end(w);
}

static void test_agreement__three_votes_are_no_certificate(void)
{
    struct world *w = script_open(M1 | M2, 0);
    struct bft_ref opening = status_of(w, 0).high;
    struct bft_block block = block_behind(w, &opening, 1, 7);
    struct bft_message m = {.kind = BFT_MESSAGE_CERTIFICATE};

    deliver_block(w, M0, &block);
    deliver_statement(w, BFT_ALL, statement_of(w, 1, BFT_VOTE, &block.ref));
    deliver_statement(w, BFT_ALL, statement_of(w, 2, BFT_VOTE, &block.ref));
    world_run(w, 20);
    m.certificate = certificate_by(w, M0 | M1 | M2, &block.ref);
    deliver_message(w, 1, BFT_ALL, &m);
    m.certificate.voters |= M3; /* without its signature */
    deliver_message(w, 1, BFT_ALL, &m);
    CU_ASSERT_EQUAL(w->nodes[0].disk.record.voted.slot, 2);
    CU_ASSERT_EQUAL(status_of(w, 0).high.slot, 1);
    CU_ASSERT_EQUAL(status_of(w, 4).high.slot, 1);
    blob_unref(block.body);
    script_end(w);
}

static void test_agreement__nobody_votes_behind_an_uncertified_opening_block(void)
{
    struct world *w = script_begin(M1, 0);
    struct bft_block block;

    network_block(w, BFT_ALL, BFT_ALL, VOTES);
    world_run(w, 20);
    CU_ASSERT_TRUE(w->nodes[0].disk.record.voted.opening);
    block = block_behind(w, &w->nodes[0].disk.record.voted, 1, 7);
    deliver_block(w, BFT_ALL, &block);
    world_run(w, 20);
    CU_ASSERT_TRUE(w->nodes[0].disk.record.voted.opening);
    blob_unref(block.body);
    script_end(w);
}

static void test_agreement__a_member_votes_at_most_four_slots_past_its_certificate(void)
{
    struct world *w = script_open(M1, 0);
    struct bft_ref parent = status_of(w, 0).high;

    for (uint64_t value = 1; value <= BFT_TAIL_MAX + 2; value++) {
        struct bft_block block = block_behind(w, &parent, 1, value);

        deliver_block(w, M0, &block);
        parent = block.ref;
        blob_unref(block.body);
    }
    world_run(w, 20);
    CU_ASSERT_EQUAL(w->nodes[0].disk.record.voted.slot, 1 + BFT_TAIL_MAX);
    CU_ASSERT_EQUAL(w->nodes[0].disk.record.tail_count, BFT_TAIL_MAX);
    script_end(w);
}

static void test_agreement__the_leader_stops_at_the_window_of_undecided_slots(void)
{
    struct world *w = script_open(0, M4);

    network_block(w, BFT_ALL, BFT_ALL, COMMITS);
    for (uint64_t value = 1; value <= 30; value++)
        submit(w, M1, value);
    world_run(w, 90);
    CU_ASSERT_EQUAL(status_of(w, 0).high.slot, 1 + BFT_WINDOW);
    network_heal(w);
    world_run(w, 150); /* one COMMIT of each member covers all of them */
    CU_ASSERT_EQUAL(appliers(w, 30), BFT_ALL & ~M4);
    script_end(w);
}

static void test_agreement__a_certificate_of_a_view_that_was_left_gets_no_commit(void)
{
    struct world *w = script_open(0, 0);
    struct bft_message m = {.kind = BFT_MESSAGE_CERTIFICATE};

    network_block(w, BFT_ALL, BFT_ALL, VOTES | NEW_VIEWS);
    submit(w, M1, 1);
    world_run(w, 10);
    m.certificate = certificate_by(w, BFT_ALL & ~M4, &w->nodes[0].disk.record.voted);
    step_down(w, BFT_ALL);
    world_run(w, 20);
    deliver_message(w, 1, M0, &m);
    world_run(w, 20);
    CU_ASSERT_EQUAL(w->nodes[0].disk.record.high.ref.slot, 2);
    CU_ASSERT_EQUAL(w->nodes[0].committed.slot, 1);
    script_end(w);
}

static void test_agreement__a_block_from_the_future_waits_for_its_time(void)
{
    struct world *w = script_open(M1, 0);
    struct bft_ref opening = status_of(w, 0).high;
    struct bft_block block = block_behind(w, &opening, 1, 7);

    block.time_ms += BFT_VOTE_AHEAD_MS + 200;
    bft_block_sign(&w->keys[1].key_set, &block);
    deliver_block(w, BFT_ALL, &block);
    world_run(w, 190);
    CU_ASSERT_EQUAL(w->nodes[0].disk.record.voted.slot, 1);
    world_run(w, 100);
    CU_ASSERT_EQUAL(appliers(w, 7) & ~M1, BFT_ALL & ~M1);
    blob_unref(block.body);
    script_end(w);
}

static void test_agreement__two_false_clocks_do_not_move_the_wall_time(void)
{
    struct world *w = script_open(M3 | M4, 0);

    w->nodes[3].skew_ms = w->nodes[4].skew_ms = 3600000;
    world_run(w, 200);
    CU_ASSERT_TRUE(bft_wall_ms(w->nodes[0].bft) <= (uint64_t)world_wall_ms(w));
    /* The median also corrects a member's own clock. */
    CU_ASSERT_TRUE(bft_wall_ms(w->nodes[4].bft) <= (uint64_t)world_wall_ms(w));
    CU_ASSERT_TRUE(bft_wall_ms(w->nodes[4].bft) >= (uint64_t)world_wall_ms(w) - 60);
    script_end(w);
}

static void test_agreement__signatures_of_another_term_count_for_nothing(void)
{
    static const struct bft_origin others[] = {{.epoch = 1, .key_set = 2},
                                               {.epoch = 2, .key_set = 1},
                                               {.epoch = 1, .key_set = 1, .cell = {1}},
                                               {.epoch = 1, .key_set = 1, .slot = 1},
                                               {.epoch = 1, .key_set = 1, .start = {{1}}}};
    struct world *w = script_open(0, 0);
    struct keys k;

    keys_init(&k, 0);
    CU_ASSERT_TRUE(bft_certificate_verify(&k.key_set, &w->nodes[0].disk.record.high));
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        keys_begin_key_set(&k, &others[i]);
        CU_ASSERT_FALSE(bft_certificate_verify(&k.key_set, &w->nodes[0].disk.record.high));
    }
    script_end(w);
}

static void test_agreement__a_proof_needs_commits_of_four_members_that_cover_its_block(void)
{
    struct world *w = script_begin(0, BFT_ALL);
    const struct bft_key_set *t = &w->keys[0].key_set;
    struct bft_ref ref = {.view = 3, .slot = 9}, later = {.view = 3, .slot = 11};
    struct bft_proof p = {.certificate = certificate_by(w, BFT_ALL & ~M0, &ref)};

    CU_ASSERT_FALSE(bft_proof_verify(t, &p));
    for (; p.commits_count < BFT_QUORUM; p.commits_count++)
        p.commits[p.commits_count] = statement_of(w, p.commits_count, BFT_COMMIT, &later);
    CU_ASSERT_TRUE(bft_proof_verify(t, &p));
    p.commits[3] = p.commits[2];
    CU_ASSERT_FALSE(bft_proof_verify(t, &p));
    p.commits[3] = statement_of(w, 3, BFT_VOTE, &later);
    CU_ASSERT_FALSE(bft_proof_verify(t, &p));
    p.commits[3] = statement_of(w, 3, BFT_COMMIT, &(struct bft_ref){.view = 3, .slot = 8});
    CU_ASSERT_FALSE(bft_proof_verify(t, &p));
    p.commits[3] = statement_of(w, 3, BFT_COMMIT, &(struct bft_ref){.view = 4, .slot = 11});
    CU_ASSERT_FALSE(bft_proof_verify(t, &p));
    script_end(w);
}

static void test_agreement__a_commit_is_sent_only_when_the_fifth_vote_is_late(void)
{
    struct world *w = script_open(0, 0);

    submit(w, M1, 1);
    world_run(w, 20);
    submit(w, M1, 2);
    world_run(w, 20);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        CU_ASSERT_TRUE(w->nodes[m].applied_slot == 3 && w->nodes[m].committed.slot < 3);
    network_block(w, M4, M0 | M1, VOTES); /* the other three decide, and must help these two */
    submit(w, M1, 3);
    world_run(w, 20 + BFT_PATIENCE_MS);
    CU_ASSERT_EQUAL(appliers(w, 3), BFT_ALL);
    script_end(w);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_agreement__four_members_open_the_cell_and_three_do_not),
        TEST(test_agreement__five_votes_decide_without_commits),
        TEST(test_agreement__four_votes_need_four_commits),
        TEST(test_agreement__five_votes_do_not_decide_an_opening_block),
        TEST(test_agreement__three_votes_are_no_certificate),
        TEST(test_agreement__nobody_votes_behind_an_uncertified_opening_block),
        TEST(test_agreement__a_member_votes_at_most_four_slots_past_its_certificate),
        TEST(test_agreement__the_leader_stops_at_the_window_of_undecided_slots),
        TEST(test_agreement__a_certificate_of_a_view_that_was_left_gets_no_commit),
        TEST(test_agreement__a_block_from_the_future_waits_for_its_time),
        TEST(test_agreement__two_false_clocks_do_not_move_the_wall_time),
        TEST(test_agreement__signatures_of_another_term_count_for_nothing),
        TEST(test_agreement__a_proof_needs_commits_of_four_members_that_cover_its_block),
        TEST(test_agreement__a_commit_is_sent_only_when_the_fifth_vote_is_late),
    };

    return run_suite("agreement", cases, sizeof cases / sizeof cases[0], argc, argv);
}
