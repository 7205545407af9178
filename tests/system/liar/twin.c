/* twin.c - a second replica with the same key. It hears what the first hears, and speaks to every
 * second peer. Its clock is a little ahead, so as a leader it makes other blocks. */
#include "coordd/storage/store.h"
#include "libcoord/base/units.h"
#include "tests/system/liar/liar.h"

enum { TWIN_AHEAD_MS = 700 };

static bool is_for_twin(enum replica_event_kind kind)
{
    return kind == REPLICA_EVENT_TIME || kind == REPLICA_EVENT_PEER_LINK ||
           kind == REPLICA_EVENT_PEER_MESSAGE || kind == REPLICA_EVENT_STREAM_OPENED ||
           kind == REPLICA_EVENT_STREAM_MESSAGE || kind == REPLICA_EVENT_STREAM_CLOSED;
}

/* Returns the sequence of its write, or 0. */
static uint64_t step_once(struct liar *l, const struct replica_event *event)
{
    uint64_t sequence = 0;
    l->twin->step(l->twin, event, &l->twin_asked);
    for (uint32_t i = 0; i < l->twin_asked.count; i++) {
        const struct effect *e = &l->twin_asked.list[i];
        if (store_persists(e->kind))
            sequence = e->sequence;
        if (e->kind != EFFECT_SEND_PEER || liar_rank(l, e->peer) % 2 == 0)
            continue;
        (void)liar_tells(l, LIE_TWINS);
        *effects_add(l->out, e->kind) = *e;
        (void)blob_ref(e->bytes);
    }
    return sequence;
}

void twin_step(struct liar *l)
{
    struct replica_event event = *l->event;
    event.wall_ms += TWIN_AHEAD_MS;
    event.sequence = is_for_twin(event.kind) ? step_once(l, &event) : 0;
    for (event.kind = REPLICA_EVENT_PERSISTED; event.sequence != 0;)
        event.sequence = step_once(l, &event);
    l->out->wake_at_ns = ns_min(l->out->wake_at_ns, l->twin_asked.wake_at_ns);
}
