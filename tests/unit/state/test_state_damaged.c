/* test_state_damaged.c - records that no sound state writes are refused when they are loaded. */
#include <string.h>

#include "coordd/state/hand_over.h"
#include "coordd/state/keep.h"
#include "coordd/state/lock.h"
#include "coordd/state/machine.h"
#include "coordd/state/node.h"
#include "coordd/state/session.h"
#include "tests/support/runner.h"
#include "tests/unit/state/lab.h"

/* ---- a hand-over ---- */

enum { TAKEN_AT = 0, LEASES_COUNT_AT = 1, DELAYS_COUNT_AT = 5 + 2 * 12 };

/* Two leases, and a delay for each path. The Nth delay has the generation N and N ms left. */
static struct buffer hand_over_of(uint64_t second_session, const char *const *paths, uint32_t count)
{
    struct buffer b = BUFFER_INIT;
    buffer_put_u8(&b, 1);
    buffer_put_u32(&b, 2);
    for (int i = 0; i < 2; i++) {
        buffer_put_u64(&b, i == 0 ? 5 : second_session);
        buffer_put_u32(&b, 1000);
    }
    buffer_put_u32(&b, count);
    for (uint32_t i = 0; i < count; i++) {
        buffer_put_slice(&b, slice_of_string(paths[i]));
        buffer_put_u64(&b, 1);
        buffer_put_u64(&b, i + 1);
        buffer_put_u32(&b, i + 1);
    }
    return b;
}

/* Releases the bytes. */
static bool loads(struct buffer b)
{
    struct state *s = state_new(lab_cell);
    const struct hand_over *h = hand_over_attach(s, buffer_slice(&b));
    bool is_sound = h != NULL && hand_over_is_sound(h);
    state_free(s);
    buffer_release(&b);
    return is_sound;
}

static const char *const abc[] = {"/a", "/b", "/c"};

static void test_damaged__a_hand_over_of_another_length_or_with_absurd_counts_is_refused(void)
{
    static const size_t bytes_at[] = {TAKEN_AT, LEASES_COUNT_AT + 3, DELAYS_COUNT_AT + 3};
    struct buffer b = hand_over_of(6, abc, 3);
    size_t length = b.length;
    CU_ASSERT_TRUE(loads(b));
    for (size_t n = 0; n <= length + 1; n++) {
        b = hand_over_of(6, abc, 3);
        buffer_put_u8(&b, 0);
        b.length = n;
        CU_ASSERT_EQUAL(loads(b), n == length);
    }
    for (size_t i = 0; i < sizeof bytes_at / sizeof *bytes_at; i++) {
        b = hand_over_of(6, abc, 3);
        b.data[bytes_at[i]] = 0xff;
        CU_ASSERT_FALSE(loads(b));
    }
}

static void test_damaged__a_hand_over_names_each_session_and_valid_path_once_and_in_order(void)
{
    CU_ASSERT_FALSE(loads(hand_over_of(5, abc, 3)));
    CU_ASSERT_FALSE(loads(hand_over_of(6, (const char *[]){"/a", "/a"}, 2)));
    CU_ASSERT_FALSE(loads(hand_over_of(6, (const char *[]){"/a", "b"}, 2)));
}

static void test_damaged__a_sound_hand_over_has_the_time_left_of_each_delay(void)
{
    struct state *s = state_new(lab_cell);
    struct buffer b = hand_over_of(6, abc, 3);
    uint32_t left_ms = 0;
    CU_ASSERT_PTR_NOT_NULL(hand_over_attach(s, buffer_slice(&b)));
    for (uint32_t i = 0; i < 3; i++) {
        CU_ASSERT_TRUE(state_delay_handed_over(s, slice_of_string(abc[i]), i + 1, &left_ms));
        CU_ASSERT_EQUAL(left_ms, i + 1);
    }
    buffer_release(&b);
    state_free(s);
}

/* ---- kept locks ---- */

static bool loads_note(char letter, size_t length)
{
    static const uint8_t zeros[STATE_NONCE_BYTES];
    struct state *s = state_new(lab_cell);
    struct session *keeper =
        sessions_add(s, 1, &(struct session_terms){zeros, zeros, .keeps = true});
    struct buffer b = BUFFER_INIT;
    buffer_put_u64(&b, 1);
    buffer_put_u64(&b, 1);
    buffer_put_u32(&b, (uint32_t)length);
    memset(buffer_extend(&b, length), letter, length);
    struct reader r = reader_of(buffer_slice(&b));
    bool loaded = keep_load(s, keeper->keep, &r);
    buffer_release(&b);
    state_free(s);
    return loaded;
}

static void test_damaged__the_note_of_a_kept_lock_is_bounded_text(void)
{
    CU_ASSERT_TRUE(loads_note('x', KEEP_NOTE_BYTES_MAX));
    CU_ASSERT_FALSE(loads_note('x', KEEP_NOTE_BYTES_MAX + 1));
    CU_ASSERT_FALSE(loads_note('\xff', 1));
}

