/* test_inputs.c - inputs need receipts. Inputs 1 and 9 are the first two of one stream; input 8
 * needs four receipts. */
#include "tests/unit/byzantine/script.h"

/* A body with one input, and a receipt of each of `members`. */
static struct blob *attested(const struct keys *keys, uint32_t members, uint64_t value,
                             uint64_t wall_ms)
{
    struct blob *input = keys_body(value), *bytes;
    struct slice inputs[] = {blob_slice(input)};
    struct receipt receipts[BFT_MEMBERS];
    struct body b = {.inputs_count = 1, .inputs = inputs, .receipts = receipts};
    struct bft_hash hash;

    input_hash(&keys[0].key_set, inputs[0], &hash);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        if (!has(members, m))
            continue;
        receipts[b.receipts_count] = (struct receipt){
            .member = m, .wall_ms = wall_ms, .hashes = slice_of(&hash, sizeof hash)};
        receipt_sign(&keys[m].key_set, &receipts[b.receipts_count++]);
    }
    bytes = body_encode(&b);
    blob_unref(input);
    return bytes;
}

static bool is_valid(struct world *w, struct blob *body, uint64_t time_ms)
{
    struct bft_block block = {.body = body, .time_ms = time_ms};
    bool valid = body_is_valid(&w->keys[0].key_set, witnessed_classify, &block);

    blob_unref(body);
    return valid;
}

static void hand(struct world *w, uint32_t from, uint32_t members, struct blob *bytes)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (has(members, m) && m != from)
            inputs_take(w->nodes[m].inputs, from, blob_slice(bytes), w->now_ns);
    blob_unref(bytes);
}

static void test_inputs__a_block_needs_enough_witnesses_and_is_no_older_than_they(void)
{
    struct world *w = script_open_witnessed(0);

    CU_ASSERT_TRUE(is_valid(w, attested(w->keys, M0 | M2 | M4, 1, 50), 50));
    CU_ASSERT_FALSE(is_valid(w, attested(w->keys, M0 | M2 | M4, 1, 50), 49));
    CU_ASSERT_FALSE(is_valid(w, attested(w->keys, M0 | M2, 1, 50), 50));
    CU_ASSERT_FALSE(is_valid(w, attested(w->keys, M0 | M2 | M4, 8, 50), 50));
    CU_ASSERT_TRUE(is_valid(w, attested(w->keys, BFT_ALL & ~M1, 8, 50), 50));
    CU_ASSERT_FALSE(is_valid(w, attested(w->keys, BFT_ALL, 0, 50), 50));
    script_end(w);
}

static void test_inputs__a_witness_of_an_earlier_term_counts_for_nothing(void)
{
    struct world *w = script_open_witnessed(0);
    struct keys old[BFT_MEMBERS];

    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        keys_init(&old[m], m);
        keys_begin_key_set(&old[m], &(struct bft_origin){.epoch = 1, .key_set = 0});
    }
    CU_ASSERT_FALSE(is_valid(w, attested(old, BFT_ALL, 1, 50), 50));
    script_end(w);
}

static void test_inputs__two_receivers_are_too_few_and_depose_nobody(void)
{
    struct world *w = script_open_witnessed(0);

    submit(w, M2 | M3, 1);
    world_run(w, 1000);
    CU_ASSERT_EQUAL(appliers(w, 1), 0);
    submit(w, M4, 1); /* the leader never gets it from the client */
    world_run(w, 100);
    CU_ASSERT_EQUAL(appliers(w, 1), BFT_ALL);
    CU_ASSERT_EQUAL(w->view, 1);
    script_end(w);
}

static void test_inputs__an_input_waits_for_its_turn_without_timing_the_leader(void)
{
    struct world *w = script_open_witnessed(0);

    submit(w, BFT_ALL, 9);
    world_run(w, 1000);
    CU_ASSERT_EQUAL(w->nodes[0].applied_slot, 1);
    submit(w, BFT_ALL, 1);
    world_run(w, 10);
    CU_ASSERT_EQUAL(appliers(w, 9), BFT_ALL);
    CU_ASSERT_EQUAL(w->view, 1);
    world_run(w, INPUTS_PEER_MS + 100);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        CU_ASSERT_EQUAL(inputs_count(w->nodes[m].inputs), 0);
    script_end(w);
}

