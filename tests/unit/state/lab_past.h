/* lab_past.h - short words for the history of a lab's state. */
#ifndef COORD_TESTS_STATE_LAB_PAST_H
#define COORD_TESTS_STATE_LAB_PAST_H

#include "tests/unit/state/lab.h"

#define LAB_OPERATOR "member:1"

/* The first call starts the history. */
int lab_set_history(struct lab *l, uint64_t days, uint64_t bytes);
/* Repeats the command until the cell is done. Returns how many it took. */
uint32_t lab_forget(struct lab *l, const char *path, bool subtree);
/* Applies a batch without commands, `ms` later. */
void lab_idle(struct lab *l, uint64_t ms, bool is_short_of_space);

/* The answers are freed with lab_answer_free. A principal of NULL may read everything. */
Coord__V1__Answer *lab_past(const struct lab *l, const char *principal, Coord__V1__GetPast *asked);
Coord__V1__Answer *lab_changes(const struct lab *l, const char *principal,
                               Coord__V1__ListChanges *asked);
void lab_answer_free(Coord__V1__Answer *answer);

#endif
