/* force.c - a lock is taken by force from one grant, and from nobody who gets it afterwards.
 *
 * The command itself takes it from whoever holds it when it is applied. So it is ordered only
 * behind a state in which that grant holds the lock, and while nothing is under way that may end
 * that: a lock passes on when its holder's own session releases it, deletes the node or ends.
 * What comes later is ordered behind it. Nothing else can get in between, also if another leads
 * from then on, for it goes on with our slots or leaves them empty. */
#include "coordd/replica/inner.h"

static struct force_slot *slot_of(struct replica *r, uint64_t session)
{
    return &r->forces[session % FORCE_SLOTS];
}

void force_queued(struct replica *r, const Coord__V1__Command *command, uint64_t slot)
{
    uint64_t session = command_traits(command)->ends == ENDS_NOTHING ? 0 : command_subject(command);

    if (session != 0)
        slot_of(r, session)->last = slot;
}

enum force force_judge(struct replica *r, const Coord__V1__ForceUnlock *c)
{
    uint64_t session, generation, last;

    if (!state_lock_holder(r->state, slice_of_string(c->path), &session, &generation) ||
        generation != c->generation)
        return FORCE_IS_LATE;
    last = slot_of(r, session)->last;
    /* Above the last slot: of a reign that ended before it was proposed. */
    return last > paxos_applied(r->paxos) && last <= requests_last_slot(r) ? FORCE_WAITS
                                                                           : FORCE_GOES;
}
