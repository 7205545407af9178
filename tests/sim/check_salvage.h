/* check_salvage.h - runs the pure part of `coordd recover` on each disk, as if the cell were lost
 * at this moment, and compares the results with the chosen log (promises R1, R5 and R6). It works
 * on copies, so the run continues unchanged. */
#ifndef TESTS_SIM_CHECK_SALVAGE_H
#define TESTS_SIM_CHECK_SALVAGE_H

struct disk_job;
struct server;
struct sim;

void check_salvage(struct sim *s);
/* Call this before `job` becomes durable. It schedules check_salvage if the job writes where logs
 * differ most: at a barrier or a member list, over another row, or in an outdated ballot. */
void check_salvage_write(struct server *n, const struct disk_job *job);

#endif
