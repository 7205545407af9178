/* dissent.h - finds the members whose reports on one link contradict those of the others (rule 9
 * of README.md). It keeps checksums, so it also judges a report that comes after the verdict.
 *
 * Honest members answer the same question with the same bytes, and one of any three is honest. So
 * three equal answers are enough, and a liar is also found while an honest member is down.
 *
 * Invariant: with at most two liars, no honest member is outvoted. */
#ifndef LIBCOORD_JURY_DISSENT_H
#define LIBCOORD_JURY_DISSENT_H

#include "libcoord/src/byzantine/jury/fields.h"
#include "libcoord/src/byzantine/jury/jury.h"

enum {
    DISSENT_QUORUM = 3,
    DISSENT_WINDOW = 8, /* how many of a member's latest reports are kept for comparison */
};

/* The latest reports of one member. It begins zeroed. */
struct testimony {
    uint64_t reports_count;
    uint64_t link, slot; /* of its first report */
    struct statement {
        uint64_t number; /* the report's position from 1, or the id of the direct read; 0: none */
        uint64_t slot;   /* the slot at which a direct answer was read */
        uint64_t checksum;
    } statements[2 * DISSENT_WINDOW]; /* a ring of reports, and a ring of direct answers */
};

/* Records a report of `member`, and returns the members whose answer to the same question differs
 * from that of three `witnesses`. Both sets have bit N - 1 for member N. */
uint32_t dissent_hear(struct testimony all[JURY_MEMBERS], uint32_t member, uint32_t witnesses,
                      const struct jury_report *report, struct slice bytes);

#endif
