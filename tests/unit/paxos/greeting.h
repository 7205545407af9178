/* greeting.h - the Hello without which a core ignores its peer, for tests that have no cluster. */
#ifndef COORD_TESTS_PAXOS_GREETING_H
#define COORD_TESTS_PAXOS_GREETING_H

#include "coordd/paxos/paxos.h"

/* Steps the core with the Hello of a current program. Its effects are added to `out`. */
static inline void greeting_feed(struct paxos *p, uint32_t from, uint64_t incarnation,
                                 struct paxos_effects *out)
{
    /* The level, the stored level, no hold, a state, no question and no list (hello.h). */
    const uint8_t bytes[18] = {[0] = LEVEL_LATEST, [4] = LEVEL_LATEST, [12] = 1};
    struct message m = {.kind = MESSAGE_HELLO, .hello = blob_copy(slice_of(bytes, sizeof bytes))};
    struct paxos_event e = {
        .kind = PAXOS_EVENT_MESSAGE, .from = from, .incarnation = incarnation, .message = &m};

    paxos_step(p, &e, out);
    message_release(&m);
}

#endif
