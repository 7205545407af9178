/* event_queue.c - see event_queue.h. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/watch/event_queue.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "libcoord/base/check.h"
#include "tools/common/memory.h"
#include "tools/coordctl/cli/signals.h"

enum { MS_PER_S = 1000 };

void record_release(struct record *r)
{
    free(r->path);
    free(r->value);
}

static struct record record_of(const coord_event *e)
{
    struct record r = {.kind = e->kind,
                       .revision = e->revision,
                       .exists = e->exists,
                       .stat = e->stat,
                       .path = memory_join(e->path, "", "")};
    if (e->value != NULL) {
        r.value = memory_copy(e->value, e->value_length);
        r.value_length = e->value_length;
    }
    return r;
}

static struct record *slot_at(const struct event_queue *q, size_t index)
{
    return &q->records[(q->first + index) % q->capacity];
}

static size_t bytes_of(const struct record *r)
{
    return sizeof *r + strlen(r->path) + r->value_length;
}

static void append(struct event_queue *q, const coord_event *event)
{
    CHECK(q->capacity > 0);
    if (q->count == q->capacity) {
        q->records = memory_resize(q->records, 2 * q->capacity, sizeof *q->records);
        memcpy(q->records + q->capacity, q->records, q->first * sizeof *q->records);
        q->capacity *= 2;
    }
    struct record *r = slot_at(q, q->count++);
    *r = record_of(event);
    q->bytes += bytes_of(r);
}

static void drop_all(struct event_queue *q)
{
    while (q->count > 0)
        record_release(slot_at(q, --q->count));
    q->bytes = 0;
}

void event_queue_init(struct event_queue *q, const char *path, int64_t open_deadline_ms)
{
    *q = (struct event_queue){
        .records = memory_resize(NULL, EVENT_QUEUE_WAIT_COUNT, sizeof(struct record)),
        .capacity = EVENT_QUEUE_WAIT_COUNT,
        .path = path,
        .open_deadline_ms = open_deadline_ms,
        .may_wait = true};
    pthread_mutex_init(&q->mutex, NULL);
    pthread_cond_init(&q->has_room, NULL);
}

void event_queue_release(struct event_queue *q)
{
    drop_all(q);
    pthread_cond_destroy(&q->has_room);
    pthread_mutex_destroy(&q->mutex);
    free(q->records);
}

static void set_flag(struct event_queue *q, bool *flag, bool value)
{
    pthread_mutex_lock(&q->mutex);
    *flag = value;
    pthread_cond_signal(&q->has_room);
    pthread_mutex_unlock(&q->mutex);
}

void event_queue_start(struct event_queue *q)
{
    set_flag(q, &q->is_started, true);
}

void event_queue_close(struct event_queue *q)
{
    set_flag(q, &q->is_closed, true);
}

void event_queue_set_waiting(struct event_queue *q, bool may_wait)
{
    set_flag(q, &q->may_wait, may_wait);
}

/* Returns false if the callback may wait no longer. Nobody takes events before the watch is open,
 * and a failing open waits for the callback, so until then the wait is limited. */
static bool wait_for_room(struct event_queue *q)
{
    if (!q->may_wait)
        return false;
    if (q->is_started)
        return pthread_cond_wait(&q->has_room, &q->mutex) == 0;
    struct timespec until;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += q->open_deadline_ms / MS_PER_S + 1;
    return pthread_cond_timedwait(&q->has_room, &q->mutex, &until) == 0 || q->is_started;
}

static void become_resync(struct event_queue *q, uint64_t revision)
{
    drop_all(q);
    append(q, &(coord_event){.kind = COORD_EVENT_RESYNC, .path = q->path, .revision = revision});
    q->resynced = revision;
}

static bool is_full(const struct event_queue *q)
{
    if (q->may_wait)
        return q->count >= EVENT_QUEUE_WAIT_COUNT;
    return q->count >= EVENT_QUEUE_ASSURED_COUNT && q->bytes >= EVENT_QUEUE_BYTES_MAX;
}

void event_queue_put(void *context, const coord_event *event)
{
    struct event_queue *q = context;
    pthread_mutex_lock(&q->mutex);
    while (is_full(q) && !q->is_closed)
        if (!wait_for_room(q))
            become_resync(q, event->revision);
    bool repeats_resync = event->kind == COORD_EVENT_RESYNC && event->revision == q->resynced;
    if (!q->is_closed && (event->revision > q->resynced || repeats_resync))
        append(q, event);
    pthread_mutex_unlock(&q->mutex);
    signals_wake();
}

bool event_queue_take(struct event_queue *q, struct record *ret)
{
    pthread_mutex_lock(&q->mutex);
    bool some = q->count > 0;
    if (some) {
        *ret = *slot_at(q, 0);
        q->first = (q->first + 1) % q->capacity;
        q->count--;
        q->bytes -= bytes_of(ret);
        pthread_cond_signal(&q->has_room);
    }
    pthread_mutex_unlock(&q->mutex);
    return some;
}

size_t event_queue_count(struct event_queue *q)
{
    pthread_mutex_lock(&q->mutex);
    size_t count = q->count;
    pthread_mutex_unlock(&q->mutex);
    return count;
}

const struct record *event_queue_at(const struct event_queue *q, size_t index)
{
    return index < q->count ? slot_at(q, index) : NULL;
}
