/* holder.c - joins the shipped session and search to the simulated network, as driver.c, conn.c and
 * errand.c of libcoord/src/io join them to sockets. It decides nothing. */
#include <inttypes.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tests/sim/draw.h"
#include "tests/sim/search/fleet.h"

enum { GRACE_MS = 3600000, READ_PAUSE_MS = 500 };

static struct holder_server *server_of(struct remote *r)
{
    return container_of(r, struct holder_server, remote);
}

static struct remote *remote_at(struct holder *h, const char *address)
{
    uint32_t i = 0;
    while (strcmp(fleet_addresses[i], address) != 0)
        i++;
    return &h->servers[i].remote;
}

static void on_session_timer(void *object, const struct queue_item *item);
static void on_search_timer(void *object, const struct queue_item *item);

/* As with the library's timers, an earlier time stays. */
static void wake(struct holder *h, int64_t *timer_ns, int64_t at_ns, queue_run *run)
{
    if (at_ns >= *timer_ns)
        return;
    *timer_ns = ns_max(at_ns, h->fleet->now_ns);
    fleet_after(h->fleet, *timer_ns - h->fleet->now_ns, run, h, (uint64_t)*timer_ns, NULL);
}

/* ---- steps of the search ---- */

static void drop_beats(struct holder_server *s)
{
    call_drop(s->beats);
    s->beats = NULL;
}

static void set_line(struct holder_server *s, uint32_t slot, struct line *l)
{
    if (slot == 0)
        drop_beats(s);
    line_release(s->lines[slot]);
    s->lines[slot] = l;
}

static void obey(struct holder *h, struct holder_server *s, const struct search_order *o)
{
    uint32_t address = (uint32_t)(s - h->servers);
    switch (o->kind) {
    case SEARCH_DIAL:
        journal_trace(&h->fleet->journal, "c%" PRIu32 " dials %s", h->index, s->remote.address);
        h->fleet->tallies[TALLY_HEDGES] += o->slot != 0;
        set_line(s, o->slot, line_dial(h, address));
        break;
    case SEARCH_HANG_UP:
        set_line(s, o->slot, NULL);
        break;
    case SEARCH_PROMOTE:
        if (s->lines[0]->seen.ready_ns == 0)
            line_close(s->lines[0]);
        set_line(s, 0, s->lines[o->slot]);
        s->lines[o->slot] = NULL;
        break;
    case SEARCH_END_BEATS:
        drop_beats(s);
        break;
    case SEARCH_BEGIN_ERRAND:
        s->errands[o->errand] = call_open(
            s->lines[0], o->errand == ERRAND_LOOKOUT ? CALL_LOOKOUT : CALL_PROBE, TO_NOBODY);
        s->errands[o->errand]->after_term = o->after_term;
        s->errands[o->errand]->is_standby = o->is_standby;
        break;
    case SEARCH_END_ERRAND:
        call_drop(s->errands[o->errand]);
        s->errands[o->errand] = NULL;
        break;
    case SEARCH_NEXT_ADDRESS:
    case SEARCH_NUDGE:
    case SEARCH_WAKE:
        break;
    }
}

static struct client_search *enter(struct holder *h)
{
    search_begin_step(&h->search, h->fleet->now_ns);
    for (struct holder_server *s = h->servers; s < h->servers + ADDRESSES_COUNT; s++) {
        for (uint32_t slot = 0; slot <= (s->remote.hedges.are_wanted ? SEARCH_HEDGES_MAX : 0);
             slot++) {
            struct dialled *c = &s->remote.connections[slot];
            int64_t since_ns = c->since_ns;
            CHECK((s->lines[slot] == NULL) == (c->state == DIAL_NONE));
            *c = s->lines[slot] != NULL ? s->lines[slot]->seen : *c;
            c->since_ns = since_ns;
        }
    }
    return &h->search;
}

static void leave(struct holder *h)
{
    struct client_search *s = &h->search;
    if (s->orders_count > 0)
        search_check(s);
    for (const struct search_order *o = s->orders; s->orders_count > 0; o++, s->orders_count--) {
        if (o->kind == SEARCH_WAKE)
            wake(h, &h->session_wake_ns, 0, on_session_timer);
        else
            obey(h, server_of(o->remote), o);
    }
    wake(h, &h->search_wake_ns, search_wake_at(s), on_search_timer);
}

