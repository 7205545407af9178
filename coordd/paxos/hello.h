/* hello.h - members tell each other their feature levels and their newest member list.
 *
 * A Hello is the first message on every link. It is sent again when its content changes, and
 * repeated while a peer's differs. Levels and list versions only rise, so each member takes the
 * highest that it hears. A server outside the list is heard too: either its list is newer, or it
 * learns from ours that it was removed.
 *
 * Invariants:
 *   HE1  a member that has stored a level ignores programs below it.
 *   HE2  a list of a level is proposed only after an accept quorum has stored that level, so an
 *        older program can never lead behind it.
 *   HE3  an older program gets no Prepare or Accept of a configuration above 0. It would promise
 *        the ballot, and break RC1 (reconfigure.c) after its upgrade.
 *   HE4  from LEVEL_ACCESS on it gets none at all. A program of level 2 would skip the list that
 *        it cannot decode, and apply the commands behind it as unknown.
 *   HE5  a founder that loses its link does not lower the level at which a new cell opens.
 *
 * Encoded little-endian: level (4), stored level (4), hold (4), has state (1), wants an answer (1),
 * the list: length (4) and bytes, from level 3 on the Unix time in ms (8), and from release 0.6.0
 * on sent_ns (8) and echo_ns (8). A later program may append fields. */
#ifndef COORD_PAXOS_HELLO_H
#define COORD_PAXOS_HELLO_H

#include "coordd/paxos/membership.h"

enum {
    HELLO_REPEAT_MS = 500,
    HELLO_REPORT_MS = 4 * HELLO_REPEAT_MS,
};

/* A hold is the held level plus HOLD_RELEASE for each release so far, so it only rises too.
 * Programs below LEVEL_ACCESS know no releases. */
enum { HOLD_RELEASE = 256 };

struct hello {
    uint32_t level;  /* of the program; 0: no Hello on this link */
    uint32_t stored; /* the level that is durable in its directory */
    uint32_t hold;   /* see HOLD_RELEASE */
    bool has_state;
    uint64_t version; /* of its list */
    uint64_t wall_ms; /* 0: not told */
    int64_t sent_ns;  /* by its sender's clock; 0: not told */
    int64_t echo_ns;  /* sent_ns of the Hello that it answers, or 0 */
};

struct hellos {
    struct hello peers[PAXOS_MEMBERS_MAX];
    int64_t since_ns[PAXOS_MEMBERS_MAX];     /* when each link came up; for self, the start */
    int64_t report_at_ns[PAXOS_MEMBERS_MAX]; /* when an ignored peer is logged as too old */
    uint32_t ignored_mask;                   /* linked, but treated as down (HE1) */
    uint32_t current_mask;                   /* their programs are at least as new as this one */
    uint32_t hold;
    uint64_t foreign_origin; /* of the last PAXOS_NOTE_FOREIGN_LIST */
    int64_t repeat_at_ns;
};

#endif
