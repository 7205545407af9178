/* test_state_ledger.c - hash and dirty tracking, seen from a checkpoint. */
#include "coordd/state/ledger.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/state/machine.h"
#include "libcoord/base/check.h"
#include "tests/support/runner.h"
#include "tests/unit/state/lab.h"
#include "tests/unit/state/script.h"

/* What a checkpoint has on its disk. */
struct row {
    struct avl_node by_key;
    struct slice key, value; /* owned */
};

static int compare_row(const void *key, const struct avl_node *a)
{
    return slice_compare(*(const struct slice *)key, container_of(a, struct row, by_key)->key);
}

static struct slice copy(struct slice s)
{
    uint8_t *bytes = check_malloc(s.length);
    if (s.length > 0)
        memcpy(bytes, s.data, s.length);
    return slice_of(bytes, s.length);
}

static void row_free(struct avl *rows, struct row *row)
{
    avl_remove(rows, &row->by_key);
    free((void *)row->key.data);
    free((void *)row->value.data);
    free(row);
}

struct checkpoint {
    struct avl rows;
    struct buffer last_key;
    size_t changes, removals;
};

static void save(void *context, struct slice key, struct slice value)
{
    struct checkpoint *c = context;
    CU_ASSERT_TRUE(c->last_key.length == 0 || slice_compare(buffer_slice(&c->last_key), key) < 0);
    buffer_clear(&c->last_key);
    buffer_put(&c->last_key, key.data, key.length);
    struct avl_node *found = avl_find(&c->rows, &key, compare_row);
    if (value.data == NULL) {
        CHECK(found != NULL); /* nothing is removed that is not there */
        c->removals++;
        row_free(&c->rows, container_of(found, struct row, by_key));
        return;
    }
    c->changes++;
    if (found != NULL)
        row_free(&c->rows, container_of(found, struct row, by_key));
    struct row *row = check_calloc(1, sizeof *row);
    row->key = copy(key);
    row->value = copy(value);
    CHECK(avl_insert(&c->rows, &row->by_key, &row->key, compare_row) == NULL);
}

struct comparison {
    struct avl_node *next;
    bool equal;
};

static void compare(void *context, struct slice key, struct slice value)
{
    struct comparison *c = context;
    const struct row *row = container_of_or_null(c->next, struct row, by_key);
    c->equal &= row != NULL && slice_equal(row->key, key) && slice_equal(row->value, value);
    if (c->next != NULL)
        c->next = avl_next(c->next);
}

static bool has_all(const struct checkpoint *c, const struct state *s)
{
    struct comparison comparison = {.next = avl_first(&c->rows), .equal = true};
    state_records(s, compare, &comparison);
    return comparison.equal && comparison.next == NULL;
}

static void checkpoint_take(struct checkpoint *c, struct state *s)
{
    buffer_clear(&c->last_key);
    state_dirty_records(s, save, c);
    state_clean(s);
    CU_ASSERT_TRUE_FATAL(has_all(c, s));
}

static void checkpoint_release(struct checkpoint *c)
{
    struct avl_node *first;
    while ((first = avl_first(&c->rows)) != NULL)
        row_free(&c->rows, container_of(first, struct row, by_key));
    buffer_release(&c->last_key);
}

/* At random intervals; whatever came, changed, went and came back in between. */
static void test_ledger__changes_alone_keep_a_checkpoint_complete(void)
{
    struct script script;
    struct checkpoint c = {.rows = AVL_INIT};
    struct state *s = state_new(lab_cell);
    struct state_output out;
    lab_limit_history(s, LAB_HISTORY_BYTES);
    script_init(&script, 5);
    state_output_init(&out);
    for (int i = 0; i < 3000; i++) {
        struct buffer batch = script_next(&script, s);
        state_apply(s, buffer_slice(&batch), &out);
        buffer_release(&batch);
        script_learn(&script, &out);
        CU_ASSERT_PTR_NULL_FATAL(state_check(s));
        if (prng_chance(&script.prng, 1, 10))
            checkpoint_take(&c, s);
    }
    CU_ASSERT_TRUE(c.changes > 1000 && c.removals > 300);
    checkpoint_release(&c);
    state_output_release(&out);
    script_release(&script);
    state_free(s);
}

