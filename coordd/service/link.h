/* link.h - the service in a Byzantine cell (coordd/byzantine/replica/README.md).
 *
 * Every server runs it as a leader that is never deposed. Its session streams are the links. The
 * limits on a stream's output in one step apply to a whole block. The replica applies each command
 * itself and calls link_applied, so the service queues no commands.
 *
 * What a link is sent depends on the log alone. A server may lack a link that others have: the
 * functions then send nothing on it, and return the same. */
#ifndef COORD_SERVICE_LINK_H
#define COORD_SERVICE_LINK_H

#include "coordd/service/service.h"

/* This bit is set in the id of every link's stream, and never in a stream id of the transport. */
#define LINK_STREAM (UINT64_C(1) << 63)

/* The replica, as the service sees it in place of consensus (status.h). */
struct link_host {
    struct cell_config members;
    uint32_t linked; /* the connected members, as a mask by index in `members` */
    /* Each member's highest feature level, by place. It is 0 if the member is not connected, and
     * LEVEL_BOUNDS until a connected member has reported it. */
    uint32_t program_levels[CELL_MEMBERS_MAX];
    uint32_t stored_level;
    bool holds_level;
    void *context; /* borrowed */
    void (*view)(void *context, struct replica_view *ret);
    /* Returns the replica's status, which is borrowed until the next call. */
    Coord__V1__ByzantineStatus *(*status)(void *context);
    /* Reports that the timer of an ExpireSession, ExpireRevoked or EndLockDelay has run out. It is
     * called again about every LEASE_SLACK_MS, until the timer restarts or its subject is gone. */
    void (*over)(void *context, const Coord__V1__Command *command);
};

/* Starts to serve clients, with every timer at its full length. Call it within a step, after
 * link_init. With `refuses`, no Beat of an existing session is answered OK until the session
 * attaches again, because this server may have reported its lease as over. */
void link_serve(struct service *sv, bool refuses);
/* Sets the service up for a Byzantine cell. Call it after service_init. `host` is borrowed. */
void link_init(struct service *sv, const struct link_host *host);

/* ---- a block, over several steps; service_flush must not be called in between ---- */

#define LINK_WORK_UNBOUNDED (UINT64_C(1) << 60)

struct link_block {
    enum { LINKS_LISTEN, LINKS_SETTLE, LINKS_MARK, LINKS_FLUSH } stage;
    struct list todo; /* streams left in this stage, by client_stream.dirty */
    uint64_t step;    /* the value of service.steps in all steps of the block */
    uint64_t until;   /* the block pauses when budget.work reaches this value */
    bool with_progress_marks;
};

void link_begin_block(struct service *sv, struct link_block *b, bool with_progress_marks);
/* Lets the block do `work_max` more units of work. Call it at the start of each of the block's
 * steps. */
void link_resume_block(struct service *sv, struct link_block *b, uint64_t work_max);
bool link_has_time(const struct service *sv, const struct link_block *b);
/* Starts to deliver the answers and events of an applied command. `said` is borrowed until
 * link_deliver returns true. */
void link_applied(struct service *sv, const struct link_block *b, uint64_t number,
                  const struct state_output *said);
/* Continues to deliver the last command's results. Returns true if they are all delivered, and the
 * block has budget for another command. */
bool link_deliver(struct service *sv, const struct link_block *b);
/* Brings every watch up to date, with a RESYNC if necessary, and sends all output. Returns false if
 * the budget ran out first. */
bool link_end_block(struct service *sv, struct link_block *b);

/* ---- within a block, or for a direct read; `id` has LINK_STREAM ---- */

void link_open(struct service *sv, uint64_t id, const char *principal);
/* Answers the Open or Attach with an error, and ends the link. */
void link_refuse(struct service *sv, uint64_t id, enum err e, const char *why);
/* Attaches the session to the link, answers the Open or Attach, and ends the session's earlier
 * link. */
void link_attach(struct service *sv, uint64_t id, uint64_t session, struct slice secret);
/* Ends the link because its client broke the protocol. */
void link_fail(struct service *sv, uint64_t id, const char *why);
/* Validates the write in `q`, and fills in *command, which already has its session and principal.
 * Returns false if it refuses the write, and then sends the refusal if this server has the link.
 * `full` says why the state must not grow, or is NULL. */
bool link_write(struct service *sv, uint64_t id, const Coord__V1__SessionRequest *m,
                const Coord__V1__Request *q, const char *full, Coord__V1__Command *command);
/* Tells the state which feature level's rules apply to a command that a timer has caused. */
void link_stamp(const struct service *sv, Coord__V1__Command *command);
/* Serves a read, Watch or Unwatch request of the link. */
void link_look(struct service *sv, uint64_t id, const Coord__V1__Request *q);
/* Answers the link's resumed watches. Call it after each message of the link. */
void link_settle(struct service *sv, uint64_t id);

/* ---- between blocks, or while one pauses ---- */

/* Handles a KeepAlive: restarts the session's timer if that is allowed, and sets *ret to the
 * status. Returns false if no answer is to be sent. */
bool link_beat(struct service *sv, const char *principal, const Coord__V1__Beat *beat,
               Coord__V1__Status *ret);
/* True if the lease of some session has run out, even if LEASE_SLACK_MS has not passed yet. */
bool link_lease_has_run_out(const struct service *sv);
/* True if the KeepAlives of some session get no OK until it attaches again. */
bool link_refuses_a_lease(const struct service *sv);
/* Returns a constant text that says why no session is served now, or NULL. */
const char *link_unavailable(struct service *sv);

/* Answers a read. For all link_execute functions, `stream` is an open REPLICA_STREAM_EXECUTE. */
void link_execute_read(struct service *sv, uint64_t stream, Coord__V1__Read *read);
void link_execute_refuse(struct service *sv, uint64_t stream, enum err e, const char *why);
void link_execute_answer(struct service *sv, uint64_t stream, const Coord__V1__Answer *answer);
void link_execute_status(struct service *sv, uint64_t stream);
/* Audits a StepDown request. Returns true, and answers with PERMISSION, if the principal may not
 * make it. */
bool link_execute_denies_step_down(struct service *sv, uint64_t stream, uint32_t to);
/* Audits an Admin request. Returns true, and answers with PERMISSION, if the principal may not make
 * it. */
bool link_execute_denies_admin(struct service *sv, uint64_t stream,
                               const Coord__V1__Admin *request);

#endif
