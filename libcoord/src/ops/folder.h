/* folder.h - keeps a copy of a node and its direct children: it reads them once, and then applies
 * the events of a watch. coord_keeper_follow, the Python package and the gateway share it.
 *
 * A copy belongs to one watch, and so to one session. Its user goes through these steps:
 *
 *   1. It calls folder_watch_async, and then folder_read_async.
 *   2. After each read, and after each callback of the watch, it calls folder_update.
 *   3. It uses folder_view, waits for the next callback, or reads again, as that call says.
 *
 * The user makes these calls one at a time, and counts a read as running until its `done` begins.
 * Only the callback queue may call folder_update or folder_bytes during a read.
 *
 * A stat's fields on locks and on grandchildren may be as old as that node's last event.
 *
 * Invariant: a view is the state of one revision, so it shows a transaction whole.
 *
 * libcoord/python/generate.py gives this file to cffi. */
#ifndef LIBCOORD_FOLDER_H
#define LIBCOORD_FOLDER_H

#include <coord/coord.h>

struct folder;

enum folder_state {
    FOLDER_IS_WHOLE,     /* folder_view may be called */
    FOLDER_AWAITS_EVENT, /* a value is missing; the event of a later change is on its way */
    FOLDER_NEEDS_READ,
};

struct folder *folder_new(void);
struct folder *folder_ref(struct folder *f);
void folder_unref(struct folder *f);

/* Opens the copy's watch, as coord_watch_open_async does. With `with_locks`, the stats also follow
 * each lock that becomes held or free. The callback's event carries no information. The callback is
 * queued at most once between two calls of folder_update. */
coord_error folder_watch_async(struct folder *f, coord_session *session, const char *path,
                               bool with_locks, coord_watch_callback *callback, int64_t deadline_ms,
                               coord_done_callback *done, void *context);
/* Reads the copy anew, with the errors of coord_children_get. A missing node is no error. After a
 * success, folder_view may be called. */
coord_error folder_read_async(struct folder *f, int64_t deadline_ms, coord_done_callback *done,
                              void *context);
/* Applies the events that have arrived, and returns the copy's state. */
enum folder_state folder_update(struct folder *f);
/* Returns the nodes, which are borrowed until the next call that changes the copy. */
coord_view folder_view(const struct folder *f);
/* Returns about how much memory the nodes and the queued changes take. */
size_t folder_bytes(const struct folder *f);
/* Lets the next event queue the callback again, as folder_update does, but applies nothing. */
void folder_rearm(struct folder *f);
/* Frees the queued changes, and queues none until the next read begins. The view stays valid until
 * folder_update, which asks for that read. */
void folder_drop_changes(struct folder *f);
/* Frees the nodes, so that the copy needs a read. */
void folder_forget(struct folder *f);

#endif