static void count(void *context, struct slice key, struct slice value)
{
    (void)key;
    (void)value;
    ++*(int *)context;
}

static int dirty_count(const struct state *s)
{
    int n = 0;
    state_dirty_records(s, count, &n);
    return n;
}

/* However large the state, a command touches the few records it is about. */
static void test_ledger__a_command_touches_a_bounded_number_of_records(void)
{
    struct lab l;
    char path[32];
    lab_init(&l);
    uint64_t one = lab_open(&l, 1);
    for (int i = 0; i < 200; i++) {
        snprintf(path, sizeof path, "/n%d", i);
        CU_ASSERT_EQUAL(lab_create(&l, 0, path, "content"), ERR_OK);
    }
    state_clean(l.state);
    CU_ASSERT_EQUAL(dirty_count(l.state), 0);
    CU_ASSERT_EQUAL(lab_put(&l, one, "/n7", "other"), ERR_OK);
    CU_ASSERT_EQUAL(dirty_count(l.state), 6); /* meta, session, node, content, answer, past */
    state_clean(l.state);
    CU_ASSERT_EQUAL(lab_create(&l, 0, "/n7/child", ""), ERR_OK);
    CU_ASSERT_EQUAL(dirty_count(l.state), 4); /* meta, parent, child, past */
    state_clean(l.state);
    CU_ASSERT_EQUAL(lab_acquire(&l, one, 1, "/n7"), ERR_OK);
    CU_ASSERT_EQUAL(dirty_count(l.state), 6); /* meta, session, node, claim, answer, past */
    state_clean(l.state);
    CU_ASSERT_EQUAL(lab_release_lock(&l, one, 1, "/n7"), ERR_OK);
    CU_ASSERT_EQUAL(dirty_count(l.state), 6); /* ... with the claim removed */
    lab_release(&l);
}

static void test_ledger__without_checkpoints_nothing_piles_up(void)
{
    struct lab l;
    lab_init(&l);
    lab_limit_history(l.state, 0);
    uint64_t one = lab_open(&l, 1);
    for (int i = 0; i < 3000; i++) {
        l.lowest[one] = l.seq[one] + 1;
        CU_ASSERT_EQUAL(lab_create(&l, one, "/a", "x"), ERR_OK);
        CU_ASSERT_EQUAL(lab_delete(&l, one, "/a"), ERR_OK);
    }
    CU_ASSERT_TRUE(dirty_count(l.state) <= 6);
    CU_ASSERT_EQUAL(l.state->ledger.removed.count, 0);
    lab_release(&l);
}

static void count_removals(void *count, struct slice key, struct slice value)
{
    *(size_t *)count += key.data[0] == RECORD_NODE && value.data == NULL;
}

enum { MANY = 8 * LEDGER_TIDY_ITEMS };

/* A checkpoint has taken the deletes of MANY nodes, and as many new ones. */
static void hand_over_many(struct lab *l)
{
    char path[32];
    size_t removals = 0;
    lab_init(l);
    l->unchecked = true;
    for (int i = 0; i < 3 * MANY; i++) {
        if (i == MANY)
            state_clean(l->state);
        snprintf(path, sizeof path, "/%s%d", i < 2 * MANY ? "old" : "new", i % MANY);
        CU_ASSERT_EQUAL(i / MANY == 1 ? lab_delete(l, 0, path) : lab_create(l, 0, path, ""),
                        ERR_OK);
    }
    state_changes_begin(l->state, true);
    state_take_changes(l->state, SIZE_MAX, count_removals, &removals);
    CU_ASSERT_EQUAL(removals, MANY);
}

static size_t tidy_calls(struct state *s)
{
    size_t calls = 0;
    for (; !state_is_tidy(s); calls++)
        (void)state_tidy(s);
    return calls;
}

static void test_ledger__a_large_checkpoint_is_forgotten_in_pieces(void)
{
    struct lab l;
    hand_over_many(&l);
    state_changes_saved(l.state);
    CU_ASSERT_EQUAL(state_changes(l.state), 0);
    CU_ASSERT_EQUAL(lab_create(&l, 0, "/old7", ""), ERR_OK);
    CU_ASSERT_EQUAL(lab_delete(&l, 0, "/old7"), ERR_OK);
    CU_ASSERT_EQUAL(l.state->ledger.removed.count, 0);
    CU_ASSERT_TRUE(tidy_calls(l.state) >= MANY / LEDGER_TIDY_ITEMS - 1);
    lab_release(&l);
}

