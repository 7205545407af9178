/* peers.c - the table of peers: the servers of the member list, and guests.
 *
 * A guest is a caller that the list does not name as a server. It may know a newer list, or it may
 * have been removed without knowing; the replica finds out which. A guest is never dialled, and its
 * link is closed after a while unless it is a listed server by then. A member that leaves the list
 * becomes a guest if there is room, so the last messages to it still arrive. */
#include <string.h>

#include "coordd/rpc/link.h"
#include "libcoord/base/units.h"

struct peer *peer_find(struct rpc *rpc, uint32_t id)
{
    for (uint32_t i = 0; i < rpc->peers_count; i++) {
        if (rpc->peers[i].id == id)
            return &rpc->peers[i];
    }
    return NULL;
}

bool rpc_is_linked(struct rpc *rpc, uint32_t id)
{
    const struct peer *p = peer_find(rpc, id);
    return p != NULL && p->link != NULL && p->link->up;
}

/* Adds a peer, or returns NULL if the table is full. A guest's entry is reused once its link has
 * ended. */
static struct peer *peer_add(struct rpc *rpc, uint32_t id)
{
    struct peer *p = rpc->peers, *end = rpc->peers + rpc->peers_count;
    while (p < end && (p->listed || p->link != NULL))
        p++;
    if (p == rpc->peers + RPC_PEERS_MAX)
        return NULL;
    rpc->peers_count += p == end;
    *p = (struct peer){.rpc = rpc, .id = id, .told = REPLICA_LINK_DOWN, .due_ns = NEVER_NS};
    return p;
}

static bool has_room_for_guest(const struct rpc *rpc)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < rpc->peers_count; i++)
        count += !rpc->peers[i].listed && rpc->peers[i].link != NULL;
    return count < RPC_GUESTS_MAX;
}

struct peer *peer_admit(struct rpc *rpc, uint32_t id)
{
    struct peer *p = peer_find(rpc, id);
    if (p != NULL && (p->listed || p->link != NULL))
        return p;
    if (!has_room_for_guest(rpc))
        return NULL;
    return p != NULL ? p : peer_add(rpc, id);
}

bool peer_is_displaced(const struct rpc *rpc, uint32_t id)
{
    const struct cell_member *m = cell_find(&rpc->members, id);
    struct address own, other;
    if (m == NULL || !address_parse(m->address, &own) || address_is_wildcard(&own))
        return false;
    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++) {
        const struct cell_member *later = &rpc->members.members[i];
        if (later->joined_slot > m->joined_slot && address_parse(later->address, &other) &&
            address_matches(&own, &other))
            return true;
    }
    return false;
}

void peer_schedule(struct peer *p)
{
    if (p->resolver == NULL || p->link != NULL)
        p->due_ns = NEVER_NS;
    else
        p->due_ns = peer_is_higher(p) ? rpc_now_ns() + ms_to_ns(RPC_CALL_BACK_MS) : 0;
}

static void peer_abandon_link(struct peer *p)
{
    link_break(p->link);
    p->link = NULL;
}

/* Sets the address to dial; with "" the peer is not dialled. A link that is up stays, because the
 * member moves only when it is restarted. */
static void peer_set_address(struct peer *p, const char *text)
{
    struct address address;
    peer_cancel_dial(p);
    if (p->link != NULL && !p->link->up)
        peer_abandon_link(p);
    resolver_free(p->resolver);
    p->resolver = address_parse(text, &address) ? resolver_new(&address) : NULL;
    memcpy(p->address, text, strlen(text) + 1);
    p->unresolved = false;
    p->backoff_ms = 0;
    peer_schedule(p);
}

static void peer_drop(struct peer *p)
{
    peer_set_address(p, "");
    if (p->link != NULL && !has_room_for_guest(p->rpc))
        peer_abandon_link(p);
    p->listed = false;
    if (p->link != NULL)
        p->due_ns = rpc_now_ns() + ms_to_ns(RPC_DROPPED_MS);
    else
        p->told = REPLICA_LINK_DOWN;
}

static void peer_list(struct rpc *rpc, const struct cell_member *m)
{
    const char *address = peer_is_displaced(rpc, m->id) ? "" : m->address;
    struct peer *p = peer_find(rpc, m->id);
    if (p == NULL)
        p = peer_add(rpc, m->id); /* guests leave room for all members */
    if (p->listed && strcmp(p->address, address) == 0)
        return;
    if (p->link != NULL && p->link->seat != 0 && p->link->seat != member_seat(m))
        link_break(p->link);
    else
        p->announce |= !p->listed && p->link != NULL;
    p->listed = true;
    peer_set_address(p, address);
}

static bool is_server(const struct cell_member *m)
{
    return m != NULL && m->role != MEMBER_NONE && m->role != MEMBER_INVITED;
}

void rpc_set_members(struct rpc *rpc, const struct cell_config *members)
{
    rpc->members = *members;
    rpc->founding &= members->version == 0;
    for (uint32_t i = 0; i < rpc->peers_count; i++) {
        if (rpc->peers[i].listed && !is_server(cell_find(members, rpc->peers[i].id)))
            peer_drop(&rpc->peers[i]);
    }
    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++) {
        if (is_server(&members->members[i]) && members->members[i].id != rpc->self)
            peer_list(rpc, &members->members[i]);
    }
}
