/* test_recovery.c - restarts, and members that are behind. */
#include "tests/unit/byzantine/script.h"

static void propose(struct world *w, size_t body_bytes)
{
    struct blob *body = blob_new(body_bytes);

    memset(body->data, 0xff, body_bytes);
    CU_ASSERT_TRUE_FATAL(status_of(w, 1).may_propose);
    node_step(&w->nodes[1],
              (struct bft_event){.kind = BFT_EVENT_PROPOSE, .bytes = blob_slice(body)});
    blob_unref(body);
    world_run(w, 5);
}

static void test_recovery__a_restarted_member_does_not_vote_twice(void)
{
    struct world *w = script_open(M1, 0);
    struct bft_ref opening = status_of(w, 0).high;
    struct bft_block first = block_behind(w, &opening, 1, 7);
    struct bft_block second = block_behind(w, &opening, 1, 8);

    deliver_block(w, M0, &first);
    world_run(w, 5);
    node_crash(&w->nodes[0]);
    node_start(&w->nodes[0]);
    deliver_block(w, M0, &second);
    world_run(w, 5);
    CU_ASSERT_TRUE(bft_same_ref(&w->nodes[0].disk.record.voted, &first.ref));
    blob_unref(first.body);
    blob_unref(second.body);
    script_end(w);
}

static void test_recovery__a_restarted_leader_gives_up_its_view_at_once(void)
{
    struct world *w = script_open(0, 0);

    submit(w, M1, 1);
    node_crash(&w->nodes[1]);
    node_start(&w->nodes[1]);
    CU_ASSERT_FALSE(status_of(w, 1).may_propose);
    world_run(w, 30);
    CU_ASSERT_EQUAL(status_of(w, 0).decided.view, 2);
    script_end(w);
}

static void test_recovery__a_member_catches_up_from_any_distance(void)
{
    struct world *w = script_open(0, M4);

    for (int i = 0; i < 2 * BFT_CHAIN_MAX; i++)
        propose(w, 8);
    node_start(&w->nodes[4]);
    world_run(w, 200);
    CU_ASSERT_EQUAL(w->nodes[4].applied_slot, 1 + 2 * BFT_CHAIN_MAX);
    script_end(w);
}

/* One proof decides more bytes than a message holds. */
static void test_recovery__a_long_run_of_large_blocks_is_fetched_backwards(void)
{
    struct world *w = script_open(0, M4);

    network_block(w, BFT_ALL, BFT_ALL, COMMITS);
    for (int i = 0; i < BFT_TAIL_MAX + 1; i++)
        propose(w, BFT_BODY_BYTES_MAX);
    network_heal(w);
    world_run(w, 150);
    node_start(&w->nodes[4]);
    world_run(w, 200);
    CU_ASSERT_EQUAL(w->nodes[4].applied_slot, 2 + BFT_TAIL_MAX);
    script_end(w);
}

/* Views 1 to 40 each certify their opening block, and one proof decides them all. */
static void test_recovery__a_run_of_more_blocks_than_an_answer_holds_is_fetched(void)
{
    enum { VIEWS = BFT_FETCH_BLOCKS_MAX + 8 };
    struct world *w = script_begin(0, 0);

    network_block(w, BFT_ALL, BFT_ALL, COMMITS);
    for (int view = 1; view <= VIEWS; view++) {
        world_run(w, 10);
        step_down(w, BFT_ALL);
    }
    network_heal(w);
    node_crash(&w->nodes[4]);
    world_run(w, 50);
    CU_ASSERT_EQUAL(w->nodes[0].applied_slot, VIEWS + 1);
    for (uint32_t i = 0; i < w->nodes[4].disk.blocks_count; i++)
        blob_unref(w->nodes[4].disk.blocks[i].bytes);
    w->nodes[4].disk.blocks_count = 0;
    node_start(&w->nodes[4]);
    world_run(w, 200);
    CU_ASSERT_EQUAL(w->nodes[4].applied_slot, VIEWS + 1);
    script_end(w);
}

static void test_recovery__a_member_votes_again_after_it_installed_a_state(void)
{
    struct world *w = script_open(0, M4);

    w->plan.keep_slots = 2;
    for (int i = 0; i < 10; i++)
        propose(w, 8);
    node_start(&w->nodes[4]);
    world_run(w, 200);
    CU_ASSERT_TRUE(w->outcome->counts[TALLY_INSTALLED] > 0);
    node_crash(&w->nodes[3]);
    submit(w, BFT_ALL, 1);
    world_run(w, 20);
    CU_ASSERT_EQUAL(appliers(w, 1), BFT_ALL & ~M3);
    script_end(w);
}

static void expect_refused(const struct bft_key_set *t, const struct bft_stored *stored,
                           const char *word)
{
    struct bft *b = NULL;
    const char *why = "";

    CU_ASSERT_EQUAL(bft_new(t, 0, stored, &b, &why), ERR_INVALID);
    CU_ASSERT_PTR_NULL(b);
    CU_ASSERT_PTR_NOT_NULL(strstr(why, word));
}

static void test_recovery__a_member_that_lost_part_of_its_store_does_not_start(void)
{
    struct world *w = script_open(0, 0);
    const struct disk *d = &w->nodes[0].disk;
    struct slice record, block, cut;
    struct keys k;

    network_block(w, BFT_ALL, BFT_ALL, VOTES);
    submit(w, M1, 1);
    world_run(w, 10);
    record = blob_slice(d->record_bytes);
    block = blob_slice(d->blocks[0].bytes);
    cut = slice_of(block.data, block.length - 1);
    keys_init(&k, 0);
    expect_refused(&k.key_set, &(struct bft_stored){record, NULL, 0}, "missing");
    expect_refused(&k.key_set, &(struct bft_stored){record, &cut, 1}, "damaged");
    expect_refused(&k.key_set, &(struct bft_stored){slice_of(NULL, 0), &block, 1}, "damaged");
    expect_refused(&k.key_set, &(struct bft_stored){block, &block, 1}, "damaged");
    keys_begin_key_set(&k, &(struct bft_origin){.epoch = 1, .key_set = 2});
    expect_refused(&k.key_set, &(struct bft_stored){record, &block, 1}, "another");
    script_end(w);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_recovery__a_restarted_member_does_not_vote_twice),
        TEST(test_recovery__a_restarted_leader_gives_up_its_view_at_once),
        TEST(test_recovery__a_member_catches_up_from_any_distance),
        TEST(test_recovery__a_long_run_of_large_blocks_is_fetched_backwards),
        TEST(test_recovery__a_run_of_more_blocks_than_an_answer_holds_is_fetched),
        TEST(test_recovery__a_member_votes_again_after_it_installed_a_state),
        TEST(test_recovery__a_member_that_lost_part_of_its_store_does_not_start),
    };

    return run_suite("recovery", cases, sizeof cases / sizeof cases[0], argc, argv);
}
