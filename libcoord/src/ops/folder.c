/* folder.c - see folder.h.
 *
 * The events of a revision come in one message, with a RESYNC if some do not fit. The session
 * handles a message in one step under its mutex. That step queues the events here, and not in the
 * callback queue. So whoever takes the queue under the same mutex gets whole revisions. */
#include "libcoord/src/ops/folder.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/folder_nodes.h"
#include "libcoord/src/ops/ops.h"

/* Beyond either bound, the queued changes are dropped, and the copy needs a read. */
enum { FOLDER_CHANGES_MAX = WATCH_EVENTS_QUEUED_MAX, FOLDER_CHANGES_BYTES_MAX = 2 << 20 };

struct folder {
    atomic_uint references; /* the user's, the watch's and that of a read */
    coord_session *session; /* counted; NULL before op_folder_watch */
    char *path;             /* owned; inside the cell */

    /* session.mutex guards these. */
    struct list changes; /* of struct folder_change, oldest first */
    size_t changes_count, changes_bytes;
    uint64_t revision_min; /* a read below this revision cannot be updated from `changes` */
    bool is_prompted;      /* the callback was queued after the last folder_update */

    /* Only the user's calls touch these, so they need no mutex. */
    struct folder_nodes nodes;
    bool is_read;
    uint64_t read_revision;
};

static void free_changes(struct list *changes)
{
    for (struct list *at; (at = list_first(changes)) != NULL;)
        folder_change_free(container_of(at, struct folder_change, place));
}

struct folder *folder_new(void)
{
    struct folder *f = check_calloc(1, sizeof *f);
    atomic_init(&f->references, 1);
    list_init(&f->changes);
    return f;
}

struct folder *folder_ref(struct folder *f)
{
    atomic_fetch_add(&f->references, 1);
    return f;
}

void folder_unref(struct folder *f)
{
    if (f == NULL || atomic_fetch_sub(&f->references, 1) != 1)
        return;
    if (f->session != NULL && client_is_inherited(f->session->client))
        return; /* a thread of the parent may have been changing it at the fork */
    free_changes(&f->changes);
    folder_nodes_release(&f->nodes);
    session_unref(f->session);
    free(f->path);
    free(f);
}

void folder_forget(struct folder *f)
{
    folder_nodes_release(&f->nodes);
    f->is_read = false;
}

/* ---- watching ---- */

static void need_revision(struct folder *f, uint64_t revision)
{
    free_changes(&f->changes);
    f->changes_count = f->changes_bytes = 0;
    if (revision > f->revision_min)
        f->revision_min = revision;
}

void folder_drop_changes(struct folder *f)
{
    pthread_mutex_lock(&f->session->mutex);
    need_revision(f, UINT64_MAX);
    pthread_mutex_unlock(&f->session->mutex);
}

void folder_rearm(struct folder *f)
{
    pthread_mutex_lock(&f->session->mutex);
    f->is_prompted = false;
    pthread_mutex_unlock(&f->session->mutex);
}

/* Returns "" for the folder itself, and NULL for a deeper node, which older servers also report. */
static const char *child_name(const struct folder *f, const char *path)
{
    size_t length = strcmp(f->path, "/") == 0 ? 0 : strlen(f->path);
    if (path[0] == '\0')
        return path;
    bool is_below = strncmp(path, f->path, length) == 0 && path[length] == '/';
    return is_below && strchr(path + length + 1, '/') == NULL ? path + length + 1 : NULL;
}

static void take_event(struct coord_watch *w, const Coord__V1__Event *event)
{
    struct folder *f = w->folder;
    const char *name = child_name(f, event->path);
    if (event->kind == COORD__V1__EVENT__KIND__RESYNC) {
        need_revision(f, event->revision + 1); /* rights can change without a new revision */
    } else if (name == NULL) {
        return;
    } else if (event->folder == NULL || f->changes_count == FOLDER_CHANGES_MAX ||
               f->changes_bytes + event->value.len > FOLDER_CHANGES_BYTES_MAX) {
        need_revision(f, event->revision);
    } else if (event->revision > f->revision_min) { /* otherwise the read that is due covers it */
        list_append(&f->changes, &folder_change_new(name, event)->place);
        f->changes_count++;
        f->changes_bytes += strlen(name) + event->value.len;
    }
    if (!f->is_prompted)
        watch_queue_prompt(w);
    f->is_prompted = true;
}

