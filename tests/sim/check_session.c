/* check_session.c - see check_session.h. */
#include "tests/sim/check_session.h"

#include <inttypes.h>

#include "coord/v1/coord.pb-c.h"
#include "libcoord/src/session/session_internal.h"
#include "tests/sim/scratch.h"
#include "tests/sim/sim.h"

enum { WALK_ONE_IN = 16 }; /* times that `sent` becomes empty: all slots cost more than a step */

static void require(struct client *c, bool holds, const char *otherwise)
{
    if (!holds)
        journal_fail(&c->sim->journal, VERDICT_SAFETY, "client %" PRIu32 " %s", c->index,
                     otherwise);
}

static void check_sent_writes(struct client *c)
{
    struct client_session *s = c->session;
    uint64_t seq = 0;
    uint32_t unanswered = 0;

    for (struct list *at = s->sent.next; at != &s->sent; at = at->next) {
        struct client_call *call = container_of(at, struct client_call, link);

        require(c, call->seq > seq && call->seq < s->next_seq, "has sent writes out of order");
        require(c, *client_call_slot(s, call->seq) == call, "does not find a write by its number");
        seq = call->seq;
        unanswered += !call->answered;
    }
    require(c, unanswered == s->sent_count, "has lost count of its unanswered writes");
    if (seq == 0 && c->checked.had_sent && c->checked.emptied++ % WALK_ONE_IN == 0)
        for (uint32_t i = 0; i < CLIENT_SLOTS; i++)
            require(c, s->slots[i] == NULL, "still finds a write that is settled");
    c->checked.had_sent = seq != 0;
}

static void check_message(struct client *c, struct slice bytes, bool is_attached)
{
    struct scratch scratch;

    scratch_init(&scratch);
    const Coord__V1__SessionRequest *m =
        coord__v1__session_request__unpack(scratch_allocator(&scratch), bytes.length, bytes.data);
    for (size_t i = 0; m != NULL && i < m->n_requests; i++) {
        const Coord__V1__Request *q = m->requests[i];

        /* Only watches follow the Attach at once. */
        require(c,
                is_attached || q->kind_case == COORD__V1__REQUEST__KIND_WATCH ||
                    q->kind_case == COORD__V1__REQUEST__KIND_UNWATCH,
                "sends a call before it is attached");
        if (q->seq >= CLIENT_READ_SEQ_FIRST)
            continue;
        require(c, c->checked.highest_seq == 0 || q->seq <= c->checked.highest_seq + 1,
                "uses the number of a write before a lower one");
        c->checked.highest_seq = q->seq > c->checked.highest_seq ? q->seq : c->checked.highest_seq;
    }
    require(c, m != NULL, "sends a message that nobody can read");
    scratch_release(&scratch);
}

static void check_effects(struct client *c)
{
    const struct client_session *s = c->session;
    enum client_session_state state = c->state;
    bool is_attached = c->checked.was_attached || s->link == CLIENT_LINK_ATTACHED;

    for (const struct client_effect *e = c->effects.list; e < c->effects.list + c->effects.count;
         e++) {
        if (e->kind == CLIENT_EFFECT_STATE)
            state = e->state;
        if (e->kind == CLIENT_EFFECT_CONNECT || e->kind == CLIENT_EFFECT_DISCONNECT)
            is_attached = false;
        if (e->kind == CLIENT_EFFECT_SEND)
            check_message(c, buffer_slice(&e->bytes), is_attached);
        if (e->kind == CLIENT_EFFECT_ANSWER && e->status == ERR_OK && e->answer != NULL)
            require(c,
                    state == CLIENT_SESSION_SAFE &&
                        (client_over(s) || s->belief_until_ns > s->now_ns),
                    "reports a call as done while its session is not safe");
    }
}

void check_session(struct client *c)
{
    check_effects(c);
    c->checked.was_attached = c->session->link == CLIENT_LINK_ATTACHED;
    if (!client_over(c->session) && c->session->slots != NULL)
        check_sent_writes(c);
}

int64_t session_caches_for_ns(const struct client *c)
{
    const struct client_caching *caching = &c->session->caching;

    return caching->cache.count == 0 ? 0 : caching->until_ns - host_now_ns(c->host);
}

bool session_has_copy(const struct client *c, struct slice path)
{
    return cache_find(&c->session->caching.cache, path) != NULL;
}

void session_count_from(struct client *c, uint64_t seq)
{
    c->session->next_seq = seq;
}
