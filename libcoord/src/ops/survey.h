/* survey.h - builds a coord_status from the servers' answers (status.c). */
#ifndef LIBCOORD_OPS_SURVEY_H
#define LIBCOORD_OPS_SURVEY_H

#include "libcoord/src/ops/ops.h"

/* Ranks the servers that claim to lead, because a deposed leader may not know it yet. */
struct rank {
    uint64_t epoch, configuration, ballot;
};

struct survey {
    struct address_list asked;
    uint32_t first;       /* where the current round begins in `asked` */
    int64_t wait_ms;      /* for a round */
    coord_status *status; /* borrowed from the result */
    char why[CLIENT_SESSION_ADDRESSES_MAX][DETAIL_BYTES]; /* by address; "" if it answered */
    unsigned causes[CLIENT_SESSION_ADDRESSES_MAX];        /* the CAUSE_ bits of each `why` */
    struct {
        uint32_t id;
        uint64_t epoch;
    } answers[CLIENT_SESSION_ADDRESSES_MAX]; /* by address; zero if it did not answer */
    int64_t asked_wall_ms;                   /* when the current round began */
    bool awaited_by_leader;
    uint32_t named_leader; /* the leader named by the highest-ranked member that names one */
    struct rank named_rank, leader_rank;
};

/* Replaces c->state by a survey of the client's endpoints, and sets c->result.status. */
void survey_begin(struct call *c, int64_t deadline_ms);
coord_error survey_ask(struct call *c, call_step *next); /* one round */
/* Records the answer from asked.list[index]. */
void survey_note(struct survey *survey, uint32_t index, const Coord__V1__MemberStatus *from);
/* Completes the status. Returns COORD_ERR_UNAVAILABLE if nobody has answered. */
coord_error survey_end(struct call *c);
/* Adds a warning to the status (see coord_status). `kind` is a constant, and `remedy` may be
 * NULL. */
__attribute__((format(printf, 5, 6))) void survey_warn(coord_status *s, const char *kind,
                                                       uint32_t member, const char *remedy,
                                                       const char *format, ...);

#endif
