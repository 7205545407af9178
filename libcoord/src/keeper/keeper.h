/* keeper.h - the state of a keeper, as the files of this folder share it.
 *
 * A loan is one use of a session by a thread: a coord_keeper_borrow, or a lock of claim.c. It has a
 * reference to the session and one to the keeper. keeper.mutex is taken before session.mutex.
 *
 * Invariant: a keeper ends its last session only when no loan is left. */
#ifndef LIBCOORD_KEEPER_H
#define LIBCOORD_KEEPER_H

#include "libcoord/src/ops/ops.h"

/* The first and the largest upper bound of a random pause (keeper_next_pause_ms). */
enum { KEEPER_PAUSE_MS_MIN = 50, KEEPER_PAUSE_MS_MAX = 2000 };

struct keeper_reports {
    bool are_wanted;
    bool is_queued;                 /* further reports are dropped meanwhile */
    coord_retry_callback *callback; /* NULL stands for stderr */
    void *context;
    /* Only the callback queue uses these two fields, so they need no mutex. */
    char printed[DETAIL_BYTES];
    int64_t printed_ns;
};

struct coord_keeper {
    /* One for the application, and one for each call, session, loan, task and posted stop. */
    atomic_uint references;
    pthread_mutex_t mutex;
    pthread_cond_t changed;        /* signals a new session, a stop, a close or a callback's end */
    coord_client *client;          /* counted */
    coord_session_options options; /* the application's */
    coord_start_callback *start;
    void *context;
    coord_session *current;  /* counted; the one that the application has, or NULL */
    coord_session *next;     /* counted; open but not handed out, or NULL */
    coord_session *previous; /* counted; replaced, but its last callbacks may be pending; or NULL */
    bool closed;
    bool calls_back;   /* set from keeper_callback_begin to keeper_callback_end */
    coord_error error; /* why the application has no live session */
    char detail[DETAIL_BYTES];
    struct keeper_reports reports;

    /* loan.c */
    atomic_uint loans_count; /* changes only under the mutex */
    struct task stop;        /* holds a reference while it is posted */
    atomic_bool stop_posted, stop_wanted;
    bool stopped; /* the wanted stop has been carried out */

    /* task.c */
    struct list tasks;    /* of struct coord_task */
    uint32_t tasks_count; /* including those that still remove their node */

    /* close.c */
    coord_session *ending; /* counted; its close waits for the loans; or NULL */
    bool lingers;          /* the close no longer waits, so the last loan ends `ending` */
    bool owns_client;
    atomic_uint closers_count; /* the closes under way; the last one closes an owned client */
    coord_done_callback *close_done;
    void *close_context;
};

/* ---- keeper.c ---- */

coord_keeper *keeper_ref(coord_keeper *k);
void keeper_unref(coord_keeper *k);
/* Takes a reference and the mutex. keeper_leave gives up both. */
coord_keeper *keeper_enter(coord_keeper *k);
void keeper_leave(coord_keeper *k);
/* These two release the mutex around a callback, and let coord_keeper_close wait for it. */
void keeper_callback_begin(coord_keeper *k);
void keeper_callback_end(coord_keeper *k);
/* Checks a path as far as that is possible without the cell. */
coord_error keeper_check_path(const coord_keeper *k, const char *path);
/* Returns a random pause of at most *pause_ms, so that clients spread out, and raises *pause_ms. */
int64_t keeper_next_pause_ms(int64_t *pause_ms);

/* ---- loan.c ---- */

/* Interrupts a session. Its later calls with `obeys_stop` (claims and sleeps) are refused, even
 * after coord_session_resume. `s` may be NULL. */
void keeper_stop_session(coord_session *s);
/* Checks that the calling thread may wait for the keeper. */
coord_error keeper_check(const coord_keeper *k);
/* Returns COORD_ERR_CANCELLED after a stop or a close, and otherwise leaves the detail alone. */
coord_error keeper_refusal(coord_keeper *k);
/* Returns whether keeper_refusal would refuse, and never changes the detail. */
bool keeper_is_stopped(coord_keeper *k);
coord_error keeper_borrow(coord_keeper *k, int64_t deadline_ns, coord_session **ret_session);
/* Returns COORD_ERR_UNAVAILABLE, with the reason for the lack of a session. The mutex is held. */
coord_error keeper_no_session(coord_keeper *k);
/* Waits until the given time, or until the keeper is stopped or closed. */
void keeper_pause(coord_keeper *k, int64_t until_ns);
/* Returns how long a stopped keeper waits for an answer of the cell. */
int64_t keeper_farewell_ms(const coord_keeper *k);

/* ---- loss.c; `e` is the result of work that began at `term_began_ns` under `lock` ---- */

/* Returns whether `e` counts as a loss of the leadership. It may ask the cell. */
bool work_means_loss(const coord_lock *lock, coord_error e, bool is_stopped, int64_t term_began_ns);
/* Returns whether `e` counts as the result of a write that was cancelled on its way. */
bool work_was_interrupted(const coord_lock *lock, coord_error e, int64_t term_began_ns);

/* ---- close.c, report.c and task.c; the caller holds the mutex and a reference ---- */

/* Closes a session in the background, and ends the keeper's reference to it. `s` may be NULL. */
void keeper_close_session(coord_keeper *k, coord_session *s);
/* Continues a close that has waited for the last loan. */
void keeper_loans_ended(coord_keeper *k);
/* Queues the report of a failure that is retried. Does nothing if reports are not wanted, one is
 * queued already, or the keeper is closed. `detail` must not be coord_error_detail(). */
void keeper_report(coord_keeper *k, coord_error error, const char *detail);
/* Calls keeper_report with `path` before the detail. `detail` may be coord_error_detail(). */
void keeper_report_path(coord_keeper *k, coord_error error, const char *path, const char *detail);
/* Has all tasks set themselves up in the current session. */
void keeper_tasks_move(coord_keeper *k);
/* Ends all tasks. It may release the mutex meanwhile. */
void keeper_tasks_close(coord_keeper *k);

#endif
