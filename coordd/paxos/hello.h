/* hello.h - members tell each other their feature levels and their newest member list.
 *
 * A member sends a Hello when a link comes up. It sends it again when its content changes, and
 * repeats it while a peer's differs. Stored levels and list versions only rise, so each member
 * takes the highest that it hears and that its program supports. A member also reads the Hello of a
 * server outside its list: that server may have a newer list, or may learn from the answer that it
 * was removed.
 *
 * Invariants:
 *   HE1  a member that has stored a level ignores programs below it.
 *   HE2  a list of a level is proposed only after an accept quorum has stored that level, so an
 *        older program can never lead after that list.
 *   HE4  an older program gets no Prepare or Accept. It would skip the list that it cannot decode,
 *        apply later commands as unknown, and promise ballots that break RC1 (reconfigure.c).
 *   HE5  a founder that loses its link does not lower the level at which a new cell opens.
 *   HE6  a member that has started has stored at least its oldest level, or is storing it.
 *   HE7  the leader of a cell below that level proposes its list as soon as HE2 allows. So the rise
 *        needs only a majority.
 *   HE8  no leader serves below that level.
 *
 * A Hello is little-endian: level (4), stored level (4), hold (4), has state (1), wants an answer
 * (1), the list: length (4) and bytes, the Unix time in ms (8), sent_ns (8) and echo_ns (8).
 * A later program may append fields. */
#ifndef COORD_PAXOS_HELLO_H
#define COORD_PAXOS_HELLO_H

#include "coordd/paxos/membership.h"

enum {
    HELLO_REPEAT_MS = 500,
    HELLO_REPORT_MS = 4 * HELLO_REPEAT_MS,
};

/* A hold keeps the feature level from rising by itself. Its number modulo HOLD_RELEASE is the held
 * level. hello_release lifts a hold by moving to the next multiple of HOLD_RELEASE, so the number
 * only rises. */
enum { HOLD_RELEASE = 256 };

struct hello {
    uint32_t level;  /* the highest level of the sender's program; 0: none accepted on this link */
    uint32_t stored; /* the level that is durable in the sender's directory */
    uint32_t hold;   /* see HOLD_RELEASE */
    bool has_state;
    uint64_t version; /* the version of the sender's member list */
    uint64_t wall_ms; /* the sender's Unix time; 0: not sent */
    int64_t sent_ns;  /* the sender's monotonic time; 0: not sent */
    int64_t echo_ns;  /* sent_ns of the Hello that this one answers, or 0 */
};

struct hellos {
    struct hello peers[PAXOS_MEMBERS_MAX];
    int64_t since_ns[PAXOS_MEMBERS_MAX];     /* each link's last change; for self, the start */
    int64_t report_at_ns[PAXOS_MEMBERS_MAX]; /* when an ignored peer is logged as too old */
    uint32_t ignored_mask;                   /* peers that are linked, but count as down (HE1) */
    uint32_t current_mask;                   /* peers whose level is at least config.level */
    uint32_t hold;                           /* the highest hold that this member knows */
    uint64_t foreign_origin; /* the origin of the last list that was logged as foreign */
    int64_t repeat_at_ns;    /* when hello_repeat is due */
};

#endif
