/* test_state_past_model.c - random commands under small budgets. Each read of the past is compared
 * with a copy that was taken then (HI4 to HI9). A twin that is reloaded now and then gets the same
 * commands. */
#include <stdlib.h>
#include <string.h>

#include "coordd/state/epoch.h"
#include "coordd/state/machine.h"
#include "coordd/state/node.h"
#include "coordd/state/path.h"
#include "libcoord/base/check.h"
#include "tests/support/runner.h"
#include "tests/unit/state/lab_past.h"
#include "tests/unit/state/script.h"

enum { SEEDS = 16 / RUNNER_FEWER, STEPS = 1500, READS_PER_STEP = 2 };
#define READER "alice"

static const char *const tops[] = {"/", "/a", "/b", "/a/a", "/a/b", "/a-", "/b/a/b"};

struct copied {
    char *path, *content;
    size_t length;
    uint64_t generation;
    bool is_recorded, is_readable;
};

/* The nodes after one command, without the ephemeral ones. */
struct copy {
    uint64_t revision, time_ms;
    struct copied *nodes;
    size_t count;
    bool is_of_transaction; /* or of a restore, which may also change a node twice */
};

static struct {
    struct lab lab;
    struct state *twin;
    struct script script;
    struct copy copies[STEPS];
    size_t count;
} w;

static struct {
    uint64_t whole, refused, values, hidden, changes;
} seen;

static uint64_t draw(uint64_t bound)
{
    return prng_below(&w.script.prng, bound);
}

static char *some_top(void)
{
    return (char *)tops[draw(sizeof tops / sizeof tops[0])];
}

static bool reads_now(const char *path)
{
    return acl_allows(w.lab.state, READER, slice_of_string(path), ACL_READ);
}

static bool is_within(const char *path, const char *top)
{
    return path_within(slice_of_string(path), slice_of_string(top));
}

/* ---- copies ---- */

static void take_copy(bool is_of_transaction)
{
    char path[STATE_PATH_BYTES_HARD + 1];
    struct copy *c = &w.copies[w.count++];
    *c = (struct copy){state_revision(w.lab.state), w.lab.state->time_ms,
                       .is_of_transaction = is_of_transaction};
    for (const struct node *n = w.lab.state->root; n != NULL; n = node_next(n)) {
        if (n->ephemeral != NULL)
            continue;
        struct slice content = node_content(n), name = node_path(n, path);
        c->nodes = check_realloc(c->nodes, (c->count + 1) * sizeof *c->nodes);
        struct copied *to = &c->nodes[c->count++];
        *to = (struct copied){check_strndup((const char *)name.data, name.length),
                              check_malloc(content.length + 1),
                              content.length,
                              n->content_generation,
                              node_has_past(n),
                              false};
        to->is_readable = reads_now(to->path);
        if (content.length > 0)
            memcpy(to->content, content.data, content.length);
    }
}

static void drop_copies(void)
{
    for (struct copy *c = w.copies; c < w.copies + w.count; c++) {
        for (size_t i = 0; i < c->count; i++) {
            free(c->nodes[i].path);
            free(c->nodes[i].content);
        }
        free(c->nodes);
    }
    w.count = 0;
}

static const struct copied *find(const struct copy *c, const char *path)
{
    for (size_t i = 0; i < c->count; i++)
        if (strcmp(c->nodes[i].path, path) == 0)
            return &c->nodes[i];
    return NULL;
}

static bool has_value(const struct copied *n, const Coord__V1__PastValue *v)
{
    return slice_equal(slice_of(n->content, n->length), slice_of(v->data.data, v->data.len));
}

static bool is_known(const Coord__V1__PastValue *v)
{
    return v != NULL && v->state == COORD__V1__PAST_VALUE__STATE__KNOWN;
}

/* True if the reader could read the value in the last copy that has it. */
static bool was_readable(const struct copy *c, const struct copied *n)
{
    for (const struct copied *next; ++c < w.copies + w.count; n = next) {
        next = find(c, n->path);
        if (next == NULL || next->generation != n->generation)
            break;
    }
    return n->is_readable;
}

/* ---- commands ---- */

static void *take(size_t size)
{
    return arena_take(&w.script.arena, size);
}

static Coord__V1__Acl *some_list(void)
{
    Coord__V1__Acl *list = take(sizeof *list);
    Coord__V1__AclEntry *entry = take(sizeof *entry);
    coord__v1__acl__init(list);
    coord__v1__acl_entry__init(entry);
    entry->who = (char *)(draw(4) == 0 ? "bob" : READER);
    entry->right = (Coord__V1__AclEntry__Right)(draw(3) == 0 ? draw(5) : ACL_READ);
    list->path = some_top();
    list->entries = take(sizeof(Coord__V1__AclEntry *));
    list->entries[0] = entry;
    list->n_entries = draw(3) != 0;
    return list;
}

