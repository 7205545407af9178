/* test_state_write_set.c - nobody keeps a copy of a node that a command changes.
 *
 * Random commands are on their way, several at a time, and copies are made and dropped as a
 * leader does it, but at once: who keeps one of what a command changes drops it before that
 * is ordered, and gets none while something that may change it is on its way. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tests/support/runner.h"
#include "tests/unit/state/script.h"

enum { SEEDS = 60, BATCHES = 700, UNDER_WAY_MAX = 6, NAMES_MAX = 400, DIGITS = 20 };

/* What is kept of one name. */
struct copy {
    char path[64];
    bool kept;
    struct buffer seen;  /* as it was then; empty: there was no such node */
    uint64_t busy_until; /* a batch that may change it */
};

struct world {
    struct script script;
    struct state *state;
    struct state_output out;
    struct copy copies[NAMES_MAX];
    uint32_t copies_count;
    struct buffer under_way[UNDER_WAY_MAX];
    uint64_t queued, applied; /* batches */
    uint64_t closed_until;
    bool crowded;
    uint32_t kept_count, changes_count;
};

static void add_name(struct world *w, const char *path)
{
    for (uint32_t i = 0; i < w->copies_count; i++)
        if (strcmp(w->copies[i].path, path) == 0)
            return;
    if (w->copies_count == NAMES_MAX || strlen(path) >= sizeof w->copies[0].path)
        return;
    struct copy *c = &w->copies[w->copies_count++];
    *c = (struct copy){.busy_until = w->queued};
    memcpy(c->path, path, strlen(path) + 1);
}

/* As a copy would have it: without what the lock changes. */
static void look(const struct state *s, const char *path, struct buffer *ret)
{
    struct buffer packed = BUFFER_INIT;
    struct slice content;
    uint64_t generation;
    buffer_clear(ret);
    if (!state_stat(s, slice_of_string(path), &packed))
        return;
    Coord__V1__Stat *stat = coord__v1__stat__unpack(NULL, packed.length, packed.data);
    CHECK(stat != NULL && state_content(s, slice_of_string(path), &content, &generation));
    stat->lock_generation = stat->modified_revision = stat->modified_ms = 0;
    stat->lock_mode = COORD__V1__LOCK_MODE__LOCK_NONE;
    stat->lock_holders_count = stat->lock_waiters_count = 0;
    stat->lock_delayed = stat->transient = false;
    coord__v1__stat__pack(stat, buffer_extend(ret, coord__v1__stat__get_packed_size(stat)));
    buffer_put(ret, content.data, content.length);
    coord__v1__stat__free_unpacked(stat, NULL);
    buffer_release(&packed);
}

static void touch(void *context, struct slice path, bool now)
{
    struct world *w = context;
    for (uint32_t i = 0; i < w->copies_count; i++) {
        struct copy *c = &w->copies[i];
        if (!slice_equal(path, slice_of_string(c->path)))
            continue;
        c->busy_until = w->queued;
        c->kept &= !now;
    }
}

/* Of half of the runs: so few names that all that is on its way is about the same ones. */
static void crowd(char *path)
{
    size_t to = 0;
    for (size_t i = 0; path[i] != '\0'; i++)
        if (path[i] == '/')
            path[to++] = '/';
        else if (to > 0 && path[to - 1] == '/')
            path[to++] = 'a';
    if (to > 0) /* else it may be a constant of protobuf-c's */
        path[to] = '\0';
}

static void crowd_change(Coord__V1__Change *change)
{
    if (change->op_case == COORD__V1__CHANGE__OP_CREATE && !change->create->sequential)
        crowd(change->create->path);
    else if (change->op_case == COORD__V1__CHANGE__OP_PUT)
        crowd(change->put->path);
    else if (change->op_case == COORD__V1__CHANGE__OP_DELETE)
        crowd(change->delete_->path);
}

