/* check_step.h - the invariants inside one server, after each of its steps.
 *
 * The other checks see a mistake when it does harm, which may need several faults at once. These
 * see it in the step that makes it. */
#ifndef TESTS_SIM_CHECK_STEP_H
#define TESTS_SIM_CHECK_STEP_H

#include <stdbool.h>
#include <stdint.h>

struct server;

/* What a server was like before the step. */
struct step_before {
    uint64_t applied, ballot, next_slot;
    bool begins_term, leads, hands_over;
    uint64_t handed_over; /* inside_handed_over_timers */
};

struct step_before check_step_before(const struct server *n);
void check_step(struct server *n, const struct step_before *before);

#endif
