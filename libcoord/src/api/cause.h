/* cause.h - codes for the causes that the protocol and the public API carry only in words.
 *
 * A cause is set where the failure is known, or where a server's text arrives, and travels beside
 * the message. The causes are bits, because a search of several servers can fail for several
 * causes. */
#ifndef LIBCOORD_CAUSE_H
#define LIBCOORD_CAUSE_H

enum {
    /* Why a call to one server failed. Of the public functions, only coord_client_open reports
     * these. */
    CAUSE_NO_ANSWER = 1 << 0,
    CAUSE_CERTIFICATE = 1 << 1, /* a refused certificate, or another failure of TLS */
    CAUSE_EPOCH_WAITS = 1 << 2,
    CAUSE_OUTDATED = 1 << 3,
    CAUSE_CONNECTIONS = 1 << 8, /* a quota or another limit on connections */
    /* Why the cell did not carry out a request. */
    CAUSE_UNKNOWN_REQUEST = 1 << 4,
    CAUSE_UNKNOWN_FIELD = 1 << 5,
    CAUSE_NO_PARENT = 1 << 6,
    CAUSE_SUCCESSOR = 1 << 7, /* a step-down is UNAVAILABLE, with a text that begins "to:" */
    CAUSE_GATE_HELD = 1 << 9, /* a try for a permit is UNSUPPORTED, because its gate is locked */
};

/* Returns the causes that go with this thread's coord_error_detail, or 0. It is not exported. */
unsigned detail_cause(void);

#endif
