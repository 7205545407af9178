/* folders.h - the copies of folders that waiting requests for children share.
 *
 * A copy is read once, and then follows the events of one watch. Before it answers a request, a
 * small read of the folder's stat confirms it: that read is linearizable, and its answer follows
 * all earlier events. */
#ifndef GATEWAY_FOLDERS_H
#define GATEWAY_FOLDERS_H

#include "tools/gateway/gateway.h"

/* What the readers have derived from the children of one revision. The first that needs a field
 * fills it. */
struct folder_answer {
    bool has_tag;
    uint64_t tag;
    struct shared_json *json; /* owned, or NULL */
};

/* One request's share of a copy. */
struct folder_reader {
    /* Gets a result like that of coord_children_get_async, after folders_ask and after each change.
     * `built` belongs to the children of a successful result. It may call folders_leave for this
     * reader. */
    void (*answer)(struct folder_reader *reader, const coord_result *r,
                   struct folder_answer *built);

    struct shared_folder *folder; /* borrowed until folders_leave; NULL if it has not joined */
    struct list link;             /* in the folder's `asking` or `resting` */
    uint64_t asked;               /* the number of its last question; 0 while it rests */
    int64_t due_ms;               /* when it fails, unless a call of the folder succeeds first */
};

void folders_join(struct folder_reader *reader, const char *path);
/* Has `answer` called after a read that begins later than this call, or with a failure. It is never
 * called inside this function. */
void folders_ask(struct folder_reader *reader);
/* Does nothing if the reader has not joined. */
void folders_leave(struct folder_reader *reader);
/* Returns how many copies were dropped so far while they were idle. */
uint64_t folders_evictions_count(void);
/* Drops the copies that have no reader, after a quota has refused a watch. `count_before` is the
 * count of evictions when that watch was asked for. Returns whether it is worth asking again,
 * because an idle copy has given up its watch since then. */
bool folders_evict_idle(uint64_t count_before);
/* Drops all copies. Their readers leave, and get no answer. */
void folders_drop_all(void);

#endif
