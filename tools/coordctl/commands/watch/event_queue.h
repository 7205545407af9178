/* event_queue.h - passes the events of a watch from the library's thread to the main thread.
 *
 * With EVENT_QUEUE_WAIT_COUNT events queued, the callback waits: a slow reader of our output slows
 * nobody but us, and once the library's queue is full too, its events become one resync. A waiting
 * callback also delays answers and the news of a lost lock, so waiting can be turned off. Then the
 * queue grows. Its events become one resync when they reach both EVENT_QUEUE_ASSURED_COUNT and
 * EVENT_QUEUE_BYTES_MAX. */
#ifndef COORDCTL_COMMANDS_WATCH_EVENT_QUEUE_H
#define COORDCTL_COMMANDS_WATCH_EVENT_QUEUE_H

#include <coord/coord.h>
#include <pthread.h>

enum {
    EVENT_QUEUE_WAIT_COUNT = 256,
    EVENT_QUEUE_ASSURED_COUNT = 2048,
    EVENT_QUEUE_BYTES_MAX = 32 << 20
};

struct record {
    coord_event_kind kind; /* 0: the present state */
    bool is_resync;        /* of a present state: CMD gets it as a resync event */
    uint64_t revision;
    bool exists; /* `stat` is valid */
    coord_stat stat;
    char *path;  /* owned */
    char *value; /* owned; NULL: not asked for, or changed again since */
    size_t value_length;
};

struct event_queue {
    pthread_mutex_t mutex;
    pthread_cond_t has_room;
    struct record *records; /* owned; a ring */
    size_t first, count, capacity;
    size_t bytes;     /* of the queued records */
    const char *path; /* of the watch; borrowed until event_queue_release */
    int64_t open_deadline_ms;
    bool may_wait;
    bool is_started, is_closed; /* between the two, the main thread takes events */
    uint64_t resynced;          /* events up to this revision are covered by a resync */
};

/* Returns whether the record says that its node is gone. An overtaken event has no stat either. */
static inline bool record_is_missing(const struct record *r)
{
    return r->kind == COORD_EVENT_DELETED || r->kind == COORD_EVENT_CHILD_REMOVED ||
           (r->kind == 0 && !r->exists);
}

void record_release(struct record *r);

void event_queue_init(struct event_queue *q, const char *path, int64_t open_deadline_ms);
void event_queue_release(struct event_queue *q);
/* Call it when the watch is open. Until then, the callback waits for open_deadline_ms at most. */
void event_queue_start(struct event_queue *q);
/* Call it before the watch is closed. The callback then drops all events. */
void event_queue_close(struct event_queue *q);
void event_queue_set_waiting(struct event_queue *q, bool may_wait);

/* The callback of the watch, whose context is the queue. It calls signals_wake. */
void event_queue_put(void *context, const coord_event *event);
/* Returns false if the queue is empty. Otherwise the caller releases *ret. */
bool event_queue_take(struct event_queue *q, struct record *ret);
size_t event_queue_count(struct event_queue *q);
/* Returns a queued record, or NULL behind the last one. The caller holds q->mutex. */
const struct record *event_queue_at(const struct event_queue *q, size_t index);

#endif
