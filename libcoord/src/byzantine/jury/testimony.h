/* testimony.h - what three members of a Byzantine cell say alike in their status.
 *
 * One of any three members is honest. Pure. */
#ifndef LIBCOORD_JURY_TESTIMONY_H
#define LIBCOORD_JURY_TESTIMONY_H

#include "coord/v1/coord.pb-c.h"
#include "libcoord/src/byzantine/jury/jury.h"

enum { TESTIMONY_QUORUM = 3 };

/* Begins zeroed. All results are borrowed from the answers. */
struct testimony {
    const Coord__V1__MemberStatus *of[JURY_MEMBERS]; /* borrowed; NULL: no answer */
};

/* `member` is from the certificate, and its first status counts. Accepts a NULL answer. Returns
 * whether the answer is a status of a member. */
bool testimony_add(struct testimony *t, uint32_t member, const Coord__V1__Answer *answer);
uint32_t testimony_count(const struct testimony *t);

bool testimony_same_cell(const Coord__V1__MemberStatus *a, const Coord__V1__MemberStatus *b);
/* A status whose cell id, name and epoch three share; or NULL. Its other fields may be lies. */
const Coord__V1__MemberStatus *testimony_cell(const struct testimony *t);
/* NULL, 0 or false unless three agree. */
const char *testimony_address(const struct testimony *t, uint32_t member);
uint32_t testimony_leader(const struct testimony *t);
bool testimony_convicts(const struct testimony *t, uint32_t member);

/* Why a member that answers takes no part in the cell. It may be its own word. */
enum testimony_absence {
    TESTIMONY_PRESENT, /* or it has not answered */
    TESTIMONY_OTHER_CELL,
    TESTIMONY_OTHER_START, /* the same term, from other keys or another backup */
    TESTIMONY_NO_STATE,
    TESTIMONY_CUT_OFF, /* three have no link to it */
};
enum testimony_absence testimony_absence(const struct testimony *t, uint32_t member);

/* The third-highest value, which an honest member has reached; 0 with fewer than three answers. */
typedef uint64_t testimony_figure(const Coord__V1__MemberStatus *m);
uint64_t testimony_reached(const struct testimony *t, testimony_figure *figure);

#endif
