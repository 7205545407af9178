/* mirror.c - see mirror.h. */
#define _GNU_SOURCE
#include "tools/common/mirror.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/src/ops/fetch.h"
#include "tools/common/arrivals.h"
#include "tools/common/left_out.h"
#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/common/walk.h"

struct change {
    struct change *next;
    uint64_t revision;
    bool deleted, ephemeral, transient;
    enum tree_lock lock;
    char *path, *value; /* owned; without a value, it is left out or a later event follows */
    size_t length;
    uint64_t left_out; /* as in struct tree */
};

/* One call of mirror_update. */
struct update {
    struct mirror *m;
    struct problem *why;
    struct tree fresh;
    struct tree thinned; /* the nodes of `fresh` that may have lost a child since the last update */
    uint64_t newest;     /* the highest revision that modified a node of `fresh` */
    size_t expected;     /* the children that those nodes had when they were read */
    int outrun_count;    /* the rounds in which a value changed before it was fetched */
};

/* The watch of a source, and the last request about it. It is the context of their callbacks. */
struct mirror_source {
    struct mirror *m;
    const struct source *source;
    coord_watch *watch; /* owned; NULL while it is closed */
    struct arrivals *answered;
    bool is_asked;
    coord_error error;
    char *detail; /* owned */
    uint64_t revision;
    size_t children_count;
};

/* ---- events ---- */

static void set_kind(struct tree *node, bool ephemeral, bool transient, enum tree_lock lock)
{
    node->ephemeral = ephemeral;
    node->transient = transient;
    node->lock = lock;
}

static size_t change_bytes(const struct change *c)
{
    return sizeof(*c) + strlen(c->path) + (c->value != NULL ? c->length : 0);
}

static void on_event(void *context, const coord_event *e)
{
    struct mirror *m = ((struct mirror_source *)context)->m;
    pthread_mutex_lock(&m->mutex);
    m->has_gap |= e->kind == COORD_EVENT_RESYNC || m->queued_bytes > MIRROR_QUEUE_BYTES_MAX;
    if (!m->has_gap) {
        struct change *c = memory_resize(NULL, 1, sizeof(*c));
        *c = (struct change){
            .revision = e->revision,
            .deleted = e->kind == COORD_EVENT_DELETED,
            .ephemeral = e->exists && e->stat.owner_session != 0,
            .transient = e->exists && walk_is_only_a_lock(&e->stat),
            .lock = e->exists ? walk_lock(&e->stat) : TREE_FREE,
            .path = memory_join(e->path, "", ""),
            .value = e->value != NULL ? memory_copy(e->value, e->value_length) : NULL,
            .length = e->value_length,
        };
        if (e->value == NULL && e->exists && e->stat.content_bytes > FETCH_INLINE_BYTES_MAX) {
            c->left_out = e->stat.content_generation;
            c->length = e->stat.content_bytes;
        }
        m->queued_bytes += change_bytes(c);
        *m->tail = c;
        m->tail = &c->next;
    }
    pthread_mutex_unlock(&m->mutex);
    if (!atomic_exchange(&m->changed, true))
        m->wake();
}

static void apply(struct tree *to, const struct change *c)
{
    if (c->deleted) {
        tree_remove(to, c->path);
        return;
    }
    struct tree *node = tree_set(to, c->path, c->value, c->length);
    set_kind(node, c->ephemeral, c->transient, c->lock);
    node->left_out = c->left_out;
}

/* Removes the changes up to a revision, and applies them unless `to` is NULL. The mutex is held. */
static void take_changes(struct mirror *m, uint64_t revision, struct tree *to)
{
    m->tail = &m->changes;
    for (struct change *c; (c = *m->tail) != NULL;) {
        if (c->revision > revision) {
            m->tail = &c->next;
            continue;
        }
        if (to != NULL)
            apply(to, c);
        *m->tail = c->next;
        m->queued_bytes -= change_bytes(c);
        free(c->path);
        free(c->value);
        free(c);
    }
}

static void mark_gap(struct mirror *m)
{
    pthread_mutex_lock(&m->mutex);
    m->has_gap = true;
    pthread_mutex_unlock(&m->mutex);
}

/* ---- reading ---- */

/* A missing node is no failure. */
static coord_error explain(struct update *u, const char *path, coord_error error,
                           const char *detail)
{
    if (error == COORD_OK || error == COORD_ERR_NO_NODE)
        return COORD_OK;
    problem_set(u->why, "%s: %s (%s)", path, coord_error_text(error), detail);
    return error;
}

