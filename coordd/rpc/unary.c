/* unary.c - see unary.h. */
#include "coordd/rpc/unary.h"

#include <stdio.h>
#include <stdlib.h>

#include "coordd/rpc/call.h"
#include "coordd/rpc/tls_dial.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/check.h"

struct unary {
    struct rpc_tag tag;
    struct port_cell *cell; /* borrowed */
    struct address to;
    bool ended, answered, abandoned;
    char why[TLS_WHY_BYTES];
    struct tls_dial *dial; /* owned */
    struct rpc_call out;
    struct slice answer; /* borrowed from `out` */
};

static void destroy(struct unary *u)
{
    tls_dial_cancel(u->dial);
    rpc_call_release(&u->out);
    free(u);
}

static void call_ended(struct rpc_tag *tag, bool ok)
{
    struct unary *u = container_of(tag, struct unary, tag);
    (void)ok; /* a status always "succeeds" */
    u->cell->port->calls_out--;
    u->ended = true;
    u->answered = rpc_call_finish(&u->out, &u->answer, u->why, sizeof u->why);
    if (u->abandoned)
        destroy(u);
}

/* Starts the call, and takes the channel over. If that is NULL, a channel without TLS is made. */
static void start_call(struct unary *u, grpc_channel *channel)
{
    struct port *port = u->cell->port;
    char target[ADDRESS_TARGET_BYTES_MAX];
    address_target(&u->to, target, sizeof target);
    port->calls_out++;
    rpc_call_start(&u->out, channel != NULL ? channel : rpc_plain_channel(target), port->queue,
                   &u->tag);
}

static void wake(void *port)
{
    port_wake(port);
}

struct unary *unary_begin(struct port_cell *cell, const struct address *to, uint32_t seat,
                          const char *method, struct slice request)
{
    struct unary *u = check_malloc(sizeof *u);
    struct tls *tls = cell->port->admission.tls;
    *u = (struct unary){.tag.done = call_ended,
                        .cell = cell,
                        .to = *to,
                        .out = {.method = method,
                                .cell_key = "coord-cell",
                                .cell = cell->id_text,
                                .timeout_ms = UNARY_TIMEOUT_MS,
                                .request = rpc_message_of(request)}};
    if (tls != NULL)
        u->dial = tls_dial_begin(tls, to, seat, wake, cell->port);
    else
        start_call(u, NULL);
    return u;
}

/* Continues after the dial. With `tls = allow`, a failed handshake is followed by a plain call, as
 * for a link (dialling.c). */
static void end_dial(struct unary *u)
{
    struct tls_dial_result r = tls_dial_end(u->dial);
    u->dial = NULL;
    (void)snprintf(u->why, sizeof u->why, "%s", r.why);
    u->ended = r.outcome == TLS_DIAL_UNREACHABLE ||
               (r.channel == NULL && tls_mode(u->cell->port->admission.tls) == TLS_REQUIRE);
    if (!u->ended)
        start_call(u, r.channel);
}

bool unary_poll(struct unary *u, struct unary_result *ret)
{
    if (u->dial != NULL && tls_dial_is_done(u->dial))
        end_dial(u);
    if (u->ended)
        *ret = (struct unary_result){.answered = u->answered,
                                     .refused = rpc_failure_of(u->why).refused,
                                     .answer = u->answer,
                                     .why = u->why};
    return u->ended;
}

void unary_free(struct unary *u)
{
    if (u == NULL)
        return;
    u->abandoned = true;
    if (u->out.call != NULL && !u->ended)
        (void)grpc_call_cancel(u->out.call, NULL);
    else
        destroy(u);
}
