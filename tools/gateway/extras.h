/* extras.h - the sessions that the gateway keeps only for speed, and that it gives back when
 * sessions are scarce. These are the spare sessions of released claims, and the session for writes.
 *
 * Invariant: an extra session lasts only while half of the principal's quota is free.
 *
 * Other processes may share that quota, and they cannot take a session from the gateway. */
#ifndef GATEWAY_EXTRAS_H
#define GATEWAY_EXTRAS_H

#include "tools/gateway/gateway.h"

struct extra {
    struct list link;
    /* Starts to close the session. The owner calls extra_remove when that has ended. */
    void (*close)(struct extra *e);
    bool is_lasting;         /* false: the owner closes it within milliseconds anyway */
    uint64_t closing_number; /* orders the sessions that are closing; 0 while it is open */
};

/* Returns whether the quota has room for one more lasting session. */
bool extras_have_room(void);
/* Returns the number of lasting sessions that are not closing. */
size_t extras_lasting_count(void);
/* Registers a session. A lasting one needs extras_have_room. */
void extra_add(struct extra *e, void (*close)(struct extra *e), bool is_lasting);
/* Calls the owner's `close`, unless the session is already closing. */
void extra_close(struct extra *e);
/* Unregisters a session that has been closed, or that a claim uses again. */
void extra_remove(struct extra *e);
/* Starts to close all extra sessions, and allows no lasting one for some seconds. */
void extras_give_back(void);
/* Returns whether no extra session is open or closing. */
bool extras_are_closed(void);
/* Reads the principal's name and quota again. Call it when the main session is new. */
void extras_restart(void);

/* The state of a request that is tried again once the extra sessions have made room for it. */
struct retry {
    struct list link;
    struct wakeup wakeup;
    void (*run)(struct retry *r);
    uint64_t closing_number; /* it waits for the sessions up to this number */
    unsigned count;
};

/* Handles a refusal by a quota, of a request that arrived at `arrival_ms`. Gives all extra sessions
 * back. If one of them may have caused the refusal, it returns true, and calls `run` when they are
 * closed, or at the latest `patience_ms` after the arrival. `r` is zeroed before its first use. */
bool extras_make_room(struct retry *r, void (*run)(struct retry *r), int64_t arrival_ms,
                      int64_t patience_ms);

#endif
