/* carrier.c - connections for forwarded calls. Both sides read them like clients' connections, so
 * links come first (intake.h). */
#define _GNU_SOURCE
#include <poll.h>
#include <stdlib.h>

#include "coordd/rpc/forward/forward.h"
#include "coordd/rpc/tls_dial.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum {
    IDLE_MS = 5000,
    REDIAL_MS = 100,  /* after a failure, calls are declined for this long */
    DIAL_LOOK_MS = 1, /* between two looks at a dial */
};

/* Returns whether gRPC has given the connection up. gRPC shuts the socket down then, but closes it
 * only with the last call. */
static bool has_ended(const struct connection *c)
{
    struct pollfd socket = {.fd = c->fd, .events = POLLRDHUP};
    return c->closed || poll(&socket, 1, 0) == 1;
}

static void disconnect(struct carrier *c)
{
    tls_dial_cancel(c->dial);
    if (c->channel != NULL)
        grpc_channel_destroy(c->channel);
    connection_release(c->connection);
    c->dial = NULL;
    c->channel = NULL;
    c->connection = NULL;
}

static struct carrier *find_or_add(struct list *all, uint32_t member, bool secure)
{
    for (struct list *at = all->next; at != all; at = at->next) {
        struct carrier *c = container_of(at, struct carrier, place);
        if (c->member == member && c->secure == secure && !c->is_used_up)
            return c;
    }
    struct carrier *c = check_malloc(sizeof *c);
    *c = (struct carrier){.member = member, .secure = secure};
    list_append(all, &c->place);
    return c;
}

/* Starts to connect a carrier. The member's name may have to be looked up first, because the member
 * may have dialled the link itself. */
static void dial(struct rpc *rpc, struct carrier *c, int64_t now_ns)
{
    struct peer *to = peer_find(rpc, c->member);
    const struct address *address = NULL;
    bool may_resolve = false;
    if (to != NULL && to->resolver != NULL) {
        may_resolve = resolver_refresh(to->resolver, now_ns) == NULL;
        address = resolver_pick(to->resolver, c->failures_count);
    }
    if (address != NULL)
        c->dial = tls_dial_carrier(c->secure ? rpc->port->admission.tls : NULL, address,
                                   cell_seat(&rpc->members, c->member));
    c->connects =
        address != NULL || (may_resolve && now_ns - c->used_ns < ms_to_ns(TLS_DIAL_CONNECT_MS));
}

struct carrier *carrier_get(struct rpc *rpc, uint32_t member, bool secure)
{
    struct carrier *c = find_or_add(&rpc->forwarding.carriers, member, secure);
    int64_t now_ns = rpc_now_ns();
    if (c->channel != NULL && !has_ended(c->connection)) {
        c->used_ns = now_ns;
    } else if (!c->connects && now_ns >= c->redial_ns) {
        disconnect(c);
        c->used_ns = now_ns;
        dial(rpc, c, now_ns);
        forward_wake_at(rpc, now_ns);
    }
    return c;
}

static void advance(struct rpc *rpc, struct carrier *c, int64_t now_ns)
{
    if (c->dial == NULL) {
        dial(rpc, c, now_ns);
    } else if (tls_dial_is_done(c->dial)) {
        struct tls_dial_result r = tls_dial_end(c->dial);
        c->dial = NULL;
        c->connects = false;
        c->channel = r.channel;
        c->connection = r.connection;
        c->failures_count += r.channel == NULL;
        c->redial_ns = r.channel == NULL ? now_ns + ms_to_ns(REDIAL_MS) : 0;
    }
}

void carriers_tend(struct rpc *rpc, int64_t now_ns)
{
    struct list *all = &rpc->forwarding.carriers;
    for (struct list *at = all->next, *next; at != all; at = next) {
        struct carrier *c = container_of(at, struct carrier, place);
        next = at->next;
        if (rpc->stopping)
            disconnect(c);
        else if (c->connects)
            advance(rpc, c, now_ns);
        if (c->calls_count > 0 || (!rpc->stopping && now_ns - c->used_ns < ms_to_ns(IDLE_MS))) {
            forward_wake_at(rpc, now_ns + ms_to_ns(c->connects ? DIAL_LOOK_MS : IDLE_MS));
            continue;
        }
        disconnect(c);
        list_remove(at);
        free(c);
    }
}
