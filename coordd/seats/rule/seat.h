/* seat.h - what a server with a seat does next, from the reports of all seats.
 *
 * A server asks all seats, itself included, and decides when each has answered or timed out. That
 * is one pass. The next pass begins after the decision.
 *
 *   EMPTY <-> CLAIMING -> VOTER <- LEARNER <- EMPTY
 *
 * An incarnation that has been a member never reports EMPTY again, and a voter never LEARNER
 * unless it is demoted. So, apart from a demotion, what two passes show of the same incarnations
 * was true at one moment between them.
 *
 * Invariants (tests/unit/seats/test_model.c; the reasons are in decisions 43 and 65):
 *   ST1  a cell is founded only while no server has a vote or a state, and by one server.
 *   ST2  a member gives up only if its cell has lost its voters or was superseded (epoch.h).
 *   ST3  without further faults all seats come to vote, unless a survivor waits for an operator.
 *   ST4  the founder's clock is set, and agrees with those of a majority.
 *   ST5  the founder has the newest backup, and the setting `founding` or an order allows it.
 *   ST6  no member's directory on disk is deleted.
 *   ST7  added seats get votes only when they have the state and make the count of voters odd.
 *   ST8  no cell is founded from a backup that hides much more data of another history.
 *
 * Pure. */
#ifndef COORD_SEATS_RULE_SEAT_H
#define COORD_SEATS_RULE_SEAT_H

#include <stdbool.h>
#include <stdint.h>

/* The most seats, since each may need two places in the member list. A setting with more is
 * refused. */
enum { SEATS_MAX = 7 };

enum {
    /* A founder's clock must be this close to those of a majority. Two such founders differ by at
     * most the default wait. */
    SEAT_SKEW_MS_MAX = 30 * 1000,
    SEAT_SKEW_MS_GOOD = 3000, /* a founder whose clock is this close is preferred */
};

/* What seats may do when all are empty. */
enum seat_founding { FOUNDING_EMPTY, FOUNDING_BACKUP, FOUNDING_NEVER };

/* What `coordctl found` has asked of a seat. It overrides `founding` on all. The numbers are sent
 * to other servers. */
enum seat_order { ORDER_NONE, ORDER_FOUND_WITHOUT_WAIT, ORDER_FOUND };

/* The position of a backup. Revisions rise across epochs. The slot breaks ties, because some writes
 * take a slot of the log but no revision. */
struct seat_backup {
    uint64_t rank; /* the revision plus 1; 0: none; SEAT_BACKUP_UNREAD */
    uint64_t slot;
};
/* The rank of backups that have not been read yet. They are read only when all seats are empty. */
#define SEAT_BACKUP_UNREAD UINT64_MAX

bool seat_backup_is_newer(struct seat_backup a, struct seat_backup b);

/* What an empty server's backups contain. A cell that was founded empty by mistake writes newer
 * backups than those of the real data. The sizes are those of state_lasting_count. */
struct seat_contents {
    uint64_t size, begun;                    /* of its newest backup; see state_begun_revision */
    uint64_t fullest_size, fullest_revision; /* of the fullest one of its last few epochs */
};

/* The phase of a seat. The numbers are sent to other servers. */
enum seat_phase {
    SEAT_SILENT = 0,   /* no usable answer */
    SEAT_EMPTY = 1,    /* holds nothing */
    SEAT_CLAIMING = 2, /* holds nothing, and may be about to found the cell */
    SEAT_LEARNER = 3,  /* a member without a vote */
    SEAT_VOTER = 4,
};

struct seat_report {
    enum seat_phase phase;
    bool differs; /* its `members`, `name`, `founding` or `memory` differ from ours */
    bool leads;
    enum seat_order order;
    uint64_t incarnation;
    uint64_t epoch;            /* a member's epoch */
    struct seat_backup backup; /* an empty server's newest backup */
    struct seat_contents contents;
    bool clock_unset;
    int64_t clock_ahead_ms; /* its clock minus the asker's */
};

/* Arrays and masks are by the index of a seat, in rising order of the seats' numbers. */
struct seat {
    uint32_t count, self;
    enum seat_founding founding;
    bool on_disk;
    struct seat_report own;   /* what this server answers; seat_decide changes only `phase` */
    uint64_t seen[SEATS_MAX]; /* the incarnations of the first of two passes, or zeros */
};

enum seat_move {
    SEAT_WAIT,      /* for the seats in `mask`; ask again after a pause */
    SEAT_ASK_AGAIN, /* at once */
    SEAT_REJOIN,    /* ask the leader in seat `leader` */
    SEAT_FOUND,     /* the claim must stay until the server is a voter, or has failed to found */
    SEAT_GIVE_UP,   /* delete the member's data, and begin with a new incarnation */
    SEAT_RETIRE,    /* like SEAT_GIVE_UP, but on disk: exit, and keep the data */
    SEAT_READ_BACKUPS,
    SEAT_WAIT_FOR_CLOCKS,   /* of the seats in `mask` */
    SEAT_WAIT_FOR_OPERATOR, /* the setting `founding` forbids a founding */
    SEAT_WAIT_FOR_CHOICE,   /* between the backups of the seats `newest` and `fullest` */
    SEAT_TAKEN,             /* another server answers at this seat's address */
};

struct seat_decision {
    enum seat_move move;
    uint32_t mask, leader, newest, fullest;
};

/* Returns the most careful order that any seat reports. */
enum seat_order seat_order_of(const struct seat *s, const struct seat_report pass[]);
struct seat_decision seat_decide(struct seat *s, const struct seat_report pass[]);

#endif
