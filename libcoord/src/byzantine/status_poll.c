/* status_poll.c - see status_poll.h. */
#include "libcoord/src/byzantine/status_poll.h"

#include <stdio.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/byzantine/jury/agreed_status.h"

/* The pause between two refreshes. A slow cell makes all clients ask, and that must not slow it
 * further. */
enum { REFRESH_PAUSE_MS = 250, REFRESH_PAUSE_TRIPS = 8, TRIP_MS_MAX = 1000 };

struct status_poll {
    struct coord_client *client;
    struct address_list asked;
    struct unary_reply replies[CLIENT_SESSION_ADDRESSES_MAX];
    Coord__V1__Answer *answers[CLIENT_SESSION_ADDRESSES_MAX]; /* owned */
    struct agreed_status agreed;
    uint32_t given_members; /* a bit for each member that answered at a given endpoint */
    status_poll_done *done; /* NULL for a refresh */
    void *context;
    int64_t asked_ns, agreed_ns; /* the latter is NEVER_NS until three agree */
};

/* Takes one reply, and returns whether the poll can end. A refresh waits for all replies, to see
 * which members the given endpoints lead to. */
static bool hear(void *context, size_t i)
{
    struct status_poll *r = context;
    uint32_t member = r->replies[i].member;
    r->answers[i] = unary_answer(&r->replies[i]);
    if (agreed_status_add(&r->agreed, member, r->answers[i]) && i < r->client->given_count)
        r->given_members |= 1u << member;
    if (agreed_cell(&r->agreed) != NULL)
        r->agreed_ns = ns_min(r->agreed_ns, now_ns());
    return r->done != NULL && agreed_cell(&r->agreed) != NULL;
}

/* Writes why the poll has failed. Returns the CAUSE_ bits of the reasons in that text. */
static unsigned explain(const struct status_poll *r, char why[DETAIL_BYTES])
{
    uint32_t count = agreed_status_count(&r->agreed);
    unsigned cause = 0;
    char reasons[DETAIL_BYTES] = "";
    if (count >= AGREED_QUORUM) {
        (void)snprintf(why, DETAIL_BYTES,
                       "no three servers of the Byzantine cell agree on its id, name and epoch");
        return 0;
    }
    for (uint32_t i = 0; i < r->asked.count; i++) {
        if (!r->replies[i].answered)
            reason_add(reasons, r->asked.list[i], r->replies[i].why);
        cause |= r->replies[i].cause;
    }
    (void)snprintf(why, DETAIL_BYTES,
                   "only %u of the Byzantine cell's five servers answered; %.190s", count,
                   r->asked.count < JURY_MEMBERS ? "name all five as endpoints" : reasons);
    return r->asked.count < JURY_MEMBERS ? 0 : cause;
}

static void learn_addresses(const struct status_poll *r)
{
    struct coord_client *c = r->client;
    struct endpoint parsed;
    pthread_mutex_lock(&c->mutex);
    c->endpoints->count = c->given_count;
    for (uint32_t member = 1; member <= JURY_MEMBERS; member++) {
        const char *address = agreed_address(&r->agreed, member);
        if ((r->given_members >> member & 1) == 0 && address != NULL &&
            address_parse_endpoint(address, &parsed))
            (void)address_list_add(c->endpoints, address);
    }
    pthread_mutex_unlock(&c->mutex);
}

static void on_done(void *context)
{
    struct status_poll *r = context;
    const Coord__V1__MemberStatus *cell = agreed_cell(&r->agreed);
    char why[DETAIL_BYTES] = "";
    unsigned cause = 0;
    if (cell != NULL)
        client_raise_epoch(r->client, cell->epoch);
    else
        cause = explain(r, why);
    if (r->done != NULL) {
        r->done(r->context, cell, why, cause);
    } else {
        int64_t trip_ms =
            cell == NULL ? 0 : ns_min((r->agreed_ns - r->asked_ns) / NS_PER_MS, TRIP_MS_MAX);
        if (cell != NULL)
            learn_addresses(r);
        atomic_store(&r->client->refresh_ns,
                     deadline_of(REFRESH_PAUSE_MS + REFRESH_PAUSE_TRIPS * trip_ms));
    }
    for (uint32_t i = 0; i < r->asked.count; i++)
        coord__v1__answer__free_unpacked(r->answers[i], NULL);
    free(r);
}

void status_poll_begin(struct coord_client *c, int64_t timeout_ms, status_poll_done *done,
                       void *context)
{
    struct status_poll *r = check_calloc(1, sizeof *r);
    r->client = c;
    r->done = done;
    r->asked_ns = now_ns();
    r->agreed_ns = NEVER_NS;
    r->context = context;
    client_endpoints(c, &r->asked);
    for (uint32_t i = 0; i < r->asked.count; i++)
        r->replies[i].address = r->asked.list[i];
    unary_release(unary_until_begin(c, unary_status_request(), r->replies, r->asked.count,
                                    timeout_ms, hear, on_done, r));
}

void status_poll_refresh(struct coord_client *c)
{
    int_least64_t due_ns = atomic_load(&c->refresh_ns);
    if (due_ns <= now_ns() && atomic_compare_exchange_strong(&c->refresh_ns, &due_ns, NEVER_NS))
        status_poll_begin(c, client_patience_ms(c), NULL, NULL);
}
