/* test_window_updates.c - which writes wait, and that the stream of bytes stays the same. */
#include <CUnit/CUnit.h>
#include <errno.h>
#include <string.h>

#include "coordd/net/shim/window_updates.h"
#include "libcoord/base/bytes.h"
#include "libcoord/base/prng.h"
#include "tests/support/runner.h"

struct wire {
    struct window_updates updates;
    struct buffer sent;
    size_t room; /* that the socket still takes */
    int writes_count;
};

static uint8_t small[WINDOW_UPDATE_BYTES] = {0, 0, 4, 8, 0, 0, 0, 0, 1, 0, 0, 0, 50};
static uint8_t large[WINDOW_UPDATE_BYTES] = {0, 0, 4, 8, 0, 0, 0, 0, 0, 0, 0, 128, 0};
static uint8_t data[WINDOW_UPDATE_BYTES] = {0, 0, 4, 0, 0, 0, 0, 0, 1, 0, 0, 0, 50};

static ssize_t to_wire(void *context, const struct msghdr *message)
{
    struct wire *w = context;
    size_t before = w->sent.length;
    errno = EAGAIN;
    if (w->room == 0)
        return -1;
    for (size_t i = 0; i < message->msg_iovlen; i++) {
        size_t length =
            message->msg_iov[i].iov_len < w->room ? message->msg_iov[i].iov_len : w->room;
        buffer_put(&w->sent, message->msg_iov[i].iov_base, length);
        w->room -= length;
    }
    w->writes_count++;
    return (ssize_t)(w->sent.length - before);
}

static ssize_t put(struct wire *w, uint8_t *bytes, size_t length)
{
    struct iovec pieces[] = {{bytes, length / 2}, {bytes + length / 2, length - length / 2}};
    const struct msghdr message = {.msg_iov = pieces, .msg_iovlen = 2};
    return window_updates_send(&w->updates, &message, to_wire, w);
}

static void test_window_updates__a_few_small_ones_wait_for_the_next_write(void)
{
    struct wire w = {.room = SIZE_MAX};
    uint8_t *const next[] = {data, large, small};
    CU_ASSERT_EQUAL(put(&w, data, sizeof data), sizeof data);
    for (int i = 0; i < 3; i++) {
        for (int k = 0; k < (next[i] == small ? WINDOW_UPDATES_MAX : 1); k++)
            CU_ASSERT_EQUAL(put(&w, small, sizeof small), sizeof small);
        CU_ASSERT_EQUAL(w.writes_count, 1 + i);
        CU_ASSERT_EQUAL(put(&w, next[i], WINDOW_UPDATE_BYTES), WINDOW_UPDATE_BYTES);
        CU_ASSERT_EQUAL(w.writes_count, 2 + i);
        CU_ASSERT_EQUAL(w.updates.length, 0);
    }
    buffer_release(&w.sent);
}

static void test_window_updates__content_that_looks_like_one_does_not_wait(void)
{
    struct wire w = {.room = 2 * sizeof data};
    uint8_t frame[2 * WINDOW_UPDATE_BYTES] = {0, 0, 17};
    memcpy(frame + WINDOW_UPDATE_BYTES, small, sizeof small);
    CU_ASSERT_EQUAL(put(&w, data, sizeof data), sizeof data);
    CU_ASSERT_EQUAL(put(&w, frame, sizeof frame), WINDOW_UPDATE_BYTES);
    w.room = SIZE_MAX;
    CU_ASSERT_EQUAL(put(&w, frame + WINDOW_UPDATE_BYTES, sizeof small), sizeof small);
    CU_ASSERT_EQUAL(w.sent.length, sizeof data + sizeof frame);
    buffer_release(&w.sent);
}

static void test_window_updates__a_full_socket_loses_and_reorders_nothing(void)
{
    enum { FRAMES = 5000, ROOM_MAX = 60 };
    struct wire w = {.room = 0};
    struct buffer meant = BUFFER_INIT;
    struct prng random;
    prng_init(&random, 1);
    for (int i = 1; i <= FRAMES; i++) {
        uint8_t frame[WINDOW_UPDATE_BYTES];
        memcpy(frame, i < FRAMES && prng_chance(&random, 3, 4) ? small : data, sizeof frame);
        frame[sizeof frame - 1] = (uint8_t)i;
        buffer_put(&meant, frame, sizeof frame);
        for (size_t done = 0; done < sizeof frame;) {
            w.room = prng_below(&random, ROOM_MAX);
            ssize_t sent = put(&w, frame + done, sizeof frame - done);
            CU_ASSERT_FATAL(sent > 0 || errno == EAGAIN);
            done += sent > 0 ? (size_t)sent : 0;
        }
    }
    CU_ASSERT(slice_equal(buffer_slice(&meant), buffer_slice(&w.sent)));
    buffer_release(&meant);
    buffer_release(&w.sent);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_window_updates__a_few_small_ones_wait_for_the_next_write),
        TEST(test_window_updates__content_that_looks_like_one_does_not_wait),
        TEST(test_window_updates__a_full_socket_loses_and_reorders_nothing),
    };
    return run_suite("window updates", cases, sizeof cases / sizeof cases[0], argc, argv);
}
