/* driver.c - see driver.h. */
#define _GNU_SOURCE
#include "coordd/host/driver.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "coordd/host/audit.h"
#include "coordd/host/exit_codes.h"
#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "coordd/os/random.h"
#include "libcoord/base/units.h"

enum {
    FOUNDING_SAY_MS = 5000,
    FOUNDING_TEXT_BYTES = 512, /* what is longer is cut */
};

void driver_init(struct driver *d, struct engine *engine)
{
    *d = (struct driver){.engine = engine, .wake_at_ns = 0};
    effects_init(&d->effects);
}

void driver_reset(struct driver *d)
{
    d->engine = NULL;
    d->journal = NULL;
    d->saver = NULL;
    d->positions = NULL;
    d->wake_at_ns = d->founding_said_ns = 0;
    d->events_count = 0;
    d->led = d->removed = false;
}

void driver_release(struct driver *d)
{
    effects_release(&d->effects);
}

static void write_note(const struct driver *d, const struct effect *e)
{
    switch (e->note) {
    case NOTE_ROLE:
        LOG_INFO("role", log_text("role", e->text), log_number("ballot", e->number));
        break;
    case NOTE_SERVING:
        LOG_INFO("serving", log_number("ballot", e->number));
        break;
    case NOTE_SESSION:
        LOG_INFO("session", log_text("what", e->text), log_number("session", e->number));
        break;
    case NOTE_ADMIN:
        LOG_INFO("admin", log_text("text", e->text));
        AUDIT_ADMIN(d->audit, "cell", log_text("text", e->text));
        break;
    case NOTE_PEER:
        LOG_WARNING("peer", log_number("peer", e->number), log_text("text", e->text));
        break;
    case NOTE_WARNING:
        LOG_WARNING("replica", log_text("text", e->text), log_number("number", e->number));
        break;
    }
}

static void halt(struct driver *d, const struct effect *e)
{
    bool removed = e->number == HALT_REMOVED;
    int none = 0;
    rpc_flush_peers(d->rpc);
    LOG_ERROR(removed ? "removed" : "halt", log_text("text", e->text));
    d->removed = removed && engine_members(d->engine)->memory;
    if (!d->removed)
        d->halted = atomic_compare_exchange_strong(
            &d->fault, &none, removed ? COORDD_EXIT_REMOVED : COORDD_EXIT_HALTED);
}

static void pin_keys(struct driver *d)
{
    for (uint32_t id = 1; d->engine->key_of != NULL && id <= RPC_PINS_COUNT; id++)
        rpc_pin_key(d->rpc, id, d->engine->key_of(d->engine, id));
}

static void take_members(struct driver *d)
{
    static const char *const roles[] = {[MEMBER_NONE] = "removed",
                                        [MEMBER_INVITED] = "invited",
                                        [MEMBER_LEARNER] = "learner",
                                        [MEMBER_VOTER] = "voter",
                                        [MEMBER_LEAVING] = "leaving"};
    const struct cell_config *list = engine_members(d->engine);
    const struct cell_member *self = cell_find(list, d->self);
    rpc_set_members(d->rpc, list);
    pin_keys(d);
    d->alone = mask_count(cell_servers(list)) == 1;
    LOG_INFO("members", log_number("version", list->version),
             log_number("configuration", list->configuration), log_number("epoch", list->epoch),
             log_number("level", list->level),
             log_number("voters", mask_count(cell_mask(list, MEMBER_VOTER))),
             log_text("self", roles[self == NULL ? MEMBER_NONE : self->role]));
}

static void execute(struct driver *d, const struct effect *e)
{
    switch (e->kind) {
    case EFFECT_PERSIST_PROMISE:
    case EFFECT_PERSIST_ENTRY:
    case EFFECT_PERSIST_LEASE:
    case EFFECT_PERSIST_FLOOR:
    case EFFECT_PERSIST_RECORD:
    case EFFECT_PERSIST_ITEM:
        break; /* handed to the log thread already, all of the step together */
    case EFFECT_SEND_PEER:
        break; /* sent already */
    case EFFECT_MEMBERS:
        take_members(d);
        break;
    case EFFECT_SEND_STREAM:
        rpc_send_stream(d->rpc, e->stream, e->bytes);
        if (e->is_urgent)
            rpc_hurry_stream(d->rpc, e->stream);
        break;
    case EFFECT_CLOSE_STREAM:
        rpc_close_stream(d->rpc, e->stream, e->status, e->reason, e->text);
        break;
    case EFFECT_READ_LOG:
        journal_read(d->journal, e);
        break;
    case EFFECT_CHECKPOINT_BEGIN:
    case EFFECT_CHECKPOINT_PUT:
    case EFFECT_CHECKPOINT_COMMIT:
    case EFFECT_CHECKPOINT_ABORT:
        saver_write(d->saver, e);
        break;
    case EFFECT_READ_CHECKPOINT:
        saver_read(d->saver, e);
        break;
    case EFFECT_SAVE_POSITIONS:
        positions_save(d->positions, blob_slice(e->bytes));
        break;
    case EFFECT_NOTE:
        write_note(d, e);
        break;
    case EFFECT_AUDIT:
        audit_write_effect(d->audit, e);
        break;
    case EFFECT_HALT:
        halt(d, e);
        break;
    }
}

