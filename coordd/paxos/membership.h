/* membership.h - who the members are, and by which data directory each is known.
 *
 * Every message names its sender's incarnation, a random number drawn when its
 * directory was initialised. ENTRY_FOUND binds each member id to one of them;
 * from then on whatever comes from another directory under that id is dropped,
 * so that a replica which lost its disk cannot vote as if it had not. Until
 * ENTRY_OPEN, proposed once every member holds ENTRY_FOUND durably, no client is
 * answered: otherwise a majority that lost its disks before hearing of the
 * binding could found the cell anew.
 *
 * Afterwards ENTRY_MEMBERS replaces the list (reconfigure.c). A member can hear of a list before
 * it applies it, so it has two: links and places follow the newest, quorums the applied one. */
#ifndef COORD_PAXOS_MEMBERSHIP_H
#define COORD_PAXOS_MEMBERSHIP_H

#include "coordd/contract/cell_config.h"
#include "coordd/paxos/quorum.h"
#include "libcoord/base/bytes.h"

enum { PAXOS_MEMBERS_MAX = CELL_MEMBERS_MAX };

/* Why a member with another incarnation than the bound one halts. */
#define MEMBERSHIP_OTHER_DIRECTORY                                                              \
    "the cell knows this member by another data directory: check --dir and the mount; if that " \
    "directory is lost, run `coordctl member replace`"

struct membership {
    /* Derived from the lists by membership_derive. */
    struct quorums quorums;            /* of `applied`; no voters if one of them has left `list` */
    uint32_t servers;                  /* mask of `list` without the invited */
    uint32_t places;                   /* no server has this place or a later one */
    uint32_t ids[PAXOS_MEMBERS_MAX];   /* of the servers; 0 elsewhere */
    uint64_t bound[PAXOS_MEMBERS_MAX]; /* their incarnations; 0 before ENTRY_FOUND */

    uint64_t heard[PAXOS_MEMBERS_MAX]; /* incarnation last heard of, 0: none */
    uint32_t self;                     /* place */
    uint64_t founded_slot;             /* of ENTRY_FOUND, 0: not applied yet */
    bool open;                         /* ENTRY_OPEN is applied */
    struct cell_config list;           /* the newest known to be chosen */
    struct cell_config applied;        /* in force at the applied slot */
    struct cell_config founders; /* as `coordd init` was told; empty at a member that joined */
    struct quorums founding;     /* of configuration 0; later ones use majorities */
};

void membership_derive(struct membership *m);
/* Replaces `list`. Founders keep the addresses from `coordd init` until they are moved. */
void membership_set_list(struct membership *m, const struct cell_config *list);
struct quorums membership_quorums(const struct membership *m, const struct cell_config *list);

static inline bool membership_votes(const struct membership *m, uint32_t place)
{
    return (m->quorums.voters >> place & 1) != 0;
}

/* Place of a server, or -1. */
int membership_index(const struct membership *m, uint32_t id);
uint32_t membership_others(const struct membership *m); /* mask of the servers without self */
uint32_t membership_other_voters(const struct membership *m);
/* A message came from member `index`. False: from a directory that is not bound. */
bool membership_hear(struct membership *m, uint32_t index, uint64_t incarnation);
/* True if every member has been heard of, and none is bound yet. */
bool membership_can_found(const struct membership *m);
/* The value of ENTRY_FOUND: count, then (id, incarnation) in the order of the
 * configuration, then both quorums; fixed-width little-endian. */
struct blob *membership_encode(const struct membership *m);
/* What the applied entries say, for a checkpoint. */
void membership_save(const struct membership *m, struct buffer *bytes);
/* The same for an open cell with this list. */
void membership_save_list(const struct cell_config *list, struct buffer *bytes);
/* The list in saved bytes. False if they are damaged or of level 1. */
bool membership_saved_list(struct slice bytes, struct cell_config *ret);
/* The first unused member id by saved bytes of any level; 0 if they are damaged. */
uint32_t membership_saved_next_id(struct slice bytes);
/* NULL, or a constant that says why it does not fit. */
const char *membership_load(struct membership *m, struct slice bytes);
/* Apply ENTRY_FOUND. NULL, or a constant that says why this replica cannot be
 * part of the cell that it founds. */
const char *membership_found(struct membership *m, uint64_t slot, struct slice value);

#endif
