/* beats.h - counts the members' answers to a session's Beats (rule 6 of README.md).
 *
 * Invariant: each counted stamp is that of a Beat that the session had sent before the answer. */
#ifndef LIBCOORD_JURY_BEATS_H
#define LIBCOORD_JURY_BEATS_H

#include "libcoord/src/byzantine/jury/jury.h"

enum {
    BEATS_REMEMBERED = 32, /* the answer to an older Beat is ignored */
    BEAT_STATUSES = 4,
};

/* The Beats that a session has sent, and the members' answers. It begins zeroed. */
struct beats {
    uint64_t sent[BEATS_REMEMBERED], sent_count;  /* a ring of stamps */
    uint64_t stamps[BEAT_STATUSES][JURY_MEMBERS]; /* by status and member: the highest stamp */
};

void beats_note_sent(struct beats *b, uint64_t stamp);
/* Records a member's answer to a Beat. Returns the stamp that four members have newly reached with
 * this status, or 0. */
uint64_t beats_count(struct beats *b, uint32_t member, enum err status, uint64_t stamp);
/* Drops all answers of the member. */
void beats_forget(struct beats *b, uint32_t member);

#endif
