/* fault_members.h - the faults of runs whose members change. */
#ifndef TESTS_SIM_FAULT_MEMBERS_H
#define TESTS_SIM_FAULT_MEMBERS_H

#include "tests/sim/server.h"

/* A machine fails for seconds, or loses its directory, and is usually replaced. */
void fault_outage(struct sim *s);
/* A member is upgraded or downgraded. Old programs stay a minority. */
void fault_program(struct sim *s);
/* The job is about to become durable. If it is part of a change, a fault may follow at once. */
void fault_on_write(struct server *n, const struct disk_job *job);

#endif
