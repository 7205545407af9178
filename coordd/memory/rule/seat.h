/* seat.h - what a server of a memory cell does next, from the reports of all seats.
 *
 * A server asks all seats, itself included, and decides when each has answered or timed out. That
 * is one pass. The next pass begins after the decision.
 *
 *   EMPTY <-> CLAIMING -> VOTER <- LEARNER <- EMPTY
 *
 * An incarnation that has been a member never reports EMPTY again, and a voter never LEARNER. So
 * what two passes show of the same incarnations was true at one moment between them.
 *
 * Invariants (tests/memory/test_model.c; the reasons are in decision 43):
 *   S1  a cell is founded only while no server has a vote or a state, and by one server.
 *   S2  a member gives up only if its cell has lost its voters or was superseded.
 *   S3  without further faults all seats come to vote, unless a survivor waits for an operator.
 *
 * Pure. */
#ifndef COORD_MEMORY_RULE_SEAT_H
#define COORD_MEMORY_RULE_SEAT_H

#include <stdbool.h>
#include <stdint.h>

/* Each seat may need two places in the member list. More are refused as a setting. */
enum { SEATS_MAX = 7 };

/* The numbers are sent. */
enum seat_phase {
    SEAT_SILENT = 0,   /* no answer */
    SEAT_EMPTY = 1,    /* holds nothing */
    SEAT_CLAIMING = 2, /* holds nothing, and may be about to found the cell */
    SEAT_LEARNER = 3,  /* a member that has never had a vote */
    SEAT_VOTER = 4,
};

struct seat_report {
    enum seat_phase phase;
    bool differs; /* its settings name other seats than ours */
    bool leads;
    uint64_t incarnation;
    uint64_t epoch;  /* of a member */
    uint64_t backup; /* of an empty server: higher is newer, 0 is none */
};

/* Arrays and masks are by the index of a seat, in rising order of the seats' numbers. */
struct seat {
    uint32_t count, self;
    struct seat_report own;   /* what this server answers; seat_decide changes only its claim */
    uint64_t seen[SEATS_MAX]; /* the incarnations of the first of two passes, or zeros */
};

enum seat_move {
    SEAT_WAIT,      /* for the seats in `mask`; ask again after a pause */
    SEAT_ASK_AGAIN, /* at once */
    SEAT_REJOIN,    /* ask the leader in seat `leader` */
    SEAT_FOUND,     /* the claim must stay until the server is a voter, or has failed to found */
    SEAT_GIVE_UP,   /* delete the member's data, and begin with a new incarnation */
    SEAT_TAKEN,     /* another server answers at this seat's address */
};

struct seat_decision {
    enum seat_move move;
    uint32_t mask, leader;
};

struct seat_decision seat_decide(struct seat *s, const struct seat_report pass[]);

#endif