static Coord__V1__Command *some_command(void)
{
    Coord__V1__Command *c = script_command(&w.script, w.lab.state);
    uint64_t dice = draw(1000);
    c->principal = (char *)LAB_OPERATOR;
    if (dice < 30) {
        c->op_case = COORD__V1__COMMAND__OP_SET_ACL;
        c->set_acl = some_list();
    } else if (dice < 33) {
        c->op_case = COORD__V1__COMMAND__OP_FORGET;
        coord__v1__forget__init(c->forget = take(sizeof *c->forget));
        c->forget->path = some_top();
        c->forget->subtree = draw(2) == 0;
    } else if (dice < 37) {
        c->op_case = COORD__V1__COMMAND__OP_SET_HISTORY;
        coord__v1__set_history__init(c->set_history = take(sizeof *c->set_history));
        c->set_history->new_bytes_case = COORD__V1__SET_HISTORY__NEW_BYTES_BYTES;
        c->set_history->bytes = UINT64_C(2000) << draw(8);
    } else if (dice < 150) { /* the script seldom finds a leaf to delete */
        const struct copy *last = &w.copies[w.count - 1];
        c->op_case = COORD__V1__COMMAND__OP_DELETE;
        coord__v1__delete__init(c->delete_ = take(sizeof *c->delete_));
        c->delete_->path = last->nodes[draw(last->count)].path;
        c->level = 0;
    }
    return c;
}

static void apply(Coord__V1__Command *c, bool is_calm)
{
    w.lab.time_ms += 1 + draw(is_calm && draw(20) == 0 ? 2 * VERSIONS_SETTLED_MS : 50);
    struct buffer batch = lab_batch(w.lab.time_ms, &c, 1);
    state_apply(w.twin, buffer_slice(&batch), &w.lab.out);
    state_apply(w.lab.state, buffer_slice(&batch), &w.lab.out);
    script_learn(&w.script, &w.lab.out);
    buffer_release(&batch);
}

static void restore(void)
{
    struct epoch_terms terms = {.epoch = state_next_epoch_min(w.lab.state),
                                .time_s = w.lab.time_ms / 1000 + 1,
                                .cell = lab_cell};
    (void)state_begin_epoch(w.lab.state, &terms);
    (void)state_begin_epoch(w.twin, &terms);
    w.lab.time_ms += 2000;
}

static void step(bool is_calm)
{
    arena_reset(&w.script.arena);
    Coord__V1__Command *c = some_command();
    bool is_restore = draw(STEPS) == 0;
    if (is_restore)
        restore();
    else
        apply(c, is_calm);
    const char *broken = state_check(w.lab.state);
    CU_ASSERT_STRING_EQUAL_FATAL(broken != NULL ? broken : "", "");
    CU_ASSERT_FATAL(lab_same_hash(w.lab.state, w.twin)); /* HI7 */
    if (draw(40) == 0) {
        struct state *loaded = lab_reload(w.twin);
        state_free(w.twin);
        w.twin = loaded;
    }
    take_copy(is_restore || c->op_case == COORD__V1__COMMAND__OP_TRANSACTION);
}

/* ---- reads ---- */

static bool accounts_for(const Coord__V1__PastPage *page, const char *path)
{
    for (size_t i = 0; i < page->n_nodes; i++) {
        const Coord__V1__PastNode *n = page->nodes[i];
        if (strcmp(n->path, path) == 0 || (n->children_lost && is_within(path, n->path)))
            return true;
    }
    return false;
}

static void judge_page(const Coord__V1__PastPage *page, const Coord__V1__GetPast *asked,
                       const struct copy *c, bool is_reader)
{
    for (size_t i = 0; i < page->n_nodes; i++) {
        const Coord__V1__PastNode *n = page->nodes[i];
        const struct copied *then = find(c, n->path);
        CU_ASSERT_FATAL(asked->partial || (is_known(n->value) && !n->children_lost));
        CU_ASSERT_FATAL(n->value == NULL || then != NULL);
        CU_ASSERT_FATAL(!is_reader || reads_now(n->path)); /* HI9 */
        seen.hidden += n->value != NULL && n->value->state == COORD__V1__PAST_VALUE__STATE__HIDDEN;
        if (!is_known(n->value))
            continue;
        CU_ASSERT_FATAL(has_value(then, n->value));           /* HI8 */
        CU_ASSERT_FATAL(!is_reader || was_readable(c, then)); /* HI9 */
        seen.values++;
    }
    for (const struct copied *n = c->nodes; n < c->nodes + c->count; n++) {
        bool is_due = n->is_recorded && is_within(n->path, asked->path) &&
                      (!is_reader || (page->withheld_count == 0 && reads_now(n->path)));
        CU_ASSERT_FATAL(!is_due || accounts_for(page, n->path)); /* HI4, HI8 */
    }
}

