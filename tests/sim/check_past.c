/* check_past.c - see check_past.h. */
#include "tests/sim/check_past.h"

#include <inttypes.h>
#include <string.h>

#include "coordd/state/past/reading.h"
#include "coordd/state/path.h"
#include "coordd/state/state.h"
#include "libcoord/base/hash.h"
#include "tests/sim/model_access.h"
#include "tests/sim/sim.h"

enum { SLOTS_ONE_IN = 16, READS_COUNT = 3, READS_AT_THE_END = 24, ARENA_BYTES_MAX = 64 << 20 };

/* The reads of one state. */
struct probe {
    struct server *server;
    const struct model *model;
    const struct state *state;
    uint64_t slot;
    bool is_restored;
    struct prng random;
    struct arena arena;
    uint64_t hash; /* of the answers so far */
    /* The current read, and the revision whose copy it must equal. */
    Coord__V1__GetPast asked;
    Coord__V1__Moment moment;
    uint64_t revision;
};

static void fail(const struct probe *p, const char *what, const char *path)
{
    journal_fail(&p->server->sim->journal, VERDICT_SAFETY,
                 "%smember %" PRIu32 " after slot %" PRIu64 ", asked for %s at revision %" PRIu64
                 "%s: %s %s",
                 p->is_restored ? "a recovery of " : "", p->server->id, p->slot, p->asked.path,
                 p->revision, p->moment.time_ms != 0 ? " by its time" : "", what, path);
}

static void count(const struct probe *p, enum count kind)
{
    p->server->sim->journal.counts[kind]++;
}

/* ---- the copy ---- */

/* Returns NULL if the path had no node then, or an ephemeral one. */
static const struct model_version *copy_of(const struct probe *p, uint32_t path)
{
    const struct model_version *v =
        path == UINT32_MAX ? NULL : model_at(p->model, path, p->revision);
    return v != NULL && v->alive && v->owner == 0 ? v : NULL;
}

static bool is_asked_for(const struct probe *p, const char *path)
{
    return p->asked.depth == 0 ? strcmp(path, p->asked.path) == 0
                               : model_within(path, p->asked.path);
}

static bool is_known(const Coord__V1__PastNode *node)
{
    return node->value != NULL && node->value->state == COORD__V1__PAST_VALUE__STATE__KNOWN;
}

static void compare_node(struct probe *p, const Coord__V1__PastNode *node)
{
    uint32_t path = model_find(p->model, node->path);
    const struct model_version *v = copy_of(p, path);
    p->hash = hash_bytes(p->hash + node->children_lost, slice_of_string(node->path));
    if (!p->asked.partial && (!is_known(node) || node->children_lost))
        fail(p, "it is silently partial at", node->path);
    if (node->value == NULL)
        return;
    p->hash += node->value->state;
    if (v == NULL || !is_asked_for(p, node->path)) {
        fail(p, "it invents", node->path);
    } else if (is_known(node)) {
        ProtobufCBinaryData data = node->value->data;
        if (hash_bytes(0, slice_of(data.data, data.len)) != v->content_hash)
            fail(p, "it shows another value of", node->path);
        if (model_at(p->model, path, p->model->revision_after[p->slot])->content_generation !=
            v->content_generation)
            count(p, COUNT_PAST_VALUES);
    }
}

/* True if the page has the path, or says that it may lack it. */
static bool accounts_for(const Coord__V1__PastPage *page, const char *path)
{
    for (size_t i = 0; i < page->n_nodes; i++) {
        const Coord__V1__PastNode *node = page->nodes[i];
        if (strcmp(node->path, path) == 0 ||
            (node->children_lost && model_within(path, node->path)))
            return true;
    }
    return false;
}

/* A node that was transient then may be left out. */
static void compare_page(struct probe *p, const Coord__V1__PastPage *page)
{
    for (size_t i = 0; i < page->n_nodes; i++)
        compare_node(p, page->nodes[i]);
    for (uint32_t i = 0; i < p->model->paths_count; i++) {
        const char *path = p->model->paths[i].text;
        if (!is_asked_for(p, path) || accounts_for(page, path) ||
            (page->more && path_compare(slice_of_string(path), slice_of_string(page->cursor)) >= 0))
            continue;
        const struct model_version *v = copy_of(p, i);
        if (v != NULL && p->revision >= v->permanent_from)
            fail(p, "it leaves out", path);
    }
}

/* ---- reads ---- */

static enum err read_page(struct probe *p, bool partial)
{
    struct past_reading r = {.state = p->state, .arena = &p->arena};
    Coord__V1__PastPage *page = NULL;
    p->asked.partial = partial;
    enum err e = past_page(&r, &p->asked, &page);
    p->hash = hash_bytes(p->hash + e, slice_of_string(e == ERR_OK ? "" : r.why));
    if (e == ERR_OK)
        compare_page(p, page);
    else if (e != ERR_FORGOTTEN)
        fail(p, "it answers", r.why);
    arena_reset(&p->arena);
    return e;
}

