/* walk.c - see walk.h. The caller's thread starts the requests; callbacks queue further ones. */
#include "tools/common/walk.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/avl.h"
#include "libcoord/clock/lease_clock.h"
#include "libcoord/src/api/span.h"
#include "tools/common/flight.h"
#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/common/unreadable.h"

/* A readable node below an unreadable one has an access list of its own. TASK_LISTS fetches those
 * of a source, and TASK_PARENT asks whether the walk cannot reach such a node from above. */
enum task_kind { TASK_NODE, TASK_CHILDREN, TASK_PAGE, TASK_RECOUNT, TASK_LISTS, TASK_PARENT };

/* A listing that is shorter than its parent's count is repeated this often while children come and
 * go. After that, the difference is put down to those changes. */
enum { RECOUNTS_MAX = 8 };

enum { SESSIONLESS_REQUESTS_MAX = 1000 };

/* The window is in units of a request whose answer is known to be short. It holds a full page of
 * such children and the request for the next page. */
enum { SHORT_BYTES = 2048, SHORT_CHILDREN = 16, LONG_COST = 8 };
enum { WINDOW = WALK_REQUESTS_MAX * LONG_COST };
_Static_assert((int)WINDOW <= (int)COORD_ASYNC_MAX, "a session refuses more");

enum { FLIGHT_BYTES_FIRST = 256 << 10 };
enum { STAT_BYTES = 80, PAGE_CHILDREN = 1000 }; /* what a server sends, about and at most */

struct tally {
    coord_stat before; /* of the parent */
    size_t listed;
    unsigned recounts; /* above 0, the listing only counts */
};

struct task {
    struct task *next;
    struct walker *walker; /* borrowed until the task is answered */
    enum task_kind kind;
    size_t source;
    char *path, *after; /* owned; `after` may be NULL, and is the child in TASK_PARENT */
    bool is_short;
    bool may_gather;      /* a TASK_CHILDREN may follow this page */
    size_t content_bytes; /* as listed */
    size_t answers_at_start;
    struct flight_load load;
    struct tally tally;
    char *who; /* owned; in TASK_PARENT our own name, about which we may always ask */
};

struct walker {
    struct walk *w;
    const struct source *sources;
    struct problem *why;

    pthread_mutex_t mutex; /* guards the rest */
    pthread_cond_t has_room;
    struct task *queue, **tail; /* owned */
    size_t pushed, answers, visited, leaves, bytes;
    struct flight flight;
    bool *has_lists; /* owned; for each source, whether TASK_LISTS was queued */
    coord_error error;
};

char *walk_address(const char *path)
{
    return memory_join(paths_inside(path) == path ? "" : "/ls/local", path, "");
}

static struct task *push(struct walker *k, enum task_kind kind, size_t source, const char *path,
                         const char *after)
{
    struct task *t = memory_resize(NULL, 1, sizeof(*t));
    *t = (struct task){.walker = k,
                       .kind = kind,
                       .source = source,
                       .path = memory_copy(path, strlen(path)),
                       .after = after != NULL ? memory_copy(after, strlen(after)) : NULL};
    *k->tail = t;
    k->tail = &t->next;
    k->pushed++;
    return t;
}

/* Moves the task that was pushed last to the head of the queue. `tail` is k->tail from before. */
static void hurry(struct walker *k, struct task **tail)
{
    struct task *t = *tail;
    if (tail == &k->queue)
        return;
    *tail = NULL;
    k->tail = tail;
    t->next = k->queue;
    k->queue = t;
}

static struct task *pop(struct walker *k)
{
    struct task *t = k->queue;
    k->queue = t->next;
    if (k->queue == NULL)
        k->tail = &k->queue;
    return t;
}

static void task_free(struct task *t)
{
    free(t->path);
    free(t->after);
    free(t->who);
    free(t);
}

