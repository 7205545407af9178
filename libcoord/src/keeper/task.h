/* task.h - the tasks of a keeper: a followed node, an observed election, or a registration.
 *
 * In each session a task opens a watch or an observer. A task with a watch then reads or writes its
 * node, which is called an update, and does so again when an event calls for it. A failed call is
 * repeated after a pause. Nothing else sets a timer, so an idle task never wakes.
 *
 * keeper.mutex guards the fields that change. The functions of a kind need it, and so do those here
 * except keeper_task_start.
 *
 * Invariant: a task has at most one `step` in flight, and keeps its session until that ends. */
#ifndef LIBCOORD_KEEPER_TASK_H
#define LIBCOORD_KEEPER_TASK_H

#include "libcoord/src/keeper/keeper.h"

enum { KEEPER_TASKS_MAX = 1024 }; /* per keeper; one more is COORD_ERR_QUOTA */

/* Starts the work of `c`, which has begun in the task's session. For the steps of a task_kind,
 * c->path is the task's path. */
typedef coord_error task_begin(struct call *c, coord_task *t);
/* Takes the result of that call. Returns COORD_OK, or an error if the call must be repeated. */
typedef coord_error task_take(coord_task *t, const coord_result *result);

struct task_step {
    task_begin *begin;
    task_take *take; /* if NULL, the result's error is used */
};

struct task_kind {
    struct task_step open;   /* yields a watch or an observer */
    struct task_step update; /* reads or writes the node; `begin` is NULL if there is no need */
    struct task_step remove; /* deletes the node of `instance` when the task or keeper closes */
};

struct coord_task {
    uint32_t references;  /* one for a returned handle, one until it ends, one for a callback */
    coord_keeper *keeper; /* counted */
    struct list place;    /* in keeper->tasks, until it ends or the keeper closes */
    const struct task_kind *kind;
    char *path; /* owned; as the application gave it */
    bool is_closed;
    bool calls_back;   /* the application's callback runs */
    coord_error error; /* why the task is not up to date */
    char detail[DETAIL_BYTES];

    const struct task_step *step; /* in flight, or NULL */
    int64_t pause_ms;             /* the upper bound of the next random pause */

    /* These fields are reset for each session. */
    coord_session *session;    /* counted; NULL if the task has no session */
    coord_watch *watch;        /* owned, or NULL */
    coord_observer *observer;  /* owned, or NULL */
    bool is_due;               /* it needs an update, whatever the two revisions say */
    uint64_t revision;         /* of the last update, or of a follower's last view */
    uint64_t changed_revision; /* of the last event that keeper_task_changed accepted */
    int64_t behind_since_ns;   /* when it began to wait for an update, or 0 */
    uint64_t instance;         /* of the ephemeral node that it wrote last, or 0 */

    /* These fields are used by the task's kind. */
    coord_view_callback *on_view;
    coord_leader_callback *on_leader;
    void *context;
    char *bytes; /* owned: the value to register, or the sequencer that was reported last */
    size_t length;
    bool is_denied; /* the last report was that the election is hidden */
    bool has_moved; /* the next news of the election is the first from a new session */
};

/* Checks the arguments, and starts a task with the kind and the kind's fields of `from`. It copies
 * `value`. The mutex is not held. */
coord_error keeper_task_start(coord_keeper *k, const char *path, const coord_task *from,
                              struct slice value, coord_task **ret_task);
/* Opens a watch of the task's path for `c`, from now on. */
coord_error keeper_task_watch(struct call *c, coord_task *t, uint32_t what,
                              coord_watch_callback *callback);
/* Asks for an update, unless the last one covers the event. The task may be freed afterwards. */
void keeper_task_changed(coord_task *t, const coord_event *event);
/* Asks for an update in any case. The task may be freed afterwards. */
void keeper_task_update(coord_task *t);
/* Records that the task waits for the cell from now on, unless it waits already. */
void keeper_task_fall_behind(coord_task *t);
/* Sets the task's error, and records that the task no longer waits for the cell. */
void keeper_task_set_error(coord_task *t, coord_error error, const char *detail);
/* These two surround a call of on_view or on_leader, and release the mutex for it. The first
 * returns false if no callback may run. The task may be freed after the second, unless it is called
 * from a task_take. */
bool keeper_task_callback_begin(coord_task *t);
void keeper_task_callback_end(coord_task *t);

#endif
