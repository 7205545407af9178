/* test_state_answer.c - from feature level 8 on, a stored refusal counts by its number. */
#include <string.h>

#include "coordd/state/record.h"
#include "tests/support/runner.h"
#include "tests/unit/state/lab_past.h"

static struct lab lab, *const l = &lab;

/* Leaves a state whose session 1 stores one answer: a refusal for a missing parent. */
static void store_refusal(bool at_level_8)
{
    lab_init(l);
    if (at_level_8)
        CU_ASSERT_EQUAL_FATAL(lab_set_history(l, 0, 0), ERR_OK);
    CU_ASSERT_EQUAL_FATAL(lab_open(l, 1), 1);
    CU_ASSERT_EQUAL_FATAL(lab_create(l, 1, "/none/a", ""), ERR_NO_NODE);
    CU_ASSERT_STRING_EQUAL(l->answer->message, "path: no such parent");
}

struct copying {
    struct state *copy;
    struct slice from, to; /* the end of the answer is replaced */
};

static void copy_record(void *context, struct slice key, struct slice value)
{
    const struct copying *c = context;
    struct buffer changed = BUFFER_INIT;
    if (key.data[0] == RECORD_ANSWER) {
        CU_ASSERT_FATAL(value.length > c->from.length);
        size_t kept = value.length - c->from.length;
        CU_ASSERT_FATAL(slice_equal(slice_of(value.data + kept, c->from.length), c->from));
        buffer_put(&changed, value.data, kept);
        buffer_put(&changed, c->to.data, c->to.length);
        value = buffer_slice(&changed);
    }
    CU_ASSERT_EQUAL(state_load_record(c->copy, key, value), ERR_OK);
    buffer_release(&changed);
}

/* Whether a member whose stored answer ends with `to` in place of `from` agrees with ours. */
static bool agrees_with(const char *from, const char *to)
{
    struct copying c = {state_new(lab_cell), slice_of_string(from), slice_of_string(to)};
    state_records(l->state, copy_record, &c);
    CU_ASSERT_EQUAL_FATAL(state_loaded(c.copy), ERR_OK);
    bool agrees = lab_same_hash(l->state, c.copy) && state_bytes(l->state) == state_bytes(c.copy);
    state_free(c.copy);
    return agrees;
}

/* Fields of a packed Answer. */
#define TEXT      "\x12\x14path: no such parent"
#define SAME_SIZE "\x12\x14path: no such mother"
#define REVISION  "\x18\x01"
#define NO_PARENT "\x20\x04"
#define OTHER     "\x20\x01"

static void test_answer__from_level_8_on_the_number_is_hashed_and_not_the_text(void)
{
    char longer[3 + 200 + 1] = "\x12\xc8\x01";
    memset(longer + 3, 'x', 200);
    store_refusal(true);
    CU_ASSERT_EQUAL(l->answer->reason, COORD__V1__ANSWER__REASON__NO_PARENT);
    CU_ASSERT(agrees_with(TEXT, SAME_SIZE));
    CU_ASSERT(agrees_with(TEXT, longer));
    CU_ASSERT_FALSE(agrees_with(NO_PARENT TEXT, OTHER TEXT));
    CU_ASSERT_FALSE(agrees_with(TEXT, TEXT OTHER)); /* nothing can hide after the text */
    lab_release(l);
}

static void test_answer__below_level_8_it_has_no_number_and_its_text_is_hashed(void)
{
    store_refusal(false);
    CU_ASSERT_EQUAL(l->answer->reason, COORD__V1__ANSWER__REASON__UNSAID);
    CU_ASSERT(agrees_with(TEXT REVISION, TEXT REVISION));
    CU_ASSERT_FALSE(agrees_with(TEXT REVISION, SAME_SIZE REVISION));
    lab_release(l);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_answer__from_level_8_on_the_number_is_hashed_and_not_the_text),
        TEST(test_answer__below_level_8_it_has_no_number_and_its_text_is_hashed),
    };
    return run_suite("state_answer", cases, sizeof cases / sizeof cases[0], argc, argv);
}