static bool loads_clock(const char *key, uint64_t clock_ms, uint64_t wall_ms, size_t length)
{
    struct state *s = state_new(lab_cell);
    struct buffer b = BUFFER_INIT;
    buffer_put_u64(&b, clock_ms);
    buffer_put_u64(&b, wall_ms);
    bool loaded = keep_load_clock(s, slice_of_string(key), slice_of(b.data, length)) != NULL;
    buffer_release(&b);
    state_free(s);
    return loaded;
}

static void test_damaged__the_clock_of_kept_locks_is_one_whole_record_within_its_range(void)
{
    CU_ASSERT_TRUE(loads_clock("", KEEP_CLOCK_MS_MAX, KEEP_CLOCK_MS_MAX, 16));
    CU_ASSERT_FALSE(loads_clock("", KEEP_CLOCK_MS_MAX + 1, 1, 16));
    CU_ASSERT_FALSE(loads_clock("", 1, KEEP_CLOCK_MS_MAX + 1, 16));
    CU_ASSERT_FALSE(loads_clock("", 1, 1, 15));
    CU_ASSERT_FALSE(loads_clock("x", 1, 1, 16));
}

/* ---- sessions and their claims ---- */

static void test_damaged__no_session_nonce_or_answer_is_loaded_twice(void)
{
    static const uint8_t other[STATE_NONCE_BYTES] = {0xee};
    struct lab l;
    lab_init(&l);
    struct session *s = sessions_find(l.state, lab_open(&l, 1));
    CU_ASSERT_EQUAL(lab_put(&l, s->id, "/", "x"), ERR_OK);
    CU_ASSERT_PTR_NULL(
        sessions_add(l.state, s->id, &(struct session_terms){.nonce = other, .secret = other}));
    CU_ASSERT_PTR_NULL(sessions_add(l.state, s->id + 1,
                                    &(struct session_terms){.nonce = s->nonce, .secret = other}));
    CU_ASSERT_PTR_NULL(kept_attach(l.state, s, l.seq[s->id], 9, slice_of_string("x")));
    CU_ASSERT_PTR_NULL(state_check(l.state));
    lab_release(&l);
}

static bool loads_share(struct lab *l, const char *path, uint64_t session, uint64_t seq,
                        uint64_t handle)
{
    const struct claim_terms terms = {
        .handle = handle, .seq = seq, .mode = COORD__V1__LOCK_MODE__LOCK_SHARED};
    return lock_attach(l->state, node_find(l->state, slice_of_string(path)),
                       sessions_find(l->state, session), &terms, 99, 99, 0) != NULL;
}

static void test_damaged__no_holder_is_loaded_beside_an_exclusive_one_behind_a_waiter_or_twice(void)
{
    struct lab l;
    lab_init(&l);
    uint64_t one = lab_open(&l, 1), two = lab_open(&l, 2);
    CU_ASSERT_EQUAL(lab_create(&l, 0, "/exclusive", ""), ERR_OK);
    CU_ASSERT_EQUAL(lab_create(&l, 0, "/awaited", ""), ERR_OK);
    CU_ASSERT_EQUAL(lab_acquire(&l, one, 1, "/exclusive"), ERR_OK);
    CU_ASSERT_EQUAL(lab_share(&l, one, 2, "/awaited"), ERR_OK);
    CU_ASSERT_EQUAL(lab_acquire(&l, two, 1, "/awaited"), LAB_WAITS);
    CU_ASSERT_FALSE(loads_share(&l, "/exclusive", two, 50, 50));
    CU_ASSERT_FALSE(loads_share(&l, "/awaited", two, 51, 51));
    CU_ASSERT_FALSE(loads_share(&l, "/", one, l.seq[one], 52));
    CU_ASSERT_FALSE(loads_share(&l, "/", one, 53, 1));
    CU_ASSERT_PTR_NULL(state_check(l.state));
    lab_release(&l);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_damaged__a_hand_over_of_another_length_or_with_absurd_counts_is_refused),
        TEST(test_damaged__a_hand_over_names_each_session_and_valid_path_once_and_in_order),
        TEST(test_damaged__a_sound_hand_over_has_the_time_left_of_each_delay),
        TEST(test_damaged__the_note_of_a_kept_lock_is_bounded_text),
        TEST(test_damaged__the_clock_of_kept_locks_is_one_whole_record_within_its_range),
        TEST(test_damaged__no_session_nonce_or_answer_is_loaded_twice),
        TEST(test_damaged__no_holder_is_loaded_beside_an_exclusive_one_behind_a_waiter_or_twice),
    };

    return run_suite("state_damaged", cases, sizeof cases / sizeof cases[0], argc, argv);
}