static coord_error check_size(struct update *u, size_t bytes)
{
    if (bytes <= MIRROR_BYTES_MAX)
        return COORD_OK;
    problem_set(u->why, "the nodes exceed the limit of %d bytes", MIRROR_BYTES_MAX);
    return COORD_ERR_TOO_LARGE;
}

static void keep(void *context, const struct walk_node *node)
{
    struct update *u = context;
    if (node->stat->modified_revision > u->newest)
        u->newest = node->stat->modified_revision;
    if (node->stat->children_generation > u->m->revision && u->m->nodes.count > 0)
        (void)tree_set(&u->thinned, node->path, "", 0);
    u->expected += node->stat->children_count;
    set_kind(tree_set(&u->fresh, node->path, node->value, node->length),
             node->stat->owner_session != 0, walk_is_only_a_lock(node->stat),
             walk_lock(node->stat));
}

/* A listing omits unreadable nodes, and a restored cell lacks the newer ones. Only a real deletion
 * changes the nearest remaining ancestor. */
static coord_error confirm_deletion(struct update *u, const char *path)
{
    const struct mirror *m = u->m;
    coord_stat stat;
    coord_error error = coord_stat_get(m->session, path, m->deadline_ms, &stat);
    if (error != COORD_ERR_NO_NODE)
        return explain(u, path, error, coord_error_detail());
    char *above = memory_join(path, "", "");
    for (char *slash; error == COORD_ERR_NO_NODE && (slash = strrchr(above, '/')) != NULL;) {
        *slash = '\0';
        error = coord_stat_get(m->session, slash == above ? "/" : above, m->deadline_ms, &stat);
    }
    free(above);
    if (error == COORD_OK && stat.children_generation <= m->revision &&
        stat.instance <= m->revision) {
        problem_set(u->why,
                    "%s is missing but was never deleted, as after a restore; create it again, "
                    "and then delete it if it is obsolete",
                    path);
        return COORD_ERR_NO_NODE;
    }
    return error == COORD_ERR_PERMISSION ? COORD_OK : explain(u, path, error, coord_error_detail());
}

/* The nodes that are gone, and whose parents show a change. */
struct missing {
    struct source *list; /* owned, and each path */
    size_t count;
};

static coord_error find_missing(struct update *u, const struct tree *old, const char *path,
                                bool is_parent_thinned, struct missing *missing)
{
    if (old->exists && tree_find(&u->fresh, path) == NULL) {
        if (!is_parent_thinned)
            return confirm_deletion(u, path);
        if ((missing->count & (missing->count - 1)) == 0) /* it doubles at powers of two */
            missing->list =
                memory_resize(missing->list, 2 * missing->count + 1, sizeof(*missing->list));
        missing->list[missing->count++] = (struct source){walk_address(path), false};
        return COORD_OK;
    }
    bool is_thinned = tree_find(&u->thinned, path) != NULL;
    coord_error error = COORD_OK;
    for (size_t i = 0; i < old->count && error == COORD_OK; i++) {
        char *child = tree_path(path, old->children[i].name);
        error = find_missing(u, &old->children[i], child, is_thinned, missing);
        free(child);
    }
    return error;
}

static void ignore(void *context, const struct walk_node *node)
{
    (void)context, (void)node;
}

/* A change of its parent explains why a node is gone, unless a read of the node is refused. */
static coord_error confirm_deletions(struct update *u)
{
    const struct mirror *m = u->m;
    struct missing missing = {0};
    struct walk w = {.session = m->session,
                     .deadline_ms = m->deadline_ms,
                     .skips_values = true,
                     .bytes_max = SIZE_MAX,
                     .visit = ignore};
    coord_error error = find_missing(u, &m->nodes, "/", false, &missing);
    if (error == COORD_OK && missing.count > 0)
        error = walk_run(&w, missing.list, missing.count, u->why);
    while (missing.count > 0)
        free((char *)(uintptr_t)missing.list[--missing.count].path);
    free(missing.list);
    return error;
}

static coord_error read_after_gap(struct update *u)
{
    struct mirror *m = u->m;
    pthread_mutex_lock(&m->mutex);
    bool had_gap = m->has_gap;
    if (had_gap)
        take_changes(m, UINT64_MAX, NULL);
    m->has_gap = false;
    pthread_mutex_unlock(&m->mutex);
    if (!had_gap)
        return COORD_OK;
    struct walk w = {.session = m->session,
                     .client = m->client,
                     .deadline_ms = m->deadline_ms,
                     .bytes_max = MIRROR_BYTES_MAX,
                     .visit = keep,
                     .context = u,
                     .unreadable = &u->fresh,
                     .progress = m->progress};
    coord_error error = walk_run(&w, m->sources, m->sources_count, u->why);
    if (error == COORD_OK)
        error = confirm_deletions(u);
    if (error == COORD_OK) {
        tree_release(&m->nodes);
        m->nodes = u->fresh;
        u->fresh = (struct tree){0};
    }
    tree_release(&u->fresh);
    tree_release(&u->thinned);
    return error;
}