/* What is to be written here is mostly what the others are told to write, too, and it is
 * for two of them that a client waits: they begin first. To wake our own log thread before
 * would cost them its time, where both run on one processor. */
static void send_and_persist(struct driver *d)
{
    bool sends = false, persists = false;
    for (uint32_t i = 0; i < d->effects.count; i++) {
        const struct effect *e = &d->effects.list[i];
        persists |= store_persists(e->kind);
        if (e->kind != EFFECT_SEND_PEER)
            continue;
        rpc_send_peer(d->rpc, e->peer, e->bytes);
        sends = true;
    }
    if (sends && persists)
        rpc_flush_peers(d->rpc);
    if (!persists)
        return;
    journal_persist(d->journal, &d->effects);
    positions_note_write(d->positions);
}

static void write_link(const struct replica_event *event)
{
    static const char *const states[] = {[REPLICA_LINK_UP] = "up",
                                         [REPLICA_LINK_DOWN] = "down",
                                         [REPLICA_LINK_REFUSED] = "not-listening"};
    LOG_INFO("link", log_number("peer", event->peer), log_text("state", states[event->link]));
}

/* For those who ask grpc.health.v1.Health, and for forwarded calls. */
static void tell_health(struct driver *d, const struct replica_view *view)
{
    rpc_set_leader(d->rpc, view->leader);
    rpc_set_leading(d->rpc, view->serving);
    if (view->led == d->led)
        return;
    d->led = view->led;
    rpc_set_serving(d->rpc, view->led);
}

static const char *address_of(const struct driver *d, uint32_t id)
{
    const struct cell_member *m = cell_find(engine_members(d->engine), id);
    return m == NULL ? "" : m->address;
}

/* Until it is founded a cell does nothing, and waits for whoever was never up. */
static void tell_awaited(struct driver *d, const struct replica_view *view, int64_t now_ns)
{
    char text[FOUNDING_TEXT_BYTES] = "";
    if (view->awaited_count == 0 || d->founding_said_ns == 0) {
        d->founding_said_ns = view->awaited_count == 0 ? 0 : now_ns;
        return;
    }
    if (now_ns - d->founding_said_ns < ms_to_ns(FOUNDING_SAY_MS))
        return;
    d->founding_said_ns = now_ns;
    for (uint32_t i = 0; i < view->awaited_count; i++) {
        size_t length = strlen(text);
        (void)snprintf(text + length, sizeof text - length, "%s%" PRIu32 "=%s", i == 0 ? "" : ",",
                       view->awaited[i], address_of(d, view->awaited[i]));
    }
    LOG_INFO("founding", log_text("waits_for", text));
}

void driver_take_event(void *driver, struct replica_event *event)
{
    struct driver *d = driver;
    if (d->fault != 0 || d->removed)
        return;
    d->events_count++;
    if (d->intercept != NULL && d->intercept(d->intercept_context, event))
        return;
    if (event->kind == REPLICA_EVENT_PEER_LINK)
        write_link(event);
    if (event->kind == REPLICA_EVENT_STREAM_OPENED)
        random_fill(event->random, sizeof event->random);
    event->now_ns = clock_now_ns();
    event->lead_ns = clock_lead_ns();
    event->wall_ms = clock_wall_ms();
    event->line = port_line_speed(d->port, event->now_ns);
    d->engine->step(d->engine, event, &d->effects);
    d->wake_at_ns = d->effects.wake_at_ns;
    struct replica_view view;
    engine_view(d->engine, event->now_ns, &view);
    if (d->before_serving != NULL && view.has_admitted) {
        d->before_serving(d);
        if (d->fault != 0)
            effects_clear(&d->effects);
    }
    send_and_persist(d);
    for (uint32_t i = 0; i < d->effects.count && !d->halted && !d->removed; i++)
        execute(d, &d->effects.list[i]);
    effects_clear(&d->effects);
    if (view.cell_open)
        rpc_set_founded(d->rpc);
    tell_health(d, &view);
    tell_awaited(d, &view, event->now_ns);
}

void driver_take_note(void *driver, enum rpc_note note, uint32_t peer, const char *text)
{
    (void)driver;
    switch (note) {
    case RPC_NOTE_LINK_REJECTED:
        LOG_ERROR("link-rejected", log_number("peer", peer), log_text("text", text));
        break;
    case RPC_NOTE_LINK_REFUSED:
        LOG_ERROR("link-refused", log_text("text", text));
        break;
    case RPC_NOTE_LINK_BROKEN:
        LOG_INFO("link-broken", log_number("peer", peer), log_text("text", text));
        break;
    case RPC_NOTE_UNRESOLVED:
        LOG_WARNING("resolve", log_number("peer", peer), log_text("text", text));
        break;
    }
}

void driver_begin(struct driver *d)
{
    pin_keys(d);
    struct replica_event event = {.kind = REPLICA_EVENT_TIME};
    driver_take_event(d, &event);
}

int64_t driver_step(struct driver *d)
{
    journal_take(d->journal, driver_take_event, d);
    saver_take(d->saver, driver_take_event, d);
    int64_t now_ns = clock_now_ns();
    if (now_ns >= d->wake_at_ns) {
        struct replica_event event = {.kind = REPLICA_EVENT_TIME,
                                      .unread_ns = port_unread_ns(d->port, now_ns)};
        driver_take_event(d, &event);
        now_ns = clock_now_ns();
    }
    return now_ns;
}
