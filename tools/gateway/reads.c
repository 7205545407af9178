/* reads.c - GET of a node, its children or its leader, which may wait for a change.
 *
 * A request that waits opens its watch before it reads, and reads again after each event and at the
 * end of its wait. So it misses no latest version, and every answer rests on a fresh read. Requests
 * that wait for the same children share the watch and the reads (folders.h). */
#define _GNU_SOURCE
#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/hash.h"
#include "libcoord/src/api/cause.h"
#include "libcoord/src/ops/fetch.h"
#include "tools/gateway/folders.h"

struct reading {
    struct cell_call call;
    struct list link;
    struct exchange *x;
    size_t *count;               /* the gateway's counter that includes it */
    coord_watch *watch;          /* owned */
    struct wakeup end;           /* of the wait */
    struct folder_reader shared; /* takes the place of `call` and `watch` once it has joined */
    uint64_t evictions_count;    /* folders_evictions_count when the watch was asked for */
    bool waits;
    bool is_calling, is_opening;
    bool is_outdated; /* it was woken since the call started */
};

static struct list readings = {&readings, &readings};

/* ---- answers ---- */

/* A session holds an ephemeral node as it holds a lock. */
static bool is_held(const coord_child *child)
{
    return child->stat.lock_exclusive || child->stat.lock_shared || child->stat.owner_session != 0;
}

/* Other changes of the cell must not alter it, so it leaves out the revision. */
static uint64_t tag_of(enum operation operation, const coord_result *r)
{
    if (operation == OP_GET)
        return r->stat.content_generation;
    uint64_t hash = 0;
    if (operation == OP_LEADER)
        hash = hash_bytes(hash_bytes(0, slice_of_string(r->sequencer)),
                          slice_of(r->content, r->length));
    for (size_t i = 0; operation == OP_CHILDREN && i < r->children->count; i++) {
        const coord_child *child = &r->children->entries[i];
        /* As part of the seed, a new generation could cancel out a new name. */
        uint64_t generation = htole64(child->stat.content_generation);
        hash = hash_bytes(hash, slice_of(&generation, sizeof(generation)));
        hash = hash_bytes(hash, slice_of_string(child->name));
        if (is_held(child))
            hash = hash_bytes(hash, slice_of_string("/held"));
    }
    return hash | 1; /* never TAG_ABSENT */
}

static cJSON *children_json(const coord_children *children)
{
    cJSON *object = cJSON_CreateObject();
    cJSON *array = cJSON_AddArrayToObject(object, "children");
    for (size_t i = 0; i < children->count; i++) {
        const coord_child *child = &children->entries[i];
        cJSON *item = json_append_object(array);
        json_add_text(item, "name", child->name);
        json_add_content(item, "content", child->content, child->length);
        json_add_u64(item, "content_generation", child->stat.content_generation);
        json_add_bool(item, "held", is_held(child));
    }
    return object;
}

static cJSON *leader_json(const coord_result *r)
{
    cJSON *object = cJSON_CreateObject();
    json_add_content(object, "value", r->content, r->length);
    return grant_json(object, r->sequencer);
}

static uint64_t tag_once(enum operation operation, const coord_result *r,
                         struct folder_answer *built)
{
    if (r->error != COORD_OK)
        return TAG_ABSENT;
    if (!built->has_tag)
        built->tag = tag_of(operation, r);
    built->has_tag = true;
    return built->tag;
}

static void answer_children(struct exchange *x, const coord_children *children,
                            struct folder_answer *built)
{
    if (built->json == NULL)
        built->json = shared_json_new(children_json(children));
    answer_shared_json(x, built->json, children->revision);
}

static void answer_found(struct exchange *x, const coord_result *r, struct folder_answer *built)
{
    if (x->request.operation == OP_LEADER)
        answer_large_json(x, leader_json(r));
    else if (x->request.operation == OP_CHILDREN)
        answer_children(x, r->children, built);
    else if (exchange_reserve(x, r->length))
        answer_bytes(x, MHD_HTTP_OK, "application/octet-stream", slice_of(r->content, r->length));
}

/* The cell advises to list too many children in pages, but the gateway has no route for that. */
static void answer_failure(struct exchange *x, const coord_result *r)
{
    bool has_too_many =
        r->error == COORD_ERR_TOO_LARGE && (detail_cause() & CAUSE_TOO_MANY_CHILDREN) != 0;
    answer_error(x, r->error,
                 has_too_many
                     ? "path: has more than 10000 children, or they exceed 2 MiB; spread them "
                       "over several parents, or list them with 'coordctl ls'"
                     : r->detail);
}

