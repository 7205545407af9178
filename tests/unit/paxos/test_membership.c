/* test_membership.c - the quorums that follow from a member list, and which foundings and
 * checkpoints a member accepts as its own. */
#include <CUnit/CUnit.h>
#include <string.h>

#include "coordd/paxos/membership.h"
#include "tests/support/runner.h"

enum { COUNT = 5, INCARNATION = 100, FOUNDED_SLOT = 2 };
enum {
    FIRST_ID_AT = 4,
    FIRST_INCARNATION_AT = 8,
    PREPARE_AT = 4 + COUNT * 12,
    ACCEPT_AT = PREPARE_AT + 4
};

/* The first of five founders with the quorums 4 and 2. It has heard the others. */
static struct membership founder(void)
{
    struct membership m = {
        .founders = {.epoch = CELL_EPOCH_FIRST, .level = LEVEL_FIRST, .next_id = COUNT + 1}};

    CU_ASSERT_TRUE(quorums_init(&m.founding, COUNT, 4, 2));
    for (uint32_t i = 0; i < COUNT; i++) {
        m.founders.members[i] =
            (struct cell_member){.id = i + 1, .role = MEMBER_VOTER, .address = "first"};
        m.heard[i] = INCARNATION + i;
    }
    m.applied = m.founders;
    membership_set_list(&m, &m.founders);
    return m;
}

static struct membership founded(uint64_t last_incarnation)
{
    struct membership m = founder();

    m.heard[COUNT - 1] = last_incarnation;
    struct blob *value = membership_encode(&m);

    CU_ASSERT_PTR_NULL(membership_found(&m, FOUNDED_SLOT, blob_slice(value)));
    blob_unref(value);
    return m;
}

static struct cell_config first_list(void)
{
    struct cell_config list = founded(1).applied;

    list.version = 1;
    list.level = LEVEL_MEMBERS;
    return list;
}

static void test_membership__founders_and_joiners_use_majorities_after_a_change_of_voters(void)
{
    struct membership m = founder(), joiner = {0};
    struct cell_config list = first_list();

    CU_ASSERT_EQUAL(membership_quorums(&m, &list).accept, 2);
    CU_ASSERT_EQUAL(membership_quorums(&joiner, &list).accept, 3);
    struct quorums unknown = membership_quorums(&joiner, &joiner.applied);

    CU_ASSERT_FALSE(quorum_prepared(&unknown, 0));
    list.configuration = 2; /* the same places again */
    CU_ASSERT_EQUAL(membership_quorums(&m, &list).accept, 3);
}

static void test_membership__a_newcomer_does_not_inherit_the_vote_of_its_place(void)
{
    struct membership m = founded(1);
    struct cell_config list = first_list();

    list.members[1] = (struct cell_member){.id = 9, .role = MEMBER_LEARNER, .incarnation = 9};
    membership_set_list(&m, &list);
    CU_ASSERT_FALSE(membership_votes(&m, 1));
}

static void test_membership__a_founder_is_called_at_its_first_address_until_it_moves(void)
{
    struct membership m = founded(1);
    struct cell_config list = first_list();

    memcpy(list.members[1].address, "other", sizeof "other");
    memcpy(list.members[2].address, "other", sizeof "other");
    list.members[2].moved = true;
    membership_set_list(&m, &list);
    CU_ASSERT_STRING_EQUAL(m.list.members[1].address, "first");
    CU_ASSERT_STRING_EQUAL(m.list.members[2].address, "other");
}

static void test_membership__only_a_listed_id_has_a_place(void)
{
    struct membership m = founded(1);
    struct cell_config list = first_list();

    list.members[CELL_MEMBERS_MAX - 1] =
        (struct cell_member){.id = 9, .role = MEMBER_LEARNER, .incarnation = 9};
    membership_set_list(&m, &list);
    CU_ASSERT_EQUAL(membership_index(&m, 9), CELL_MEMBERS_MAX - 1);
    CU_ASSERT_EQUAL(membership_index(&m, 0), -1);
    CU_ASSERT_EQUAL(membership_index(&m, INCARNATION), -1);
}