static void crowd_command(Coord__V1__Command *c)
{
    if (c->op_case == COORD__V1__COMMAND__OP_CREATE && !c->create->sequential)
        crowd(c->create->path);
    else if (c->op_case == COORD__V1__COMMAND__OP_PUT)
        crowd(c->put->path);
    else if (c->op_case == COORD__V1__COMMAND__OP_DELETE)
        crowd(c->delete_->path);
    else if (c->op_case == COORD__V1__COMMAND__OP_ACQUIRE)
        crowd(c->acquire->path);
    else if (c->op_case == COORD__V1__COMMAND__OP_RELEASE)
        crowd(c->release->path);
    for (size_t i = 0;
         c->op_case == COORD__V1__COMMAND__OP_TRANSACTION && i < c->transaction->n_changes; i++)
        crowd_change(c->transaction->changes[i]);
}

/* Only what a leader would take goes into the batch. */
static void queue_one(struct world *w)
{
    struct buffer packed = script_next(&w->script, w->state);
    Coord__V1__Batch *b = coord__v1__batch__unpack(NULL, packed.length, packed.data);
    CHECK(b != NULL);
    size_t good = 0;
    char why[160];
    w->queued++;
    for (size_t i = 0; i < b->n_commands; i++) {
        Coord__V1__Command *c = b->commands[i];
        if (w->crowded)
            crowd_command(c);
        if (state_check_command(c, why, sizeof why) != ERR_OK) {
            coord__v1__command__free_unpacked(c, NULL);
            continue;
        }
        b->commands[good++] = c;
        if (!state_write_set(w->state, c, touch, w))
            w->closed_until = w->queued;
    }
    b->n_commands = good;
    struct buffer *to = &w->under_way[w->queued % UNDER_WAY_MAX];
    buffer_clear(to);
    coord__v1__batch__pack(b, buffer_extend(to, coord__v1__batch__get_packed_size(b)));
    coord__v1__batch__free_unpacked(b, NULL);
    buffer_release(&packed);
}

static void apply_one(struct world *w)
{
    struct buffer now = BUFFER_INIT;
    struct buffer *batch = &w->under_way[++w->applied % UNDER_WAY_MAX];
    if (batch->length > 0)
        state_apply(w->state, buffer_slice(batch), &w->out);
    script_learn(&w->script, &w->out);
    for (uint32_t i = 0; i < w->out.events_count; i++)
        add_name(w, (const char *)w->out.events[i].path.data);
    w->changes_count += w->out.events_count;
    for (uint32_t i = 0; i < w->copies_count; i++) {
        struct copy *c = &w->copies[i];
        if (!c->kept)
            continue;
        look(w->state, c->path, &now);
        if (!slice_equal(buffer_slice(&now), buffer_slice(&c->seen)))
            CU_FAIL_FATAL("a copy is older than the state");
    }
    buffer_release(&now);
}

static bool ends_in_digits(const char *path)
{
    size_t length = strlen(path), digits = 0;
    while (digits < length && path[length - 1 - digits] >= '0' && path[length - 1 - digits] <= '9')
        digits++;
    return digits >= DIGITS;
}

static void keep_some(struct world *w)
{
    for (uint32_t i = 0; i < w->copies_count; i++) {
        struct copy *c = &w->copies[i];
        if (c->kept || w->applied < c->busy_until || w->applied < w->closed_until ||
            state_follows_locks(w->state, slice_of_string(c->path)) ||
            prng_chance(&w->script.prng, 1, 2))
            continue;
        look(w->state, c->path, &c->seen);
        c->kept = c->seen.length > 0 || !ends_in_digits(c->path);
        w->kept_count += c->kept;
    }
}

static void name_all(struct world *w)
{
    static const char *const names[] = {"a", "b", "a-", "\xc3\xa4"};
    char path[32];
    add_name(w, "/");
    for (int i = 0; i < 4; i++) {
        (void)snprintf(path, sizeof path, "/%s", names[i]);
        add_name(w, path);
        for (int k = 0; k < 16; k++) {
            (void)snprintf(path, sizeof path, "/%s/%s", names[i], names[k / 4]);
            add_name(w, path);
            (void)snprintf(path, sizeof path, "/%s/%s/%s", names[i], names[k / 4], names[k % 4]);
            add_name(w, path);
        }
    }
}

