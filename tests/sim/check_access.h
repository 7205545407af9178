/* check_access.h - no client gets an answer, event or cached read that the access list in force
 * denies, and none is denied what the list allows. The model judges the writes of sessions. */
#ifndef TESTS_SIM_CHECK_ACCESS_H
#define TESTS_SIM_CHECK_ACCESS_H

#include "tests/sim/model_access.h"

struct sim;
struct call;

/* Of a client's index, or of OPERATOR_OWNER. In a Byzantine cell, a host has the same. */
const char *access_principal(const struct sim *s, uint64_t owner);

/* An answer is judged by the lists of its revision. */
void check_access_answer(struct sim *s, uint32_t client, const struct call *call,
                         const Coord__V1__Answer *a);
/* An event or cached read must be allowed at some revision from `since` on. */
void check_access_shown(struct sim *s, uint32_t client, const char *what, const char *path,
                        uint64_t since);

#endif
