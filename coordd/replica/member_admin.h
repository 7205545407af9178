/* member_admin.h - runs the decisions of member_policy.h at a replica.
 *
 * Only one new list is in progress at a time. A list with the same voters gets a reserved slot
 * after the queued batches, so it neither shifts their slots nor waits for an empty queue. A change
 * of voters follows a HandOver entry (hand_over.c).
 *
 * It needs no timer: the leader's heartbeats bring steps often enough. */
#ifndef COORD_REPLICA_MEMBER_ADMIN_H
#define COORD_REPLICA_MEMBER_ADMIN_H

#include "coordd/replica/member_policy.h"

struct engine;
struct replica;
struct paxos_event;

enum member_admin_phase {
    ADMIN_IDLE,
    ADMIN_RESERVED,     /* `edit` waits for `slot` */
    ADMIN_PROPOSED,     /* `edit` is in `slot` */
    ADMIN_HANDING_OVER, /* a change of voters waits for the HandOver entry */
    ADMIN_LAST_ENTRY,   /* that change is proposed; once chosen, the leader steps down */
};

struct member_admin {
    int64_t due_ns; /* when member_admin_tick is due */
    enum member_admin_phase phase;
    uint64_t slot;
    bool answers; /* `edit` is for the oldest waiting Admin request */
    bool warned;  /* PLAN_NO_SPARE was logged */
    int64_t leading_since_ns;
    /* The deadline for the new voters to store the HandOver entry; 0: not begun. */
    int64_t catch_up_until_ns;
    uint32_t preferred;      /* the member that should lead instead, or 0 */
    int64_t prefer_after_ns; /* no hand-over by priority before this */
    uint64_t prefer_slot;    /* that hand-over waits for this slot of service_time_disks, or 0 */
    uint64_t trial_slot;     /* the empty batch that tests the disks before a raise, or 0 */
    int64_t trial_since_ns;
    bool displaced;         /* the listed address may not reach this process */
    int64_t yield_after_ns; /* no hand-over to another moved member before this */
    struct listed_seats seats;
    struct member_edit edit;
};

/* Makes member_admin_tick due, and carries out a LevelHold request. Any member calls it when its
 * service has accepted an Admin request. */
void member_admin_asked(struct replica *r);
/* Postpones the next hand-over by priority if the leader has changed, and the old or the new one
 * has a priority. Any member calls it; either id may be 0. */
void member_admin_leader_changed(struct replica *r, uint32_t before, uint32_t now);
/* Records whether this member's listed address may fail to reach this process, which only the host
 * knows. A displaced leader hands over. */
void member_admin_set_displaced(struct engine *e, bool displaced);
void member_admin_set_seats(struct engine *e, const struct listed_seats *seats);

void member_admin_begin_leading(struct replica *r);
void member_admin_tick(struct replica *r);
/* Replaces the reserved empty batch in `proposal` by the edited member list, if its slot is next
 * and the edit is still valid. Call it before each proposal in ADMIN_RESERVED. */
void member_admin_fill_slot(struct replica *r, struct paxos_event *proposal);
/* Proposes the planned change of voters once a majority of the new voters has caught up. Call it
 * after the HandOver entry is applied. Returns true if the change is proposed, or still waits. */
bool member_admin_change_voters(struct replica *r);

#endif
