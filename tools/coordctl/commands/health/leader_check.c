/* leader_check.c - see leader_check.h. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/health/leader_check.h"

#include "tools/coordctl/cli/signals.h"

enum { PATIENCE_PART = 6 }; /* of the lease; any work under a lock must be able to stop in it */

struct leader_check leader_check_start(const struct arguments *a, const coord_lock *lock)
{
    return (struct leader_check){.checker = checker_start_for_leader(a, lock),
                                 .patience_ms = a->ttl_ms / PATIENCE_PART};
}

int64_t leader_check_enforce(struct leader_check *c, coord_command *job, int64_t wait_ms)
{
    if (checker_verdict(c->checker) == VERDICT_UNHEALTHY) {
        c->has_failed = true;
        c->kill_ms = signals_now_ms() + c->patience_ms;
        coord_command_signal(job, SIGTERM);
        coord_command_signal(job, SIGCONT);
        leader_check_stop(c);
    }
    if (!c->has_failed)
        return wait_ms;
    int64_t left_ms = c->kill_ms - signals_now_ms();
    if (left_ms <= 0)
        coord_command_signal(job, SIGKILL);
    return left_ms > 0 && left_ms < wait_ms ? left_ms : wait_ms;
}

void leader_check_note_signal(struct leader_check *c, int number)
{
    if (number == SIGTERM || number == SIGINT)
        leader_check_stop(c);
}

void leader_check_stop(struct leader_check *c)
{
    checker_stop(c->checker);
    c->checker = NULL;
}