static void on_search_timer(void *object, const struct queue_item *item)
{
    struct holder *h = object;
    if (h->search_wake_ns != (int64_t)item->a)
        return;
    h->search_wake_ns = NEVER_NS;
    search_tick(enter(h));
    leave(h);
}

void holder_line_has_advanced(struct holder *h)
{
    if (h->servers[BALANCER].remote.hedges.are_wanted)
        wake(h, &h->search_wake_ns, 0, on_search_timer);
}

/* ---- the session ---- */

static void drop(struct holder *h)
{
    if (h->call == NULL)
        return;
    call_drop(h->call);
    h->call = NULL;
    h->left_ns = h->left_ns != 0 ? h->left_ns : h->fleet->now_ns;
    search_forget_leader(enter(h), h->route.target);
    route_end(&h->route);
    leave(h);
}

static void connect_to(struct holder *h, const struct client_effect *e)
{
    struct route *w = &h->route;
    drop(h);
    (void)enter(h);
    route_begin(w, remote_at(h, e->address));
    fleet_check_route(h);
    leave(h);
    journal_trace(&h->fleet->journal, "c%" PRIu32 " asks %s for %s", h->index, w->server->address,
                  e->address);
    h->call = call_open(server_of(w->server)->lines[0], CALL_SESSION,
                        w->is_forwarded ? (int)w->member : TO_NOBODY);
    h->is_alone = w->is_alone && server_of(w->server)->beats == NULL;
    h->link = e->link;
    h->link_is_new = true;
}

static void send_beat(struct holder *h, struct slice beat)
{
    struct holder_server *s = server_of(h->route.server);
    if (s->beats == NULL) {
        (void)enter(h);
        remote_begin_beats(&s->remote);
        leave(h);
        s->beats = call_open(s->lines[0], CALL_BEATS, s->remote.forwards ? TO_LEADER : TO_NOBODY);
    }
    call_send(s->beats, blob_copy(beat));
}

static void on_call(void *object, const struct queue_item *item);

static void carry_out(struct holder *h, const struct client_effect *e)
{
    if (e->silent_since_ns != 0 && h->call != NULL) {
        (void)enter(h);
        route_silent(&h->route, e->silent_since_ns);
        leave(h);
    }
    if (e->kind == CLIENT_EFFECT_CONNECT)
        connect_to(h, e);
    else if (e->kind == CLIENT_EFFECT_DISCONNECT)
        drop(h);
    else if (e->kind == CLIENT_EFFECT_SEND && h->call != NULL && e->link == h->link)
        call_send(h->call, blob_copy(buffer_slice(&e->bytes)));
    else if (e->kind == CLIENT_EFFECT_KEEPALIVE && h->call != NULL)
        send_beat(h, buffer_slice(&e->bytes));
    else if (e->kind == CLIENT_EFFECT_ANSWER)
        fleet_after(h->fleet, ms_to_ns(READ_PAUSE_MS) + fleet_rest_ns(h->fleet, READ_PAUSE_MS),
                    on_call, h, 0, NULL);
}

static void follow(struct holder *h, const struct client_effects *out)
{
    const char *named = out->named_leader;
    if (named == NULL && !out->attached && out->looks_out == h->route.looks_out)
        return;
    struct client_search *s = enter(h);
    if (named != NULL && (!h->route.is_forwarded || named[0] != '\0'))
        search_note_leader(s, named[0] != '\0' ? remote_at(h, named) : NULL);
    if (named != NULL && named[0] == '\0' && h->call != NULL && h->route.begins)
        route_dead_end(&h->route);
    if (out->attached) {
        route_attached(&h->route,
                       &(struct route_lease){client_session_term(h->session), out->sessions_count});
        h->fleet->tallies[TALLY_STANDBY_ATTACHES] += h->route.is_by_standby;
        fleet_check_attached(h);
        h->left_ns = 0;
    }
    route_look_out(s, &h->route, out->looks_out);
    leave(h);
}

