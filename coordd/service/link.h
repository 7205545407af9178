/* link.h - the service in a Byzantine cell (coordd/byzantine/replica/README.md).
 *
 * Every server runs it as a leader that is never deposed. Its session streams are the links, and
 * their bounds for a step hold for a block. The replica applies each command itself and calls
 * link_applied, so nothing is queued or deferred.
 *
 * What a link is sent depends on the log alone. A server may lack a link that others have: the
 * functions then send nothing, and return the same. */
#ifndef COORD_SERVICE_LINK_H
#define COORD_SERVICE_LINK_H

#include "coordd/service/service.h"

/* Set in the id of a link's stream, and in no id of the transport. */
#define LINK_STREAM (UINT64_C(1) << 63)

/* The replica, as the service sees it in place of consensus (status.h). */
struct link_host {
    struct cell_config members;
    uint32_t linked;                           /* a mask by place */
    uint32_t program_levels[CELL_MEMBERS_MAX]; /* by place; 0: no link */
    uint32_t stored_level;
    bool holds_level;
    void *context; /* borrowed */
    void (*view)(void *context, struct replica_view *ret);
    /* The result is borrowed until the next call. */
    Coord__V1__ByzantineStatus *(*status)(void *context);
    /* The timer behind an ExpireSession or EndLockDelay has run out. This is repeated every
     * 250 ms until the timer restarts or the state has dropped its subject. */
    void (*over)(void *context, const Coord__V1__Command *command);
};

/* After service_init without consensus, in the first step. Starts every timer at its full length.
 * With `refuses`, no Beat of a present session is answered OK until its next renewal: this server
 * may have said that its lease is over. */
void link_serve(struct service *sv, bool refuses);
/* After service_init. `host` is borrowed. */
void link_init(struct service *sv, const struct link_host *host);

/* ---- a block, over several steps; service_flush must not be called in between ---- */

#define LINK_WORK_UNBOUNDED (UINT64_C(1) << 60)

struct link_block {
    enum { LINKS_LISTEN, LINKS_SETTLE, LINKS_MARK, LINKS_FLUSH } stage;
    struct list todo; /* of that stage, by client_stream.dirty */
    uint64_t step;    /* what all its steps count as */
    uint64_t until;   /* it pauses when budget.work reaches this */
    bool with_progress_marks;
};

void link_begin_block(struct service *sv, struct link_block *b, bool with_progress_marks);
/* At the start of each of its steps. */
void link_resume_block(struct service *sv, struct link_block *b, uint64_t work_max);
bool link_has_time(const struct service *sv, const struct link_block *b);
/* `said` is borrowed until link_deliver returns true. */
void link_applied(struct service *sv, const struct link_block *b, uint64_t number,
                  const struct state_output *said);
/* True: the last command is delivered, and there is time for another. */
bool link_deliver(struct service *sv, const struct link_block *b);
/* Brings every watch up to date, if need be with a RESYNC, and sends all. False: it has paused. */
bool link_end_block(struct service *sv, struct link_block *b);

/* ---- within a block; `id` has LINK_STREAM ---- */

void link_open(struct service *sv, uint64_t id, const char *principal);
/* Answers the Open or Attach with an error, and ends the link. */
void link_refuse(struct service *sv, uint64_t id, enum err e, const char *why);
/* Answers it with the session, and ends that session's earlier link. */
void link_attach(struct service *sv, uint64_t id, uint64_t session, struct slice secret);
/* Ends the link because its client broke the protocol. */
void link_fail(struct service *sv, uint64_t id, const char *why);
/* Completes *command, which has its session and principal. False: the write is refused and
 * answered. `full` says why the state must not grow, or is NULL. */
bool link_write(struct service *sv, uint64_t id, const Coord__V1__SessionRequest *m,
                const Coord__V1__Request *q, const char *full, Coord__V1__Command *command);
/* A read, Watch or Unwatch. */
void link_look(struct service *sv, uint64_t id, const Coord__V1__Request *q);
/* After each message of the link: answers the watches that came back. */
void link_settle(struct service *sv, uint64_t id);

/* ---- between blocks, or while one pauses ---- */

/* False: no answer is to be sent. */
bool link_beat(struct service *sv, const char *principal, const Coord__V1__Beat *beat,
               Coord__V1__Status *ret);
/* Its timer is in its slack, or behind it. */
bool link_lease_has_run_out(const struct service *sv);
/* Some session gets no OK until its next renewal. */
bool link_refuses_a_lease(const struct service *sv);
/* Why no client is served now, or NULL. Borrowed until the next call of the service. */
const char *link_unavailable(struct service *sv);

/* These answer the request of an open REPLICA_STREAM_EXECUTE. */
void link_execute_read(struct service *sv, uint64_t stream, Coord__V1__Read *read);
void link_execute_refuse(struct service *sv, uint64_t stream, enum err e, const char *why);
void link_execute_answer(struct service *sv, uint64_t stream, const Coord__V1__Answer *answer);
void link_execute_status(struct service *sv, uint64_t stream);
/* True: the principal lacks the right to step down, and the request is answered. */
bool link_execute_denies_step_down(struct service *sv, uint64_t stream, uint32_t to);
/* The same for an Admin request. */
bool link_execute_denies_admin(struct service *sv, uint64_t stream,
                               const Coord__V1__Admin *request);

#endif
