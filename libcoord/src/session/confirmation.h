/* confirmation.h - lets the reads of one command share one round to a quorum.
 *
 * A span is the requests of one command. Once a quorum has confirmed a leader after the span began,
 * that leader has every write that was acknowledged before. So the span's later requests name its
 * term, and it answers them without a round. They also name the highest revision that was seen,
 * because another leader may have answered in between.
 *
 * Invariant CF2: no answer shows a state from before the start of its span, or an older revision
 * than the span had seen when it asked.
 *
 * Pure, so the simulator runs it. Design: docs/internals/protocol.md. */
#ifndef LIBCOORD_SESSION_CONFIRMATION_H
#define LIBCOORD_SESSION_CONFIRMATION_H

#include <stdbool.h>
#include <stdint.h>

#include "coord/v1/coord.pb-c.h"

/* What a client knows of one cell; it begins as zeros. Spans have distinct numbers above 0. Only
 * the one that asked last has a term, so spans that alternate take more rounds. */
struct confirmation {
    uint64_t span, term;
    uint64_t revision; /* the highest that any span has seen */
};

/* Returns whether the read may do without its own round. */
bool confirmation_covers(const Coord__V1__Read *read);
/* Returns what the span's next request carries. */
Coord__V1__Confirmation confirmation_ask(struct confirmation *c, uint64_t span);
/* Takes in the answer to a request of the span. `term` is 0 if it confirms no leader. */
void confirmation_note(struct confirmation *c, uint64_t span, uint64_t term, uint64_t revision);

#endif
