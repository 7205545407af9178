/* service.c - see service.h. */
#include "coordd/service/service.h"

#include "coordd/service/inner.h"
#include "libcoord/base/check.h"

/* ---- life ---- */

void service_init(struct service *sv, const struct replica_config *config,
                  const struct paxos *paxos, const struct state *state, const int64_t *wall_ms)
{
    sv->config = config;
    sv->paxos = paxos;
    sv->wall_ms = wall_ms;
    sv->state = state;
    arena_init(&sv->arena, ARENA_BYTES_MAX);
    list_init(&sv->dirty);
    list_init(&sv->waiting);
    list_init(&sv->redirects);
    list_init(&sv->blocking);
    list_init(&sv->blocked_own);
    caches_init(sv);
    sv->wake_at_ns = NEVER_NS;
    list_init(&sv->in_flight);
    batch_queue_init(&sv->queue);
}

static void drop_in_flight(struct service *sv)
{
    struct list *at;

    while ((at = list_first(&sv->in_flight)) != NULL) {
        struct batch *b = container_of(at, struct batch, place);

        list_remove(at);
        batch_free(b);
    }
}

static void drop_leader_state(struct service *sv)
{
    admin_drop_all(sv);
    meters_end(sv);
    leases_end(sv);
    delays_end(sv);
    caches_end(sv);
    blocked_own_drop_all(sv);
    drop_in_flight(sv);
    batch_queue_clear(&sv->queue);
}

void service_release(struct service *sv)
{
    streams_free_all(sv);
    drop_leader_state(sv);
    buffer_release(&sv->scratch);
    buffer_release(&sv->reworded);
    arena_release(&sv->arena);
}

void service_loaded(struct service *sv, int64_t now_ns)
{
    sv->now_ns = sv->last_step_ns = now_ns;
    keeps_clock_read(sv);
}

void service_set_state(struct service *sv, const struct state *state)
{
    sv->state = state;
    keeps_clock_read(sv);
}

/* ---- every step ---- */

void service_begin_step(struct service *sv, int64_t now_ns, struct effects *out)
{
    sv->out = out;
    sv->now_ns = sv->queue.now_ns = now_ns;
    sv->steps++;
    leases_step(sv);
    caches_tick(sv);
}

void service_stream_event(struct service *sv, const struct replica_event *e,
                          struct service_health health)
{
    sv->health = health;
    switch (e->kind) {
    case REPLICA_EVENT_STREAM_OPENED:
        streams_opened(sv, e);
        return;
    case REPLICA_EVENT_STREAM_MESSAGE:
        incoming_message(sv, e);
        return;
    case REPLICA_EVENT_STREAM_CLOSED:
        streams_closed(sv, e);
        return;
    case REPLICA_EVENT_STREAM_LAGS:
        streams_lags(sv, e);
        return;
    case REPLICA_EVENT_STREAM_DRAINED:
        streams_drained(sv, e);
        return;
    default:
        CHECK(false);
    }
}

void service_flush(struct service *sv)
{
    redirects_tick(sv);
    streams_flush(sv);
}

void service_end_step(struct service *sv)
{
    struct effects *out = sv->out;

    if (sv->leading)
        out->wake_at_ns = ns_min(out->wake_at_ns, sv->progress_at_ns);
    if (sv->leading && !sv->handing_over) /* a hand-over passes on what is overdue */
        out->wake_at_ns = ns_min(ns_min(out->wake_at_ns, sv->keeps.due_ns),
                                 ns_min(leases_wake_at(sv), delays_wake_at(sv)));
    out->wake_at_ns = ns_min(out->wake_at_ns, caches_wake_at(sv));
    out->wake_at_ns = ns_min(out->wake_at_ns, redirects_wake_at(sv));
    out->wake_at_ns = ns_min(out->wake_at_ns, batch_queue_patient_until_ns(&sv->queue));
    sv->wake_at_ns = out->wake_at_ns;
    sv->last_step_ns = sv->now_ns;
    sv->out = NULL;
}

/* ---- at the leader ---- */

void service_begin_leading(struct service *sv, uint64_t ballot)
{
    sv->leading = true;
    sv->leading_ballot = ballot;
    leases_begin(sv);
    caches_begin(sv);
    delays_look(sv);
    sv->progress_at_ns = sv->now_ns + ms_to_ns(PROGRESS_MS);
    effects_note(sv->out, NOTE_SERVING, ballot_plain(ballot), "");
    meters_begin(sv);
    keeps_begin(sv);
}

void service_end_leading(struct service *sv)
{
    sv->leading = false;
    streams_redirect_all(sv);
    drop_leader_state(sv);
    step_down_drop(sv);
    sv->round_asked = 0;
    sv->round_wanted = false;
}

void service_queue_due(struct service *sv, bool all_is_read)
{
    if (all_is_read && !sv->handing_over) {
        leases_tick(sv);
        delays_tick(sv);
        if (sv->now_ns >= sv->keeps.due_ns)
            keeps_tick(sv);
    }
    blocked_serve(sv);
}

bool service_queue_own(struct service *sv, const Coord__V1__Command *command)
{
    uint32_t ahead;

    return batch_queue_add(&sv->queue, command, 0, &ahead);
}

uint64_t service_reserve_slot(struct service *sv)
{
    batch_queue_reserve(&sv->queue);
    return requests_last_slot(sv);
}

bool service_batch_waits(const struct service *sv)
{
    return batch_queue_patient_until_ns(&sv->queue) != NEVER_NS;
}

/* Each slot costs all members a sync. So while some are under way, the next one is to carry
 * as many commands as they do: then a few slots bear whatever load there is. */
static bool is_worth_a_slot(const struct service *sv, const struct batch *b)
{
    uint32_t under_way = 0;

    if (status_outstanding(sv) == 0 || b->bytes.length >= PIPELINE_BYTES_MIN ||
        b->commands_count == BATCH_COMMANDS_MAX || sv->queue.count > 1) /* it grows no more */
        return true;
    for (struct list *at = sv->in_flight.next; at != &sv->in_flight; at = at->next)
        under_way += container_of(at, struct batch, place)->commands_count;
    return b->commands_count >= sv->config->pipeline_commands && b->commands_count >= under_way;
}

struct blob *service_take_batch(struct service *sv, int64_t wall_ms)
{
    const struct batch *first = batch_queue_first(&sv->queue);
    struct batch *batch;
    struct blob *value;

    if (first == NULL || !status_can_propose(sv) || !is_worth_a_slot(sv, first))
        return NULL;
    batch = batch_queue_take(&sv->queue);
    value = batch_value(batch, wall_ms < 0 ? 0 : (uint64_t)wall_ms);
    if (batch->commands_count == 0) { /* reserved: nothing is delivered */
        batch_free(batch);
        return value;
    }
    batch->slot = status_next_slot(sv);
    list_append(&sv->in_flight, &batch->place);
    return value;
}

void service_applied(struct service *sv, uint64_t slot, const struct state_output *said)
{
    deliver_entry(sv, slot, said);
    step_down_applied(sv, slot);
}

void service_answer_due(struct service *sv, struct service_health health)
{
    sv->health = health;
    deferred_serve(sv);
    catch_up_tick(sv);
}
