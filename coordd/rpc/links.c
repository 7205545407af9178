/* links.c - to each other member one link that counts.
 *
 * The member with the higher id dials; both say in the call's first metadata who
 * they are (greeting.c). A stranger is refused with FAILED_PRECONDITION and a
 * text; so two cells whose addresses were mixed up say so instead of mixing
 * their logs. (Every envelope repeats cell and incarnation; the replica judges
 * those.)
 *
 *             due_ns came         greeted
 *   waiting --------------> dialling ---> up
 *      ^                       |           |
 *      +------ the call ended -+-----------+
 *
 * - A new link that the peer opens replaces the old, for the peer only dials when
 *   it has given the old one up.
 * - LINK_UP is told when the acceptor has answered, LINK_REFUSED when nobody
 *   listens at the address, LINK_DOWN otherwise; each only when it changes.
 * - A higher id cannot dial a member that it no longer lists, or lists at an old address. So the
 *   lower id calls back when it has had no link for a while. A listed member's call is accepted
 *   only if there is no link, and its listed address may be wrong. Calling back is a method of
 *   its own, which release 0.1 refuses without a log line, and its failures are not reported as
 *   link events.
 * - A channel lives for one attempt: core's own back-off would hide from us
 *   when and why an attempt failed. */
#include <grpc/grpc_security.h>
#include <grpc/support/alloc.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "coordd/rpc/link.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"
#include "libcoord/base/units.h"

enum {
    REDIAL_MS_MIN = 50,
    REDIAL_MS_MAX = 200,
    STABLE_MS = 1000,          /* a link that stood this long was a good one */
    REDIAL_REJECTED_MS = 2000, /* a wrong cell does not mend itself quickly */
    REFUSAL_QUIET_MS = 60000,  /* an equal refusal is told once in this time */
};

static void peer_tell(struct peer *p, enum replica_link now)
{
    if (p->told == now)
        return;
    p->told = now;
    struct replica_event event = {
        .kind = REPLICA_EVENT_PEER_LINK,
        .peer = p->id,
        .link = now,
    };
    rpc_emit(p->rpc, &event);
}

/* Once for each new reason. */
static void peer_note(struct peer *p, enum rpc_note note, const char *text)
{
    char line[RPC_LINK_NOTE_BYTES];
    (void)snprintf(line, sizeof line, "%s", text);
    if (strcmp(line, p->noted) == 0)
        return;
    (void)snprintf(p->noted, sizeof p->noted, "%s", line);
    rpc_tell(p->rpc, note, p->id, line);
}

static void peer_up(struct link *l)
{
    l->up_since_ns = rpc_now_ns();
    link_stands(l);
    peer_tell(l->peer, REPLICA_LINK_UP);
}

/* ---- accepting ---- */

/* 0 if the caller must be refused; `why` then says so for both sides. */
static uint32_t judge_caller(struct rpc *rpc, const grpc_metadata_array *metadata, bool call_back,
                             char *why, size_t why_bytes)
{
    uint32_t id = greeting_judge_caller(rpc, metadata, why, why_bytes);
    if (id == 0 || !greeting_agrees(rpc, metadata, id, why, why_bytes))
        return 0;
    if (call_back || id > rpc->self)
        return id;
    (void)snprintf(why, why_bytes, "member %" PRIu32 " must wait to be dialled by member %" PRIu32,
                   id, rpc->self);
    return 0;
}

static bool wants_call_back(const struct peer *p, const grpc_metadata_array *metadata)
{
    if (p->link != NULL && p->link->up)
        return p->link->channel == NULL; /* the caller has given up its earlier call */
    const struct cell_member *m = cell_find(&p->rpc->members, p->id);
    if (m != NULL && m->moved)
        return true; /* it may still listen at its old address */
    /* Founders may know each other by different addresses (NAT, wildcards). A member that joined
     * has only those of the list, which need not work from here. */
    const struct cell_member *self = cell_find(&p->rpc->members, p->rpc->self);
    if (self != NULL && self->joined_slot != 0)
        return true;
    return p->resolver == NULL || greeting_list_version(metadata) != p->rpc->members.version;
}

