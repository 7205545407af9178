/* origin.c - identifies the client of a forwarded call. The second hop has none of the client's
 * metadata, but has these keys:
 *
 *   coord-cell, coord-epoch, coord-target   as in greeting.c
 *   coord-client             a number for the client's connection to the forwarder
 *   coord-client-chain-bin   its certificate and the CAs, as the forwarder has verified them
 *
 * The target names the principal from the certificate, and applies its own revocation lists. It
 * believes a chain only from a member's certificate. Without TLS a forwarded client is anonymous,
 * whatever the metadata says. The principal of the carrier is never given to the client. */
#include <stdio.h>
#include <stdlib.h>

#include "coordd/rpc/forward/forward.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum { TEND_MS = 250, SILENT_MS = 2 * FORWARD_PING_MS };

/* A client's connection to a forwarder. It exists while it has a stream here. */
struct origin {
    struct connection client;
    struct avl_node by_key; /* in rpc->forwarding.origins */
    struct origin_key {
        uint64_t carrier, client;
    } key;
    const struct connection *carrier; /* held */
    STACK_OF(X509) * chain;           /* owned; NULL: anonymous */
    bool counted;                     /* for the quota on connections */
    char principal[TLS_NAME_BYTES];
};

void origin_describe(struct greeting *g, const struct passage *p)
{
    g->count = 0;
    greeting_add(g, "coord-cell", slice_of_string(p->rpc->place->id_text));
    greeting_add_number(g, "coord-epoch", p->rpc->members.epoch);
    greeting_add_number(g, "coord-target", p->carrier->member);
    greeting_add_number(g, "coord-client", p->from->serial);
    if (p->from->socket == NULL)
        return;
    struct buffer chain = tls_chain_pack(p->from->socket);
    greeting_add(g, "coord-client-chain-bin", buffer_slice(&chain));
    buffer_release(&chain);
}

static int by_key(const void *key, const struct avl_node *node)
{
    const struct origin_key *a = key, *b = &container_of(node, struct origin, by_key)->key;
    if (a->carrier != b->carrier)
        return a->carrier < b->carrier ? -1 : 1;
    return a->client < b->client ? -1 : a->client > b->client;
}

static void set_counted(struct rpc *rpc, struct origin *o, bool counted)
{
    if (counted != o->counted)
        connections_count_forwarded(&rpc->port->counts, o->principal, counted ? 1 : -1);
    o->counted = counted;
}

void origin_release(struct rpc *rpc, const struct connection *client)
{
    struct origin *o = container_of((struct connection *)(uintptr_t)client, struct origin, client);
    if (--o->client.holders > 0)
        return;
    set_counted(rpc, o, false);
    avl_remove(&rpc->forwarding.origins, &o->by_key);
    connection_release(o->carrier);
    sk_X509_pop_free(o->chain, X509_free);
    free(o);
}

const struct connection *origin_carrier(const struct connection *client)
{
    return container_of((struct connection *)(uintptr_t)client, struct origin, client)->carrier;
}

/* Admits a forwarded client. If it is not admitted, this refuses the call and returns NULL. */
static struct origin *origin_new(struct rpc *rpc, grpc_call *call,
                                 const grpc_metadata_array *metadata,
                                 const struct connection *carrier)
{
    const grpc_slice *packed = metadata_value(metadata, "coord-client-chain-bin");
    STACK_OF(X509) *chain = NULL;
    bool has_share;
    if (packed != NULL && carrier->socket != NULL &&
        tls_peer_is_member(rpc->port->admission.tls, carrier->socket, 0))
        chain = tls_chain_unpack(&rpc->port->certificates, slice_of(GRPC_SLICE_START_PTR(*packed),
                                                                    GRPC_SLICE_LENGTH(*packed)));
    struct verdict v =
        admission_decide_forwarded(&rpc->port->admission, carrier, chain, &has_share);
    if (v.kind != VERDICT_ADMITTED) {
        sk_X509_pop_free(chain, X509_free);
        rpc_tell_refusal(rpc, "forwarded", v.who, v.text);
        port_refuse_for(rpc->port, call,
                        v.kind == VERDICT_FULL ? GRPC_STATUS_RESOURCE_EXHAUSTED
                                               : GRPC_STATUS_UNAUTHENTICATED,
                        v.reason, v.text);
        return NULL;
    }
    struct origin *o = check_calloc(1, sizeof *o);
    (void)snprintf(o->principal, sizeof o->principal, "%s", v.who);
    o->client.kind = CONNECTION_FORWARDED;
    o->client.principal = o->principal;
    o->client.has_share = has_share;
    admission_note_dates(&o->client, chain);
    o->carrier = connection_hold(carrier);
    o->chain = chain;
    connection_time_reads(carrier);
    set_counted(rpc, o, true);
    forward_wake_at(rpc, rpc->forwarding.tend_at_ns);
    return o;
}