static void test_inputs__a_leader_that_leaves_out_a_witnessed_input_is_replaced(void)
{
    struct world *w = script_open_witnessed(M1);

    w->plan.lies = 1 << LIE_CENSOR;
    w->plan.lie_percent = 100;
    submit(w, BFT_ALL, 1);
    world_run(w, BFT_FORWARD_MS + BFT_TIMEOUT_MS + 60);
    CU_ASSERT_EQUAL(appliers(w, 1), BFT_ALL);
    script_end(w);
}

static void test_inputs__a_witness_from_the_future_raises_the_block_time_or_is_ignored(void)
{
    struct world *w = script_open_witnessed(M4);
    uint64_t wall_ms = (uint64_t)world_wall_ms(w);

    submit(w, M1 | M2, 1);
    hand(w, 4, BFT_ALL, attested(w->keys, M4, 1, wall_ms + RECEIPT_AHEAD_MS + 100));
    world_run(w, 40);
    CU_ASSERT_EQUAL(appliers(w, 1), 0);
    hand(w, 4, BFT_ALL, attested(w->keys, M4, 1, wall_ms + RECEIPT_AHEAD_MS - 100));
    world_run(w, 40);
    CU_ASSERT_EQUAL_FATAL(appliers(w, 1), BFT_ALL);
    CU_ASSERT_EQUAL(w->applied[2]->block.time_ms, wall_ms + RECEIPT_AHEAD_MS - 100);
    script_end(w);
}

/* Members 1 and 2 have signed before. Member 2 signs again, or is down. */
static void test_inputs__witnesses_are_renewed_or_left_out_after_clocks_are_set_back(void)
{
    for (int down = 0; down < 2; down++) {
        struct world *w = script_open_witnessed(0);

        set_clocks_ahead(w, BFT_ALL);
        submit(w, M1 | M2, 1);
        world_run(w, 2 * BFT_FORWARD_MS);
        if (down)
            node_crash(&w->nodes[2]);
        set_clocks_ahead(w, 0);
        submit(w, down ? M3 | M4 : M3, 1);
        world_run(w, BFT_TIMEOUT_MS);
        CU_ASSERT_EQUAL(appliers(w, 1), down ? BFT_ALL & ~M2 : BFT_ALL);
        CU_ASSERT_EQUAL(w->view, 1);
        script_end(w);
    }
}

static void test_inputs__witnesses_that_no_leader_can_use_any_more_depose_nobody(void)
{
    struct world *w = script_open_witnessed(0);

    set_clocks_ahead(w, BFT_ALL);
    network_block(w, BFT_ALL, M1, 1 << KIND_INPUTS | 1 << BFT_MESSAGE_FORWARD);
    submit(w, M0 | M2 | M3, 1);
    world_run(w, 2 * BFT_FORWARD_MS);
    node_crash(&w->nodes[0]);
    set_clocks_ahead(w, 0);
    network_heal(w);
    world_run(w, 1000);
    CU_ASSERT_EQUAL(w->view, 1);
    script_end(w);
}

static void test_inputs__a_flood_of_witnesses_displaces_only_the_liars_own(void)
{
    struct world *w = script_open_witnessed(M4);

    hand(w, 4, M1, attested(w->keys, M4, 1, 0)); /* the liar names it first */
    submit(w, M0, 1);
    world_run(w, 5);
    for (uint64_t value = NOISE; value < NOISE + INPUTS_HELD_MAX + 100; value++)
        hand(w, 4, M1, attested(w->keys, M4, value, 0));
    CU_ASSERT_EQUAL(inputs_count(w->nodes[1].inputs), INPUTS_HELD_MAX + 1);
    submit(w, M1, 1);
    world_run(w, 10);
    CU_ASSERT_EQUAL(appliers(w, 1), BFT_ALL);
    script_end(w);
}

