/* test_message.c - what a message owns. */
#include <CUnit/CUnit.h>

#include "coordd/paxos/message.h"
#include "tests/support/runner.h"

/* The codec releases a message that it refuses half way, and its caller releases it again. */
static void test_message__a_released_message_is_empty_and_can_be_released_again(void)
{
    struct message m = {.records = blob_new(1),
                        .about = blob_new(1),
                        .positions = blob_new(1),
                        .hello = blob_new(1)};

    CU_ASSERT_TRUE(message_name(&m, 1, 1));
    message_release(&m);
    CU_ASSERT_TRUE_FATAL(m.entries == NULL && m.entries_count == 0);
    CU_ASSERT_TRUE_FATAL(m.records == NULL && m.about == NULL && m.positions == NULL &&
                         m.hello == NULL);
    message_release(&m);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_message__a_released_message_is_empty_and_can_be_released_again),
    };

    return run_suite("message", cases, sizeof cases / sizeof cases[0], argc, argv);
}
