/* admin_cell.h - a cell (cell.h) whose members change. Member N is c->members[N - 1], at hN:1. */
#ifndef COORD_TESTS_REPLICA_ADMIN_CELL_H
#define COORD_TESTS_REPLICA_ADMIN_CELL_H

#include "tests/unit/replica/admin_request.h"
#include "tests/unit/replica/cell.h"

/* Its founders are running. Programs of level 0 behave as release 0.1. */
struct cell *admin_cell_new(uint32_t founders, uint32_t level);
/* Returns the stream. A NULL request asks for the status. */
uint64_t admin_send(struct cell *c, int i, Coord__V1__Admin *request);
/* Waits for the answer, which is valid until the next one. */
const Coord__V1__Answer *admin_answer(struct cell *c, uint64_t stream);
const Coord__V1__Answer *admin_ask(struct cell *c, Coord__V1__Admin *request); /* the leader */
const Coord__V1__Answer *admin_do(struct cell *c, Coord__V1__Admin *request);  /* must succeed */
/* Starts the member that was invited with SECRET(id). */
void admin_join(struct cell *c, uint32_t id);
/* Runs until the leader lists these voters, such as "1,2,4", and nobody is leaving. */
bool admin_voters_become(struct cell *c, const char *ids);

#endif