static void run(uint64_t seed)
{
    struct world *w = check_calloc(1, sizeof *w);
    script_init(&w->script, seed);
    w->script.locks_make_nodes = seed > SEEDS;
    w->script.uses_level_7 = seed % 3 != 0;
    w->crowded = seed % 2 == 0;
    w->state = state_new(lab_cell);
    lab_limit_history(w->state, LAB_HISTORY_BYTES);
    state_output_init(&w->out);
    name_all(w);
    for (int i = 0; i < BATCHES; i++) {
        while (w->queued - w->applied < UNDER_WAY_MAX - 1 &&
               (w->queued == w->applied || prng_chance(&w->script.prng, 1, 2)))
            queue_one(w);
        keep_some(w);
        apply_one(w);
        keep_some(w);
    }
    CU_ASSERT_TRUE(w->kept_count > (seed > SEEDS ? BATCHES / 10 : BATCHES / 4));
    CU_ASSERT_TRUE(w->changes_count > BATCHES / 4);
    for (uint32_t i = 0; i < w->copies_count; i++)
        buffer_release(&w->copies[i].seen);
    for (uint32_t i = 0; i < UNDER_WAY_MAX; i++)
        buffer_release(&w->under_way[i]);
    state_output_release(&w->out);
    state_free(w->state);
    script_release(&w->script);
    free(w);
}

static void test_write_set__no_copy_outlives_what_it_shows(void)
{
    for (uint64_t seed = 1; seed <= SEEDS + SEEDS / 2; seed++)
        run(seed);
}

/* ---- one by one ---- */

struct text {
    char text[256];
};

static void print(void *context, struct slice path, bool now)
{
    struct text *t = context;
    size_t at = strlen(t->text);
    (void)snprintf(t->text + at, sizeof t->text - at, "%s%.*s%s", at == 0 ? "" : " ",
                   (int)path.length, (const char *)path.data, now ? "" : "?");
}

/* "/a /b? ..": changes /a, maybe /b, and maybe what it cannot name. */
static struct text touched(const struct lab *l, const Coord__V1__Command *c)
{
    struct text t = {""};
    if (!state_write_set(l->state, c, print, &t))
        (void)snprintf(t.text + strlen(t.text), sizeof t.text - strlen(t.text), " ..");
    return t;
}

static struct text touched_by_put(const struct lab *l, const char *path, bool parents)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    Coord__V1__Put put = COORD__V1__PUT__INIT;
    put.path = (char *)(uintptr_t)path;
    put.create = put.parents = parents;
    c.op_case = COORD__V1__COMMAND__OP_PUT;
    c.put = &put;
    return touched(l, &c);
}

static void test_write_set__what_is_made_touches_what_it_is_made_in(void)
{
    struct lab l;
    lab_init(&l);
    CU_ASSERT_EQUAL(lab_create(&l, 0, "/a", ""), ERR_OK);
    CU_ASSERT_STRING_EQUAL(touched_by_put(&l, "/a", false).text, "/a");
    CU_ASSERT_STRING_EQUAL(touched_by_put(&l, "/a", true).text, "/a /?");
    CU_ASSERT_STRING_EQUAL(touched_by_put(&l, "/a/b", true).text, "/a/b /a /?");
    CU_ASSERT_STRING_EQUAL(touched_by_put(&l, "/a/b/c", true).text, "/a/b/c /a/b /a /?");
    CU_ASSERT_STRING_EQUAL(touched_by_put(&l, "/x/y", true).text, "/x/y /x /");
    lab_release(&l);
}

static struct text touched_by_release(const struct lab *l, uint64_t session, uint64_t handle)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    Coord__V1__Release release = COORD__V1__RELEASE__INIT;
    c.session = session;
    release.path = (char *)(uintptr_t) "/a";
    release.handle = handle;
    c.op_case = COORD__V1__COMMAND__OP_RELEASE;
    c.release = &release;
    return touched(l, &c);
}

