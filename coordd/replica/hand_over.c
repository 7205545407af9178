/* hand_over.c - passes leadership on: by request, by priority, because the disk is full, or
 * for a change of voters.
 *
 * timed      by request or priority only: an entry is chosen, and shows that the disks are quick
 * asked      nothing new is taken but KeepAlives; what is under way gets chosen
 * last entry HandOver: what is left of each lease and delay
 * applied    the lease ends, and then the others are told, with the successor;
 *            or the change of voters is proposed, and that happens when it is chosen
 *
 * Clients are redirected and send again what was not answered: one slow call, no
 * write lost. Should leadership be lost on the way it is just another change of
 * leader. */
#include "coordd/replica/inner.h"
#include "coordd/service/status.h"

/* Nobody asked; the successor is whoever can do better. */
static void begin_by_itself(struct replica *r)
{
    replica_note(r, NOTE_WARNING, r->config.self,
                 "this disk is full and others are not: leadership is handed over");
    paxos_yields(r->paxos);
    service_begin_hand_over(&r->service, 0, 0);
}

void hand_over_tick(struct replica *r)
{
    service_decide_step_down(&r->service);
    if (!r->service.handing_over && paxos_should_yield(r->paxos) && r->service.leading &&
        paxos_in_contact(r->paxos, r->service.now_ns))
        begin_by_itself(r);
    if (r->service.handing_over)
        service_queue_hand_over(&r->service);
    else if (r->service.leading && paxos_wants_trial(r->paxos) &&
             batch_queue_first(&r->service.queue) == NULL)
        (void)service_reserve_slot(&r->service);
}

void hand_over_finish(struct replica *r)
{
    if (r->service.hand_over_due && !member_admin_change_voters(r)) {
        struct paxos_event e = {
            .kind = PAXOS_EVENT_HAND_OVER, .now_ns = r->now_ns, .from = r->service.successor};

        paxos_step(r->paxos, &e, &r->owed);
        replica_apply_chosen(r);
        replica_drain(r);
    }
}
