/* scenarios.h - the stories that tests/unit/golden keeps the traces of. */
#ifndef COORD_TESTS_GOLDEN_SCENARIOS_H
#define COORD_TESTS_GOLDEN_SCENARIOS_H

#include "tests/unit/golden/trace.h"

/* The cell is new, and nothing runs yet. */
void scenario_first_leader(struct cell *c, struct trace *t);
void scenario_write(struct cell *c, struct trace *t);
void scenario_slow_disks(struct cell *c, struct trace *t);
void scenario_reads(struct cell *c, struct trace *t);
void scenario_lock_passed_on(struct cell *c, struct trace *t);
void scenario_write_of_most(struct cell *c, struct trace *t);
void scenario_write_of_few(struct cell *c, struct trace *t);
void scenario_write_of_one(struct cell *c, struct trace *t);
void scenario_straggler(struct cell *c, struct trace *t);
void scenario_hand_over(struct cell *c, struct trace *t);
void scenario_log_for_one_away(struct cell *c, struct trace *t);
void scenario_state_for_one_away(struct cell *c, struct trace *t);

#endif