static void test_ledger__a_large_checkpoint_that_is_lost_returns_in_pieces(void)
{
    for (int tidies = 0; tidies < 2; tidies++) {
        struct lab l;
        size_t removals = 0;
        hand_over_many(&l);
        CU_ASSERT_TRUE(state_changes_lost(l.state));
        CU_ASSERT_TRUE(state_changes(l.state) >= 2 * MANY);
        CU_ASSERT_EQUAL(lab_create(&l, 0, "/old7", ""), ERR_OK);
        if (tidies)
            CU_ASSERT_TRUE(tidy_calls(l.state) >= 2 * MANY / LEDGER_TIDY_ITEMS - 1);
        state_changes_begin(l.state, true);
        CU_ASSERT_TRUE(state_changes(l.state) >= 2 * MANY);
        state_take_changes(l.state, SIZE_MAX, count_removals, &removals);
        CU_ASSERT_EQUAL(removals, MANY - 1);
        CU_ASSERT_PTR_NULL(state_check(l.state));
        lab_release(&l);
    }
}

static void test_ledger__the_hash_forgets_what_was_undone(void)
{
    struct lab l, m;
    lab_init(&l);
    lab_init(&m);
    CU_ASSERT_EQUAL(lab_create(&l, 0, "/a", "x"), ERR_OK);
    CU_ASSERT_EQUAL(lab_put(&l, 0, "/a", "y"), ERR_OK);
    CU_ASSERT_EQUAL(lab_create(&m, 0, "/a", "x"), ERR_OK);
    CU_ASSERT_FALSE(lab_same_hash(l.state, m.state));
    CU_ASSERT_EQUAL(lab_put(&m, 0, "/a", "z"), ERR_OK);
    CU_ASSERT_FALSE(lab_same_hash(l.state, m.state)); /* one byte of content */
    CU_ASSERT_EQUAL(lab_put(&l, 0, "/a", "same"), ERR_OK);
    CU_ASSERT_EQUAL(lab_put(&m, 0, "/a", "same"), ERR_OK);
    CU_ASSERT_TRUE(lab_same_hash(l.state, m.state));
    lab_release(&l);
    lab_release(&m);
}

/* What the state takes in memory follows each change, and is the same for who loads it. */
static void test_state_ledger__its_bytes_come_and_go(void)
{
    static const char large[] = "a content that is longer than the answer to its deletion, by far: "
                                "0123456789012345678901234567890123456789012345678901234567890123";
    struct lab l;
    lab_init(&l);
    uint64_t one = lab_open(&l, 1), two = lab_open(&l, 2), before;
    CU_ASSERT_EQUAL(lab_create(&l, one, "/lock", ""), ERR_OK);
    CU_ASSERT_EQUAL(lab_campaign(&l, one, 1, "/lock", "one"), ERR_OK);
    before = state_bytes(l.state);
    CU_ASSERT_EQUAL(lab_campaign(&l, two, 1, "/lock", large), LAB_WAITS);
    CU_ASSERT(state_bytes(l.state) > before + sizeof large);
    CU_ASSERT_EQUAL(lab_release_lock(&l, one, 1, "/lock"), ERR_OK);
    struct state *again = lab_reload(l.state);
    CU_ASSERT_EQUAL(state_bytes(again), state_bytes(l.state));
    state_free(again);
    CU_ASSERT_EQUAL(lab_end(&l, one), ERR_OK);
    CU_ASSERT_EQUAL(lab_end(&l, two), ERR_OK);
    CU_ASSERT_EQUAL(lab_delete(&l, 0, "/lock"), ERR_OK);
    struct state *empty = state_new(lab_cell);
    CU_ASSERT_EQUAL(state_bytes(l.state), state_bytes(empty));
    state_free(empty);
    lab_release(&l);
}

