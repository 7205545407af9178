/* epoch_wait.c - turns clients away while a new epoch waits for the leases of the earlier one
 * (state/epoch.h), for its seats, or for its list on / (root_list.c). Status and member changes are
 * served meanwhile. The leader of a cell from `coordd init` also begins that wait.
 *
 * Invariant EW1: while BeginCell is awaited, no command of a client enters the log. */
#include <inttypes.h>
#include <stdio.h>

#include "coordd/service/inner.h"
#include "coordd/service/root_list.h"
#include "coordd/state/epoch.h"

/* The members of a Byzantine cell run the command by themselves. */
bool epoch_wait_awaits_beginning(const struct service *sv)
{
    return sv->config->begins_cell && sv->link_host == NULL && state_may_begin_cell(sv->state) &&
           status_members(sv)->level >= command_kind_begin_cell.traits.level;
}

void epoch_wait_propose_beginning(struct service *sv)
{
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__BeginCell begin = COORD__V1__BEGIN_CELL__INIT;

    if (sv->begin_slot != 0 || !epoch_wait_awaits_beginning(sv))
        return;
    begin.wait_ms = sv->config->first_wait_ms;
    command.op_case = COORD__V1__COMMAND__OP_BEGIN_CELL;
    command.begin_cell = &begin;
    sv->begin_slot = requests_queue(sv, &command, 0);
}

static uint64_t first_wait_left_ms(struct service *sv)
{
    uint64_t id = state_epoch_wait(sv->state), left_ms;
    struct state_session session;

    if (id == 0 || !state_session_next(sv->state, id - 1, &session))
        return 0;
    left_ms = sv->leading ? leases_left_ms(sv, id) : session.ttl_ms;
    return left_ms > 0 ? left_ms : 1;
}

uint64_t epoch_wait_left_ms(struct service *sv)
{
    const struct transport_status *t = sv->config->transport;
    uint64_t left_ms = first_wait_left_ms(sv);

    if (t != NULL && t->epoch.waits_until_ns > sv->now_ns + ms_to_ns((int64_t)left_ms))
        return (uint64_t)((t->epoch.waits_until_ns - sv->now_ns) / NS_PER_MS) + 1;
    return left_ms;
}

uint32_t epoch_wait_covered_ms(const struct service *sv)
{
    const struct transport_status *t = sv->config->transport;

    return t != NULL && t->epoch.ttl_ms_max != 0 ? t->epoch.ttl_ms_max : UINT32_MAX;
}

/* A holder that outlives its cell counts as dead when its lease ends, and its delay begins then. */
enum err epoch_wait_check_delay(const struct service *sv, const Coord__V1__Command *command,
                                char *why, size_t why_bytes)
{
    const struct lease *l;

    if (command->op_case != COORD__V1__COMMAND__OP_ACQUIRE || command->acquire->lock_delay_ms == 0)
        return ERR_OK;
    l = leases_find(sv, command->session);
    if (l == NULL || l->ttl_ms + command->acquire->lock_delay_ms <= epoch_wait_covered_ms(sv))
        return ERR_OK;
    bool can_fit = l->ttl_ms + command->acquire->lock_delay_ms <= LIMIT_SESSION_TTL_MAX_MS;
    (void)snprintf(
        why, why_bytes,
        "the lock delay (%u ms) plus the granted lease (%u ms) exceeds the %u ms that this cell "
        "waits after losing its data; shorten them, %s",
        command->acquire->lock_delay_ms, l->ttl_ms, epoch_wait_covered_ms(sv),
        can_fit ? "or raise the servers' setting `wait`" : "because no `wait` can exceed 60 s");
    return ERR_INVALID;
}

bool epoch_wait_refuses(struct service *sv, struct client_stream *s)
{
    uint64_t left_ms = epoch_wait_left_ms(sv);
    bool awaits_seats = cell_awaited_seats(status_members(sv)) != 0;
    enum reason reason = awaits_seats || left_ms != 0 ? REASON_EPOCH_WAITS : REASON_OTHER;
    char why[128];

    if (awaits_seats)
        (void)snprintf(why, sizeof why, EPOCH_WAITS " until all its seats have joined");
    else if (left_ms != 0)
        (void)snprintf(why, sizeof why,
                       EPOCH_WAITS " %" PRIu64 " s more for the leases of the earlier epoch",
                       (left_ms + 999) / 1000);
    else if (sv->leading && epoch_wait_awaits_beginning(sv))
        (void)snprintf(why, sizeof why, "the cell is new, and has not begun yet");
    else if (sv->leading && root_list_keeps_out(sv, s->principal))
        (void)snprintf(why, sizeof why, ROOT_LIST_WAITS);
    else
        why[0] = '\0';
    sv->has_admitted |= why[0] == '\0';
    if (why[0] == '\0')
        return false;
    if (s->kind == REPLICA_STREAM_EXECUTE)
        streams_refuse_for(sv, s, 0, true, COORD__V1__STATUS__UNAVAILABLE, reason, why);
    else
        streams_end_for(sv, s, STREAM_STATUS_UNAVAILABLE, reason, why);
    return true;
}
