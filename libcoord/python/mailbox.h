/* mailbox.h - queues between the library's callbacks and Python.
 *
 * The callbacks are C, and only post letters. So the library's threads never wait for the GIL, and
 * never run a finalizer. The thread or task that wants a result reads it itself.
 *
 * A mailbox is named by a number that is never used again, in the form of a callback's context.
 * It is ready if it has a letter, or is sealed or closed. In the child of a fork all are closed.
 * A letter owns the handles of its result, so a grant that nobody takes is released.
 *
 * generate.py gives this file to cffi. */
#ifndef LIBCOORD_PYTHON_MAILBOX_H
#define LIBCOORD_PYTHON_MAILBOX_H

#include <coord/coord.h>

struct letter {
    struct letter *next;
    coord_result result; /* owned, with all that the other fields point to */
    coord_event event;
    coord_leadership leader;
    coord_session_state state;
    uint64_t number; /* with `state`, the session's id; else the tag of an alarm */
};

struct letter *letter_new(void);
void letter_free(struct letter *letter);

/* The callbacks. Those of watches and observers post to the `items` of their mailbox. A new session
 * is posted as SAFE, and a revoked lock as an empty letter. */
void post_result(void *box, const coord_result *result);
void post_event(void *box, const coord_event *event);
void post_leader(void *box, const coord_leadership *leader);
void post_start(void *box, coord_session *session);
void post_state(void *box, coord_session *session, coord_session_state state);
void post_loss(void *box, coord_session *session, const coord_loss *loss);

/* A letter beyond `letters_max` or LETTERS_BYTES_MAX is dropped, and seals the mailbox. With 0, the
 * senders are bounded. `items` is another mailbox, or NULL. */
void *mailbox_open(size_t letters_max, void *items);
/* Later letters are dropped. */
void mailbox_seal(void *box);
void mailbox_close(void *box);
bool mailbox_is_sealed(void *box);
void *mailbox_items(void *box);

/* Takes ownership of the letter. */
void mailbox_post(void *box, struct letter *letter);
/* The oldest letter or NULL: borrowed until it is taken or the mailbox is closed, or owned. */
struct letter *mailbox_peek(void *box);
struct letter *mailbox_take(void *box);

/* Returns whether it is ready. A signal handler ends the wait; a negative `ms` does not. */
bool mailbox_wait(void *box, int64_t ms);
bool mailbox_is_awaited(void *box);
/* Posts one letter with `tag` to `bell` as soon as `box` is ready. */
void mailbox_alarm(void *box, void *bell, uint64_t tag);
void mailbox_alarm_cancel(void *box, uint64_t tag);
/* Creates a descriptor that is readable while there are letters. Returns -1 and sets errno on
 * failure. */
int mailbox_descriptor(void *box);

/* For the mailbox of a keeper. mailbox_session returns NULL after an expiry, and else a reference
 * for mailbox_session_free. A lapse is a report of jeopardy or expiry. */
void mailbox_session_set(void *box, coord_session *session);
coord_session *mailbox_session(void *box);
void mailbox_session_free(coord_session *session);
uint64_t mailbox_lapses_count(void *box);
/* Returns the session flag that mailbox_witness_start needs. */
uint64_t mailbox_witness_flag(void);
/* Starts a witness for the session, unless it has one or is NULL. */
void mailbox_witness_start(coord_session *session, bool awaits_orphans);

/* Returns for how long the observer in the oldest letter has been reading to learn who leads, or 0.
 */
int64_t mailbox_observer_behind_ms(void *box);

/* Checks a path and a value as a call would. It needs no session. */
coord_error mailbox_check_arguments(coord_client *client, const char *path, const char *value,
                                    size_t length);

/* Is higher in the child of a fork, also if Python's fork hooks did not run. */
uint64_t mailbox_forks_count(void);

#endif
