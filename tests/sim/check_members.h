/* check_members.h - old programs are shut out, and after healing every possible change completes.
 */
#ifndef TESTS_SIM_CHECK_MEMBERS_H
#define TESTS_SIM_CHECK_MEMBERS_H

#include <stdbool.h>
#include <stddef.h>

struct disk_job;
struct server;
struct sim;

/* The job is about to become durable. A disk of level 2 promises nothing to an old program. */
void check_members_write(struct server *n, const struct disk_job *job);
/* False while something is left to do; `why` then says what. */
bool check_members_done(const struct sim *s, char *why, size_t why_bytes);

#endif
