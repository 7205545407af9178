/* test_unfinished.c - the bounds on unfinished requests, with frames that the test writes. */
#include "coordd/net/http2.h"
#include "coordd/net/shim/unfinished.h"
#include "tests/support/runner.h"

#include <CUnit/CUnit.h>
#include <string.h>

enum { KIB = 1024, MIB = 1024 * KIB };

static struct unfinished *u;
static const char *exceeded;
static size_t piece_bytes; /* in which headers and prefixes arrive */
static uint8_t zeros[4 * MIB];

static void from_client(struct slice bytes)
{
    if (exceeded == NULL)
        exceeded = unfinished_received(u, bytes);
}

static void from_server(struct slice bytes)
{
    unfinished_sent(u, bytes);
}

static void in_pieces(void (*side)(struct slice), const void *bytes, size_t length)
{
    for (size_t at = 0; at < length; at += piece_bytes)
        side(slice_of((const char *)bytes + at,
                      length - at < piece_bytes ? length - at : piece_bytes));
}

static void put_number(uint8_t *at, uint32_t value)
{
    for (int i = 0; i < 4; i++)
        at[i] = (uint8_t)(value >> (24 - 8 * i));
}

static void header(void (*side)(struct slice), uint8_t type, uint8_t flags, uint32_t id,
                   uint32_t length)
{
    uint8_t bytes[HTTP2_FRAME_HEADER_BYTES] = {[AT_FLAGS] = flags};
    put_number(bytes, length << 8 | type);
    put_number(bytes + AT_STREAM, id);
    in_pieces(side, bytes, sizeof bytes);
}

static void frame(void (*side)(struct slice), uint8_t type, uint8_t flags, uint32_t id,
                  uint32_t length)
{
    header(side, type, flags, id, length);
    side(slice_of(zeros, length));
}

/* Sends the first `sent` bytes of a message. */
static void message(uint32_t id, uint32_t announced, uint32_t sent)
{
    uint8_t prefix[5] = {1};
    put_number(prefix + 1, announced);
    header(from_client, FRAME_DATA, 0, id, (uint32_t)sizeof prefix + sent);
    in_pieces(from_client, prefix, sizeof prefix);
    from_client(slice_of(zeros, sent));
}

static void call(uint32_t id, uint32_t announced, uint32_t sent)
{
    frame(from_client, FRAME_HEADERS, FLAG_END_HEADERS, id, 200);
    message(id, announced, sent);
}

static void begin(size_t pieces)
{
    u = unfinished_new();
    exceeded = NULL;
    piece_bytes = pieces;
    in_pieces(from_client, HTTP2_PREFACE, strlen(HTTP2_PREFACE));
    frame(from_client, FRAME_SETTINGS, 0, 0, 0);
}

static void end_with(const char *bound)
{
    CU_ASSERT_TRUE(exceeded != NULL && strstr(exceeded, bound) != NULL);
    unfinished_free(u);
}

/* Returns how many calls fit that each lack one byte. The server greets each, which ends none. */
static uint32_t fill(uint32_t first_id, uint32_t bytes)
{
    uint32_t count = 0;
    for (uint32_t id = first_id; count < 2000; id += 2, count++) {
        call(id, bytes + 1, bytes);
        frame(from_server, FRAME_HEADERS, FLAG_END_HEADERS, id, 20);
        if (exceeded != NULL)
            break;
    }
    return count;
}

static void test_unfinished__a_huge_message_is_refused_at_its_prefix(void)
{
    for (size_t pieces = 1; pieces < 10; pieces++) {
        begin(pieces);
        call(1, UNFINISHED_MESSAGE_BYTES_MAX, 0);
        call(3, 0, 0);
        message(3, 7, 7);
        CU_ASSERT_PTR_NULL(exceeded);
        message(3, UNFINISHED_MESSAGE_BYTES_MAX + 1, 0);
        end_with("32 MiB");
    }
}

static void test_unfinished__messages_add_up(void)
{
    begin(9);
    CU_ASSERT_EQUAL(fill(1, 256 * KIB), 272 * 4 - 1);
    end_with("272 MiB");
    begin(9);
    CU_ASSERT_EQUAL(fill(1, 3 * MIB), 96 / 3 - 1);
    end_with("96 MiB");
}

static void test_unfinished__headers_are_bounded(void)
{
    begin(9);
    frame(from_client, FRAME_HEADERS, 0, 1, MIB);
    CU_ASSERT_PTR_NULL(exceeded);
    frame(from_client, FRAME_CONTINUATION, 0, 1, 0);
    end_with("headers");
}

static void test_unfinished__tiny_frames_count_with_their_overhead(void)
{
    begin(9);
    call(1, 4 * MIB, 0);
    for (int i = 0; i < UNFINISHED_LARGE_BYTES_MAX / UNFINISHED_OVERHEAD_BYTES; i++)
        frame(from_client, FRAME_DATA, 0, 1, 1);
    end_with("96 MiB");
}

static void test_unfinished__an_old_connection_has_all_its_room_however_its_calls_ended(void)
{
    uint32_t id = 3;
    begin(4);
    call(1, 0, 0);
    for (int i = 0; i < 30000; i++, id += 2) {
        message(1, 3 * MIB, 3 * MIB);
        call(id, 3 * MIB, MIB);
        if (i % 3 == 0)
            frame(from_server, FRAME_HEADERS, FLAG_END_STREAM, id, 30);
        else
            frame(i % 3 == 1 ? from_client : from_server, FRAME_RST_STREAM, 0, id, 4);
        call(id, UINT32_MAX, 10); /* frames that were still under way */
    }
    CU_ASSERT_EQUAL(fill(id, 256 * KIB), 272 * 4 - 1);
    end_with("272 MiB");
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_unfinished__a_huge_message_is_refused_at_its_prefix),
        TEST(test_unfinished__messages_add_up),
        TEST(test_unfinished__headers_are_bounded),
        TEST(test_unfinished__tiny_frames_count_with_their_overhead),
        TEST(test_unfinished__an_old_connection_has_all_its_room_however_its_calls_ended),
    };
    return run_suite("unfinished", cases, sizeof cases / sizeof cases[0], argc, argv);
}