static void step(struct holder *h, struct client_event event)
{
    struct client_effects *out = &h->fleet->effects;
    fleet_check_job(h);
    do {
        if (h->link_is_new)
            event = (struct client_event){
                .kind = CLIENT_EVENT_LINK_UP,
                .alone = h->is_alone,
                .proxied = h->route.is_proxied,
                .address = h->route.is_by_standby ? h->route.server->address : NULL};
        h->link_is_new = false;
        event.now_ns = h->fleet->now_ns;
        client_session_step(h->session, &event, out);
        follow(h, out);
        for (uint32_t i = 0; i < out->count; i++)
            carry_out(h, &out->list[i]);
    } while (h->link_is_new);
    wake(h, &h->session_wake_ns,
         ns_min(out->wake_at_ns, h->call != NULL ? h->route.wake_ns : NEVER_NS), on_session_timer);
    client_session_trim(h->session);
}

static void follow_verdict(struct holder *h, enum route_verdict verdict)
{
    h->fleet->tallies[TALLY_MOVES] += verdict == ROUTE_AGAIN && !h->route.begins;
    if (verdict == ROUTE_FAILS)
        drop(h);
    if (verdict != ROUTE_STAYS)
        step(h, (struct client_event){.kind = CLIENT_EVENT_LINK_DOWN,
                                      .again = verdict == ROUTE_AGAIN,
                                      .address = h->route.target->address});
}

static enum route_reach reach_of(const struct line *l)
{
    return l->seen.ready_ns != 0 ? REACH_SERVER : l->member != NULL ? REACH_SOCKET : REACH_NOTHING;
}

static void tick(struct holder *h)
{
    (void)enter(h);
    enum route_verdict verdict = route_tick(&h->route, reach_of(h->call->line));
    leave(h);
    follow_verdict(h, verdict);
}

static void on_session_timer(void *object, const struct queue_item *item)
{
    struct holder *h = object;
    if (h->session_wake_ns != (int64_t)item->a)
        return;
    h->session_wake_ns = NEVER_NS;
    if (h->call != NULL)
        tick(h);
    step(h, (struct client_event){.kind = CLIENT_EVENT_TIME,
                                  .term = h->search.term,
                                  .address =
                                      h->search.term != 0 ? h->search.term_leader->address : NULL});
}

static void on_call(void *object, const struct queue_item *item)
{
    (void)item;
    struct holder *h = object;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__GetStatus status = COORD__V1__GET_STATUS__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Acquire acquire = COORD__V1__ACQUIRE__INIT;
    read.op_case = COORD__V1__READ__OP_STATUS;
    read.status = &status;
    acquire.wait = true;
    write.op_case = COORD__V1__WRITE__OP_ACQUIRE;
    write.acquire = &acquire;
    step(h, (struct client_event){.kind = h->kind == HOLDER_READS ? CLIENT_EVENT_SUBMIT_READ
                                                                  : CLIENT_EVENT_SUBMIT_WRITE,
                                  .token = ++h->token,
                                  .deadline_ns = NEVER_NS,
                                  .read = &read,
                                  .write = &write});
}

/* ---- what arrives ---- */

static void beat_answered(struct holder *h, struct slice bytes)
{
    Coord__V1__KeepAliveReply *m =
        coord__v1__keep_alive_reply__unpack(NULL, bytes.length, bytes.data);
    step(h, (struct client_event){.kind = CLIENT_EVENT_KEEPALIVE,
                                  .stamp = m->answers[0]->stamp,
                                  .sessions_count = m->sessions_count});
    coord__v1__keep_alive_reply__free_unpacked(m, NULL);
}

void holder_message(struct model_call *c, uint64_t term, struct slice bytes)
{
    struct holder *h = c->line->holder;
    struct remote *r = &h->servers[c->line->address].remote;
    enum call_kind kind = c->kind;
    (void)enter(h);
    if (kind == CALL_SESSION)
        route_heard(&h->route);
    else if (kind == CALL_BEATS)
        remote_beats_heard(r);
    else if (kind == CALL_PROBE)
        search_probe_ended(r, true);
    else
        search_lookout_answered(r, term,
                                term != 0 ? &h->servers[leader_of_term(term)].remote : NULL);
    leave(h);
    if (kind == CALL_SESSION)
        step(h, (struct client_event){.kind = CLIENT_EVENT_MESSAGE, .bytes = bytes});
    else if (kind == CALL_BEATS)
        beat_answered(h, bytes);
}

