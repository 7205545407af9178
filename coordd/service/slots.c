/* slots.c - decides when the first batch of the queue takes a slot (docs/internals/tuning.md).
 *
 * Invariant: a batch waits for a release only while all its commands wait for held locks, and no
 * other request waits for its slot. */
#include "coordd/service/inner.h"
#include "coordd/service/status_paxos.h"
#include "coordd/state/past/versions.h"
#include "libcoord/base/check.h"

enum {
    /* With a distant quorum, the wait for an extra slot (due_ns) reaches a whole round trip at this
     * many commands in flight. */
    SLOTS_FULL_LOAD = 2048,
};

uint64_t service_reserve_slot(struct service *sv)
{
    batch_queue_reserve(&sv->queue);
    return requests_last_slot(sv);
}

uint64_t service_time_disks(struct service *sv)
{
    bool is_idle = batch_queue_first(&sv->queue) == NULL && status_outstanding(sv) == 0;

    batch_queue_hurry(&sv->queue);
    return is_idle ? service_reserve_slot(sv) : requests_last_slot(sv);
}

bool service_batch_waits(const struct service *sv)
{
    return !sv->handing_over && batch_queue_patient_until_ns(&sv->queue) != NEVER_NS;
}

void slots_hurry(struct service *sv, uint64_t slot)
{
    if (sv->queue.count > 0 && slot >= requests_last_slot(sv))
        batch_queue_hurry(&sv->queue);
}

/* One slot can empty a lock's whole queue, for example with a release and a cancellation. */
void slots_review_waiters(struct service *sv)
{
    const struct batch *b = batch_queue_first(&sv->queue);

    if (b == NULL || b->patient_op != COORD__V1__COMMAND__OP_ACQUIRE)
        return;
    for (uint32_t i = 0; i < b->commands_count && service_batch_waits(sv); i++) {
        Coord__V1__Command *command = batch_command(b, i);
        const Coord__V1__Acquire *a = command->acquire;

        CHECK(command->op_case == COORD__V1__COMMAND__OP_ACQUIRE && a->wait);
        if (state_lock_line(sv->state, slice_of_string(a->path), a->mode) == 0)
            batch_queue_hurry(&sv->queue);
        coord__v1__command__free_unpacked(command, NULL);
    }
}

static bool is_large(const struct service *sv, const struct batch *b)
{
    return b->bytes.length >= PIPELINE_BYTES_MIN || b->commands_count == BATCH_COMMANDS_MAX ||
           sv->queue.count > 1; /* a later batch exists, so this one is closed */
}

/* Returns the time from which `b` may take a slot, or NEVER_NS if it must wait until the queue or
 * the slots in flight change.
 *
 * Each slot costs every member a sync. So while slots are in flight, a batch that is not large
 * waits until it has pipeline_commands commands, and as many as those slots have together. A few
 * slots then carry any load. With a distant quorum, that rule would leave the disks idle. There a
 * batch waits only for a part of the round trip, which grows with the load. These extra slots do
 * not raise the limit on bytes in flight, which would pile up in the log if a link is narrow. */
static int64_t due_ns(const struct service *sv, const struct batch *b)
{
    uint32_t outstanding = status_outstanding(sv), commands = 0;
    size_t bytes = b->bytes.length;
    int64_t last_ns = 0;

    if (outstanding == 0)
        return 0;
    for (struct list *at = sv->in_flight.next; at != &sv->in_flight; at = at->next) {
        const struct batch *ahead = container_of(at, struct batch, place);

        commands += ahead->commands_count;
        bytes += ahead->bytes.length;
        last_ns = ahead->taken_ns;
    }
    if (outstanding < PAXOS_WINDOW &&
        (is_large(sv, b) ||
         (b->commands_count >= sv->config->pipeline_commands && b->commands_count >= commands)))
        return 0;
    if (status_window(sv) == PAXOS_WINDOW || bytes > PAXOS_WINDOW * sv->queue.bytes_max)
        return NEVER_NS;
    return last_ns + ns_max(PAXOS_SLOT_GAP_NS, status_distance_ns(sv) * commands / SLOTS_FULL_LOAD);
}

int64_t slots_wake_at(const struct service *sv)
{
    const struct batch *first = sv->paxos == NULL ? NULL : batch_queue_first(&sv->queue);
    int64_t at_ns = first == NULL ? NEVER_NS : due_ns(sv, first);

    return ns_min(at_ns > sv->now_ns ? at_ns : NEVER_NS, batch_queue_patient_until_ns(&sv->queue));
}

/* True if no further batch may be proposed now. The work in flight is limited because every member
 * has to apply it within its budget. The leader also proposes no faster than it delivers
 * results. */
static bool has_too_much_under_way(const struct service *sv)
{
    return sv->in_flight_work >= 2 * sv->budget.turn || service_delivers(sv) ||
           status_applied(sv) < status_chosen(sv);
}

/* Returns the budget with which the next batch starts the history, or 0. */
static uint64_t first_history_bytes(const struct service *sv)
{
    if (state_has_history(sv->state) || status_members(sv)->level < LEVEL_HISTORY)
        return 0;
    return sv->config->is_guest ? VERSIONS_GUEST_BUDGET_BYTES : VERSIONS_BUDGET_BYTES;
}

/* Only a batch removes entries from the history, so an idle leader queues an empty one. It also
 * starts a guest's history, because the state reports the usual budget until then. */
static void keep_history_in_limits(struct service *sv, uint64_t wall_ms)
{
    if (sv->leading && status_outstanding(sv) == 0 &&
        (state_history_wants_batch(sv->state, wall_ms, status_short_of_space(sv)) ||
         (sv->config->is_guest && first_history_bytes(sv) != 0)) &&
        !sv->handing_over && status_can_propose(sv) && !has_too_much_under_way(sv) &&
        timers_may_fire(sv)) {
        budget_spend(&sv->budget, sv->budget.turn);
        batch_queue_reserve(&sv->queue);
    }
}

struct blob *service_take_batch(struct service *sv, int64_t wall_ms)
{
    uint64_t time_ms = wall_ms < 0 ? 0 : (uint64_t)wall_ms;

    if (sv->queue.count == 0)
        keep_history_in_limits(sv, time_ms);

    const struct batch *first = batch_queue_first(&sv->queue);
    struct batch *batch;
    struct blob *value;

    if (first == NULL || !status_can_propose(sv) || sv->now_ns < due_ns(sv, first) ||
        has_too_much_under_way(sv))
        return NULL;
    if (!is_large(sv, first) && batch_queue_gathers(&sv->queue, sv->budget.ends_round)) {
        sv->budget.unfinished = true;
        return NULL;
    }
    batch = batch_queue_take(&sv->queue);
    value = batch_value(batch, time_ms, first_history_bytes(sv),
                        state_has_history(sv->state) && status_short_of_space(sv));
    if (batch->commands_count == 0) { /* a reserved slot, which has no results to deliver */
        batch_free(batch);
        return value;
    }
    batch->slot = status_next_slot(sv);
    list_append(&sv->in_flight, &batch->place);
    sv->in_flight_work += batch->work;
    return value;
}
