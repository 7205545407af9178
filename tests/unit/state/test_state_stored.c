/* test_state_stored.c - which records a command leaves stored. */
#include <stdio.h>

#include "tests/support/runner.h"
#include "tests/unit/state/lab.h"

static struct lab lab, *const l = &lab;

/* The list of changed records grows in steps, and one of these batches fills it exactly. The
 * address sanitizer sees a read past its end. */
static void test_stored__a_batch_of_any_size_leaves_the_hash_of_its_records(void)
{
    enum { PUTS_MAX = 130 };
    static char paths[PUTS_MAX][16];
    Coord__V1__Put puts[PUTS_MAX];
    Coord__V1__Command commands[PUTS_MAX], *list[PUTS_MAX];

    lab_init(l);
    for (unsigned i = 0; i < PUTS_MAX; i++) {
        (void)snprintf(paths[i], sizeof paths[i], "/%u", i);
        coord__v1__put__init(&puts[i]);
        puts[i].path = paths[i];
        puts[i].create = true;
        coord__v1__command__init(&commands[i]);
        commands[i].op_case = COORD__V1__COMMAND__OP_PUT;
        commands[i].put = &puts[i];
        list[i] = &commands[i];
        struct buffer batch = lab_batch(++l->time_ms, list, i + 1);

        state_apply(l->state, buffer_slice(&batch), &l->out);
        buffer_release(&batch);
        struct state *loaded = lab_reload(l->state);

        CU_ASSERT_TRUE(lab_same_hash(l->state, loaded));
        state_free(loaded);
    }
    lab_release(l);
}

/* Only a write that frees all answers may pass a quota on memory. */
static void test_stored__a_write_that_confirms_no_answer_frees_none(void)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;

    lab_init(l);
    c.session = lab_open(l, 1);
    CU_ASSERT_EQUAL(lab_create(l, c.session, "/a", ""), ERR_OK);
    c.seq = 2;
    CU_ASSERT_FALSE(state_frees_all_answers(l->state, &c));
    c.lowest = 2;
    CU_ASSERT_TRUE(state_frees_all_answers(l->state, &c));
    lab_release(l);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_stored__a_batch_of_any_size_leaves_the_hash_of_its_records),
        TEST(test_stored__a_write_that_confirms_no_answer_frees_none),
    };

    return run_suite("state_stored", cases, sizeof cases / sizeof cases[0], argc, argv);
}