static void session_call_ended(struct holder *h)
{
    enum route_verdict verdict = ROUTE_FAILS;
    if (h->route.begins && route_is_superseded(&h->route)) {
        tick(h);
        return;
    }
    (void)enter(h);
    remote_broke(h->route.server);
    if (h->route.begins)
        route_dead_end(&h->route);
    if (h->call->line->seen.ready_ns == 0)
        verdict = route_declined(&h->route, false);
    leave(h);
    follow_verdict(h, verdict);
}

void holder_call_ended(struct model_call *c)
{
    struct holder *h = c->line->holder;
    struct holder_server *s = &h->servers[c->line->address];
    if (c->kind == CALL_SESSION) {
        session_call_ended(h);
        return;
    }
    (void)enter(h);
    if (c->kind == CALL_BEATS)
        drop_beats(s);
    else if (c->kind == CALL_PROBE)
        search_probe_ended(&s->remote, false);
    else
        search_lookout_ended(&s->remote);
    leave(h);
}

bool holder_is_served(const struct holder *h)
{
    const struct model_call *c = h->call;
    return c != NULL && h->left_ns == 0 && c->term == h->fleet->term && !c->line->is_stuck &&
           holder_reaches(h, c->line->member) &&
           members_are_linked(c->line->member, &h->fleet->members[leader_of_term(c->term)]);
}

/* ---- life ---- */

/* The client begins as if it had just found its cell. */
void holder_init(struct fleet *f, uint32_t index)
{
    struct holder *h = &f->holders[index];
    const uint32_t first = f->plan.has_balancer ? BALANCER : 1, last = f->plan.members_count;
    const uint32_t ids[] = {1, 2, 3, 4, 5};
    struct remote *members[MODEL_MEMBERS_MAX];
    *h = (struct holder){.fleet = f, .index = index, .left_ns = f->now_ns, .may_lose = true};
    h->site = between(&f->random, 0, SITES_COUNT - 1);
    h->kind = f->plan.is_crowd && often(&f->random, 95)
                  ? HOLDER_IDLE
                  : (enum holder_kind)between(&f->random, 0, HOLDER_KINDS_COUNT - 1);
    h->route.kind = ROUTE_SESSION;
    h->session_wake_ns = h->search_wake_ns = NEVER_NS;
    search_init(&h->search, prng_next(&f->random));
    h->search.given_count = f->plan.has_balancer ? 1 : last;
    h->search.has_cell = h->search.members_forward = true;
    for (uint32_t i = first; i <= last; i++) {
        struct remote *r = &h->servers[i].remote;
        r->address = fleet_addresses[i];
        r->keeps_identity = true;
        r->is_given = (i == BALANCER) == f->plan.has_balancer;
        search_add(&h->search, r);
        if (i != BALANCER)
            members[i - 1] = r;
    }
    search_set_members(&h->search, members, ids, last);
    search_set_spread(&h->search, f->sessions_count);
    h->servers[BALANCER].remote.heard_ns = f->now_ns;
    h->session = client_session_new(
        &(struct client_session_config){.grace_ms = GRACE_MS,
                                        .seed = prng_next(&f->random),
                                        .endpoints = fleet_addresses + first,
                                        .endpoints_count = last + 1 - first,
                                        .learned_count = f->plan.has_balancer ? last : 0,
                                        .leader = fleet_addresses[leader_of_term(f->term)]});
    search_note_leader(&h->search, &h->servers[leader_of_term(f->term)].remote);
    wake(h, &h->session_wake_ns, 0, on_session_timer);
    if (h->kind != HOLDER_IDLE)
        fleet_after(f, ms_to_ns(READ_PAUSE_MS), on_call, h, 0, NULL);
}

void holder_release(struct holder *h)
{
    client_session_free(h->session);
    search_release(&h->search);
}
