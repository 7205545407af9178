/* results.c - sends an entry's events and replies to the connections, in the order of its changes.
 *
 * Events and replies are merged: an event precedes any reply that shows its change, and follows the
 * reply that set its watch. If a read that a write has overtaken (queue.c) still waits when the
 * entry is applied, it is served just before that write. Its reply leaves, and its watch is set, at
 * that place of the merge. It needs no lease, because a quorum accepted the write after the read
 * had arrived. */
#include "coordd/service/status_paxos.h"
#include "coordd/service/zookeeper/inner.h"
#include "coordd/state/path.h"

/* Returns the connection that sent this write, or NULL if it is gone. */
static struct zk_connection *writer_of(const struct service *sv, uint64_t session, uint64_t number)
{
    struct zk_connection *c = zk_connection_of_session(sv, session);

    return c != NULL && number >= c->first_number ? c : NULL;
}

void zookeeper_before_write(void *service, const Coord__V1__ZooKeeperWrite *write)
{
    struct service *sv = service;
    struct zookeeper *zk = sv->zookeeper;
    struct zk_connection *c;
    struct zk_request *r;

    if (zk == NULL || zk->passed_bytes == 0 || !sv->leading || write->ballot != sv->leading_ballot)
        return;
    c = writer_of(sv, write->session, write->number);
    while (c != NULL && c->passed_bytes > 0 && (r = zk_next_request(c, c->reached)) != NULL) {
        c->reached = r;
        if (r->number == write->number)
            return;
        if (r->kind == ZK_WRITES)
            continue;
        bool fits = zk->prepared_bytes <= ZK_PREPARED_BYTES_MAX ||
                    zk_read_estimate(sv, c, r) <= r->passed_bytes;
        size_t bytes = fits ? zk_read_into(sv, c, r, &r->prepared) : SIZE_MAX;

        if (bytes == SIZE_MAX) {
            zk_connection_close(sv, c, "the replies to reads among writes are too large");
            return;
        }
        zk->prepared_bytes += bytes;
    }
}

static void answer_passed_reads(struct service *sv, struct zk_connection *c)
{
    struct zk_request *r;

    while ((r = zk_first_request(c)) != NULL && r->prepared.length > 0) {
        buffer_put(&c->out, r->prepared.data, r->prepared.length);
        zk_read_set_watch(sv, c, r);
        zk_queue_answered(sv, c);
    }
}

static void answer_write(struct service *sv, struct zk_connection *c,
                         const struct zk_result *result)
{
    const struct zk_request *r = zk_first_request(c);
    bool ends_session = r != NULL && r->opcode == ZK_OP_CLOSE_SESSION;

    if (result->is_void || r == NULL || r->number != result->number) {
        zk_connection_close(sv, c, "a write was not applied: its session or tree is gone");
        return;
    }
    if ((result->error == ZK_SYSTEM_ERROR || result->error == ZK_BAD_ARGUMENTS) &&
        result->limit[0] != '\0')
        zk_warn(sv, c, result->limit);
    zk_put_write_reply(&c->out, r, result);
    zk_queue_answered(sv, c);
    if (ends_session)
        zk_connection_finish(sv, c, "");
    else if (c->requests_count > 0)
        zk_connection_wake(sv, c);
}

/* Ends the streams of the relays that the event concerns. When nodes appear or vanish without
 * events, clients must reconnect and restore their watches. A change of the rights to write needs
 * no such step, because each write is checked by itself. */
static bool end_relays(struct service *sv, const struct state_event *event, const char *why)
{
    struct slice path = event->path;
    struct zookeeper *zk = sv->zookeeper;
    struct zk_delivery *d = &zk->delivery;

    for (d->relay = d->relay == NULL ? zk->relays.next : d->relay; d->relay != &zk->relays;) {
        struct zk_relay *relay = container_of(d->relay, struct zk_relay, place);

        if (!budget_take(&sv->budget, WORK_LOOK))
            return false;
        d->relay = d->relay->next;
        if (relay->begun && (path_within(path, relay->root) || path_within(relay->root, path)) &&
            (event->kind != STATE_EVENT_ACL || !zk_relay_keeps_view(sv, relay)))
            streams_end(sv, relay->stream, STREAM_STATUS_UNAVAILABLE, why);
    }
    d->relay = NULL;
    return true;
}

static bool tell_event(struct service *sv, const struct state_event *event)
{
    if (event->kind == STATE_EVENT_ACL)
        return end_relays(sv, event, "an access list has changed what the relay may read");
    if (event->zookeeper.node == NULL)
        return true;
    if (event->kind == STATE_EVENT_DELETED && event->zookeeper.parent == NULL)
        return end_relays(sv, event, "the tree was deleted");
    return zk_listings_see(sv, event) && zk_watches_tell(sv, event);
}

static bool tell_events_until(struct service *sv, uint32_t end)
{
    struct zk_delivery *d = &sv->zookeeper->delivery;

    for (; d->event < end; d->event++, d->listing = 0) {
        if (!tell_event(sv, &sv->delivery.said->events[d->event]))
            return false;
    }
    return true;
}

/* Delivers a write's events and its reply. Returns false if the budget ran out; it is then called
 * again for the same result. */
static bool deliver_result(struct service *sv, const struct zk_result *result, bool in_contact)
{
    struct zk_connection *c;

    if (!tell_events_until(sv, result->events_begin) || !budget_left(&sv->budget))
        return false;
    c = writer_of(sv, result->session, result->number);
    if (c != NULL && !in_contact)
        zk_connection_close(sv, c, "the leader has lost its quorum");
    if (c != NULL && sv->zookeeper->delivery.event == result->events_begin)
        answer_passed_reads(sv, c);
    if (!tell_events_until(sv, result->events_end))
        return false;
    if (c != NULL && c->closed == NULL)
        answer_write(sv, c, result);
    budget_spend(&sv->budget, WORK_ITEM);
    return true;
}

bool zookeeper_deliver(struct service *sv)
{
    const struct state_output *said = sv->delivery.said;
    struct zk_delivery *d;

    if (sv->zookeeper == NULL)
        return true;
    sv->zookeeper->prepared_bytes = 0;
    d = &sv->zookeeper->delivery;
    if (d->slot != sv->delivery.slot)
        *d = (struct zk_delivery){
            .slot = sv->delivery.slot, .result = said->zookeeper.results, .serial = d->serial};
    for (bool in_contact = status_in_contact(sv); d->result != NULL; d->result = d->result->next) {
        if (!deliver_result(sv, d->result, in_contact))
            return false;
    }
    return tell_events_until(sv, said->events_count);
}