static void link_on_accepted_end(struct rpc_tag *tag, bool ok)
{
    (void)ok;
    struct link *l = container_of(tag, struct link, on_end);
    struct peer *p = l->peer;
    l->tags_out--;
    l->ended = true;
    if (p->link == l) {
        p->link = NULL;
        peer_schedule(p);
        rpc_tell(l->rpc, RPC_NOTE_LINK_BROKEN, p->id, "the connection from the peer was closed");
        peer_tell(p, REPLICA_LINK_DOWN);
    }
    link_free_if_done(l);
}

/* Several members may be refused in turn, each with its own text. */
static bool is_new_refusal(struct rpc *rpc, const char *why)
{
    uint64_t hash = hash_bytes(0, slice_of_string(why));
    int64_t now_ns = rpc_now_ns();
    struct logged_refusal *oldest = &rpc->refusals[0];
    for (uint32_t i = 0; i < REPLICA_MEMBERS_MAX; i++) {
        struct logged_refusal *r = &rpc->refusals[i];
        if (r->hash == hash && now_ns < r->until_ns)
            return false;
        if (r->until_ns < oldest->until_ns)
            oldest = r;
    }
    *oldest = (struct logged_refusal){hash, now_ns + ms_to_ns(REFUSAL_QUIET_MS)};
    return true;
}

/* Refuses the call and returns NULL, unless it is to become the peer's link. */
static struct peer *admit_call(struct rpc *rpc, grpc_call *call,
                               const grpc_metadata_array *metadata, bool call_back)
{
    char why[RPC_LINK_NOTE_BYTES];
    uint32_t id = judge_caller(rpc, metadata, call_back, why, sizeof why);
    struct peer *p = id == 0 ? NULL : peer_admit(rpc, id);
    if (id == 0 && peer_is_displaced(rpc, greeting_target(metadata))) {
        rpc_refuse_call(rpc, call, GRPC_STATUS_UNAVAILABLE, why); /* the caller's list is behind */
    } else if (id == 0) {
        if (!call_back && is_new_refusal(rpc, why))
            rpc_tell(rpc, RPC_NOTE_LINK_REFUSED, 0, why);
        rpc_refuse_call(rpc, call, GRPC_STATUS_FAILED_PRECONDITION, why);
    } else if (p == NULL) {
        rpc_refuse_call(rpc, call, GRPC_STATUS_RESOURCE_EXHAUSTED, "too many unlisted members");
    } else if (call_back && !wants_call_back(p, metadata)) {
        rpc_refuse_call(rpc, call, GRPC_STATUS_ALREADY_EXISTS, "the higher id dials");
    } else {
        return p;
    }
    return NULL;
}

void rpc_link_accept(struct rpc *rpc, grpc_call *call, const grpc_metadata_array *metadata,
                     bool call_back)
{
    struct peer *p = admit_call(rpc, call, metadata, call_back);
    if (p == NULL)
        return;
    struct link *old = p->link;
    if (old != NULL) {
        link_break(old);
        if (old->up)
            peer_tell(p, REPLICA_LINK_DOWN);
    }
    p->due_ns = p->listed ? NEVER_NS : rpc_now_ns() + ms_to_ns(RPC_GUEST_MS);
    struct link *l = link_new(p);
    l->call = call;
    l->on_end.done = link_on_accepted_end;
    p->link = l;

    struct greeting g;
    greeting_init(&g, rpc, 0);
    grpc_op op = {.op = GRPC_OP_SEND_INITIAL_METADATA};
    op.data.send_initial_metadata.count = g.count;
    op.data.send_initial_metadata.metadata = g.list;
    l->writing = true;
    link_start(l, &op, 1, &l->on_written);
    greeting_release(&g);
    op = (grpc_op){.op = GRPC_OP_RECV_CLOSE_ON_SERVER};
    op.data.recv_close_on_server.cancelled = &l->cancelled;
    link_start(l, &op, 1, &l->on_end);
    peer_up(l);
}

/* ---- dialling ---- */