static struct text touched_by_cancel(const struct lab *l, uint64_t session)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    Coord__V1__Cancel cancel = COORD__V1__CANCEL__INIT;
    c.session = session;
    cancel.acquire_seq = l->seq[session];
    c.op_case = COORD__V1__COMMAND__OP_CANCEL;
    c.cancel = &cancel;
    return touched(l, &c);
}

static struct text touched_by_kill(const struct lab *l, uint64_t session)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    Coord__V1__KillSession kill = COORD__V1__KILL_SESSION__INIT;
    kill.session = session;
    c.op_case = COORD__V1__COMMAND__OP_KILL_SESSION;
    c.kill_session = &kill;
    return touched(l, &c);
}

/* Whoever lets go of a lock elects the next, if that is what the next waits for. */
static void test_write_set__a_lock_that_passes_on_touches_the_node_if_a_content_waits(void)
{
    struct lab l;
    lab_init(&l);
    uint64_t first = lab_open(&l, 1), second = lab_open(&l, 2);
    CU_ASSERT_EQUAL(lab_create(&l, 0, "/a", ""), ERR_OK);
    CU_ASSERT_EQUAL(lab_acquire(&l, first, 1, "/a"), ERR_OK);
    CU_ASSERT_STRING_EQUAL(touched_by_release(&l, first, 1).text, "/a?");
    CU_ASSERT_STRING_EQUAL(touched_by_cancel(&l, first).text, "/a? ..");
    CU_ASSERT_STRING_EQUAL(touched_by_kill(&l, first).text, "/a? ..");
    CU_ASSERT_EQUAL(lab_campaign(&l, second, 1, "/a", "me"), LAB_WAITS);
    CU_ASSERT_STRING_EQUAL(touched_by_release(&l, first, 1).text, "/a");
    CU_ASSERT_STRING_EQUAL(touched_by_cancel(&l, first).text, "/a ..");
    CU_ASSERT_STRING_EQUAL(touched_by_kill(&l, first).text, "/a ..");
    lab_release(&l);
}

static struct text touched_by_acquire(const struct lab *l, uint32_t permits, bool transient)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    Coord__V1__Acquire acquire = COORD__V1__ACQUIRE__INIT;
    acquire.path = (char *)(uintptr_t) "/a";
    acquire.permits = permits;
    acquire.transient = transient;
    c.op_case = COORD__V1__COMMAND__OP_ACQUIRE;
    c.acquire = &acquire;
    return touched(l, &c);
}

static void test_write_set__only_the_first_request_for_a_permit_is_a_change(void)
{
    struct lab l;
    lab_init(&l);
    uint64_t session = lab_open(&l, 1);
    CU_ASSERT_STRING_EQUAL(touched_by_acquire(&l, 2, false).text, "/a /");
    CU_ASSERT_EQUAL(lab_permit(&l, session, 1, "/a", 2, true), ERR_OK);
    CU_ASSERT_EQUAL(lab_release_lock(&l, session, 1, "/a/permit-1-of-2"), ERR_OK);
    CU_ASSERT_STRING_EQUAL(touched_by_acquire(&l, 2, false).text, "/a? /?");
    CU_ASSERT_TRUE(state_follows_locks(l.state, slice_of_string("/a")));
    lab_release(&l);
}

static void test_write_set__waiting_for_a_transient_lock_is_no_change(void)
{
    struct lab l;
    lab_init(&l);
    l.transient = true;
    CU_ASSERT_EQUAL(lab_acquire(&l, lab_open(&l, 1), 1, "/a"), ERR_OK);
    CU_ASSERT_STRING_EQUAL(touched_by_acquire(&l, 0, true).text, "/a? /?");
    lab_release(&l);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_write_set__no_copy_outlives_what_it_shows),
        TEST(test_write_set__what_is_made_touches_what_it_is_made_in),
        TEST(test_write_set__a_lock_that_passes_on_touches_the_node_if_a_content_waits),
        TEST(test_write_set__only_the_first_request_for_a_permit_is_a_change),
        TEST(test_write_set__waiting_for_a_transient_lock_is_no_change),
    };
    return run_suite("state_write_set", cases, sizeof cases / sizeof cases[0], argc, argv);
}