/* Like save, for changes in any order. A checkpoint that was lost may have lacked a removed key. */
static void save_any(void *context, struct slice key, struct slice value)
{
    struct checkpoint *c = context;
    buffer_clear(&c->last_key);
    CU_ASSERT_TRUE_FATAL(key.length > 0);
    if (value.data != NULL || avl_find(&c->rows, &key, compare_row) != NULL)
        save(c, key, value);
}

static void test_ledger__checkpoints_that_are_saved_and_lost_in_any_order_miss_no_change(void)
{
    struct script script;
    struct checkpoint c = {.rows = AVL_INIT};
    struct state *s = state_new(lab_cell);
    struct state_output out;
    bool will_be_lost = false;
    int ignored = 0;
    lab_limit_history(s, LAB_HISTORY_BYTES);
    script_init(&script, 7);
    state_output_init(&out);
    state_changes_begin(s, true);
    for (int i = 0; i < 600; i++) {
        struct buffer batch = script_next(&script, s);
        state_apply(s, buffer_slice(&batch), &out);
        buffer_release(&batch);
        script_learn(&script, &out);
        bool ends = prng_chance(&script.prng, 1, 4);
        state_take_changes(s, ends ? SIZE_MAX : 200, will_be_lost ? count : save_any,
                           will_be_lost ? (void *)&ignored : &c);
        if (!ends)
            continue;
        if (will_be_lost) {
            CU_ASSERT_TRUE(state_changes_lost(s));
        } else {
            state_changes_saved(s);
            CU_ASSERT_TRUE_FATAL(has_all(&c, s));
        }
        will_be_lost = prng_chance(&script.prng, 1, 2);
        state_changes_begin(s, true);
    }
    checkpoint_release(&c);
    state_output_release(&out);
    script_release(&script);
    state_free(s);
}

static void test_ledger__removals_are_handed_over_in_bounded_pieces_and_once(void)
{
    struct lab l;
    lab_init(&l);
    uint64_t one = lab_open(&l, 1), two = lab_open(&l, 2);
    CU_ASSERT_EQUAL(lab_create_ephemeral(&l, one, "/a"), ERR_OK);
    CU_ASSERT_EQUAL(lab_create_ephemeral(&l, one, "/b"), ERR_OK);
    state_clean(l.state);
    CU_ASSERT_EQUAL(lab_end(&l, one), ERR_OK);
    while (state_changes(l.state) > 0) {
        int taken = 0;
        state_take_changes(l.state, 1, count, &taken);
        CU_ASSERT_EQUAL_FATAL(taken, 1);
    }
    CU_ASSERT_EQUAL(lab_end(&l, two), ERR_OK);
    state_clean(l.state);
    CU_ASSERT_EQUAL(state_changes(l.state), 0);
    lab_release(&l);
}

static void test_ledger__the_removals_of_saved_checkpoints_do_not_pile_up(void)
{
    struct lab l;
    int taken = 0;
    lab_init(&l);
    uint64_t one = lab_open(&l, 1);
    state_clean(l.state);
    CU_ASSERT_EQUAL(lab_end(&l, one), ERR_OK);
    state_changes_begin(l.state, true);
    state_take_changes(l.state, SIZE_MAX, count, &taken);
    CU_ASSERT_TRUE(l.state->ledger.gone.length > 0);
    state_changes_saved(l.state);
    CU_ASSERT_EQUAL(l.state->ledger.gone.length, 0);
    lab_release(&l);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_ledger__changes_alone_keep_a_checkpoint_complete),
        TEST(test_ledger__a_command_touches_a_bounded_number_of_records),
        TEST(test_ledger__without_checkpoints_nothing_piles_up),
        TEST(test_ledger__a_large_checkpoint_is_forgotten_in_pieces),
        TEST(test_ledger__a_large_checkpoint_that_is_lost_returns_in_pieces),
        TEST(test_ledger__the_hash_forgets_what_was_undone),
        TEST(test_state_ledger__its_bytes_come_and_go),
        TEST(test_ledger__checkpoints_that_are_saved_and_lost_in_any_order_miss_no_change),
        TEST(test_ledger__removals_are_handed_over_in_bounded_pieces_and_once),
        TEST(test_ledger__the_removals_of_saved_checkpoints_do_not_pile_up),
    };
    return run_suite("state ledger", cases, sizeof cases / sizeof cases[0], argc, argv);
}