static void link_on_greeted(struct rpc_tag *tag, bool ok)
{
    struct link *l = container_of(tag, struct link, on_start);
    struct peer *p = l->peer;
    l->tags_out--;
    if (ok && !l->ended && !l->broken && p->link == l) {
        /* A refusal has no metadata, and its status comes right behind. */
        if (greeting_is_from(l->rpc, &l->metadata, p->id)) {
            resolver_confirm(p->resolver);
            p->unresolved = false;
            peer_up(l);
        } else if (l->metadata.count > 0) {
            link_break(l);
        }
    }
    link_free_if_done(l);
}

static bool is_refused(const char *details)
{
    /* There is no code for it; tests/rpc pins the words. */
    return strstr(details, "Connection refused") != NULL;
}

/* Then a rejected call back is the other side of a mismatch that is logged already. */
static bool has_refused_lately(const struct rpc *rpc, int64_t now_ns)
{
    for (uint32_t i = 0; i < REPLICA_MEMBERS_MAX; i++) {
        if (now_ns < rpc->refusals[i].until_ns)
            return true;
    }
    return false;
}

/* A dialled link that counted has ended: when is the next attempt, and what is
 * told? After a link that held the next one is made at once, for whether anybody
 * listens is worth knowing; one that breaks as soon as it stands waits longer
 * each time. */
static void peer_lost(struct peer *p, const struct link *l, const char *details)
{
    int64_t now_ns = rpc_now_ns();
    if (l->up && now_ns - l->up_since_ns >= ms_to_ns(STABLE_MS)) {
        p->backoff_ms = 0;
        p->noted[0] = '\0';
    }
    p->due_ns = now_ns + ms_to_ns(p->backoff_ms);
    p->backoff_ms = p->backoff_ms == 0 ? REDIAL_MS_MIN : p->backoff_ms * 2;
    if (p->backoff_ms > REDIAL_MS_MAX)
        p->backoff_ms = REDIAL_MS_MAX;

    bool regular = p->resolver != NULL && !peer_is_higher(p);
    if (!regular)
        peer_schedule(p);
    if (l->status == GRPC_STATUS_FAILED_PRECONDITION && p->resolver != NULL) {
        if (regular || !has_refused_lately(p->rpc, now_ns))
            peer_note(p, RPC_NOTE_LINK_REJECTED, details);
        p->due_ns = now_ns + ms_to_ns(REDIAL_REJECTED_MS);
    } else if (l->up) {
        peer_note(p, RPC_NOTE_LINK_BROKEN, details);
    }
    bool refused = !l->up && l->status == GRPC_STATUS_UNAVAILABLE && is_refused(details);
    /* A failure at another address of the name says nothing about the member. */
    if (l->up || (regular && resolver_is_preferred(p->resolver)))
        peer_tell(p, refused ? REPLICA_LINK_REFUSED : REPLICA_LINK_DOWN);
}

static void link_on_dialled_end(struct rpc_tag *tag, bool ok)
{
    (void)ok; /* a status always "succeeds" */
    struct link *l = container_of(tag, struct link, on_end);
    struct peer *p = l->peer;
    l->tags_out--;
    l->ended = true;
    if (p->link == l) {
        char *details = grpc_slice_to_c_string(l->details);
        p->link = NULL;
        peer_lost(p, l, details);
        gpr_free(details);
    }
    link_free_if_done(l);
}

/* NULL if no address of the member is known yet. */
static const struct address *peer_resolve(struct peer *p, int64_t now_ns)
{
    const char *error = resolver_refresh(p->resolver, now_ns);
    const struct address *address = resolver_next(p->resolver);
    if (error != NULL && !p->unresolved && !peer_is_higher(p)) {
        char text[RPC_LINK_NOTE_BYTES];
        (void)snprintf(text, sizeof text, "cannot resolve %s: %s; %s", p->address, error,
                       address == NULL ? "retrying" : "using the last known address");
        rpc_tell(p->rpc, RPC_NOTE_UNRESOLVED, p->id, text);
        p->unresolved = true;
    }
    return address;
}