/* Recent moments are the likelier, because a small history knows few others. */
static uint64_t draw_up_to(struct probe *p, uint64_t last)
{
    uint64_t span = UINT64_C(2) << prng_below(&p->random, 11);
    return last - prng_below(&p->random, span < last ? span : last);
}

static void draw_read(struct probe *p)
{
    static const char *const folders[] = {"/", "/dir", "/dir/sub", "/locks", "/sem"};
    const struct model *m = p->model;
    bool is_subtree = prng_chance(&p->random, 1, 2);
    coord__v1__get_past__init(&p->asked);
    coord__v1__moment__init(&p->moment);
    p->asked.moment = &p->moment;
    p->asked.depth = is_subtree ? UINT32_MAX : 0;
    p->asked.path =
        (char *)(is_subtree ? folders[prng_below(&p->random, sizeof folders / sizeof folders[0])]
                            : path_text((uint32_t)prng_below(&p->random, PATHS_FINAL)));
    uint64_t slot = draw_up_to(p, p->slot);
    if (m->past_after[slot].time_ms > 1 && prng_chance(&p->random, 1, 3)) {
        p->moment.time_ms = m->past_after[slot].time_ms - prng_below(&p->random, 2);
        for (slot = p->slot; slot > 1 && m->past_after[slot].time_ms > p->moment.time_ms;)
            slot--;
        p->revision = m->past_after[slot].time_ms > p->moment.time_ms ? 1 : m->revision_after[slot];
    } else {
        p->revision = p->moment.revision = draw_up_to(p, m->revision_after[p->slot]);
    }
}

/* A revision is refused as a whole exactly if the history did not run then. A time may also be
 * refused because a clock was wrong. */
static void check_read_of_past(struct probe *p)
{
    uint64_t since = p->model->past_after[p->slot].since;
    bool is_recorded = since != 0 && p->revision >= since;
    bool is_whole = read_page(p, false) == ERR_OK;
    bool is_answered = is_whole || read_page(p, true) == ERR_OK;
    if (is_answered != is_recorded && (is_answered || p->moment.revision != 0))
        fail(p, is_answered ? "it has a history from before its start, of" : "it has no history of",
             p->asked.path);
    if (is_answered)
        count(p, !is_whole        ? COUNT_PAST_READS_PARTIAL
                 : p->is_restored ? COUNT_PAST_READS_RESTORED
                                  : COUNT_PAST_READS);
}

static void probe_past(struct probe *p, uint32_t reads_count)
{
    prng_init(&p->random, p->server->sim->seed + p->slot);
    arena_init(&p->arena, ARENA_BYTES_MAX);
    for (uint32_t i = 0; i < reads_count; i++) {
        draw_read(p);
        check_read_of_past(p);
    }
    if (p->is_restored) {
        p->moment.time_ms = 0;
        p->revision = p->moment.revision = p->model->revision_after[p->slot] + 1;
        if (read_page(p, true) == ERR_OK)
            fail(p, "it knows a lost revision of", p->asked.path);
    }
    arena_release(&p->arena);
}

static void compare_members(const struct probe *p)
{
    struct past_answers *first = &p->server->sim->past_answers[p->slot % PAST_ANSWERS_KEPT];
    if (first->slot != p->slot)
        *first = (struct past_answers){p->slot, p->hash, p->server->id};
    else if (first->hash != p->hash)
        fail(p, "this or an earlier read", "differs from that of another member");
    else if (first->member != p->server->id)
        count(p, COUNT_PAST_AGREEMENTS);
}

/* The model does not follow the commands of ZooKeeper clients, or a Byzantine cell's history. */
static bool is_modelled(const struct sim *s, uint64_t slot)
{
    return s->variant == NULL && s->zookeeper == NULL && slot != 0 && slot <= s->model.slot;
}

void check_past(struct server *n, bool always)
{
    struct sim *s = n->sim;
    uint64_t slot = n->view.applied;
    if (!is_modelled(s, slot) || n->view.lost || n->flipped ||
        (!always && (slot % SLOTS_ONE_IN != 0 || slot == n->past_slot)))
        return;
    struct probe p = {.server = n, .model = &s->model, .state = server_state(n), .slot = slot};
    n->past_slot = slot;
    probe_past(&p, always ? READS_AT_THE_END : READS_COUNT);
    if (!always)
        compare_members(&p);
    if (s->model.past_after[slot].is_due && !state_has_history(p.state))
        fail(&p, "it follows the latest level's rules, but has no history of", p.asked.path);
}

void check_past_restored(struct server *n, const struct state *state, uint64_t slot)
{
    struct probe p = {
        .server = n, .model = &n->sim->model, .state = state, .slot = slot, .is_restored = true};
    if (is_modelled(n->sim, slot) && p.model->revision_after[slot] > 1)
        probe_past(&p, READS_COUNT);
}
