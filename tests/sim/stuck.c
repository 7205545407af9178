/* stuck.c - see stuck.h. */
#include "tests/sim/stuck.h"

#include <inttypes.h>

#include "tests/sim/sim.h"

enum { PAUSED_RETRY_MS = 50 };

static const struct stuck_holder *find(const struct stuck *stuck, uint64_t handle)
{
    for (uint32_t i = 0; i < stuck->count; i++)
        if (stuck->holders[i].handle == handle)
            return &stuck->holders[i];
    return NULL;
}

static bool holds(const struct player *p, uint64_t handle)
{
    for (uint32_t i = 0; i < p->holds_count; i++)
        if (p->holds[i].handle == handle)
            return true;
    return false;
}

/* a: life, b: handle, c: generation */
static void on_acknowledge(void *object, const struct queue_item *item)
{
    struct client *c = object;
    if (c->life != item->a)
        return;
    if (c->host->paused) {
        sim_after(c->sim, ms_to_ns(PAUSED_RETRY_MS), on_acknowledge, c, item->a, item->b, item->c,
                  NULL);
        return;
    }
    Coord__V1__AcknowledgeRevoked m = COORD__V1__ACKNOWLEDGE_REVOKED__INIT;
    Coord__V1__Write w = COORD__V1__WRITE__INIT;
    m.handle = item->b;
    m.generation = item->c;
    w.op_case = COORD__V1__WRITE__OP_ACKNOWLEDGE_REVOKED;
    w.acknowledge_revoked = &m;
    client_step(c, &(struct client_event){
                       .kind = CLIENT_EVENT_LET_GO, .write = &w, .deadline_ns = NEVER_NS});
}

static bool gets_stuck(struct client *c, const Coord__V1__Event *revoked)
{
    struct sim *s = c->sim;
    if (!revoked->may_acknowledge || c->stuck.count == STUCK_MAX ||
        !holds(&c->player, revoked->handle) || !prng_chance(&s->work_random, 2, 3))
        return false;
    int64_t now_ns = host_now_ns(c->host), safe_ns = client_session_safe_ns(c->session, now_ns);
    c->stuck.holders[c->stuck.count++] = (struct stuck_holder){revoked->handle, now_ns + safe_ns};
    s->journal.counts[COUNT_STUCK_HOLDERS]++;
    journal_trace(&s->journal, "c%" PRIu32 " is stuck with handle %" PRIu64, c->index,
                  revoked->handle);
    if (prng_chance(&s->work_random, 1, 2)) /* its release may cross the expiry */
        client_let_go_after(c, revoked, 2 * client_session_ttl_ms(c->session));
    return true;
}

bool stuck_on_revoked(struct client *c, const Coord__V1__Event *revoked)
{
    if (find(&c->stuck, revoked->handle) == NULL && !gets_stuck(c, revoked))
        return false;
    if (revoked->may_acknowledge)
        sim_after(c->sim, 0, on_acknowledge, c, c->life, revoked->handle, revoked->generation,
                  NULL);
    return true;
}

void check_stuck_on_expiry(void *sim, uint64_t session, uint64_t handle)
{
    struct sim *s = sim;
    for (uint32_t i = 0; i < s->swarm.clients && s->swarm.wild_clocks == 0; i++) {
        const struct client *c = &s->clients[i];
        const struct stuck_holder *h = c->id == session ? find(&c->stuck, handle) : NULL;
        if (h != NULL && h->until_ns > host_now_ns(c->host))
            journal_fail(&s->journal, VERDICT_SAFETY,
                         "the revoked lock of client %" PRIu32
                         " expires while its step is safe for another %" PRId64 " us",
                         i, (h->until_ns - host_now_ns(c->host)) / NS_PER_US);
    }
}
