/* check_salvage.h - runs the pure part of `coordd recover` on each disk, as if the cell were lost
 * at this moment, and compares the results with the chosen log (promises R1, R5 and R6). It works
 * on copies, so the run continues unchanged. */
#ifndef TESTS_SIM_CHECK_SALVAGE_H
#define TESTS_SIM_CHECK_SALVAGE_H

#include <stdbool.h>
#include <stdint.h>

struct disk_job;
struct server;
struct sim;

/* The result of the latest salvage of one disk. */
struct survivor {
    bool is_usable;
    uint64_t term, slot; /* the rank that `recover --look` prints */
    uint64_t last_write; /* the slot of the last chosen batch that the salvage keeps */
};

/* Salvages all disks. */
void check_salvage(struct sim *s);
/* Call this before `job` becomes durable. It schedules a salvage of that disk if the job writes
 * where logs differ most: at a barrier or a member list, over another row, or in an outdated
 * ballot. */
void check_salvage_write(struct server *n, const struct disk_job *job);

#endif
