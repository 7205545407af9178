/* leader.c - finds the leader by asking the servers for their status, and opens uplinks to it.
 *
 * A search begins with short rounds, so that clients are back soon after an election. Its rounds
 * and pauses grow with its age.
 *
 * A load balancer may pass each call to another server, so its answer only shows that somebody
 * leads. A new uplink is then repeated until it meets the leader. */
#include <stdio.h>
#include <string.h>

#include "coordd/os/log.h"
#include "libcoord/src/io/unreached.h"
#include "libcoord/src/ops/member_list.h"
#include "tools/zookeeper/relay.h"

enum {
    PAUSE_MS_MIN = 5,
    PAUSE_MS_MAX = 500,
    PAUSE_PART = 30,    /* of the search's age */
    ROUND_MS_MIN = 150, /* a silent server makes a round last so long */
    ROUND_PART = 4,
    PROXY_TRIES_MAX = 16,     /* for one uplink: round robin passes all members. Then a search */
    EXPLAIN_AFTER_MS = 2000,  /* an election is no reason for a warning */
    EXPLAIN_AGAIN_MS = 60000, /* the same reason */
    EXPLAIN_OTHER_MS = 1000,
};

void leader_explain(struct relay *r, const char *why)
{
    struct search *s = &r->search;
    bool is_same = strncmp(s->logged, why, sizeof s->logged - 1) == 0;
    if (s->logged[0] != '\0' &&
        now_ns() - s->logged_ns < ms_to_ns(is_same ? EXPLAIN_AGAIN_MS : EXPLAIN_OTHER_MS))
        return;
    (void)snprintf(s->logged, sizeof s->logged, "%s", why);
    s->logged_ns = now_ns();
    LOG_WARNING("not_serving", log_text("root", r->options->root), log_text("text", why));
}

struct uplink_summary {
    bool opening, suspect; /* of any uplink */
};

static struct uplink_summary summarize_uplinks(const struct relay *r)
{
    struct uplink_summary all = {false, false};
    for (const struct list *at = r->uplinks.next; at != &r->uplinks; at = at->next) {
        const struct uplink *u = container_of(at, struct uplink, link);
        all.opening |= !u->begun;
        all.suspect |= u->is_suspect;
    }
    return all;
}

static bool lacks_uplink(const struct relay *r)
{
    return (list_empty(&r->held) ? uplink_any(r) : uplink_vacant(r)) == NULL;
}

static bool has_other_route(const struct uplink *u)
{
    const struct route *w = &u->route;
    (void)search_enter(u->relay->client);
    bool has = w->server != w->target &&
               (route_is_superseded(w) || route_forwarder(w->target, w->kind) != w->server);
    search_leave(u->relay->client);
    return has;
}

/* An uplink that is heard keeps its connections: a deposed leader ends it itself. */
static void follow(struct relay *r, const char *address, uint32_t member)
{
    for (struct list *at = r->uplinks.next, *next; at != &r->uplinks; at = next) {
        struct uplink *u = container_of(at, struct uplink, link);
        next = at->next;
        if (u->is_suspect && u->member != member)
            uplink_drop(u, "the member is silent, and another one leads");
        else if (u->is_suspect && has_other_route(u))
            uplink_drop(u, "the connection is silent, and the leader answers on another");
    }
    struct uplink_summary all = summarize_uplinks(r);
    struct conn *server = conn_get(r->client, address);
    if (server == NULL || !lacks_uplink(r) || all.opening || all.suspect)
        return;
    r->search.tries_left = uplink_open(r, server, member)->route.is_proxied ? PROXY_TRIES_MAX : 0;
}

/* Silence uses the tries up faster: the leader may merely be slow. */
bool leader_tries_again(struct uplink *u, bool was_silent)
{
    struct relay *r = u->relay;
    struct search *s = &r->search;
    struct conn *server = conn_of(u->route.target);
    uint32_t member = u->member;
    if (u->begun || s->tries_left == 0)
        return false;
    s->tries_left = was_silent ? s->tries_left / 2 : s->tries_left - 1;
    uplink_drop(u, "");
    (void)uplink_open(r, server, member);
    return true;
}

static void on_found(void *context)
{
    struct relay *r = context;
    struct search *s = &r->search;
    int64_t now = now_ns(), age_ns = s->since_ns != 0 ? now - s->since_ns : 0;
    unary_release(s->unary);
    s->unary = NULL;
    s->next_ns =
        now + ns_min(ns_max(age_ns / PAUSE_PART, ms_to_ns(PAUSE_MS_MIN)), ms_to_ns(PAUSE_MS_MAX));
    if (s->found.answer == NULL) {
        route_none_found(search_enter(r->client), s->asked_ns);
        search_leave(r->client);
    }
    if (client_is_byzantine(r->client)) { /* any liar may claim to lead */
        leader_explain(r, "a Byzantine cell does not serve ZooKeeper's protocol");
    } else if (s->found.answer != NULL && !r->stops) {
        follow(r, s->found.address, s->found.answer->member->id);
    } else if (age_ns >= ms_to_ns(EXPLAIN_AFTER_MS) && !r->stops) {
        char why[DETAIL_BYTES];
        unreached_explain(r->client, "", why);
        leader_explain(r, why);
    }
    coord__v1__answer__free_unpacked(s->found.answer, NULL);
}

static void ask(struct relay *r, int64_t now)
{
    struct search *s = &r->search;
    int64_t round_ms = (now - s->since_ns) / NS_PER_MS / ROUND_PART;
    round_ms = ns_min(ns_max(round_ms, ROUND_MS_MIN + 3 * (int64_t)r->client->round_trip_ms),
                      client_patience_ms(r->client));
    const struct unary_search search = {.deadline_ns = now + ms_to_ns(round_ms),
                                        .patience_ms = round_ms,
                                        .refuses = member_is_no_leader};
    s->asked_ns = now;
    s->unary =
        unary_first_begin(r->client, unary_status_request(), &search, &s->found, on_found, r);
}

void leader_settle(struct relay *r)
{
    struct search *s = &r->search;
    struct uplink_summary all = summarize_uplinks(r);
    r->counters.has_leader = uplink_any(r) != NULL;
    if (!all.suspect && !lacks_uplink(r)) {
        s->since_ns = s->next_ns = 0;
        return;
    }
    int64_t now = now_ns();
    if (s->since_ns == 0)
        s->since_ns = now;
    if (s->unary != NULL || (all.opening && !all.suspect))
        return;
    if (s->next_ns <= now)
        ask(r, now);
    else
        timer_set(&s->timer, s->next_ns);
}

/* It only causes a round. */
static void on_pause_over(struct timer *timer)
{
    (void)timer;
}

void leader_init(struct relay *r)
{
    timer_init(&r->search.timer, &r->poller->timers, on_pause_over, NULL);
}

void leader_release(struct relay *r)
{
    timer_cancel(&r->search.timer);
    for (struct list *at; (at = list_first(&r->uplinks)) != NULL;)
        uplink_drop(container_of(at, struct uplink, link), "");
}