/* ---- updating ---- */

static void on_answer(void *context, const coord_result *result)
{
    struct mirror_source *q = context;
    q->error = result->error;
    q->detail = result->error != COORD_OK ? memory_join(result->detail, "", "") : NULL;
    q->revision = result->revision;
    q->children_count = result->error == COORD_OK ? result->stat.children_count : 0;
    if (result->watch != NULL)
        q->watch = result->watch;
    arrivals_note(q->answered);
}

/* Asks about each source that `ask` takes, all at once, and waits for the answers. Returns the
 * first failure. */
static coord_error ask_all(struct update *u, bool (*ask)(struct mirror_source *q, coord_error *ret))
{
    struct mirror *m = u->m;
    coord_error first = COORD_OK;
    for (size_t next = 0; next < m->sources_count;) {
        size_t asked = 0;
        struct arrivals answered;
        arrivals_begin(&answered);
        for (; next < m->sources_count && asked < COORD_ASYNC_MAX; next++) {
            struct mirror_source *q = &m->followed[next];
            coord_error error = COORD_OK;
            q->answered = &answered;
            q->is_asked = ask(q, &error);
            asked += q->is_asked;
            if (error != COORD_OK)
                on_answer(q, &(coord_result){.error = error, .detail = coord_error_detail()});
        }
        arrivals_await(&answered, asked);
    }
    for (size_t i = 0; i < m->sources_count; i++) {
        struct mirror_source *q = &m->followed[i];
        if (first == COORD_OK && q->is_asked)
            first = explain(u, m->sources[i].path, q->error, q->detail);
        free(q->detail);
        q->detail = NULL;
    }
    return first;
}

static bool open_watch(struct mirror_source *q, coord_error *ret)
{
    const struct mirror *m = q->m;
    const struct source *s = q->source;
    coord_watch_options options = COORD_WATCH_OPTIONS_INIT;
    if (q->watch != NULL)
        return false;
    options.what |= COORD_WATCH_VALUE | (s->subtree ? COORD_WATCH_SUBTREE : 0U);
    *ret = (m->fetches ? fetch_watch_async : coord_watch_open_with_async)(
        m->session, s->path, &options, on_event, m->deadline_ms, on_answer, q);
    return true;
}

/* Asynchronous also for one source, because a blocking call waits only half a second for earlier
 * events. */
static bool read_revision(struct mirror_source *q, coord_error *ret)
{
    const struct mirror *m = q->m;
    if (q != m->followed && !q->source->subtree)
        return false;
    *ret = coord_stat_get_async(m->session, q->source->path, m->deadline_ms, on_answer, q);
    return true;
}

/* False if there is a gap. */
static bool replay(struct mirror *m, uint64_t revision)
{
    pthread_mutex_lock(&m->mutex);
    bool has_gap = m->has_gap;
    if (!has_gap) {
        take_changes(m, revision, &m->nodes);
        m->revision = revision;
    }
    pthread_mutex_unlock(&m->mutex);
    return !has_gap;
}

/* The copy and the last read are of one revision, so this is exact however fast children change. */
static void count_hidden(const struct mirror_source *q)
{
    const char *path = paths_inside(q->source->path);
    const struct tree *node = tree_find(&q->m->nodes, path);
    if (node == NULL)
        return;
    size_t hidden = q->children_count;
    for (size_t i = 0; i < node->count && hidden > 0; i++)
        hidden -= node->children[i].exists;
    tree_set_hidden(&q->m->nodes, path, hidden);
}

/* Values that change faster than they can be fetched must come with their events. */
static coord_error fetch_left_out(struct update *u)
{
    enum { OUTRUN_MAX = 2 };
    struct mirror *m = u->m;
    bool is_outrun = false;
    coord_error error = check_size(u, tree_bytes(&m->nodes));
    if (error == COORD_OK)
        error = left_out_fetch(&m->nodes, m->session, m->deadline_ms, &is_outrun, u->why);
    if (error != COORD_OK || !is_outrun || ++u->outrun_count < OUTRUN_MAX)
        return error;
    m->fetches = false;
    mirror_detach(m);
    return ask_all(u, open_watch);
}

/* A read that was sent again may have a later revision than those behind it. All are then read
 * again. */
