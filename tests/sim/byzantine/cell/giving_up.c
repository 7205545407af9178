/* giving_up.c - liars withhold their receipts until the operator has given a replacement up.
 *
 * They keep the others' receipts, and liar_peer.c proposes those in a later view. */
#include "coordd/byzantine/replica/inner.h"
#include "libcoord/base/check.h"
#include "tests/sim/byzantine/cell/cell.h"

enum { EXPIRES_MS = 10000 };

void giving_up_overhear(struct cell *c, const struct server *n, struct slice relay)
{
    struct attested *v = &c->replacing.attested[n->index];
    struct input in;
    struct body b;

    if (c->replacing.key_set == 0)
        return;
    CHECK(body_decode(relay, &b));
    for (uint32_t i = 0; i < b.inputs_count; i++) {
        if (input_decode(b.inputs[i], &in) && in.view != 0 &&
            (in.key_set > v->key_set || in.view > v->view)) {
            blob_unref(v->relay);
            *v = (struct attested){blob_copy(relay), in.key_set, in.view, v->asked_ns};
        }
    }
    body_release(&b);
}

void giving_up_check(struct cell *c, const struct server *n, const struct replica_event *event)
{
    const struct bft_replica *r = n->other;
    struct attested *v = &c->replacing.attested[n->index];
    struct bft_status status = bft_replica_agreement(r);

    if (event->kind == REPLICA_EVENT_STREAM_MESSAGE && event->stream >= OPERATOR_STREAM)
        v->asked_ns = r->now_ns;
    if (v->relay != NULL && v->key_set == r->key_set.number && v->view == status.view &&
        status.suspicion == BFT_TRUSTS && r->now_ns > v->asked_ns + ms_to_ns(EXPIRES_MS))
        journal_fail(&c->sim.journal, VERDICT_SAFETY,
                     "member %u upholds the view of a replacement that was given up", n->id);
}