static bool any_bytes(struct slice input, struct input_class *ret)
{
    struct reader r = reader_of(input);

    *ret = (struct input_class){.receipts = 3, .among = BFT_ALL, .stream = reader_u64(&r)};
    return !r.failed;
}

static struct input_turn first(void *context, struct slice input, const struct input_class *class)
{
    (void)context;
    (void)input;
    (void)class;
    return (struct input_turn){0};
}

static void count_sent(void *context, uint32_t members, struct blob *bytes)
{
    struct body b;

    (void)members;
    CU_ASSERT_TRUE_FATAL(body_decode(blob_slice(bytes), &b));
    *(size_t *)context += b.inputs_count;
    body_release(&b);
}

static void test_inputs__own_inputs_have_bounds_and_only_short_ones_are_relayed(void)
{
    static const size_t lengths[] = {8, INPUT_BYTES_MAX};
    static const size_t limits[] = {INPUTS_HELD_MAX, INPUTS_HELD_BYTES_MAX / INPUT_BYTES_MAX};
    static const size_t per_tick[] = {RECEIPT_HASHES_MAX, 0};
    struct world *w = script_open(0, 0);
    struct blob *input = blob_new(INPUT_BYTES_MAX + 1);

    memset(input->data, 0, input->length);
    for (int i = 0; i < 2; i++) {
        size_t relayed = 0, taken = 0;
        struct inputs *p =
            inputs_new(&w->keys[0].key_set, 0, w->nodes[0].bft,
                       &(struct inputs_host){&relayed, any_bytes, first, count_sent});

        CU_ASSERT_EQUAL(inputs_receive(p, blob_slice(input), 0), INPUTS_MALFORMED);
        do
            memcpy(input->data, &taken, sizeof taken);
        while (inputs_receive(p, slice_of(input->data, lengths[i]), 0) == INPUTS_TAKEN && ++taken);
        CU_ASSERT_EQUAL(taken, limits[i]);
        (void)inputs_step(p, 0, ms_to_ns(BFT_FORWARD_MS));
        CU_ASSERT_EQUAL(relayed, per_tick[i]);
        CU_ASSERT_EQUAL(inputs_step(p, 0, ms_to_ns(INPUTS_OWN_MS + 1)), NEVER_NS);
        inputs_free(p);
    }
    blob_unref(input);
    script_end(w);
}

static void count_short(void *context, uint32_t members, struct blob *bytes)
{
    struct body b;

    (void)members;
    CU_ASSERT_TRUE_FATAL(body_decode(blob_slice(bytes), &b));
    *(uint32_t *)context += b.receipts[0].shortage == SHORTAGE_DISK;
    body_release(&b);
}

static void test_inputs__the_first_witness_of_a_new_term_names_the_shortage(void)
{
    struct world *w = script_open(0, 0);
    uint32_t count = 0;
    const struct inputs_host host = {&count, any_bytes, first, count_short};
    struct inputs *old = inputs_new(&w->keys[0].key_set, 0, w->nodes[0].bft, &host);
    struct inputs *p = inputs_new(&w->keys[0].key_set, 0, w->nodes[0].bft, &host);

    inputs_set_shortage(old, SHORTAGE_DISK);
    for (uint64_t value = 0; value < RECEIPT_HASHES_MAX; value++)
        CU_ASSERT_EQUAL(inputs_receive(old, slice_of(&value, sizeof value), 0), INPUTS_TAKEN);
    inputs_take_over(p, old, 0);
    CU_ASSERT_EQUAL(count, 2);
    inputs_free(old);
    inputs_free(p);
    script_end(w);
}

enum { DUE = 2 * INPUTS_HELD_MAX };

static void note_relayed(void *context, uint32_t members, struct blob *bytes)
{
    struct body b;

    (void)members;
    CU_ASSERT_TRUE_FATAL(body_decode(blob_slice(bytes), &b));
    for (uint32_t i = 0; i < b.inputs_count; i++) {
        uint64_t value;

        memcpy(&value, b.inputs[i].data, sizeof value);
        ((bool *)context)[value] = true;
    }
    body_release(&b);
}

