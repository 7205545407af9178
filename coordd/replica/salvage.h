/* salvage.h - what a new epoch keeps of one member's checkpoint and log.
 *
 * Entries that are not known to be chosen are applied too, because they may have been acknowledged.
 * Only those that cannot have been chosen are discarded: entries after a barrier of a higher
 * ballot, and entries of an earlier configuration after a change of voters. Pure.
 *
 * Survivors of one epoch are ranked by `term`, then `kept_slot`. A log with a leader's barrier has
 * all writes that earlier leaders acknowledged, and that leader's own writes follow the barrier
 * without a gap. The ballots of the rows prove nothing: a member that catches up stores old entries
 * in a new ballot. A barrier after `kept_slot` does not count, because a later leader may have
 * chosen older writes in its place.
 *
 * Invariant: a new epoch begins at LEVEL_OLDEST or above. */
#ifndef COORD_REPLICA_SALVAGE_H
#define COORD_REPLICA_SALVAGE_H

#include "coordd/contract/cell_config.h"
#include "coordd/contract/entry.h"
#include "coordd/state/state.h"

struct salvage {
    struct state *state;     /* owned */
    struct cell_config list; /* in force at `slot`; version 0: the founders */
    uint64_t slot;           /* the last slot that was applied or discarded */
    uint64_t kept_slot;      /* the last applied slot, except barriers and no-ops after `chosen` */
    uint64_t term;           /* `barrier` at kept_slot */
    uint64_t chosen;         /* entries up to this slot are known to be chosen */
    uint64_t barrier;        /* the highest ballot that an applied barrier names */
    uint32_t next_id;        /* the id that salvage_list gives to its member */
    uint32_t stored_level;   /* the lowest feature level that the new epoch may have */
    uint64_t highest_ballot; /* the highest ballot of any log entry */
    /* The applied and the discarded batches after `chosen`. */
    uint64_t unconfirmed_count, discarded_count;
    struct state_output output;
};

/* Initializes `s` from a checkpoint, and takes ownership of `state`; `about` is empty for a new
 * state. Returns NULL, or why the checkpoint is unusable. Call salvage_release in both cases. */
const char *salvage_init(struct salvage *s, struct state *state, struct slice about);
void salvage_release(struct salvage *s);

/* Notes the chosen slot, feature level and next id of the member's record, in the first pass. */
void salvage_scan_record(struct salvage *s, const struct member_record *record);
/* Notes the chosen slot, ballot and next id of a log entry. The first pass calls it for every
 * entry. */
void salvage_scan(struct salvage *s, const struct log_entry *entry);
/* Applies a log entry, or discards it if it cannot have been chosen. The second pass calls it for
 * the entries after the checkpoint, in order. */
void salvage_apply(struct salvage *s, const struct log_entry *entry);

/* Builds the member list of the new epoch, in force at the next slot. Its only member votes and has
 * the id s->next_id. Returns false if ids or configuration numbers are exhausted. */
bool salvage_list(const struct salvage *s, uint64_t epoch, uint64_t incarnation,
                  const char *address, struct cell_config *ret);
/* Returns the encoded metadata for a checkpoint of the salvaged state and `list`. */
struct blob *salvage_about(const struct salvage *s, const struct cell_config *list);

#endif