static coord_error catch_up(struct update *u, bool *ret_complete)
{
    struct mirror *m = u->m;
    uint64_t revision = 0;
    bool is_whole = true;
    coord_error error = ask_all(u, read_revision);
    for (size_t i = 0; i < m->sources_count && is_whole && error == COORD_OK; i++) {
        const struct mirror_source *q = &m->followed[i];
        if (!q->is_asked)
            continue;
        if (q->revision < revision)
            return COORD_OK;
        if (q->revision > revision || i == 0)
            is_whole = replay(m, q->revision);
        revision = q->revision;
        if (is_whole && q->source->subtree)
            count_hidden(q);
    }
    if (error == COORD_OK && is_whole && m->fetches && tree_has_unknown(&m->nodes))
        error = fetch_left_out(u);
    *ret_complete = error == COORD_OK && is_whole && !tree_has_unknown(&m->nodes);
    return error;
}

coord_error mirror_update(struct mirror *m, coord_session *session, struct problem *why)
{
    enum { ROUNDS_MAX = 20 };
    struct update u = {.m = m, .why = why};
    m->session = session;
    m->client = NULL;
    coord_error error = ask_all(&u, open_watch);
    for (int round = 1; error == COORD_OK; round++) {
        bool is_complete = false;
        error = read_after_gap(&u);
        if (error == COORD_OK)
            error = catch_up(&u, &is_complete);
        if (error != COORD_OK || is_complete)
            break;
        if (round == ROUNDS_MAX) {
            problem_set(why, "the nodes change faster than they can be read");
            error = COORD_ERR_THROTTLED;
        }
    }
    if (error == COORD_OK)
        error = check_size(&u, tree_bytes(&m->nodes));
    if (error != COORD_OK || tree_hidden(&m->nodes) > 0)
        mark_gap(m);
    return error;
}

/* False also if the history does not reach back to that revision, or the leader has none. */
static bool is_unchanged_since(const struct mirror *m, uint64_t revision)
{
    const coord_history_page after = {.last_revision = revision, .last_index = UINT32_MAX};
    coord_history_page *page;
    if (coord_history(m->session, m->sources[0].path, true, &after, m->deadline_ms, &page) !=
        COORD_OK)
        return false;
    bool is_unchanged = page->floor <= revision && page->count == 0 && !page->more;
    coord_history_page_free(page);
    return is_unchanged;
}

/* Of all nodes in the copy, including the hidden children. */
static size_t count_children(const struct tree *t)
{
    size_t count = t->hidden;
    for (size_t i = 0; i < t->count; i++)
        count += (t->exists && t->children[i].exists) + count_children(&t->children[i]);
    return count;
}

coord_error mirror_read_once(struct mirror *m, coord_client *client, coord_session *reader,
                             bool *ret_exact, struct problem *why)
{
    struct update u = {.m = m, .why = why};
    m->session = reader;
    m->client = client;
    coord_error error = ask_all(&u, read_revision);
    uint64_t revision = m->followed->revision;
    if (error == COORD_OK)
        error = read_after_gap(&u);
    mark_gap(m);
    /* The history omits the nodes that the reader may no longer read. */
    *ret_exact = error == COORD_OK && u.newest <= revision &&
                 count_children(&m->nodes) == u.expected && is_unchanged_since(m, revision);
    if (!*ret_exact) {
        tree_release(&m->nodes);
        m->nodes = (struct tree){0};
        return error;
    }
    m->revision = revision;
    count_hidden(m->followed);
    return check_size(&u, tree_bytes(&m->nodes));
}

void mirror_init(struct mirror *m, const struct source *sources, size_t count, int64_t deadline_ms,
                 void (*wake)(void))
{
    *m = (struct mirror){.sources = sources,
                         .sources_count = count,
                         .deadline_ms = deadline_ms,
                         .followed = memory_resize(NULL, count, sizeof(*m->followed)),
                         .wake = wake,
                         .tail = &m->changes,
                         .has_gap = true};
    for (size_t i = 0; i < count; i++)
        m->followed[i] = (struct mirror_source){.m = m, .source = &sources[i]};
    pthread_mutex_init(&m->mutex, NULL);
}

void mirror_detach(struct mirror *m)
{
    for (struct mirror_source *q = m->followed; q < m->followed + m->sources_count; q++) {
        coord_watch_close(q->watch);
        q->watch = NULL;
    }
    mark_gap(m);
}

void mirror_release(struct mirror *m)
{
    mirror_detach(m);
    take_changes(m, UINT64_MAX, NULL);
    tree_release(&m->nodes);
    free(m->followed);
    pthread_mutex_destroy(&m->mutex);
}
