/* force.c - makes a ForceUnlock revoke only the grant that it names, and never a later one.
 *
 * From LEVEL_ACCESS on, the state checks the grant. Below that level, the command revokes whichever
 * grant holds the lock when it is applied. So the leader queues it only while the named grant holds
 * the lock, and no queued or proposed command may end that grant. At those levels, only a command
 * of the holder's session, or that session's expiry, can end it (state_may_end_grant). Later
 * commands are ordered after the ForceUnlock. A new leader cannot insert a command before it
 * either, because it keeps our slots or leaves them empty. */
#include <string.h>

#include "coordd/service/inner.h"
#include "coordd/service/status_paxos.h"
#include "libcoord/base/check.h"

static struct force_slot *slot_of(struct service *sv, uint64_t session)
{
    return &sv->forces[session % FORCE_SLOTS];
}

void force_queued(struct service *sv, const Coord__V1__Command *command, uint64_t slot)
{
    uint64_t session = command_traits(command)->ends == ENDS_NOTHING ? 0 : command_subject(command);

    if (session != 0)
        slot_of(sv, session)->last = slot;
}

static bool batches_may_end_grant(struct service *sv, const struct list *batches, struct slice path)
{
    bool found = false;

    for (const struct list *at = batches->next; at != batches && !found; at = at->next) {
        const struct buffer *bytes = &container_of(at, struct batch, place)->bytes;
        Coord__V1__Batch *batch;

        if (!budget_take(&sv->budget,
                         bytes->length / WORK_BYTES +
                             container_of(at, struct batch, place)->commands_count * WORK_ITEM))
            return true; /* out of budget, so assume the worst */
        batch = coord__v1__batch__unpack(NULL, bytes->length, bytes->data);
        CHECK(batch != NULL); /* this server packed the batch */
        for (size_t i = 0; i < batch->n_commands && !found; i++)
            found = state_may_end_grant(sv->state, path, batch->commands[i]);
        coord__v1__batch__free_unpacked(batch, NULL);
    }
    return found;
}

/* True if a queued or proposed command may end the holder's grant. The force_slot of the holder's
 * session rules out most cases without decoding a batch. */
static bool grant_may_end(struct service *sv, struct slice path, uint64_t holder)
{
    return slot_of(sv, holder)->last > status_applied(sv) &&
           (batches_may_end_grant(sv, &sv->in_flight, path) ||
            batches_may_end_grant(sv, &sv->queue.batches, path));
}

/* Queues the refusal of a ForceUnlock. A deposed leader may not have seen the grant, so the refusal
 * goes through the log like any other answer to a write. It is a transaction that checks a
 * sequencer of instance 0, which no node has. */
static bool enter_refusal(struct service *sv, struct client_stream *s, uint64_t seq,
                          const Coord__V1__Command *command, uint64_t origin)
{
    static const char no_grant[] = ":0:x:0:/";
    char sequencer[2 * sizeof sv->config->cell + sizeof no_grant];
    Coord__V1__Command refused = *command;
    Coord__V1__Transaction transaction = COORD__V1__TRANSACTION__INIT;
    Coord__V1__Check check = COORD__V1__CHECK__INIT, *checks[] = {&check};

    hex_encode(sv->config->cell, sizeof sv->config->cell, sequencer);
    memcpy(sequencer + 2 * sizeof sv->config->cell, no_grant, sizeof no_grant);
    check.sequencer = sequencer;
    transaction.checks = checks;
    transaction.n_checks = 1;
    refused.op_case = COORD__V1__COMMAND__OP_TRANSACTION;
    refused.transaction = &transaction;
    return requests_enter(sv, s, seq, &refused, origin);
}

bool force_enter(struct service *sv, struct client_stream *s, uint64_t seq,
                 const Coord__V1__Command *command, uint64_t origin)
{
    Coord__V1__Command plain = *command;
    Coord__V1__ForceUnlock force = *command->force_unlock;
    struct slice path = slice_of_string(force.path);
    uint64_t holder, generation;

    if (!state_lock_holder(sv->state, path, &holder, &generation) || generation != force.generation)
        return enter_refusal(sv, s, seq, command, origin);
    if (grant_may_end(sv, path, holder))
        return false;
    force.generation = 0; /* servers up to 0.1.0 would refuse it in the log */
    plain.force_unlock = &force;
    return requests_enter(sv, s, seq, &plain, origin);
}