static void visit(struct walker *k, struct walk_node node)
{
    k->bytes += sizeof(node) + strlen(node.path) + node.length;
    if (k->bytes > k->w->bytes_max) {
        problem_set(k->why, "the nodes exceed the limit of %zu bytes", k->w->bytes_max);
        k->error = COORD_ERR_TOO_LARGE;
        return;
    }
    if (node.length == 0)
        node.value = "";
    k->w->visit(k->w->context, &node);
    k->visited++;
    k->leaves += node.stat->children_count == 0;
    if (!k->sources[node.source].subtree || node.stat->children_count == 0 ||
        (k->w->enters != NULL && !k->w->enters(k->w->context, &node)))
        return;
    bool lists = k->w->skips_values || k->w->wants != NULL;
    struct task *t = push(k, lists ? TASK_PAGE : TASK_CHILDREN, node.source, node.path, NULL);
    t->tally = (struct tally){.before = *node.stat};
    t->is_short = lists && node.stat->children_count <= SHORT_CHILDREN;
    t->may_gather = lists && !k->w->skips_values;
}

/* `after` is NULL at the end of the listing. The next page does not wait for the children of this
 * one, because nothing else can hide its round trip. */
static void follow_listing(struct walker *k, const struct task *t, size_t listed, const char *after)
{
    struct task **tail = k->tail;
    struct tally tally = t->tally;
    tally.listed += listed;
    if (after != NULL || tally.listed < tally.before.children_count)
        push(k, after != NULL ? TASK_PAGE : TASK_RECOUNT, t->source, t->path, after)->tally = tally;
    if (after != NULL)
        hurry(k, tail);
}

static void take_children(struct walker *k, const struct task *t, const coord_children *all)
{
    for (size_t i = 0; i < all->count; i++) {
        const coord_child *c = &all->entries[i];
        char *path = tree_path(t->path, c->name);
        visit(k, (struct walk_node){t->source, path, c->content, c->length, &c->stat});
        free(path);
    }
    follow_listing(k, t, all->count, NULL);
}

/* Asks for all children in one request, if they are all wanted and are small together. */
static bool gather(struct walker *k, const struct task *t, const coord_listing *page)
{
    size_t bytes = 0;
    bool is_fit = t->may_gather && !page->more && page->count > 1;
    for (size_t i = 0; is_fit && i < page->count; i++) {
        char *path = tree_path(t->path, page->entries[i].name);
        bytes += page->entries[i].stat.content_bytes;
        is_fit = bytes <= FLIGHT_BYTES_FIRST && k->w->wants(k->w->context, path);
        free(path);
    }
    if (!is_fit)
        return false;
    struct task *all = push(k, TASK_CHILDREN, t->source, t->path, NULL);
    all->tally = t->tally;
    all->content_bytes = bytes + t->tally.before.content_bytes;
    return true;
}

static void take_page(struct walker *k, const struct task *t, const coord_listing *page)
{
    if (gather(k, t, page))
        return;
    for (size_t i = 0; i < page->count && t->tally.recounts == 0; i++) {
        char *path = tree_path(t->path, page->entries[i].name);
        const coord_stat *stat = &page->entries[i].stat;
        if (k->w->skips_values) {
            visit(k, (struct walk_node){t->source, path, "", 0, stat});
        } else if (k->w->wants == NULL || k->w->wants(k->w->context, path)) {
            struct task *read = push(k, TASK_NODE, t->source, path, NULL);
            read->content_bytes = stat->content_bytes;
            read->is_short = stat->content_bytes <= SHORT_BYTES;
        }
        free(path);
    }
    bool more = page->more && page->count > 0;
    follow_listing(k, t, page->count, more ? page->entries[page->count - 1].name : NULL);
}

static void take_recount(struct walker *k, const struct task *t, const coord_stat *now)
{
    size_t hidden = unreadable_count(&t->tally.before, t->tally.listed, now);
    if (hidden > 0) {
        tree_set_hidden(k->w->unreadable, t->path, hidden);
        if (!k->has_lists[t->source] && !k->w->skips_islands)
            push(k, TASK_LISTS, t->source, paths_inside(k->sources[t->source].path), NULL);
        k->has_lists[t->source] = true;
    } else if (now->children_count > t->tally.listed && t->tally.recounts < RECOUNTS_MAX) {
        push(k, TASK_PAGE, t->source, t->path, NULL)->tally =
            (struct tally){.before = *now, .recounts = t->tally.recounts + 1};
    }
}

static void take_lists(struct walker *k, const struct task *t, const coord_acl_listing *acls)
{
    for (size_t i = 0; i < acls->count; i++) {
        const char *path = acls->lists[i].path;
        if (strcmp(path, t->path) == 0)
            continue;
        size_t length = (size_t)(strrchr(path, '/') - path);
        char *parent = memory_copy(path, length > 0 ? length : 1);
        push(k, TASK_PARENT, t->source, parent, path)->who = memory_join(acls->who, "", "");
        free(parent);
    }
}

