/* check_members.h - old programs are shut out, and after healing every possible change completes.
 */
#ifndef TESTS_SIM_CHECK_MEMBERS_H
#define TESTS_SIM_CHECK_MEMBERS_H

#include <stdbool.h>
#include <stddef.h>

#include "libcoord/base/bytes.h"

struct disk_job;
struct server;
struct sim;

/* The job is about to become durable. A disk promises nothing to a program below its level. */
void check_members_write(struct server *n, const struct disk_job *job);
/* Whether the program of `n` can decode this message. A
 * program must never be sent a list above its level: it would apply the commands behind it. */
bool check_members_readable(struct server *n, struct slice envelope);
/* False while something is left to do; `why` then says what. */
bool check_members_done(const struct sim *s, char *why, size_t why_bytes);

#endif
