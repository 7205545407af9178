/* audit_queue.c - see audit_queue.h. */
#include "coordd/host/audit_queue.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/os/log.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum { SECOND_MS = 1000 };

struct repeat {
    struct avl_node by_text;
    struct list place;
    int64_t due_ns;
    uint64_t count; /* since its last line */
    char text[];
};

static int compare_text(const void *key, const struct avl_node *a)
{
    return strcmp(key, container_of(a, struct repeat, by_text)->text);
}

static struct repeat *oldest(const struct audit_queue *q)
{
    struct list *first = list_first(&q->due);
    return container_of_or_null(first, struct repeat, place);
}

void audit_queue_init(struct audit_queue *q)
{
    *q = (struct audit_queue){0};
    list_init(&q->due);
}

/* Appends a line to the queue. The field `times` is left out if it is 0. */
static void put_line(struct audit_queue *q, const char *text, uint64_t times,
                     struct audit_time time)
{
    char stamp[LOG_TIME_BYTES], end[32] = "\n";
    if (times != 0)
        (void)snprintf(end, sizeof end, " times=%" PRIu64 "\n", times);
    buffer_put(&q->lines, stamp, log_format_time(stamp, time.wall_ms));
    buffer_put(&q->lines, text, strlen(text));
    buffer_put(&q->lines, end, strlen(end));
}

static void drop(struct audit_queue *q, uint64_t count, struct audit_time time)
{
    if (q->dropped == 0)
        q->dropped_due_ns = time.now_ns + ms_to_ns(SECOND_MS);
    q->dropped += count;
}

static bool put_refusal(struct audit_queue *q, const char *text, uint64_t times,
                        struct audit_time time)
{
    if (time.now_ns >= q->second_ends_ns) {
        q->second_ends_ns = time.now_ns + ms_to_ns(SECOND_MS);
        q->second_lines = 0;
    }
    if (q->second_lines == AUDIT_REFUSALS_PER_SECOND || q->lines.length >= AUDIT_QUEUE_BYTES_MAX) {
        drop(q, times, time);
        return false;
    }
    q->second_lines++;
    put_line(q, text, times, time);
    return true;
}

static void forget(struct audit_queue *q, struct repeat *r)
{
    avl_remove(&q->repeats, &r->by_text);
    list_remove(&r->place);
    free(r);
}

static void begin_minute(struct audit_queue *q, struct repeat *r, struct audit_time time)
{
    r->count = 0;
    r->due_ns = time.now_ns + ms_to_ns(AUDIT_REPEAT_MS);
    list_append(&q->due, &r->place);
}

static void add_refusal(struct audit_queue *q, const char *text, struct audit_time time)
{
    struct avl_node *found = avl_find(&q->repeats, text, compare_text);
    if (found != NULL) {
        container_of(found, struct repeat, by_text)->count++;
        return;
    }
    if (!put_refusal(q, text, 1, time))
        return;
    struct repeat *r = oldest(q);
    if (r != NULL && q->repeats.count == AUDIT_REPEATS_MAX) {
        if (r->count > 0)
            (void)put_refusal(q, r->text, r->count, time);
        forget(q, r);
    }
    r = check_calloc(1, sizeof *r + strlen(text) + 1);
    memcpy(r->text, text, strlen(text) + 1);
    CHECK(avl_insert(&q->repeats, &r->by_text, text, compare_text) == NULL);
    list_init(&r->place);
    begin_minute(q, r, time);
}

void audit_queue_add(struct audit_queue *q, enum audit_class class, const char *text,
                     struct audit_time time)
{
    size_t reserve = class == AUDIT_CLASS_ADMIN ? AUDIT_QUEUE_BYTES_ADMIN : 0;
    size_t start = q->lines.length;
    if (class == AUDIT_CLASS_REFUSAL)
        add_refusal(q, text, time);
    else if (start < AUDIT_QUEUE_BYTES_MAX + reserve)
        put_line(q, text, 0, time);
    else
        drop(q, 1, time);
    if (class == AUDIT_CLASS_ADMIN)
        buffer_put(&q->admin_lines, q->lines.data + start, q->lines.length - start);
}

static void put_dropped(struct audit_queue *q, struct audit_time time)
{
    if (q->dropped > 0)
        put_line(q, "dropped", q->dropped, time);
    q->dropped = 0;
}

int64_t audit_queue_tick(struct audit_queue *q, struct audit_time time)
{
    struct repeat *r;
    while ((r = oldest(q)) != NULL && r->due_ns <= time.now_ns) {
        if (r->count > 0 && put_refusal(q, r->text, r->count, time)) {
            list_remove(&r->place);
            begin_minute(q, r, time);
        } else {
            forget(q, r);
        }
    }
    if (time.now_ns >= q->dropped_due_ns)
        put_dropped(q, time);
    return ns_min(r == NULL ? NEVER_NS : r->due_ns, q->dropped == 0 ? NEVER_NS : q->dropped_due_ns);
}

void audit_queue_finish(struct audit_queue *q, struct audit_time time)
{
    for (struct repeat *r; (r = oldest(q)) != NULL; forget(q, r)) {
        if (r->count > 0)
            put_line(q, r->text, r->count, time);
    }
    put_dropped(q, time);
}
