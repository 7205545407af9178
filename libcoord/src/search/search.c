/* search.c - the steps of the search, and what it knows of the cell. */
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/search/inner.h"

enum { ORDERS_FIRST = 8 };

void search_init(struct client_search *s, uint64_t seed)
{
    *s = (struct client_search){.lookouts_due_ns = NEVER_NS};
    list_init(&s->remotes);
    prng_init(&s->prng, seed);
    search_set_spread(s, 0);
}

void search_release(struct client_search *s)
{
    free(s->orders);
}

static struct search_order *add_order(struct client_search *s, struct search_order order)
{
    if (s->orders_count == s->orders_capacity) {
        s->orders_capacity = s->orders_capacity != 0 ? 2 * s->orders_capacity : ORDERS_FIRST;
        s->orders = check_realloc(s->orders, s->orders_capacity * sizeof *s->orders);
    }
    s->orders[s->orders_count] = order;
    return &s->orders[s->orders_count++];
}

struct search_order *search_order(struct remote *r, enum search_order_kind kind)
{
    return add_order(r->search, (struct search_order){.kind = kind, .remote = r});
}

void search_wake(struct client_search *s)
{
    (void)add_order(s, (struct search_order){.kind = SEARCH_WAKE});
}

void search_begin_step(struct client_search *s, int64_t now_ns)
{
    s->now_ns = ns_max(now_ns, s->now_ns + 1);
}

void search_tick(struct client_search *s)
{
    for (struct remote *r = NULL; (r = search_next(s, r)) != NULL;) {
        hedges_tick(r);
        probe_tick(r);
    }
    lookouts_tick(s);
}

int64_t search_wake_at(const struct client_search *s)
{
    int64_t at_ns = s->lookouts_due_ns;
    for (const struct remote *r = NULL; (r = search_next(s, r)) != NULL;) {
        if (r->hedges.are_wanted)
            at_ns = ns_min(at_ns, r->hedges.next_ns);
        if (r->probe_until_ns != 0)
            at_ns = ns_min(at_ns, r->probe_until_ns);
    }
    return at_ns;
}

void search_close(struct client_search *s)
{
    s->is_closed = true;
    reader_close(s);
    search_tick(s);
    s->lookouts_due_ns = NEVER_NS;
    for (struct remote *r = NULL; (r = search_next(s, r)) != NULL;)
        remote_hang_up(r, 0);
}

void search_check(const struct client_search *s)
{
    for (const struct remote *r = NULL; (r = search_next(s, r)) != NULL;) {
        uint32_t errands_count = r->probe_until_ns != 0;
        errands_count += s->reader.home.server == r || s->reader.trial.server == r;
        for (uint32_t i = 0; i < SEARCH_LOOKOUTS_MAX; i++)
            errands_count += s->lookouts[i].follower == r;
        CHECK(r->errands_count == errands_count && r->errands_count <= r->users_count);
        for (uint32_t slot = 1; slot <= SEARCH_HEDGES_MAX; slot++)
            CHECK(r->hedges.are_wanted || r->connections[slot].state == DIAL_NONE);
    }
    CHECK(s->lookouts[0].follower == NULL || s->lookouts[0].follower != s->lookouts[1].follower);
}

/* ---- the members ---- */

void search_add(struct client_search *s, struct remote *r)
{
    r->search = s;
    r->is_listed = r->is_given;
    list_append(&s->remotes, &r->link);
}

/* A given address that is no member's counts as a proxy. It may also be just another name of one
 * member, so the rules for a proxy must cost little in that case. */
void search_set_members(struct client_search *s, struct remote *const *members, const uint32_t *ids,
                        uint32_t count)
{
    for (struct remote *r = NULL; (r = search_next(s, r)) != NULL;)
        r->is_listed = r->is_given;
    for (uint32_t i = 0; i < count; i++) {
        members[i]->member = ids[i];
        members[i]->is_listed = true;
    }
    s->has_proxy = false;
    for (struct remote *r = NULL; (r = search_next(s, r)) != NULL;) {
        r->is_proxy = r->is_given && r->member == 0;
        s->has_proxy |= r->is_proxy;
    }
}

void search_review_refusals(struct client_search *s, bool redials)
{
    for (struct remote *r = NULL; (r = search_next(s, r)) != NULL;) {
        r->is_doubted |= redials && r->has_turned_away;
        r->has_turned_away = false;
    }
}

/* ---- the leader ---- */

void search_note_leader(struct client_search *s, struct remote *leader)
{
    s->named_leader = leader;
    s->named_leader_ns = s->now_ns;
}

/* Unused connections to other servers are closed, because each costs its server memory. */
void search_set_leader(struct client_search *s, struct remote *leader)
{
    s->leader = leader;
    for (struct remote *r = NULL; (r = search_next(s, r)) != NULL;)
        if (r != leader)
            remote_close_if_unused(r);
}

void search_set_leader_behind(struct client_search *s, struct remote *leader,
                              struct remote *forwarder)
{
    forwarder_worked(leader, forwarder, true);
    s->leader = leader;
}

void search_forget_leader(struct client_search *s, const struct remote *leader)
{
    if (s->leader == leader)
        s->leader = NULL;
}
