/* dispatch.h - what waits to be told, as the files dispatch*.c share it. */
#ifndef LIBCOORD_DISPATCH_H
#define LIBCOORD_DISPATCH_H

#include "libcoord/src/inner.h"

/* An observer queues this kind to get its first callback. Any other event does as well. */
enum { DISPATCH_EVENT_BEGIN = COORD__V1__EVENT__KIND__PROGRESS };

struct dispatch_item {
    struct list link;
    uint64_t number;               /* in the order of telling */
    struct coord_session *session; /* counted; NULL if it is of a watch */
    coord_session_state state;
    coord_loss loss;           /* size 0: it is of something else */
    struct list results;       /* of struct call, of one group; else empty */
    struct coord_watch *watch; /* counted */
    coord_event event;
    bool not_elected; /* as in coord.v1.Event */
    char *path;       /* owned; event.path or loss.path */
    char *value;      /* owned; event.value or loss.sequencer */
};

static inline struct dispatch_item *dispatch_item_of(struct list *at)
{
    return container_of_or_null(at, struct dispatch_item, link);
}
struct dispatch_item *dispatch_item_new(void);
void dispatch_items_free(struct list *items);
/* d->mutex is held. */
void dispatch_append(struct dispatch *d, struct dispatch_item *i);
/* Whether the calling thread is in one of its callbacks. */
bool dispatch_is_current(struct dispatch *d);

/* Whether a reader of the state at `revision` needs the event no more. Rights can change without a
 * new revision, and the RESYNC for that repeats the old one. */
static inline bool event_is_covered(const coord_event *event, uint64_t revision)
{
    return event->kind == COORD_EVENT_RESYNC ? event->revision < revision
                                             : event->revision <= revision;
}

#endif
