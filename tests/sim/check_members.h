/* check_members.h - after healing, every possible change of members and level completes. */
#ifndef TESTS_SIM_CHECK_MEMBERS_H
#define TESTS_SIM_CHECK_MEMBERS_H

#include <stdbool.h>
#include <stddef.h>

struct sim;

/* False while something is left to do; `why` then says what. */
bool check_members_done(const struct sim *s, char *why, size_t why_bytes);

#endif
