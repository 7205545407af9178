/* cause.h - codes for the causes that the public API carries only in words.
 *
 * A cause is set where the failure is known, or where a server's number (reasons.h) arrives, and
 * travels beside the message. The causes are bits, because a search of several servers can fail for
 * several causes. A server of 0.13.0 sends no number, so a missing bit proves nothing. */
#ifndef LIBCOORD_CAUSE_H
#define LIBCOORD_CAUSE_H

enum {
    /* Why a call to one server failed. Of the public functions, only those that open a client or
     * a session report these. */
    CAUSE_NO_ANSWER = 1 << 0,
    CAUSE_HUNG_UP = 1 << 1,     /* the server closed the connection, or reset the call */
    CAUSE_CERTIFICATE = 1 << 2, /* a refused certificate, or another failure of TLS */
    CAUSE_NOT_ADMITTED = 1 << 3,
    CAUSE_ADMISSIONS_UNUSABLE = 1 << 4,
    CAUSE_EPOCH_WAITS = 1 << 5,
    CAUSE_OUTDATED = 1 << 6,
    CAUSE_CONNECTIONS = 1 << 7,   /* a quota or another limit on connections */
    CAUSE_WRONG_CELL = 1 << 8,    /* the address leads to another cell or member */
    CAUSE_OTHER_CELL = 1 << 9,    /* ... and certainly to a cell with another id */
    CAUSE_UNKNOWN_CELL = 1 << 10, /* ... and the server has no cell of that name */
    CAUSE_SEAT_EMPTY = 1 << 11,
    CAUSE_ALL_SEATS_EMPTY = 1 << 12,
    /* Why the cell did not carry out a request. */
    CAUSE_UNSAID = 1 << 13, /* the refusal has no number */
    CAUSE_UNKNOWN_REQUEST = 1 << 14,
    CAUSE_KILLED = 1 << 15,
    CAUSE_NO_PARENT = 1 << 16,
    CAUSE_SUCCESSOR = 1 << 17, /* a step-down is UNAVAILABLE */
    CAUSE_GATE_HELD = 1 << 18, /* a try for a permit is UNSUPPORTED, because its gate is locked */
    CAUSE_PERMIT_HELD = 1 << 19,
    CAUSE_TOO_MANY_CHILDREN = 1 << 20,
};

/* Returns the causes that go with this thread's coord_error_detail, or 0. At the start of a call's
 * callback, they are those of its result. It is not exported. */
unsigned detail_cause(void);

#endif
