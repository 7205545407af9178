/* test_evidence.c - each proof of a lie is found, stored and passed on; nothing else counts. */
#include "tests/unit/byzantine/script.h"

/* Member 0 has seen the lie. */
static void expect_convicted(struct world *w, uint32_t liar)
{
    struct bft_message m;

    world_run(w, 20);
    node_crash(&w->nodes[0]);
    node_start(&w->nodes[0]);
    for (uint32_t i = 0; i < BFT_MEMBERS; i++) {
        const struct blob *bytes = bft_evidence_against(w->nodes[i].bft, liar);

        CU_ASSERT_EQUAL(status_of(w, i).convicted, 1u << liar);
        CU_ASSERT_TRUE_FATAL(bytes != NULL && world_decode(w, bytes, &m));
        CU_ASSERT_TRUE(bft_evidence_verify(&w->keys[i].key_set, &m.evidence));
        CU_ASSERT_EQUAL(bft_evidence_accused(&m.evidence), liar);
        bft_message_release(&m);
    }
}

static void propose_to_one(struct world *w, uint64_t value)
{
    struct bft_block block = block_behind(w, &w->applied[1]->block.ref, 1, value);

    deliver_block(w, M0, &block);
    blob_unref(block.body);
}

static void test_evidence__two_blocks_for_a_slot_convict_the_leader_and_end_its_view(void)
{
    struct world *w = script_open(M1, 0);

    propose_to_one(w, 7);
    propose_to_one(w, 8);
    expect_convicted(w, 1);
    CU_ASSERT_EQUAL(status_of(w, 3).decided.view, 2);
    script_end(w);
}

static void test_evidence__an_invalid_block_convicts_the_leader(void)
{
    struct world *w = script_open(M1, 0);

    propose_to_one(w, 0);
    expect_convicted(w, 1);
    script_end(w);
}

static void test_evidence__two_votes_for_a_slot_convict_the_voter(void)
{
    struct world *w = script_open(M4, 0);
    struct bft_ref other = status_of(w, 0).high;

    other.block.bytes[31] = 1;
    deliver_statement(w, M0, statement_of(w, 4, BFT_VOTE, &other));
    expect_convicted(w, 4);
    CU_ASSERT_EQUAL(w->view, 1);
    script_end(w);
}

static void test_evidence__a_change_below_a_commit_convicts_its_sender(void)
{
    struct world *w = script_open(M4, 0);
    struct bft_message m = {
        .kind = BFT_MESSAGE_CHANGE,
        .change = {.member = 4, .view = 5, .high.ref = w->keys[0].key_set.genesis}};

    bft_change_sign(&w->keys[4].key_set, &m.change);
    deliver_message(w, 4, M0, &m);
    expect_convicted(w, 4);
    script_end(w);
}

static void test_evidence__a_member_that_was_down_gets_it_later(void)
{
    struct world *w = script_open(M1, M3);

    propose_to_one(w, 0);
    world_run(w, 100);
    node_start(&w->nodes[3]);
    world_run(w, 1200);
    expect_convicted(w, 1);
    script_end(w);
}

static void test_evidence__what_an_honest_member_may_sign_proves_nothing(void)
{
    struct world *w = script_begin(0, BFT_ALL);
    const struct bft_key_set *t = &w->keys[0].key_set;
    struct bft_ref ref = {.view = 3, .slot = 9}, rival = {.view = 3, .slot = 9, .block = {{1}}};
    struct bft_evidence e = {.first = statement_of(w, 2, BFT_VOTE, &ref)};
    struct bft_change change = {.member = 2, .view = 3, .high.ref = {.view = 2, .slot = 5}};

    e.second = statement_of(w, 2, BFT_VOTE, &rival);
    CU_ASSERT_TRUE(bft_evidence_verify(t, &e));
    e.second.signature.bytes[0] ^= 1;
    CU_ASSERT_FALSE(bft_evidence_verify(t, &e));
    e.second = statement_of(w, 1, BFT_VOTE, &rival);
    CU_ASSERT_FALSE(bft_evidence_verify(t, &e));
    e.second = statement_of(w, 2, BFT_COMMIT, &rival); /* it was outvoted */
    CU_ASSERT_FALSE(bft_evidence_verify(t, &e));
    rival.view = 4;
    e.second = statement_of(w, 2, BFT_VOTE, &rival);
    CU_ASSERT_FALSE(bft_evidence_verify(t, &e));
    e.first = statement_of(w, 2, BFT_COMMIT, &ref); /* after its CHANGE into that view */
    bft_change_sign(&w->keys[2].key_set, &change);
    e.second = bft_change_statement(&change);
    CU_ASSERT_FALSE(bft_evidence_verify(t, &e));
    e.block = block_behind(w, &ref, 3, 7);
    CU_ASSERT_FALSE(bft_evidence_verify(t, &e));
    blob_unref(e.block.body);
    script_end(w);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_evidence__two_blocks_for_a_slot_convict_the_leader_and_end_its_view),
        TEST(test_evidence__an_invalid_block_convicts_the_leader),
        TEST(test_evidence__two_votes_for_a_slot_convict_the_voter),
        TEST(test_evidence__a_change_below_a_commit_convicts_its_sender),
        TEST(test_evidence__a_member_that_was_down_gets_it_later),
        TEST(test_evidence__what_an_honest_member_may_sign_proves_nothing),
    };

    return run_suite("evidence", cases, sizeof cases / sizeof cases[0], argc, argv);
}