coord_error op_folder_watch(struct call *c, struct folder *f, bool with_locks,
                            coord_watch_callback *callback, void *context)
{
    CHECK(f->session == NULL);
    f->session = session_ref(c->session);
    f->path = check_strdup(c->path);
    uint32_t what = COORD_WATCH_CONTENT | COORD_WATCH_SUBTREE | (with_locks ? COORD_WATCH_LOCK : 0);
    struct coord_watch *w = c->result.watch = watch_new(c, what, callback, context);
    w->folder = folder_ref(f);
    w->take = take_event;
    call_then(c, watch_opened);
    return watch_register(c, w, 0);
}

coord_error folder_watch_async(struct folder *f, coord_session *session, const char *path,
                               bool with_locks, coord_watch_callback *callback, int64_t deadline_ms,
                               coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    coord_error e = call_begin_path(c, session, path, deadline_ms);
    return call_run(c, e != COORD_OK ? e : op_folder_watch(c, f, with_locks, callback, context));
}

/* ---- reading ---- */

struct folder_read {
    struct fetch fetch;
    struct folder *folder; /* counted */
};

static coord_error load(struct call *c, coord_error e)
{
    struct folder *f = ((struct folder_read *)c->state)->folder;
    if (e == COORD_OK || e == COORD_ERR_NO_NODE) {
        folder_nodes_load(&f->nodes, f->path, &c->result);
        f->read_revision = f->nodes.revision;
        f->is_read = true;
        e = COORD_OK;
    }
    folder_unref(f);
    return e;
}

coord_error op_folder_read(struct call *c, struct folder *f)
{
    CHECK(c->session == f->session);
    pthread_mutex_lock(&f->session->mutex);
    f->revision_min = 0; /* this read covers all that has arrived */
    need_revision(f, 0);
    pthread_mutex_unlock(&f->session->mutex);
    folder_forget(f);
    ((struct folder_read *)call_state(c, sizeof(struct folder_read)))->folder = folder_ref(f);
    call_then(c, load);
    return op_children_fetching(c);
}

coord_error folder_read_async(struct folder *f, int64_t deadline_ms, coord_done_callback *done,
                              void *context)
{
    struct call *c = call_new(done, context);
    c->path = check_strdup(f->path);
    coord_error e = call_begin(c, f->session, deadline_ms);
    return call_run(c, e != COORD_OK ? e : op_folder_read(c, f));
}

/* ---- updating ---- */

static bool apply_all(struct folder *f, struct list *changes)
{
    for (struct list *at = changes->next; at != changes; at = at->next) {
        struct folder_change *c = container_of(at, struct folder_change, place);
        if (c->revision > f->read_revision && !folder_nodes_apply(&f->nodes, c))
            return false;
    }
    return true;
}

enum folder_state folder_update(struct folder *f)
{
    struct list changes;
    list_init(&changes);
    pthread_mutex_lock(&f->session->mutex);
    bool has_gap = !f->is_read || f->revision_min > f->read_revision;
    if (!has_gap) {
        list_move_all(&changes, &f->changes);
        f->changes_count = f->changes_bytes = 0;
    }
    f->is_prompted = false;
    pthread_mutex_unlock(&f->session->mutex);
    has_gap = has_gap || !apply_all(f, &changes);
    free_changes(&changes);

    /* An event from the history lacks its stat if the node has changed in any way since. That may
     * be a change that this watch does not report, so no later event is certain. */
    const struct folder_nodes *n = &f->nodes;
    if (has_gap || n->no_stat_count > 0 ||
        (n->revision > f->read_revision && folder_nodes_are_too_large(n))) {
        folder_forget(f);
        return FOLDER_NEEDS_READ;
    }
    return n->no_content_count > 0 ? FOLDER_AWAITS_EVENT : FOLDER_IS_WHOLE;
}

coord_view folder_view(const struct folder *f)
{
    const struct folder_nodes *n = &f->nodes;
    CHECK(f->is_read && n->no_content_count == 0 && n->no_stat_count == 0);
    bool exists = n->self.name != NULL;
    return (coord_view){.size = sizeof(coord_view),
                        .path = f->path,
                        .revision = n->revision,
                        .exists = exists,
                        .stat = n->self.stat,
                        .value = exists ? n->self.content : "",
                        .length = n->self.length,
                        .children = exists ? n->children : NULL,
                        .children_count = n->count};
}

size_t folder_bytes(const struct folder *f)
{
    const struct folder_nodes *n = &f->nodes;
    pthread_mutex_lock(&f->session->mutex);
    size_t queued_bytes = f->changes_bytes + f->changes_count * sizeof(struct folder_change);
    pthread_mutex_unlock(&f->session->mutex);
    return queued_bytes + n->self.length + n->children_bytes + n->capacity * sizeof *n->children;
}
