/* dispatch_event.c - queues the events of watches for their callbacks, and bounds that queue.
 *
 * Each watch may queue WATCH_EVENTS_QUEUED_MAX events. One message can bring many more before any
 * callback runs, so the watches of a client share WATCH_SPARE_BYTES_MAX for further ones. When
 * that is used up, a new event replaces an older one that it makes obsolete. If there is no such
 * event, or the watch wants every change, all its queued events become one RESYNC. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/dispatch.h"

enum aspect { ASPECT_NODE, ASPECT_LOCK, ASPECT_CHILD, ASPECT_ALL };

/* Returns the aspect of a node that the event describes. */
static enum aspect aspect_of(const struct dispatch_item *i)
{
    if ((int)i->event.kind == DISPATCH_EVENT_BEGIN)
        return ASPECT_ALL;
    switch (i->event.kind) {
    case COORD_EVENT_LOCK_HELD:
    case COORD_EVENT_LOCK_FREE:
        return ASPECT_LOCK;
    case COORD_EVENT_CHILD_ADDED:
    case COORD_EVENT_CHILD_REMOVED:
        return ASPECT_CHILD;
    case COORD_EVENT_PRESENT:
    case COORD_EVENT_RESYNC:
        return ASPECT_ALL;
    case COORD_EVENT_CREATED:
    case COORD_EVENT_CONTENT:
    case COORD_EVENT_DELETED:
        break;
    }
    return ASPECT_NODE;
}

/* True if `old` is a deletion that `last` must not replace. A watch of content and locks gets no
 * LOCK_FREE for a deleted node, so DELETED stands for both. */
static bool tells_more(const struct dispatch_item *old, const struct dispatch_item *last)
{
    return old->event.kind == COORD_EVENT_DELETED && last->event.kind != COORD_EVENT_DELETED &&
           (old->watch->what & COORD_WATCH_LOCK) != 0;
}

/* Removes from the queue, and returns, an event of the same watch that `last` makes obsolete.
 * Returns NULL if there is none. */
static struct dispatch_item *outdated_by(struct dispatch *d, const struct dispatch_item *last)
{
    enum aspect aspect = aspect_of(last);
    for (struct list *at = d->queue.next; aspect != ASPECT_ALL && at != &d->queue; at = at->next) {
        struct dispatch_item *i = dispatch_item_of(at);
        if (i->watch == last->watch && aspect_of(i) == aspect && strcmp(i->path, last->path) == 0 &&
            !tells_more(i, last)) {
            list_remove(&i->link);
            return i;
        }
    }
    return NULL;
}

/* True if the event carries the node's value. An empty value is absent from the message, so the
 * Stat must show it. */
static bool has_value(const struct coord_watch *w, const Coord__V1__Event *event)
{
    const Coord__V1__Stat *stat = event->stat;
    bool is_write = event->kind == COORD__V1__EVENT__KIND__CREATED ||
                    event->kind == COORD__V1__EVENT__KIND__CONTENT;
    return event->value.len > 0 ||
           ((w->what & COORD_WATCH_VALUE) != 0 && is_write && stat != NULL &&
            stat->content_bytes == 0 && stat->content_generation == event->revision);
}

/* The oldest queued event of the watch becomes a RESYNC, and the others are dropped. In that
 * place it precedes every answer that shows one of them. */
static void become_resync(struct dispatch *d, struct coord_watch *w, uint64_t revision,
                          struct list *dropped)
{
    struct dispatch_item *oldest = NULL;
    for (struct list *at = d->queue.next, *next; at != &d->queue; at = next) {
        next = at->next;
        if (dispatch_item_of(at)->watch != w)
            continue;
        if (oldest == NULL) {
            oldest = dispatch_item_of(at);
        } else {
            list_remove(at);
            list_append(dropped, at);
        }
    }
    CHECK(oldest != NULL);
    w->queued_count = 1;
    w->resynced = revision; /* more events of that revision may follow */
    oldest->event = (coord_event){.size = sizeof oldest->event,
                                  .kind = COORD_EVENT_RESYNC,
                                  .path = w->path, /* the watch outlives this item */
                                  .revision = revision};
}

static struct dispatch_item *item_of_event(struct coord_watch *w, const Coord__V1__Event *event,
                                           bool with_value)
{
    struct dispatch_item *i = dispatch_item_new();
    i->watch = w;
    i->not_elected = event->not_elected;
    atomic_fetch_add(&w->references, 1);
    i->path = check_strdup(event->path[0] != '\0' ? event->path : w->path);
    i->event = (coord_event){.size = sizeof i->event,
                             .kind = (coord_event_kind)event->kind,
                             .path = i->path,
                             .revision = event->revision,
                             .exists = event->stat != NULL};
    if (event->stat != NULL)
        stat_take(&i->event.stat, event->stat);
    if (with_value) {
        i->value = check_strndup(event->value.len > 0 ? (const char *)event->value.data : "",
                                 event->value.len);
        i->event.value = i->value;
        i->event.value_length = event->value.len;
    }
    return i;
}

/* Returns false if the item does not fit into the spare room. The caller holds d->mutex. */
static bool take_spare_room(struct dispatch *d, struct dispatch_item *i)
{
    size_t bytes = sizeof *i + strlen(i->path) + i->event.value_length;
    if (atomic_load(&d->spare_bytes) + bytes > WATCH_SPARE_BYTES_MAX)
        return false;
    i->spare_bytes = bytes;
    atomic_fetch_add(&d->spare_bytes, bytes);
    return true;
}

/* Makes room in the queue for `last`. Returns false if a queued event covers it instead. The caller
 * holds d->mutex. */
static bool make_room(struct dispatch *d, struct dispatch_item *last, struct list *dropped)
{
    struct coord_watch *w = last->watch;
    if (w->queued_count < WATCH_EVENTS_QUEUED_MAX)
        return true;
    if ((int)last->event.kind == DISPATCH_EVENT_BEGIN)
        return false;
    if (take_spare_room(d, last))
        return true;
    struct dispatch_item *old = w->in_full ? NULL : outdated_by(d, last);
    if (old != NULL) {
        size_t freed_bytes = old->spare_bytes;
        old->spare_bytes = 0;
        atomic_fetch_sub(&d->spare_bytes, freed_bytes);
        list_append(dropped, &old->link);
        w->queued_count--;
        if (freed_bytes == 0 || take_spare_room(d, last))
            return true;
    }
    become_resync(d, w, last->event.revision, dropped);
    return false;
}

static void enqueue(struct dispatch *d, struct coord_watch *w, struct dispatch_item *i)
{
    struct list dropped;
    list_init(&dropped);
    pthread_mutex_lock(&d->mutex);
    if (w->closed || event_is_covered(&i->event, w->resynced) || !make_room(d, i, &dropped)) {
        list_append(&dropped, &i->link);
    } else {
        w->queued_count++;
        dispatch_append(d, i);
        atomic_store(&w->session->last_event, i->number);
    }
    pthread_mutex_unlock(&d->mutex);
    dispatch_items_free(&dropped);
}

void dispatch_event(struct dispatch *d, struct coord_watch *w, const Coord__V1__Event *event)
{
    enqueue(d, w, item_of_event(w, event, has_value(w, event)));
}

void dispatch_event_without_value(struct dispatch *d, struct coord_watch *w,
                                  const Coord__V1__Event *event)
{
    enqueue(d, w, item_of_event(w, event, false));
}
