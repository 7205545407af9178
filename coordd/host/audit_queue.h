/* audit_queue.h - turns audit entries into the lines that wait to be written.
 *
 * A refusal is written at once with times=1. Equal ones are counted, and written as one line each
 * minute. Every entry ends up in a line, in a `times` or in the count of a `dropped` line.
 *
 * No clock, file or mutex: the caller passes the time. */
#ifndef COORD_HOST_AUDIT_QUEUE_H
#define COORD_HOST_AUDIT_QUEUE_H

#include "coordd/contract/audit_entry.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/list.h"

enum {
    AUDIT_REPEAT_MS = 60000,
    AUDIT_REPEATS_MAX = 1024,        /* distinct refusals; beyond it the oldest is evicted */
    AUDIT_REFUSALS_PER_SECOND = 100, /* lines; further refusals are dropped */
    AUDIT_QUEUE_BYTES_MAX = 4 * 1024 * 1024, /* beyond it entries are dropped */
    AUDIT_QUEUE_BYTES_ADMIN = 1024 * 1024,   /* extra room for AUDIT_CLASS_ADMIN */
};

struct audit_time {
    int64_t now_ns, wall_ms;
};

struct audit_queue {
    struct buffer lines;       /* the writer takes it, together with admin_lines */
    struct buffer admin_lines; /* copies of the lines of AUDIT_CLASS_ADMIN */
    struct avl repeats;        /* recent refusals, by text */
    struct list due;           /* the same refusals, by deadline */
    int64_t second_ends_ns;
    uint32_t second_lines;
    uint64_t dropped;
    int64_t dropped_due_ns;
};

void audit_queue_init(struct audit_queue *q);
/* Queues an entry, or only counts it if it repeats a refusal or exceeds a limit. `text` is the line
 * without its time and newline. */
void audit_queue_add(struct audit_queue *q, enum audit_class class, const char *text,
                     struct audit_time time);
/* Queues lines for the repeat and drop counts that are due. Returns the next deadline, or
 * NEVER_NS. */
int64_t audit_queue_tick(struct audit_queue *q, struct audit_time time);
/* Queues lines for all pending counts, and frees everything except the lines. */
void audit_queue_finish(struct audit_queue *q, struct audit_time time);

#endif
