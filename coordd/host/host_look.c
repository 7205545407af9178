/* host_look.c - what a host checks and reports between its steps. */
#include <stdio.h>
#include <string.h>

#include "coordd/host/host_inner.h"
#include "coordd/host/vitals.h"
#include "coordd/os/clock.h"
#include "coordd/state/acl.h"

/* Warns if this member's listed address has changed to one that may not reach it, and makes it
 * avoid leading. The listening sockets do not follow such a move. */
static void notice_move(struct host *h)
{
    const struct cell_member *self = cell_find(host_members(h), h->driver.self);
    if (self == NULL || strcmp(self->address, h->listed) == 0)
        return;
    if (h->listed[0] == '\0')
        (void)snprintf(h->listed_at_start, sizeof h->listed_at_start, "%s", self->address);
    bool displaced = strcmp(self->address, h->listed_at_start) != 0 &&
                     strcmp(self->address, h->config->listen) != 0;
    if (h->loaded.engine->set_displaced != NULL)
        h->loaded.engine->set_displaced(h->loaded.engine, displaced);
    if (displaced)
        LOG_WARNING("listen", log_text("listed", self->address),
                    log_text("bound", port_addresses(h->driver.port)->bound),
                    log_text("text", "this member was moved; it avoids leading until it is "
                                     "restarted at the listed address"));
    (void)snprintf(h->listed, sizeof h->listed, "%s", self->address);
}

static void report_transport(struct host *h)
{
    rpc_report_certificates(h->driver.rpc, &h->transport.clients);
    h->transport.plain_connections = port_plain_connections(h->driver.port);
    h->transport.tls_setting = config_tls_setting(&h->config->tls);
    h->transport.connections_of = port_connections_of;
    h->transport.context = h->driver.port;
    h->transport.machine = vitals_get;
    h->transport.machine_context = h->driver.journal;
    if (h->reloader != NULL)
        reloader_look(h->reloader, &h->revocations, &h->transport);
    h->loaded.engine->config->transport = &h->transport;
}

/* Warns if the state has access lists but TLS is not required. A restored member is easily started
 * without the settings of the old ones. */
static void warn_if_exposed(struct host *h)
{
    bool exposed =
        port_tls_mode(h->driver.port) != TLS_REQUIRE && acl_any(engine_state(h->loaded.engine));
    if (exposed && !h->exposed)
        LOG_WARNING("tls",
                    log_text("text", "the state has access lists, but this member accepts "
                                     "connections without TLS"),
                    log_text("so", "anybody who reaches its port can read and change all data; "
                                   "start it with --tls require"));
    h->exposed = exposed;
}

void host_look(struct host *h)
{
    if (h->driver.rpc == NULL)
        return;
    struct scope *outer = scope_enter(&h->scope);
    warn_if_exposed(h);
    notice_move(h);
    report_transport(h);
    connection_quotas_update(h->connection_quotas, engine_state(h->loaded.engine));
    (void)scope_enter(outer);
}

uint64_t host_connection_quota(struct host *h, const char *principal)
{
    return connection_quotas_limit(h->connection_quotas, principal);
}

/* Returns whether this member is still waiting to become a voter, is leaving or is not listed. A
 * spare in an added seat is not waiting: the next seat may start only when this one is ready. */
static bool awaits_vote(const struct cell_config *list, const struct host_counters *c)
{
    const struct cell_member *self = cell_find(list, c->self);
    return self == NULL || self->role == MEMBER_LEAVING || self->replaces != 0 ||
           self->pending == PENDING_PROMOTE || c->view.applied < list->voters_slot;
}

struct host_counters host_counters(const struct host *h)
{
    struct host_counters c = {.fault = h->driver.fault,
                              .rivals_count = h->transport.epoch.rivals_count};
    if (c.fault != 0 || h->driver.rpc == NULL)
        return c;
    c.open = true;
    c.self = h->driver.self;
    engine_view(h->loaded.engine, clock_now_ns(), &c.view);
    c.awaits_vote = h->config->seating.seats_count > 0 && awaits_vote(host_members(h), &c);
    c.rpc = rpc_counters(h->driver.rpc);
    c.clients = &h->transport.clients;
    c.events_count = h->driver.events_count;
    c.load_ms = h->loaded.took_ms;
    c.engine = h->loaded.engine;
    c.journal = h->driver.journal;
    return c;
}
