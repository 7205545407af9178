/* checker.h - repeats the health check of `register` or `elect`, and keeps its verdict.
 *
 * A thread of its own waits for the process of cli/check_process.h, so a check delays neither the
 * main thread nor a renewal. It calls signals_wake after each run, and prints each change of the
 * verdict. */
#ifndef COORDCTL_COMMANDS_HEALTH_CHECKER_H
#define COORDCTL_COMMANDS_HEALTH_CHECKER_H

#include <coord/coord.h>

#include "tools/coordctl/cli/arguments.h"
#include "tools/coordctl/commands/health/verdict.h"

extern const struct option_row option_health_check, option_check_interval, option_start_period;

/* An empty --check is none, so that a unit file can always pass the option. */
bool checker_is_wanted(const struct arguments *a);

struct checker;

/* These return NULL if no check is wanted. `a` is borrowed until checker_stop, and its first
 * operand names the subject of the messages. */
struct checker *checker_start_for_service(const struct arguments *a);
/* The check gets none of the variables of a lock, not even those of an outer one. */
struct checker *checker_start_for_candidate(const struct arguments *a);
/* The check gets the variables of `lock`. The verdict starts as healthy, with a start period. */
struct checker *checker_start_for_leader(const struct arguments *a, const coord_lock *lock);

/* Returns VERDICT_HEALTHY for NULL. */
enum verdict_kind checker_verdict(struct checker *c);
/* Asks for a run at once. checker_is_confirmed is true when a run that began later has passed. */
void checker_confirm(struct checker *c);
bool checker_is_confirmed(struct checker *c);

/* Kills a running check, waits for its end, and frees the checker. Accepts NULL. */
void checker_stop(struct checker *c);

#endif
