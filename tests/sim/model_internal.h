/* model_internal.h - between model.c and the other model_*.c. */
#ifndef TESTS_SIM_MODEL_INTERNAL_H
#define TESTS_SIM_MODEL_INTERNAL_H

#include "coord/v1/command.pb-c.h"
#include "tests/sim/model.h"

/* The revision of what the command at hand changes. */
uint64_t model_step(struct model *m);
/* The path's version of the revision at hand, to be changed; made from the one
 * before. Moves the list. */
struct model_version *model_change(struct model *m, uint32_t path);
uint32_t model_name(struct model *m, const char *path); /* finds or adds */
bool model_alive(const struct model *m, uint32_t path);

void model_event(struct model *m, uint32_t path, int kind);
/* Of the revision at hand; the oldest go when all together are more than is kept. */
void model_keep_history(struct model *m);

/* model_node.c */
enum err model_create(struct model *m, const struct model_session *s, const Coord__V1__Create *c);
enum err model_put(struct model *m, const Coord__V1__Put *c);
enum err model_delete(struct model *m, uint64_t session, const Coord__V1__Delete *c);
void model_delete_ephemerals(struct model *m, uint64_t session);
/* Creates the node and its missing ancestors. */
enum err model_make_for_lock(struct model *m, const char *path, bool transient);
/* Removes the node if it is transient, and has no lock, content or child. */
bool model_remove_spent(struct model *m, uint32_t path);
/* After each command. */
void model_sweep_transient(struct model *m);
struct model_content {
    uint64_t hash, number;
    uint32_t length;
};
struct model_content model_content_of(ProtobufCBinaryData data);
void model_set_content(struct model *m, struct model_version *v,
                       const struct model_content *content);

/* model_transaction.c */
enum err model_transaction(struct model *m, const struct model_session *s,
                           const Coord__V1__Transaction *t);
/* Undoes what the command at hand changed of nodes. */
void model_take_back(struct model *m);
void model_unwrite(struct model *m, uint64_t number);

/* model_lock.c. *ret_waits: no answer yet. */
enum err model_acquire(struct model *m, const Coord__V1__Command *command, bool *ret_waits);
enum err model_release_lock(struct model *m, uint64_t session, const Coord__V1__Release *c);
enum err model_cancel(struct model *m, uint64_t session, uint64_t acquire_seq);
/* Gives back all that a session that is over holds and waits for. `died`: not by its
 * own will. */
void model_leave_locks(struct model *m, uint64_t session, bool died);
void model_leave_lines(struct model *m, uint64_t session);
enum err model_force_unlock(struct model *m, const Coord__V1__ForceUnlock *c);
enum err model_acknowledge_revoked(struct model *m, uint64_t session,
                                   const Coord__V1__AcknowledgeRevoked *c);
void model_expire_revoked(struct model *m, const Coord__V1__ExpireRevoked *c);
void model_end_delay(struct model *m, const Coord__V1__EndLockDelay *c);
enum err model_guard(const struct model *m, const char *sequencer);
bool model_locked_by_others(const struct model *m, uint32_t path, uint64_t session,
                            uint64_t handle);
void model_forget_claims(struct model *m, uint32_t path);

/* The answer to an earlier Acquire. */
void model_tell(struct model *m, uint64_t session, uint64_t seq, enum err status,
                uint64_t generation);
void model_show_lock(struct model *m, uint32_t path);
enum err model_holder(const struct model *m, const char *sequencer, const struct model_claim **ret);

/* Puts the claim at this place of the queue, and grants what can be granted. */
void model_enqueue(struct model *m, uint32_t path, uint32_t at, const struct model_claim *claim);
void model_drop_claim(struct model_path *p, uint32_t at);
/* Who left the line may have stood before some who can be let in. */
void model_left_line(struct model *m, uint32_t path);

/* model_semaphore.c */
/* ERR_OK: it would be admitted now. ERR_LOCK_HELD: it would wait. */
enum err model_judge_permit(const struct model *m, const Coord__V1__Acquire *c);
/* Whether a claim of this path that awaits permits must still wait for one. */
bool model_has_permits_taken(const struct model *m, uint32_t path);
/* Where a new claim joins the queue. */
uint32_t model_place_in_queue(const struct model_path *p, uint32_t stop_level);
/* The waiter whose turn it is to hold the lock itself; claims_count: none. */
uint32_t model_next_in_queue(const struct model_path *p);
/* After each command. */
void model_admit(struct model *m);

/* model.c. It moves the other sessions. */
struct model_session *model_add_session(struct model *m);

/* model_past.c */
void model_begin_batch(struct model *m, const Coord__V1__Batch *batch);
void model_set_history(struct model *m, const Coord__V1__SetHistory *c);

/* model_keep.c */
enum err model_keep(struct model *m, uint64_t session, uint64_t seq, const Coord__V1__Keep *c);
enum err model_release_kept(struct model *m, const Coord__V1__ReleaseKept *c);
void model_expire_kept(struct model *m, const Coord__V1__ExpireKept *c);
void model_end_kept(struct model *m, uint64_t session, bool died);

#endif
