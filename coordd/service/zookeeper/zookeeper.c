/* zookeeper.c - decides which relays and connections are served in a step. See zookeeper.h. */
#include <stdio.h>
#include <stdlib.h>

#include "coordd/service/status_paxos.h"
#include "coordd/service/zookeeper/inner.h"
#include "libcoord/base/check.h"

enum { WARN_EVERY_MS = 1000 };

struct zookeeper *zk_of(struct service *sv)
{
    struct zookeeper *zk = sv->zookeeper;

    if (zk != NULL)
        return zk;
    zk = sv->zookeeper = check_calloc(1, sizeof *zk);
    list_init(&zk->relays);
    list_init(&zk->relays_ready);
    list_init(&zk->relays_waiting);
    list_init(&zk->dirty);
    list_init(&zk->ready);
    list_init(&zk->waiting);
    list_init(&zk->dying);
    zk->retry_at_ns = zk->reap_at_ns = NEVER_NS;
    return zk;
}

void zookeeper_release(struct service *sv)
{
    if (sv->zookeeper == NULL)
        return;
    sv->budget.until = UINT64_MAX;
    zk_connections_free_dying(sv);
    CHECK(sv->zookeeper->tallies.count == 0);
    free(sv->zookeeper);
    sv->zookeeper = NULL;
}

void zk_warn(struct service *sv, const struct zk_connection *c, const char *limit)
{
    char text[sizeof((struct effect *)NULL)->text];

    if (sv->now_ns < sv->zookeeper->warn_at_ns)
        return;
    sv->zookeeper->warn_at_ns = sv->now_ns + ms_to_ns(WARN_EVERY_MS);
    (void)snprintf(text, sizeof text, "a ZooKeeper request was refused: %s", limit);
    effects_note(sv->out, NOTE_WARNING, c->session, text);
}

/* Any reply tells a client that its session is safe, so even a ping needs this check. */
bool zk_is_certain(struct service *sv, uint64_t slot, uint64_t *round, bool in_a_hurry)
{
    struct zookeeper *zk = sv->zookeeper;

    if (*round == 0 || (in_a_hurry && *round > status_round(sv)))
        *round = in_a_hurry ? confirm_now(sv) : confirm_soon(sv);
    if (confirm_is_done(sv, *round))
        return status_applied(sv) >= slot;
    if (*round != 0 && (zk->round == 0 || *round < zk->round))
        zk->round = *round;
    return false;
}

/* Wakes the waiting relays and connections only if a condition has changed, or a retry is due. Many
 * may wait, and each message of any client causes a step. */
static void wake_if_worth_it(struct service *sv, struct zookeeper *zk)
{
    bool lease_valid = status_lease_valid(sv);

    if (!zk->look && zk->applied == status_applied(sv) && zk->lease_valid == lease_valid &&
        sv->now_ns < zk->retry_at_ns && (zk->round == 0 || !status_round_answered(sv, zk->round)))
        return;
    zk->applied = status_applied(sv);
    zk->lease_valid = lease_valid;
    zk->round = 0;
    zk->retry_at_ns = NEVER_NS;
    zk->look = zk->queue_is_full = false;
    list_append_all(&zk->relays_ready, &zk->relays_waiting);
    list_append_all(&zk->ready, &zk->waiting);
}

/* Nothing is served while an entry is delivered, because the state is then ahead of the events that
 * clients have got. */
void zookeeper_serve(struct service *sv)
{
    struct zookeeper *zk;
    struct list *at;

    if ((sv->zookeeper == NULL && !zk_any(sv->state)) || sv->handing_over || service_delivers(sv))
        return;
    zk = zk_of(sv);
    budget_next_turn(&sv->budget);
    wake_if_worth_it(sv, zk);
    while ((at = list_first(&zk->relays_ready)) != NULL && budget_take(&sv->budget, WORK_ITEM)) {
        list_remove(at);
        zk_relay_serve(sv, container_of(at, struct zk_relay, waiting));
    }
    while ((at = list_first(&zk->ready)) != NULL && budget_left(&sv->budget)) {
        list_remove(at);
        zk_queue_advance(sv, container_of(at, struct zk_connection, turn));
        budget_spend(&sv->budget, WORK_LOOK);
    }
    budget_next_turn(&sv->budget);
    zk_reap(sv);
}

void zookeeper_flush(struct service *sv)
{
    struct zookeeper *zk = sv->zookeeper;

    if (zk == NULL)
        return;
    for (struct list *at = zk->dirty.next, *next; at != &zk->dirty; at = next) {
        next = at->next;
        zk_relay_flush(sv, container_of(at, struct zk_relay, dirty));
    }
    if (list_empty(&zk->dying) || service_delivers(sv)) /* a delivery has pointers to watches */
        return;
    budget_next_turn(&sv->budget);
    zk_connections_free_dying(sv);
}

int64_t zookeeper_wake_at(const struct service *sv)
{
    const struct zookeeper *zk = sv->zookeeper;

    if (zk == NULL || !sv->leading || sv->handing_over)
        return NEVER_NS;
    return ns_min(zk->retry_at_ns, timers_have_room(sv) ? zk->reap_at_ns : NEVER_NS);
}