static void test_membership__a_founding_with_other_members_quorums_or_directories_is_refused(void)
{
    static const size_t changed[] = {0, FIRST_ID_AT, FIRST_INCARNATION_AT, PREPARE_AT, ACCEPT_AT};
    struct membership m = founder();
    struct blob *value = membership_encode(&m);
    struct buffer longer = BUFFER_INIT;

    for (size_t i = 0; i < sizeof changed / sizeof *changed; i++) {
        value->data[changed[i]] ^= 1;
        const char *why = membership_found(&m, FOUNDED_SLOT, blob_slice(value));

        CU_ASSERT_PTR_NOT_NULL_FATAL(why);
        CU_ASSERT_PTR_NULL(strstr(why, "damaged"));
        CU_ASSERT_EQUAL(strstr(why, "number of members") != NULL, changed[i] == 0);
        value->data[changed[i]] ^= 1;
    }
    buffer_put(&longer, value->data, value->length);
    buffer_put_u8(&longer, 0);
    CU_ASSERT_PTR_NOT_NULL(membership_found(&m, FOUNDED_SLOT, buffer_slice(&longer)));
    CU_ASSERT_TRUE(membership_can_found(&m));
    buffer_release(&longer);
    blob_unref(value);
}

static void test_membership__the_first_founding_binds_and_names_the_origin(void)
{
    struct membership m = founded(1), rival = founded(2);
    struct blob *value = membership_encode(&rival);

    CU_ASSERT_PTR_NULL(membership_found(&m, FOUNDED_SLOT + 1, blob_slice(value)));
    CU_ASSERT_FALSE(membership_hear(&m, COUNT - 1, 2));
    CU_ASSERT_FALSE(membership_can_found(&m));
    CU_ASSERT_NOT_EQUAL(m.applied.origin, rival.applied.origin);
    blob_unref(value);
}

/* Whether a founder loads a checkpoint with this list. */
static bool loads(const struct cell_config *list)
{
    struct membership m = founder();
    struct buffer saved = BUFFER_INIT;

    membership_save_list(list, &saved);
    bool loaded = membership_load(&m, buffer_slice(&saved)) == NULL;

    CU_ASSERT_EQUAL(membership_can_found(&m), !loaded);
    CU_ASSERT_EQUAL(membership_saved_next_id(buffer_slice(&saved)), list->next_id);
    saved.length--;
    CU_ASSERT_PTR_NOT_NULL(membership_load(&m, buffer_slice(&saved)));
    CU_ASSERT_EQUAL(membership_saved_next_id(buffer_slice(&saved)), 0);
    buffer_release(&saved);
    return loaded;
}

static void test_membership__a_checkpoint_of_another_epoch_or_a_truncated_one_is_refused(void)
{
    struct cell_config list = first_list();

    CU_ASSERT_TRUE(loads(&list));
    list.members[0] = (struct cell_member){0}; /* it learns of its removal afterwards */
    CU_ASSERT_TRUE(loads(&list));
    list.epoch++;
    CU_ASSERT_FALSE(loads(&list));
}

static void test_membership__a_damaged_checkpoint_of_level_1_is_refused(void)
{
    static const uint8_t open_unfounded[9] = {1}, zeros[10] = {0};
    struct membership m = founder(), source = founded(1);
    struct buffer saved = BUFFER_INIT;

    CU_ASSERT_PTR_NOT_NULL(membership_load(&m, slice_of(open_unfounded, sizeof open_unfounded)));
    CU_ASSERT_PTR_NOT_NULL(membership_load(&m, slice_of(zeros, 0)));
    CU_ASSERT_PTR_NOT_NULL(membership_load(&m, slice_of(zeros, 10)));
    CU_ASSERT_PTR_NULL(membership_load(&m, slice_of(zeros, 9)));
    source.open = true;
    membership_save(&source, &saved);
    CU_ASSERT_EQUAL(membership_saved_next_id(buffer_slice(&saved)), COUNT + 1);
    saved.data[0] = 4;
    CU_ASSERT_PTR_NOT_NULL(membership_load(&m, buffer_slice(&saved)));
    CU_ASSERT_EQUAL(membership_saved_next_id(buffer_slice(&saved)), 0);
    buffer_release(&saved);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_membership__founders_and_joiners_use_majorities_after_a_change_of_voters),
        TEST(test_membership__a_newcomer_does_not_inherit_the_vote_of_its_place),
        TEST(test_membership__a_founder_is_called_at_its_first_address_until_it_moves),
        TEST(test_membership__only_a_listed_id_has_a_place),
        TEST(test_membership__a_founding_with_other_members_quorums_or_directories_is_refused),
        TEST(test_membership__the_first_founding_binds_and_names_the_origin),
        TEST(test_membership__a_checkpoint_of_another_epoch_or_a_truncated_one_is_refused),
        TEST(test_membership__a_damaged_checkpoint_of_level_1_is_refused),
    };

    return run_suite("membership", cases, sizeof cases / sizeof cases[0], argc, argv);
}
