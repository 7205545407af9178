/* agreed_status.h - what three members of a Byzantine cell say alike in their status.
 *
 * One of any three members is honest. Pure. */
#ifndef LIBCOORD_JURY_AGREED_STATUS_H
#define LIBCOORD_JURY_AGREED_STATUS_H

#include "coord/v1/coord.pb-c.h"
#include "libcoord/src/byzantine/jury/jury.h"

enum { AGREED_QUORUM = 3 };

/* The members' statuses. The struct begins zeroed. The functions below return pointers into the
 * answers. */
struct agreed_status {
    const Coord__V1__MemberStatus *of[JURY_MEMBERS]; /* borrowed; NULL: no answer */
};

/* Adds an answer, which may be NULL, and returns whether it is a member's status. `member` comes
 * from the certificate. Only a member's first status is kept. */
bool agreed_status_add(struct agreed_status *t, uint32_t member, const Coord__V1__Answer *answer);
uint32_t agreed_status_count(const struct agreed_status *t);

bool agreed_same_cell(const Coord__V1__MemberStatus *a, const Coord__V1__MemberStatus *b);
/* Returns a status whose cell id, name and epoch three members share, or NULL. Its other fields may
 * be lies. */
const Coord__V1__MemberStatus *agreed_cell(const struct agreed_status *t);
/* These return NULL, 0 or false unless three members agree. */
const char *agreed_address(const struct agreed_status *t, uint32_t member);
uint32_t agreed_leader(const struct agreed_status *t);
bool agreed_liar(const struct agreed_status *t, uint32_t member);

/* The reason why a member that answers takes no part in the cell. It may rest on that member's
 * answer alone. */
enum agreed_absence {
    ABSENCE_NONE, /* the answers show no such reason */
    ABSENCE_OTHER_CELL,
    ABSENCE_OTHER_START, /* it began its first key set from other keys or another backup */
    ABSENCE_NO_STATE,
    ABSENCE_CUT_OFF, /* three members have no link to it */
};
enum agreed_absence agreed_absence(const struct agreed_status *t, uint32_t member);

/* agreed_floor returns the third-highest value of a figure, which at least one honest member has
 * reached. It returns 0 with fewer than three answers. */
typedef uint64_t agreed_number(const Coord__V1__MemberStatus *m);
uint64_t agreed_floor(const struct agreed_status *t, agreed_number *figure);

#endif