/* The member says that it holds the input. */
static void claim(struct world *w, struct inputs *p, uint32_t member, struct slice input)
{
    struct bft_hash hash = {0};
    struct receipt receipt = {.member = member, .hashes = slice_of(&hash, sizeof hash)};
    struct blob *bytes;

    input_hash(&w->keys[member].key_set, input, &hash);
    receipt_sign(&w->keys[member].key_set, &receipt);
    bytes = body_encode(&(struct body){.receipts_count = 1, .receipts = &receipt});
    inputs_take(p, member, blob_slice(bytes), 0);
    blob_unref(bytes);
}

/* The timers of two members fire in opposite orders, and the liar backs each in its own half. */
static void test_inputs__a_liar_cannot_keep_the_offers_of_two_members_apart(void)
{
    static bool relayed[2][DUE];
    struct world *w = script_open(0, 0);
    uint32_t common = 0;

    for (uint32_t m = 0; m < 2; m++) {
        struct inputs *p =
            inputs_new(&w->keys[m].key_set, m, w->nodes[m].bft,
                       &(struct inputs_host){relayed[m], any_bytes, first, note_relayed});

        for (uint64_t i = 0; i < DUE; i++) {
            uint64_t value = m == 0 ? i : DUE - 1 - i;

            if (i < DUE / 2)
                claim(w, p, 4, slice_of(&value, sizeof value));
            (void)inputs_offer(p, slice_of(&value, sizeof value), 0);
        }
        for (int64_t ms = 0; ms < 2000; ms += 25)
            (void)inputs_step(p, 0, ms_to_ns(ms));
        CU_ASSERT_EQUAL(inputs_receive(p, slice_of_string("a client's"), 0), INPUTS_TAKEN);
        inputs_free(p);
    }
    for (uint32_t i = 0; i < DUE; i++)
        common += relayed[0][i] && relayed[1][i];
    CU_ASSERT_TRUE(common >= INPUTS_OFFERED_MAX);
    script_end(w);
}

static void test_inputs__only_the_leaders_own_witness_needs_no_signature(void)
{
    struct world *w = script_open_witnessed(0);
    struct blob *genuine = attested(w->keys, M0 | M1 | M2, 1, 50);
    struct bft_block block = {.time_ms = 50};
    struct body b;

    CU_ASSERT_TRUE_FATAL(body_decode(blob_slice(genuine), &b));
    b.receipts[1].signature = (struct bft_signature){0};
    block.body = body_encode(&b);
    for (block.ref.view = 1; block.ref.view <= BFT_MEMBERS; block.ref.view++)
        CU_ASSERT_EQUAL(body_is_valid(&w->keys[0].key_set, witnessed_classify, &block),
                        block.ref.view == 1);
    body_release(&b);
    blob_unref(block.body);
    blob_unref(genuine);
    script_end(w);
}

static void test_inputs__a_stream_fills_one_block_in_whatever_order_it_became_ready(void)
{
    struct world *w = script_open_witnessed(0);

    for (uint64_t value = 57; value >= 9; value -= 8)
        submit(w, BFT_ALL, value);
    world_run(w, 20);
    submit(w, BFT_ALL, 1);
    world_run(w, 20);
    CU_ASSERT_EQUAL(appliers(w, 57), BFT_ALL);
    CU_ASSERT_EQUAL(w->nodes[0].applied_slot, 2);
    script_end(w);
}

/* ---- floods; an input is its own class ---- */

static bool as_class(struct slice input, struct input_class *ret)
{
    memcpy(ret, input.data, sizeof *ret);
    return true;
}

/* Member 1 leads, and members 2 and 3 sign the other receipts. */
static void make_ready(struct world *w, struct inputs *p, uint32_t party, uint64_t stream,
                       uint64_t number)
{
    const struct input_class class = {3, BFT_ALL, stream, number, party, 500, 0};

    CU_ASSERT_EQUAL(inputs_receive(p, slice_of(&class, sizeof class), 0), INPUTS_TAKEN);
    for (uint32_t m = 2; m <= 3; m++)
        claim(w, p, m, slice_of(&class, sizeof class));
    (void)inputs_step(p, 0, 0);
}