static void peer_dial(struct peer *p, int64_t now_ns)
{
    struct rpc *rpc = p->rpc;
    char target[ADDRESS_TARGET_BYTES_MAX];
    const struct address *address = peer_resolve(p, now_ns);
    if (address == NULL) {
        p->due_ns = now_ns + ms_to_ns(REDIAL_MS_MIN);
        return;
    }
    address_target(address, target, sizeof target);
    p->due_ns = NEVER_NS;
    struct link *l = link_new(p);
    l->on_start.done = link_on_greeted;
    l->on_end.done = link_on_dialled_end;
    p->link = l;

    struct args args;
    rpc_args_peer(&args);
    grpc_channel_credentials *insecure = grpc_insecure_credentials_create();
    l->channel = grpc_channel_create(target, insecure, &args.args);
    grpc_channel_credentials_release(insecure);
    const char *method = peer_is_higher(p) ? CALL_BACK_METHOD : LINK_METHOD;
    l->call = grpc_channel_create_call(l->channel, NULL, GRPC_PROPAGATE_DEFAULTS, rpc->queue,
                                       grpc_slice_from_static_string(method), NULL,
                                       gpr_inf_future(GPR_CLOCK_REALTIME), NULL);

    struct greeting g;
    greeting_init(&g, rpc, p->id);
    grpc_op ops[2] = {
        {.op = GRPC_OP_SEND_INITIAL_METADATA},
        {.op = GRPC_OP_RECV_INITIAL_METADATA},
    };
    ops[0].data.send_initial_metadata.count = g.count;
    ops[0].data.send_initial_metadata.metadata = g.list;
    ops[1].data.recv_initial_metadata.recv_initial_metadata = &l->metadata;
    link_start(l, ops, 2, &l->on_start);
    greeting_release(&g);

    grpc_op end = {.op = GRPC_OP_RECV_STATUS_ON_CLIENT};
    end.data.recv_status_on_client.trailing_metadata = &l->trailing;
    end.data.recv_status_on_client.status = &l->status;
    end.data.recv_status_on_client.status_details = &l->details;
    link_start(l, &end, 1, &l->on_end);
}

/* ---- the door ---- */

static bool peer_announce(struct peer *p)
{
    p->announce = false;
    if (p->told != REPLICA_LINK_UP)
        return false;
    p->told = REPLICA_LINK_DOWN;
    peer_tell(p, REPLICA_LINK_UP);
    return true;
}

bool rpc_links_serve_due(struct rpc *rpc, int64_t now_ns)
{
    bool told = false;
    for (uint32_t i = 0; i < rpc->peers_count; i++) {
        struct peer *p = &rpc->peers[i];
        if (p->announce)
            told |= peer_announce(p);
        if (p->due_ns > now_ns)
            continue;
        p->due_ns = NEVER_NS;
        if (p->listed)
            peer_dial(p, now_ns);
        else
            link_break(p->link);
    }
    return told;
}

int64_t rpc_links_wake_at_ns(const struct rpc *rpc)
{
    int64_t at_ns = link_wake_at_ns(rpc);
    for (uint32_t i = 0; i < rpc->peers_count; i++)
        at_ns = ns_min(at_ns, rpc->peers[i].due_ns);
    return at_ns;
}

void rpc_send_peer(struct rpc *rpc, uint32_t peer, struct blob *bytes)
{
    struct peer *p = peer_find(rpc, peer);
    struct link *l = p == NULL ? NULL : p->link;
    if (l == NULL || !l->up || l->broken)
        return;
    /* Core may drop its copy from a thread of its own, and a blob's references
     * belong to one thread: hence one copy, shared by core's own count. */
    if (rpc->shared_blob != bytes) {
        blob_unref(rpc->shared_blob);
        grpc_slice_unref(rpc->shared_slice);
        rpc->shared_blob = blob_ref(bytes);
        rpc->shared_slice = grpc_slice_from_copied_buffer((const char *)bytes->data, bytes->length);
    }
    link_send(l, grpc_slice_ref(rpc->shared_slice));
}

void rpc_links_stop(struct rpc *rpc)
{
    for (uint32_t i = 0; i < rpc->peers_count; i++) {
        struct peer *p = &rpc->peers[i];
        p->due_ns = NEVER_NS;
        if (p->link != NULL)
            link_break(p->link);
    }
}
