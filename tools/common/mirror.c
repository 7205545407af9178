/* mirror.c - see mirror.h. */
#define _GNU_SOURCE
#include "tools/common/mirror.h"

#include <semaphore.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/common/walk.h"

struct change {
    struct change *next;
    uint64_t revision;
    bool deleted, ephemeral, transient;
    enum tree_lock lock;
    char *path, *value; /* owned; without a value, a later event follows */
    size_t length;
};

/* One call of mirror_update. */
struct update {
    struct mirror *m;
    struct problem *why;
    struct tree fresh;
    uint64_t newest; /* the highest revision that modified a node of `fresh` */
    size_t expected; /* the children that those nodes had when they were read */
    sem_t answered;
    coord_error error;
    const char *path; /* of the last read, which gave the rest */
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
    return sizeof(*c) + strlen(c->path) + c->length;
}

static void on_event(void *context, const coord_event *e)
{
    struct mirror *m = context;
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
        m->queued_bytes += change_bytes(c);
        *m->tail = c;
        m->tail = &c->next;
    }
    pthread_mutex_unlock(&m->mutex);
    if (!atomic_exchange(&m->changed, true))
        m->wake();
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
        if (to != NULL && c->deleted)
            tree_remove(to, c->path);
        else if (to != NULL)
            set_kind(tree_set(to, c->path, c->value, c->length), c->ephemeral, c->transient,
                     c->lock);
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

static coord_error confirm_deletions(struct update *u, const struct tree *old, const char *path)
{
    if (old->exists && tree_find(&u->fresh, path) == NULL)
        return confirm_deletion(u, path);
    coord_error error = COORD_OK;
    for (size_t i = 0; i < old->count && error == COORD_OK; i++) {
        char *child = tree_path(path, old->children[i].name);
        error = confirm_deletions(u, &old->children[i], child);
        free(child);
    }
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
        error = confirm_deletions(u, &m->nodes, "/");
    if (error == COORD_OK) {
        tree_release(&m->nodes);
        m->nodes = u->fresh;
        u->fresh = (struct tree){0};
    }
    tree_release(&u->fresh);
    return error;
}

/* ---- updating ---- */

static coord_error open_watches(struct update *u)
{
    for (struct mirror *m = u->m; m->watches_count < m->sources_count; m->watches_count++) {
        const struct source *s = &m->sources[m->watches_count];
        coord_watch_options options = COORD_WATCH_OPTIONS_INIT;
        options.what |= COORD_WATCH_VALUE | (s->subtree ? COORD_WATCH_SUBTREE : 0U);
        coord_error error =
            coord_watch_open_with(m->session, s->path, &options, on_event, m, m->deadline_ms, NULL,
                                  &m->watches[m->watches_count]);
        if (error != COORD_OK)
            return explain(u, s->path, error, coord_error_detail());
    }
    return COORD_OK;
}

static void on_revision(void *context, const coord_result *result)
{
    struct update *u = context;
    u->revision = result->revision;
    u->children_count = result->error == COORD_OK ? result->stat.children_count : 0;
    u->error = explain(u, u->path, result->error, result->detail);
    sem_post(&u->answered);
}

/* Asynchronous, because a blocking call waits only half a second for earlier events. */
static coord_error read_revision(struct update *u, const char *path)
{
    u->path = path;
    coord_error error =
        coord_stat_get_async(u->m->session, path, u->m->deadline_ms, on_revision, u);
    if (error != COORD_OK)
        return explain(u, path, error, coord_error_detail());
    while (sem_wait(&u->answered) != 0)
        continue;
    return u->error;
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
static void count_hidden(struct update *u)
{
    const char *path = paths_inside(u->path);
    const struct tree *node = tree_find(&u->m->nodes, path);
    if (node == NULL)
        return;
    size_t hidden = u->children_count;
    for (size_t i = 0; i < node->count && hidden > 0; i++)
        hidden -= node->children[i].exists;
    tree_set_hidden(&u->m->nodes, path, hidden);
}

static coord_error catch_up(struct update *u, bool *ret_complete)
{
    struct mirror *m = u->m;
    bool is_whole = true;
    for (size_t i = 0; i < m->sources_count && is_whole; i++) {
        if (i > 0 && !m->sources[i].subtree)
            continue;
        coord_error error = read_revision(u, m->sources[i].path);
        if (error != COORD_OK)
            return error;
        is_whole = replay(m, u->revision);
        if (is_whole && m->sources[i].subtree)
            count_hidden(u);
    }
    *ret_complete = is_whole && !tree_has_unknown(&m->nodes);
    return COORD_OK;
}

coord_error mirror_update(struct mirror *m, coord_session *session, struct problem *why)
{
    enum { ROUNDS_MAX = 20 };
    struct update u = {.m = m, .why = why};
    m->session = session;
    m->client = NULL;
    sem_init(&u.answered, 0, 0);
    coord_error error = open_watches(&u);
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
    sem_destroy(&u.answered);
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
    sem_init(&u.answered, 0, 0);
    coord_error error = read_revision(&u, m->sources[0].path);
    sem_destroy(&u.answered);
    if (error == COORD_OK)
        error = read_after_gap(&u);
    mark_gap(m);
    /* The history omits the nodes that the reader may no longer read. */
    *ret_exact = error == COORD_OK && u.newest <= u.revision &&
                 count_children(&m->nodes) == u.expected && is_unchanged_since(m, u.revision);
    if (!*ret_exact) {
        tree_release(&m->nodes);
        m->nodes = (struct tree){0};
        return error;
    }
    m->revision = u.revision;
    count_hidden(&u);
    return check_size(&u, tree_bytes(&m->nodes));
}

void mirror_init(struct mirror *m, const struct source *sources, size_t count, int64_t deadline_ms,
                 void (*wake)(void))
{
    *m = (struct mirror){.sources = sources,
                         .sources_count = count,
                         .deadline_ms = deadline_ms,
                         .watches = memory_resize(NULL, count, sizeof(coord_watch *)),
                         .wake = wake,
                         .tail = &m->changes,
                         .has_gap = true};
    pthread_mutex_init(&m->mutex, NULL);
}

void mirror_detach(struct mirror *m)
{
    while (m->watches_count > 0)
        coord_watch_close(m->watches[--m->watches_count]);
    mark_gap(m);
}

void mirror_release(struct mirror *m)
{
    mirror_detach(m);
    take_changes(m, UINT64_MAX, NULL);
    tree_release(&m->nodes);
    free(m->watches);
    pthread_mutex_destroy(&m->mutex);
}
