/* test_codec.c - the decoder's bounds. tests/fuzz/bft_codec.c checks the round trip. */
#include "tests/unit/byzantine/script.h"

static bool survives(struct world *w, const struct bft_message *m)
{
    struct blob *bytes = bft_encode(&w->scratch, m);
    struct bft_message decoded;
    bool good = world_decode(w, bytes, &decoded);

    if (good)
        bft_message_release(&decoded);
    blob_unref(bytes);
    return good;
}

static struct blob *zeros(size_t length)
{
    struct blob *body = blob_new(length);

    memset(body->data, 0, length);
    return body;
}

static void test_codec__numbers_and_members_have_bounds(void)
{
    struct world *w = script_begin(0, BFT_ALL);
    struct bft_message m = {.kind = BFT_MESSAGE_ALIVE, .alive.view = BFT_NUMBER_MAX - 1};

    CU_ASSERT_TRUE(survives(w, &m));
    m.alive.view++;
    CU_ASSERT_FALSE(survives(w, &m));
    m = (struct bft_message){.kind = BFT_MESSAGE_STATEMENT,
                             .statement = {.kind = BFT_VOTE, .member = BFT_MEMBERS - 1}};
    CU_ASSERT_TRUE(survives(w, &m));
    m.statement.member++;
    CU_ASSERT_FALSE(survives(w, &m));
    m = (struct bft_message){.kind = BFT_MESSAGE_CERTIFICATE, .certificate.voters = BFT_ALL};
    CU_ASSERT_TRUE(survives(w, &m));
    m.certificate.voters = BFT_ALL + 1;
    CU_ASSERT_FALSE(survives(w, &m));
    script_end(w);
}

static void test_codec__the_largest_new_view_fits_and_a_longer_body_does_not(void)
{
    struct world *w = script_begin(0, BFT_ALL);
    struct blob *largest = zeros(BFT_BODY_BYTES_MAX), *longer = zeros(BFT_BODY_BYTES_MAX + 1);
    struct bft_message m = {.kind = BFT_MESSAGE_NEW_VIEW, .new_view.changes_count = BFT_MEMBERS};

    m.new_view.opening.body = blob_new(0);
    for (uint32_t i = 0; i < BFT_MEMBERS; i++) {
        m.new_view.changes[i].high.voters = BFT_ALL;
        m.new_view.changes[i].tail_count = BFT_TAIL_MAX;
    }
    for (uint32_t i = 0; i < BFT_TAIL_MAX; i++)
        m.new_view.changes[0].tail[i].body = largest;
    CU_ASSERT_TRUE(survives(w, &m));
    m.new_view.changes[1].tail[0].body = largest;
    CU_ASSERT_FALSE(survives(w, &m));
    blob_unref(m.new_view.opening.body);
    m = (struct bft_message){.kind = BFT_MESSAGE_PROPOSE, .propose.body = longer};
    CU_ASSERT_FALSE(survives(w, &m));
    m.propose.body = NULL;
    CU_ASSERT_FALSE(survives(w, &m));
    m = (struct bft_message){.kind = BFT_MESSAGE_FORWARD, .forward = longer};
    CU_ASSERT_FALSE(survives(w, &m));
    blob_unref(largest);
    blob_unref(longer);
    script_end(w);
}

/* Four million empty blocks would unpack to hundreds of megabytes. */
static void test_codec__a_flood_of_empty_fields_stops_at_the_arena(void)
{
    enum { FLOOD_BYTES = 1 << 23 };
    static const uint8_t head[] = {BFT_MESSAGE_FETCHED << 3 | 2, 0x80, 0x80, 0x80, 0x04};
    struct world *w = script_begin(0, BFT_ALL);
    struct blob *bytes = zeros(sizeof head + FLOOD_BYTES);
    struct bft_message m;

    memcpy(bytes->data, head, sizeof head);
    for (size_t at = sizeof head; at < bytes->length; at += 2)
        bytes->data[at] = 1 << 3 | 2;
    CU_ASSERT_FALSE(world_decode(w, bytes, &m));
    CU_ASSERT_TRUE(w->scratch.taken_bytes > FLOOD_BYTES / 4);
    CU_ASSERT_TRUE(w->scratch.taken_bytes <= BFT_ARENA_BYTES_MAX);
    blob_unref(bytes);
    script_end(w);
}

static void test_codec__a_block_has_one_hash_with_or_without_its_body(void)
{
    struct world *w = script_begin(0, BFT_ALL);
    struct bft_block block = block_behind(w, &(struct bft_ref){.view = 1}, 1, 7);
    struct bft_message m = {.kind = BFT_MESSAGE_NEW_VIEW, .new_view.changes_count = 1}, decoded;
    struct blob *bytes;

    m.new_view.opening = m.new_view.changes[0].tail[0] = block;
    m.new_view.changes[0].tail[m.new_view.changes[0].tail_count++].body = NULL;
    bytes = bft_encode(&w->scratch, &m);
    CU_ASSERT_TRUE_FATAL(world_decode(w, bytes, &decoded));
    CU_ASSERT_TRUE(bft_same_ref(&decoded.new_view.opening.ref, &block.ref));
    CU_ASSERT_TRUE(bft_same_ref(&decoded.new_view.changes[0].tail[0].ref, &block.ref));
    bft_message_release(&decoded);
    blob_unref(bytes);
    blob_unref(block.body);
    script_end(w);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_codec__numbers_and_members_have_bounds),
        TEST(test_codec__the_largest_new_view_fits_and_a_longer_body_does_not),
        TEST(test_codec__a_flood_of_empty_fields_stops_at_the_arena),
        TEST(test_codec__a_block_has_one_hash_with_or_without_its_body),
    };

    return run_suite("codec", cases, sizeof cases / sizeof cases[0], argc, argv);
}
