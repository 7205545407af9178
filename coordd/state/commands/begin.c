/* begin.c - the first command of a cell from `coordd init`. See state_begin_cell. */
#include "coordd/state/commands/family.h"
#include "coordd/state/epoch.h"

static enum err command_begin_cell(struct step *step, const Coord__V1__BeginCell *c)
{
    if (!state_may_begin_cell(step->state))
        return step_refuse(step, ERR_INVALID, "the cell has begun");
    state_begin_cell(step->state, c->wait_ms);
    if (c->wait_ms != 0)
        step_session_note(step, STATE_SESSION_OPENED, state_epoch_wait(step->state), c->wait_ms);
    return ERR_OK;
}

static enum err check_begin_cell(const Coord__V1__BeginCell *c, const struct checking *k)
{
    bool is_lease =
        c->wait_ms >= k->limits->session_ttl_min_ms && c->wait_ms <= k->limits->session_ttl_max_ms;
    return is_lease || c->wait_ms == 0 ? ERR_OK : no(k, ERR_INVALID, "wait_ms: not a lease");
}

COMMAND(begin_cell, BeginCell, check_begin_cell, may_always, touch_nothing, weigh_nothing,
        command_begin_cell, 7, SESSION_FORBIDDEN, KILLED_REFUSED, FULL_ALLOWED, QUEUE_RESERVE,
        ENDS_NOTHING, RATE_COUNTED, AUDITED_AS_WRITE, NOT_STAMPED);