void origin_accept(struct rpc *rpc, grpc_call *call, enum replica_stream_kind kind,
                   const grpc_metadata_array *metadata, const struct connection *carrier)
{
    struct avl *all = &rpc->forwarding.origins;
    bool may_lie = tls_is_byzantine(rpc->port->admission.tls);
    if (may_lie || greeting_target(metadata) != rpc->self) {
        rpc_refuse_call(rpc, call, GRPC_STATUS_FAILED_PRECONDITION,
                        may_lie ? FORWARD_BYZANTINE_TEXT
                                : "wrong member: the call was forwarded to another one");
        return;
    }
    /* Not UNAUTHENTICATED: the client is not at fault, and is to try another server. */
    if (rpc->is_stranger != NULL && rpc->is_stranger(rpc->context, carrier->principal)) {
        static const char why[] = "the server that forwarded the call is not a member";
        rpc_tell_refusal(rpc, "forwarded", carrier->principal, why);
        rpc_refuse_call(rpc, call, GRPC_STATUS_UNAVAILABLE, why);
        return;
    }
    const struct origin_key key = {carrier->serial, metadata_number(metadata, "coord-client", 0)};
    struct origin *o = container_of_or_null(avl_find(all, &key, by_key), struct origin, by_key);
    if (o == NULL) {
        if ((o = origin_new(rpc, call, metadata, carrier)) == NULL)
            return;
        o->key = key;
        CHECK(avl_insert(all, &o->by_key, &key, by_key) == NULL);
    }
    const struct connection *client = connection_hold(&o->client);
    if (client->closed)
        rpc_refuse_call(rpc, call, GRPC_STATUS_UNAUTHENTICATED, RPC_REVOKED_TEXT);
    else
        rpc_stream_accept(rpc, call, kind, client);
    origin_release(rpc, client);
}

/* Applies new revocations, and stops counting the clients of a silent forwarder. Those clients come
 * again through another forwarder, and need their quota then. */
static void review(struct rpc *rpc, int64_t now_ns)
{
    struct forwarding *f = &rpc->forwarding;
    struct tls *tls = rpc->port->admission.tls;
    uint64_t version = tls_revocations_version(tls);
    bool any_revoked = false;
    for (struct avl_node *at = avl_first(&f->origins); at != NULL; at = avl_next(at)) {
        struct origin *o = container_of(at, struct origin, by_key);
        set_counted(rpc, o, now_ns - o->carrier->read_ns < ms_to_ns(SILENT_MS));
        if (version != f->revocations_version && tls_is_chain_revoked(tls, o->chain))
            o->client.closed = any_revoked = true;
    }
    f->revocations_version = version;
    if (any_revoked)
        rpc_streams_end_revoked(rpc->port);
}

void origins_tend(struct rpc *rpc, int64_t now_ns)
{
    struct forwarding *f = &rpc->forwarding;
    if (f->tend_at_ns <= now_ns) {
        review(rpc, now_ns);
        f->tend_at_ns = now_ns + ms_to_ns(TEND_MS);
    }
    if (f->origins.count > 0)
        forward_wake_at(rpc, f->tend_at_ns);
}