static void take_failure(struct walker *k, const struct task *t, const coord_result *r)
{
    bool is_late = r->error == COORD_ERR_TIMEOUT || r->error == COORD_ERR_THROTTLED;
    if (t->kind == TASK_CHILDREN &&
        (r->error == COORD_ERR_TOO_LARGE || r->error == COORD_ERR_UNSUPPORTED)) {
        push(k, TASK_PAGE, t->source, t->path, NULL)->tally = t->tally;
    } else if (is_late && k->answers > t->answers_at_start) {
        /* It waited behind our other requests, on a slow link or under a rate quota. */
        flight_back_off(&k->flight);
        struct task *again = push(k, t->kind, t->source, t->path, t->after);
        again->tally = t->tally;
        again->content_bytes = t->content_bytes;
        again->who = t->who != NULL ? memory_join(t->who, "", "") : NULL;
    } else {
        problem_set(k->why, "%s: %s (%s)", t->path, coord_error_text(r->error), r->detail);
        k->error = r->error;
    }
}

static void take(struct walker *k, const struct task *t, const coord_result *r)
{
    k->answers += r->error == COORD_OK || r->error == COORD_ERR_NO_NODE;
    if (k->error != COORD_OK || r->error == COORD_ERR_NO_NODE)
        return;
    if (r->error == COORD_OK && r->revision != 0 && r->revision < k->w->oldest_revision)
        k->w->oldest_revision = r->revision;
    if (r->error != COORD_OK)
        take_failure(k, t, r);
    else if (t->kind == TASK_CHILDREN)
        take_children(k, t, r->children);
    else if (t->kind == TASK_PAGE)
        take_page(k, t, r->listing);
    else if (t->kind == TASK_NODE)
        visit(k, (struct walk_node){t->source, t->path, r->content,
                                    k->w->skips_values ? 0 : r->length, &r->stat});
    else if (t->kind == TASK_RECOUNT)
        take_recount(k, t, &r->stat);
    else if (t->kind == TASK_LISTS)
        take_lists(k, t, r->acls);
    else if (r->acls->right == COORD_RIGHT_NONE)
        push(k, TASK_NODE, t->source, t->after, NULL);
}

/* It lacks the contents that no listing has shown. */
static size_t expected_bytes(const struct task *t)
{
    bool lists = t->kind == TASK_PAGE || t->kind == TASK_CHILDREN;
    size_t all = t->tally.before.children_count;
    size_t count = lists && all > t->tally.listed ? all - t->tally.listed : 1;
    return t->content_bytes +
           (count < PAGE_CHILDREN ? count : PAGE_CHILDREN) * (STAT_BYTES + strlen(t->path));
}

static void on_answer(void *context, const coord_result *result)
{
    struct task *t = context;
    struct walker *k = t->walker;
    pthread_mutex_lock(&k->mutex);
    take(k, t, result);
    flight_leave(&k->flight, &t->load, result->error == COORD_OK, lease_clock_ns());
    task_free(t);
    bool has_next_page = k->queue != NULL && k->queue->kind == TASK_PAGE && k->queue->after != NULL;
    if (k->flight.cost <= k->flight.window - k->flight.window / 8 || has_next_page)
        pthread_cond_signal(&k->has_room);
    pthread_mutex_unlock(&k->mutex);
}