/* The streams of the next block, as decimal digits. Only its first input is applied. */
static uint64_t next_block(struct world *w, struct inputs *p)
{
    static uint64_t applied;
    uint64_t time_ms, streams = 0;
    struct blob *bytes;
    struct body b;

    (void)inputs_step(p, ++applied, 0);
    bytes = inputs_compose(p, &time_ms);
    CU_ASSERT_TRUE_FATAL(bytes != NULL && body_decode(blob_slice(bytes), &b));
    for (uint32_t i = 0; i < b.inputs_count; i++) {
        struct input_class class;
        struct bft_hash hash;

        (void)as_class(b.inputs[i], &class);
        streams = 10 * streams + class.stream % 10;
        input_hash(&w->keys[1].key_set, b.inputs[i], &hash);
        inputs_applied(p, &hash, i > 0);
    }
    body_release(&b);
    blob_unref(bytes);
    return streams;
}

static void test_inputs__a_flood_of_streams_delays_neither_an_over_nor_another_principal(void)
{
    struct world *w = script_open(0, 0);
    size_t ignored = 0;
    struct inputs *p = inputs_new(&w->keys[1].key_set, 1, w->nodes[1].bft,
                                  &(struct inputs_host){&ignored, as_class, first, count_sent});

    for (uint64_t i = 0; i < 100; i++)
        make_ready(w, p, 1, 10 * i + 1, 0);
    CU_ASSERT_EQUAL(next_block(w, p), 11111);
    make_ready(w, p, 2, 2, 0);
    make_ready(w, p, 2, 12, 0);
    make_ready(w, p, PARTY_OF_SERVERS, 9, 0);
    CU_ASSERT_EQUAL(next_block(w, p), 92121);
    inputs_free(p);
    script_end(w);
}

static void test_inputs__the_streams_of_one_principal_take_turns(void)
{
    struct world *w = script_open(0, 0);
    size_t ignored = 0;
    struct inputs *p = inputs_new(&w->keys[1].key_set, 1, w->nodes[1].bft,
                                  &(struct inputs_host){&ignored, as_class, first, count_sent});

    for (uint64_t number = 0; number < 100; number++)
        make_ready(w, p, 1, 1, number);
    make_ready(w, p, 1, 2, 0);
    make_ready(w, p, 1, 2, 1);
    CU_ASSERT_EQUAL(next_block(w, p), 12121);
    inputs_free(p);
    script_end(w);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_inputs__a_block_needs_enough_witnesses_and_is_no_older_than_they),
        TEST(test_inputs__a_witness_of_an_earlier_term_counts_for_nothing),
        TEST(test_inputs__two_receivers_are_too_few_and_depose_nobody),
        TEST(test_inputs__an_input_waits_for_its_turn_without_timing_the_leader),
        TEST(test_inputs__a_leader_that_leaves_out_a_witnessed_input_is_replaced),
        TEST(test_inputs__a_witness_from_the_future_raises_the_block_time_or_is_ignored),
        TEST(test_inputs__witnesses_are_renewed_or_left_out_after_clocks_are_set_back),
        TEST(test_inputs__witnesses_that_no_leader_can_use_any_more_depose_nobody),
        TEST(test_inputs__a_flood_of_witnesses_displaces_only_the_liars_own),
        TEST(test_inputs__own_inputs_have_bounds_and_only_short_ones_are_relayed),
        TEST(test_inputs__the_first_witness_of_a_new_term_names_the_shortage),
        TEST(test_inputs__a_liar_cannot_keep_the_offers_of_two_members_apart),
        TEST(test_inputs__only_the_leaders_own_witness_needs_no_signature),
        TEST(test_inputs__a_stream_fills_one_block_in_whatever_order_it_became_ready),
        TEST(test_inputs__a_flood_of_streams_delays_neither_an_over_nor_another_principal),
        TEST(test_inputs__the_streams_of_one_principal_take_turns),
    };

    return run_suite("inputs", cases, sizeof cases / sizeof cases[0], argc, argv);
}
