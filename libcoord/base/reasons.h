/* reasons.h - the numbers that tell refusals of one status apart, so that nobody has to read their
 * texts. They are coord.v1.Answer.Reason, which says what each means. They are stored and sent. */
#ifndef COORD_BASE_REASONS_H
#define COORD_BASE_REASONS_H

enum reason {
    REASON_UNSAID = 0,
    REASON_OTHER = 1,
    /* Of a request. */
    REASON_UNKNOWN_REQUEST = 2,
    REASON_SESSION_KILLED = 3,
    REASON_NO_PARENT = 4,
    REASON_GATE_HELD = 5,
    REASON_PERMIT_HELD = 6,
    REASON_TOO_MANY_CHILDREN = 7,
    REASON_NO_SUCCESSOR = 8,
    /* Of a call. */
    REASON_TOO_MANY_CONNECTIONS = 9,
    REASON_EPOCH_WAITS = 10,
    REASON_OUTDATED = 11,
    REASON_OTHER_CELL = 12,
    REASON_UNKNOWN_CELL = 13,
    REASON_CELL_DOWN = 14,
    REASON_SEAT_EMPTY = 15,
    REASON_ALL_SEATS_EMPTY = 16,
    REASON_NOT_ADMITTED = 17,
    REASON_ADMISSIONS_UNUSABLE = 18,
};

/* The trailers of a call that ends with a gRPC status. */
#define TRAILER_REASON "coord-reason"   /* decimal */
#define TRAILER_CELLS  "coord-cells"    /* with REASON_UNKNOWN_CELL: names, as in "a, b" */
enum { TRAILER_CELLS_BYTES_MAX = 255 }; /* a longer list is cut */

#endif