static void read_past(void)
{
    Coord__V1__GetPast asked = COORD__V1__GET_PAST__INIT;
    Coord__V1__Moment moment = COORD__V1__MOMENT__INIT;
    size_t reach = draw(2) == 0 && w.count > 40 ? 40 : w.count;
    const struct copy *c = &w.copies[w.count - 1 - draw(reach)];
    asked.path = some_top();
    asked.depth = UINT32_MAX;
    asked.partial = draw(2) == 0;
    asked.moment = &moment;
    if (draw(3) == 0)
        moment.time_ms = c->time_ms;
    else
        moment.revision = c->revision;

    bool is_reader = draw(2) == 0 && reads_now(asked.path); /* the service judges the top */
    Coord__V1__Answer *a = lab_past(&w.lab, is_reader ? READER : NULL, &asked);
    if (a->status == COORD__V1__STATUS__OK)
        judge_page(a->past, &asked, c, is_reader);
    else
        CU_ASSERT_FATAL(a->status == COORD__V1__STATUS__FORGOTTEN ||
                        (is_reader && a->status == COORD__V1__STATUS__PERMISSION));
    seen.whole += !asked.partial && a->status == COORD__V1__STATUS__OK;
    seen.refused += a->status != COORD__V1__STATUS__OK;
    lab_answer_free(a);
}

static void judge_change(const Coord__V1__PastChange *change)
{
    const struct copy *c = w.copies;
    while (c < w.copies + w.count && c->revision < change->revision)
        c++;
    CU_ASSERT_FATAL(c < w.copies + w.count && c->revision == change->revision); /* HI6 */
    CU_ASSERT_FATAL(reads_now(change->path));                                   /* HI9 */
    if (change->kind > COORD__V1__PAST_CHANGE__KIND__DELETED)
        return;
    const struct copied *before = find(c - 1, change->path), *after = find(c, change->path);
    CU_ASSERT_FATAL(before == NULL || before->is_readable); /* HI9 */
    if (c->is_of_transaction) /* its values may have lived only within it */
        return;
    CU_ASSERT_FATAL(!is_known(change->before) ||
                    (before != NULL && has_value(before, change->before)));
    CU_ASSERT_FATAL(!is_known(change->after) ||
                    (after != NULL && has_value(after, change->after) && was_readable(c, after)));
    seen.changes++;
}

static void read_changes(void)
{
    Coord__V1__ListChanges asked = COORD__V1__LIST_CHANGES__INIT;
    asked.path = some_top();
    asked.subtree = draw(2) == 0;
    asked.newest_first = draw(2) == 0;
    asked.limit = 8;
    Coord__V1__Answer *a = lab_changes(&w.lab, READER, &asked);
    CU_ASSERT_EQUAL_FATAL(a->status, COORD__V1__STATUS__OK);
    for (size_t i = 0; i < a->changes->n_changes; i++)
        judge_change(a->changes->changes[i]);
    lab_answer_free(a);
}

static void play(uint64_t seed)
{
    lab_init(&w.lab);
    script_init(&w.script, seed);
    w.script.locks_make_nodes = w.script.uses_level_7 = true;
    CU_ASSERT_EQUAL(lab_set_history(&w.lab, 1, UINT64_C(4000) << draw(7)), ERR_OK);
    w.twin = lab_reload(w.lab.state);
    take_copy(false);
    while (w.count < STEPS) {
        step(seed % 3 != 0);
        for (int i = 0; i < READS_PER_STEP; i++)
            read_past();
        read_changes();
    }
    drop_copies();
    state_free(w.twin);
    script_release(&w.script);
    lab_release(&w.lab);
}

static void test_past_model__a_read_equals_a_copy_or_names_what_is_missing(void)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++)
        play(seed);
    CU_ASSERT(seen.whole > SEEDS * STEPS / 4 && seen.refused > SEEDS * STEPS / 20);
    CU_ASSERT(seen.values > SEEDS * STEPS && seen.changes > SEEDS * STEPS && seen.hidden > 0);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_past_model__a_read_equals_a_copy_or_names_what_is_missing),
    };

    return run_suite("past model", cases, sizeof cases / sizeof cases[0], argc, argv);
}
