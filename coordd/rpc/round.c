/* round.c - one round of the network thread: what is written, read and served, and in which order.
 *
 * Members come first. While the thread keeps up, it serves each completion as gRPC hands it over.
 * If RPC_SLICE_MS pass without a look at the members' sockets, it empties gRPC's queue instead:
 * members' completions are served, and clients' wait in the backlog. A round serves the backlog
 * for one slice and writes to streams for another. The thread polls no client's socket until the
 * backlog is empty and all due writes have begun. The backlog has at most three completions for
 * each stream.
 *
 * All cells of the port share these slices, and their clients are served in the order of arrival.
 */
#include "coordd/rpc/forward/forward.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/units.h"

static gpr_timespec from_now(int64_t ns)
{
    if (ns <= 0)
        return gpr_time_0(GPR_CLOCK_MONOTONIC);
    return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_nanos(ns, GPR_TIMESPAN));
}

struct rpc_tag *rpc_next_completion(struct port *port, int64_t wait_ns)
{
    intake_enter(&port->intake);
    grpc_event event = grpc_completion_queue_next(port->queue, from_now(wait_ns), NULL);
    intake_leave();
    if (event.type != GRPC_OP_COMPLETE)
        return NULL;
    struct rpc_tag *tag = event.tag;
    tag->ok = event.success != 0;
    return tag;
}

static void serve(struct port *port, struct rpc_tag *tag)
{
    tag->done(tag, tag->ok);
    (void)rpc_streams_tell_lagging(port);
}

static bool is_behind(const struct port *port)
{
    return port->backlog != NULL || !list_empty(&port->streams_dirty);
}

/* Serves completions in the order in which gRPC hands them over. Returns false if the members'
 * sockets have not been looked at for a slice.
 *
 * A round should reach the clients' input if there is any, because the leader begins a slot after a
 * round without new commands. So completions with `of_output` do not count towards
 * RPC_ROUND_EVENTS_MAX, and polling goes on after a call without a completion if `intake.more` is
 * set. */
static bool serve_in_order(struct port *port, int64_t wait_ns)
{
    for (int i = 0; i < RPC_ROUND_EVENTS_MAX; wait_ns = 0) {
        struct rpc_tag *tag = rpc_next_completion(port, wait_ns);
        int64_t now_ns = rpc_now_ns();
        if (wait_ns > 0)
            port->woke_ns = now_ns;
        i += tag == NULL || !tag->of_output;
        if (tag != NULL) {
            serve(port, tag);
        } else {
            port->emptied_ns = now_ns;
            if (!port->intake.more)
                break;
        }
        if (now_ns - ns_max(port->emptied_ns, port->intake.polled_ns) > ms_to_ns(RPC_SLICE_MS))
            return false;
        if (now_ns - port->woke_ns > ms_to_ns(RPC_SLICE_MS))
            break;
    }
    return true;
}

static void postpone(struct port *port, struct rpc_tag *tag)
{
    tag->next = NULL;
    *(port->backlog == NULL ? &port->backlog : &port->backlog_last->next) = tag;
    port->backlog_last = tag;
}

/* Serves the members' completions, and moves those of clients to the backlog. gRPC handles one
 * socket in each call, and a socket may bring no completion. So one call without a completion does
 * not show that all members were read. */
static void serve_members(struct port *port)
{
    port->intake.members_only = true;
    uint32_t served_max = RPC_ROUND_EVENTS_MAX * port->cells_count;
    uint32_t idle_max = 2 * INTAKE_SOCKETS_MAX + REPLICA_MEMBERS_MAX * (port->cells_count - 1);
    for (uint32_t served = 0, idle = 0; served < served_max && idle < idle_max;) {
        struct rpc_tag *tag = rpc_next_completion(port, 0);
        if (tag == NULL) {
            idle++;
        } else if (tag->of_client) {
            postpone(port, tag);
        } else {
            serve(port, tag);
            rpc_links_flush(port);
            served++;
        }
    }
    port->intake.members_only = false;
    port->emptied_ns = rpc_now_ns();
}

void rpc_serve_backlog(struct port *port)
{
    int64_t until_ns = rpc_now_ns() + ms_to_ns(RPC_SLICE_MS);
    while (port->backlog != NULL) {
        struct rpc_tag *tag = port->backlog;
        port->backlog = tag->next;
        serve(port, tag);
        if (rpc_now_ns() > until_ns)
            break;
    }
}

void rpc_flush_peers(struct rpc *rpc)
{
    rpc_links_flush(rpc->port);
}

void port_flush(struct port *port)
{
    rpc_links_flush(port); /* peers first, because clients wait for the peers' disks */
    rpc_streams_flush(port);
    rpc_streams_receive(port);
}

static void tell_shortage(struct port *port)
{
    if (atomic_load_explicit(&port->files_short, memory_order_relaxed) &&
        atomic_exchange(&port->files_short, false) && port->take_warning != NULL)
        port->take_warning(
            port->context,
            "too few file descriptors are free: new connections are refused until some are "
            "closed; raise the limit with `ulimit -n` or LimitNOFILE");
}

/* Serves the links and forwarded calls whose timers are due, and returns true if an event may have
 * been emitted. Lowers *until_ns to the next time at which one of them needs a round. */
static bool serve_due_links(struct port *port, int64_t now_ns, int64_t *until_ns)
{
    bool told = false;
    for (uint32_t i = 0; i < port->cells_count; i++) {
        struct rpc *rpc = port->cells[i].rpc;
        if (rpc == NULL)
            continue;
        told |= rpc_links_serve_due(rpc, now_ns);
        *until_ns = ns_min(*until_ns, rpc_links_wake_at_ns(rpc));
        if (rpc->forwarding.wake_at_ns <= now_ns) {
            forward_serve_due(rpc, now_ns);
            told = true; /* a forwarded call may be served here instead */
        }
        if (rpc->forwarding.wake_at_ns < *until_ns)
            *until_ns = rpc->forwarding.wake_at_ns;
    }
    return told;
}

void port_poll(struct port *port, int64_t deadline_ns)
{
    int64_t now_ns = port->woke_ns = rpc_now_ns();
    tell_shortage(port);
    port_reap(port);
    bool told = serve_due_links(port, now_ns, &deadline_ns);
    rpc_streams_end_lingering(port, now_ns);
    /* Events about what was queued since the last round end the wait, because the deadline was
     * computed before them. */
    told |= rpc_streams_tell_lagging(port);
    port_flush(port);
    rpc_links_resume_due(port, now_ns);
    int64_t until_ns = ns_min(deadline_ns, link_wake_at_ns(port));
    until_ns = ns_min(until_ns, rpc_streams_wake_at_ns(port));
    if (!is_behind(port) && serve_in_order(port, told ? 0 : until_ns - now_ns)) {
        if (!port->intake.more)
            port->behind_since_ns = 0;
        return;
    }
    if (port->behind_since_ns == 0)
        port->behind_since_ns = now_ns;
    serve_members(port);
    rpc_serve_backlog(port);
}

int64_t port_woke_ns(const struct port *port)
{
    return port->woke_ns;
}

enum line_speed port_line_speed(struct port *port, int64_t now_ns)
{
    return turns_line_speed(&port->turns, now_ns);
}

int64_t port_unread_ns(const struct port *port, int64_t now_ns)
{
    if (port->behind_since_ns == 0)
        return 0;
    return ns_min(now_ns - port->behind_since_ns, ms_to_ns(RPC_UNREAD_MS_MAX));
}