static void start(const struct walk *w, struct task *t)
{
    char *path = walk_address(t->path);
    coord_read_options options = COORD_READ_OPTIONS_INIT;
    coord_error error;
    options.freshness = w->freshness;
    if (w->freshness == COORD_STALE && t->kind == TASK_PAGE)
        error = coord_list_stale_async(w->client, path, t->after, 0, w->deadline_ms, on_answer, t);
    else if (w->freshness == COORD_STALE)
        error = coord_get_stale_async(w->client, path, w->deadline_ms, on_answer, t);
    else if (t->kind == TASK_CHILDREN)
        error = coord_children_get_async(w->session, path, w->deadline_ms, on_answer, t);
    else if (t->kind == TASK_PAGE)
        error = coord_list_with_async(w->session, path, t->after, 0, &options, w->deadline_ms,
                                      on_answer, t);
    else if (t->kind == TASK_LISTS)
        error = coord_acls_async(w->session, path, w->deadline_ms, on_answer, t);
    else if (t->kind == TASK_PARENT)
        error = coord_acl_get_async(w->session, path, t->who, w->deadline_ms, on_answer, t);
    else if (w->skips_values || t->kind == TASK_RECOUNT)
        error = coord_stat_get_with_async(w->session, path, &options, w->deadline_ms, on_answer, t);
    else
        error = coord_get_async(w->session, path, w->deadline_ms, on_answer, t);
    free(path);
    if (error != COORD_OK)
        on_answer(t, &(coord_result){.error = error, .detail = coord_error_detail()});
}

/* If the cell refuses a session, the walk goes on without one. */
static void move_to_session(struct walk *w)
{
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    coord_session *session;
    options.deadline_ms = w->deadline_ms;
    if (w->client != NULL && w->freshness != COORD_STALE &&
        coord_session_open(w->client, &options, &session) == COORD_OK)
        w->session = session;
}

coord_error walk_run(struct walk *w, const struct source *sources, size_t count,
                     struct problem *why)
{
    struct walker k = {.w = w, .sources = sources, .why = why, .tail = &k.queue};
    coord_session *given = w->session;
    bool is_long = false;
    w->oldest_revision = UINT64_MAX;
    w->is_partial = false;
    k.has_lists = memory_resize(NULL, count, sizeof(*k.has_lists));
    for (size_t i = 0; i < count; i++) {
        k.has_lists[i] = false;
        push(&k, TASK_NODE, i, paths_inside(sources[i].path), NULL)->is_short = w->skips_values;
    }
    flight_init(&k.flight, WINDOW, FLIGHT_BYTES_FIRST, w->deadline_ms);
    span_begin();
    pthread_mutex_init(&k.mutex, NULL);
    pthread_cond_init(&k.has_room, NULL);
    pthread_mutex_lock(&k.mutex);
    while (k.queue != NULL || k.flight.cost > 0) {
        if (k.queue == NULL || !flight_has_room(&k.flight, 0)) {
            pthread_cond_wait(&k.has_room, &k.mutex);
        } else if (k.error != COORD_OK || (w->leaves_max != 0 && k.leaves >= w->leaves_max)) {
            w->is_partial = true;
            task_free(pop(&k));
        } else if (!is_long && k.pushed > SESSIONLESS_REQUESTS_MAX) {
            is_long = true;
            pthread_mutex_unlock(&k.mutex);
            move_to_session(w);
            pthread_mutex_lock(&k.mutex);
        } else {
            bool has_session = w->client == NULL || w->session != given;
            struct task *t = pop(&k);
            size_t done = k.visited > k.answers ? k.visited : k.answers;
            t->answers_at_start = k.answers;
            flight_enter(&k.flight, &t->load, t->is_short && has_session ? 1 : LONG_COST,
                         expected_bytes(t), lease_clock_ns());
            pthread_mutex_unlock(&k.mutex);
            start(w, t);
            if (w->progress.update != NULL)
                w->progress.update(w->progress.context, done, sources[0].subtree ? 0 : count);
            pthread_mutex_lock(&k.mutex);
        }
    }
    pthread_mutex_unlock(&k.mutex);
    pthread_cond_destroy(&k.has_room);
    pthread_mutex_destroy(&k.mutex);
    span_end();
    free(k.has_lists);
    if (w->session != given)
        (void)coord_session_close(w->session, w->deadline_ms);
    w->session = given;
    return k.error;
}

bool walk_is_only_a_lock(const coord_stat *stat)
{
    return stat->transient && (stat->content_bytes == 0 || stat->elected == COORD_ELECTED_YES);
}

enum tree_lock walk_lock(const coord_stat *stat)
{
    if (stat->elected != COORD_ELECTED_NO)
        return stat->elected == COORD_ELECTED_YES ? TREE_LEADS : TREE_MAY_LEAD;
    bool is_locked =
        stat->lock_holders_count > 0 || stat->lock_waiters_count > 0 || stat->lock_delayed;
    return is_locked ? TREE_LOCKED : TREE_FREE;
}
