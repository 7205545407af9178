/* test_salvage.c - which log entries a forced recovery keeps. */
#include "coordd/replica/salvage.h"
#include "tests/support/runner.h"

enum { ROWS_MAX = 8 };

struct log {
    struct log_entry rows[ROWS_MAX];
    uint64_t count, chosen;
};

static const uint8_t cell[STATE_CELL_ID_BYTES];

static void add(struct log *l, uint64_t ballot, enum entry_kind kind, struct buffer *value)
{
    l->rows[l->count] =
        (struct log_entry){l->count + 1, ballot, kind, blob_copy(buffer_slice(value)), l->chosen};
    l->count++;
    buffer_release(value);
}

static void barrier(struct log *l, uint64_t ballot, uint64_t named)
{
    struct buffer value = BUFFER_INIT;
    buffer_put_u64(&value, named);
    add(l, ballot, ENTRY_LEADER_START, &value);
}

static void create(struct log *l, uint64_t ballot, const char *path)
{
    Coord__V1__Batch batch = COORD__V1__BATCH__INIT;
    Coord__V1__Command command = COORD__V1__COMMAND__INIT, *commands = &command;
    Coord__V1__Create op = COORD__V1__CREATE__INIT;
    struct buffer value = BUFFER_INIT;
    op.path = (char *)(uintptr_t)path;
    command.op_case = COORD__V1__COMMAND__OP_CREATE;
    command.create = &op;
    batch.commands = &commands;
    batch.n_commands = 1;
    coord__v1__batch__pack(&batch,
                           buffer_extend(&value, coord__v1__batch__get_packed_size(&batch)));
    add(l, ballot, ENTRY_BATCH, &value);
}

/* Member 8 becomes the only voter, in configuration 1. */
static void change(struct log *l, uint64_t ballot, uint64_t version)
{
    struct cell_config list = {.epoch = 1,
                               .version = version,
                               .configuration = 1,
                               .level = LEVEL_MEMBERS,
                               .next_id = 9,
                               .members = {{.id = 8, .role = MEMBER_VOTER, .incarnation = 1}}};
    struct buffer value = BUFFER_INIT;
    cell_encode(&list, &value);
    add(l, ballot, ENTRY_MEMBERS, &value);
}

/* Consumes the log. */
static void replay(struct log *l, struct salvage *s)
{
    CU_ASSERT_PTR_NULL(salvage_init(s, state_new(cell), slice_of(NULL, 0)));
    for (uint64_t i = 0; i < l->count; i++)
        salvage_scan(s, &l->rows[i]);
    for (uint64_t i = 0; i < l->count; i++) {
        salvage_apply(s, &l->rows[i]);
        blob_unref(l->rows[i].value);
    }
}

static bool has(const struct salvage *s, const char *path)
{
    struct slice content;
    uint64_t generation;
    return state_content(s->state, slice_of_string(path), &content, &generation);
}

static void test_salvage__entries_of_a_deposed_leader_are_discarded(void)
{
    struct log l = {0};
    struct salvage s;
    barrier(&l, 20, 20);
    create(&l, 20, "/unconfirmed");
    create(&l, 10, "/dead");
    change(&l, 10, 1);
    replay(&l, &s);
    CU_ASSERT(has(&s, "/unconfirmed") && !has(&s, "/dead") && s.list.version == 0);
    CU_ASSERT(s.best_ballot == 20 && s.best_slot == 2);
    CU_ASSERT(s.unconfirmed_count == 1 && s.discarded_count == 1);
    salvage_release(&s);
}

static void test_salvage__a_barrier_that_was_proposed_again_discards_nothing(void)
{
    struct log l = {0};
    struct salvage s;
    barrier(&l, 20, 10);
    create(&l, 10, "/acknowledged");
    replay(&l, &s);
    CU_ASSERT(has(&s, "/acknowledged"));
    salvage_release(&s);
}

static void test_salvage__a_chosen_entry_counts_whatever_its_ballot(void)
{
    struct log l = {0};
    struct salvage s;
    barrier(&l, 0, 20);
    create(&l, 0, "/fetched");
    l.chosen = 2;
    create(&l, 10, "/dead");
    replay(&l, &s);
    CU_ASSERT(has(&s, "/fetched") && !has(&s, "/dead"));
    CU_ASSERT(s.best_ballot == 20 && s.best_slot == 2);
    salvage_release(&s);
}

static void test_salvage__only_a_valid_change_of_voters_ends_a_configuration(void)
{
    for (uint64_t version = 1; version <= 2; version++) {
        struct log l = {0};
        struct cell_config list;
        struct salvage s;
        barrier(&l, 10, 10);
        change(&l, 30, version);
        create(&l, 20, "/behind");
        replay(&l, &s);
        CU_ASSERT_EQUAL(has(&s, "/behind"), version != 1);
        CU_ASSERT_FATAL(salvage_list(&s, 7, 5, "a:1", &list));
        CU_ASSERT(cell_servers(&list) == 1 && list.members[0].id == 9 && list.voters_slot == 4);
        CU_ASSERT_EQUAL(list.configuration, version == 1 ? 2 : 1);
        salvage_release(&s);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_salvage__entries_of_a_deposed_leader_are_discarded),
        TEST(test_salvage__a_barrier_that_was_proposed_again_discards_nothing),
        TEST(test_salvage__a_chosen_entry_counts_whatever_its_ballot),
        TEST(test_salvage__only_a_valid_change_of_voters_ends_a_configuration),
    };
    return run_suite("salvage", cases, sizeof cases / sizeof cases[0], argc, argv);
}