/* Returns false if the request goes on waiting. */
static bool answer(struct exchange *x, const coord_result *r, bool waits,
                   struct folder_answer *built)
{
    x->has_tag =
        r->error == COORD_OK || r->error == COORD_ERR_NO_NODE || r->error == COORD_ERR_NOT_HELD;
    x->tag = tag_once(x->request.operation, r, built);
    bool is_known = tags_match(&x->request.if_none_match, x->tag);
    if (!x->has_tag)
        answer_failure(x, r);
    else if (is_known && waits)
        return false;
    else if (is_known)
        answer_empty(x, MHD_HTTP_NOT_MODIFIED);
    else if (r->error != COORD_OK)
        answer_refusal(x, MHD_HTTP_NOT_FOUND, r->error, r->detail);
    else
        answer_found(x, r, built);
    return true;
}

/* ---- watching and reading ---- */

static void wake(struct reading *g)
{
    if (g->waits && g->x->request.operation == OP_CHILDREN && g->shared.folder == NULL)
        folders_join(&g->shared, g->x->request.path);
    if (g->shared.folder != NULL) {
        folders_ask(&g->shared);
        return;
    }
    g->is_outdated = true;
    if (!g->is_calling)
        calls_submit(&g->call);
    g->is_calling = true;
}

static void on_event(void *context, const coord_event *event)
{
    (void)event;
    wake(container_of(context, struct reading, call));
}

static void on_end(void *context)
{
    struct reading *g = context;
    g->waits = false;
    wake(g);
}

static coord_error start(struct cell_call *call, coord_session *session, int64_t deadline_ms)
{
    struct reading *g = container_of(call, struct reading, call);
    const struct request *q = &g->x->request;
    g->is_outdated = false;
    g->is_opening = g->waits && g->watch == NULL;
    if (g->is_opening) {
        g->evictions_count = folders_evictions_count();
        coord_watch_options options = COORD_WATCH_OPTIONS_INIT;
        options.what = COORD_WATCH_CONTENT | (q->operation != OP_GET ? COORD_WATCH_LOCK : 0);
        return coord_watch_open_with_async(session, q->path, &options, on_event, deadline_ms,
                                           calls_done, call);
    }
    if (q->operation == OP_LEADER)
        return coord_leader_async(session, q->path, deadline_ms, calls_done, call);
    if (q->operation == OP_CHILDREN)
        return coord_children_get_async(session, q->path, deadline_ms, calls_done, call);
    return (q->wait_ms > 0 ? fetch_get_async : coord_get_async)(session, q->path, deadline_ms,
                                                                calls_done, call);
}

static void finish(struct reading *g)
{
    folders_leave(&g->shared);
    coord_watch_close(g->watch);
    wakeup_cancel(&g->end);
    list_remove(&g->link);
    --*g->count;
    free(g);
}

static void on_children(struct folder_reader *reader, const coord_result *r,
                        struct folder_answer *built)
{
    struct reading *g = container_of(reader, struct reading, shared);
    if (answer(g->x, r, g->waits, built))
        finish(g);
}

static void done(struct cell_call *call, const coord_result *r)
{
    struct reading *g = container_of(call, struct reading, call);
    struct folder_answer built = {.json = NULL};
    g->is_calling = false;
    if (g->is_opening && r->error == COORD_OK) {
        g->watch = r->watch;
        wake(g);
    } else if (r->error == COORD_ERR_EXPIRED && calls_trouble() != NULL) {
        wake(g); /* in the next session */
    } else if (g->is_opening && r->error == COORD_ERR_QUOTA &&
               folders_evict_idle(g->evictions_count)) {
        wake(g);
    } else if (answer(g->x, r, g->waits, &built)) {
        finish(g);
    } else if (g->is_outdated) {
        wake(g);
    }
    shared_json_free(built.json);
}

void reads_serve(struct exchange *x)
{
    const struct request *q = &x->request;
    struct reading *g = check_malloc(sizeof(*g));
    *g = (struct reading){.call = {.start = start, .done = done}, .x = x, .waits = q->wait_ms > 0};
    g->shared.answer = on_children;
    g->count = g->waits ? &gateway.watchers_count : &gateway.calls_count;
    ++*g->count;
    list_init(&g->link);
    list_append(&readings, &g->link);
    wakeup_init(&g->end, on_end, g);
    if (g->waits) {
        wakeup_set(&g->end, x->arrival_ms + q->wait_ms + 1); /* the arrival is rounded down */
        exchange_on_hangup(x, &g->end);
    }
    wake(g);
}

void reads_restart(void)
{
    folders_drop_all();
    for (struct list *at = readings.next; at != &readings; at = at->next) {
        struct reading *g = container_of(at, struct reading, link);
        coord_watch_close(g->watch);
        g->watch = NULL;
        g->waits &= !gateway.is_stopping;
        wake(g);
    }
}
