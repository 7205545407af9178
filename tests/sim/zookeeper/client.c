/* client.c - a ZooKeeper client: it pipelines requests, moves between relays, restores its watches,
 * and sometimes falls silent until its session has expired. */
#include <stdio.h>
#include <string.h>

#include "tests/sim/draw.h"
#include "tests/sim/zookeeper/world.h"

static struct prng *random_of(const struct zk_client *c)
{
    return &c->sim->zookeeper->random;
}

static void send_frames(struct zk_client *c, struct buffer *frames)
{
    Coord__V1__ZooKeeperUp item = COORD__V1__ZOO_KEEPER_UP__INIT;
    item.frames = (ProtobufCBinaryData){frames->length, frames->data};
    zk_relay_send(c, &item);
    buffer_release(frames);
}

static struct zk_call *add_call(struct zk_client *c, int32_t xid, int opcode)
{
    struct zk_call *call = &c->calls[c->calls_count++];
    *call = (struct zk_call){.xid = xid,
                             .opcode = opcode,
                             .sent_ns = c->sim->now_ns,
                             .acknowledged = c->sim->zookeeper->acknowledged};
    return call;
}

/* ---- connections ---- */

void zk_client_closed(struct zk_client *c)
{
    c->sim->journal.counts[COUNT_CALLS_OF_UNKNOWN_OUTCOME] += c->calls_count;
    c->connection = 0;
    c->calls_count = 0;
    buffer_clear(&c->events);
}

/* The leader may not hear of it, as when a client's machine is cut off from its relay. */
static void hang_up(struct zk_client *c)
{
    Coord__V1__ZooKeeperUp item = COORD__V1__ZOO_KEEPER_UP__INIT;
    journal_trace(&c->sim->journal, "z%" PRIu32 " hangs up", c->index);
    item.close = true;
    if (often(random_of(c), 70))
        zk_relay_send(c, &item);
    zk_client_closed(c);
}

static void forget_session(struct zk_client *c)
{
    c->session = c->zxid = 0;
    memset(c->held, 0, sizeof c->held);
    c->is_done = c->sim->finishing;
}

/* Its certificate names the connection, so that the log shows where a write came from. */
static void open_connection(struct zk_client *c)
{
    Coord__V1__ZooKeeperUp item = COORD__V1__ZOO_KEEPER_UP__INIT;
    Coord__V1__ZooKeeperOpen open = COORD__V1__ZOO_KEEPER_OPEN__INIT;
    Coord__V1__ZooKeeperId id = COORD__V1__ZOO_KEEPER_ID__INIT, *ids[] = {&id};
    char address[] = "10.0.0.1", scheme[] = "x509", name[32];
    uint64_t random[2];
    random[0] = prng_next(random_of(c));
    random[1] = prng_next(random_of(c));
    snprintf(name, sizeof name, "CN=%" PRIu64, c->connection);
    id.scheme = scheme;
    id.id = name;
    open.address = address;
    open.random = (ProtobufCBinaryData){sizeof random, (uint8_t *)random};
    open.identities = ids;
    open.n_identities = 1;
    item.open = &open;
    zk_relay_send(c, &item);
}

static void connect_anew(struct zk_client *c)
{
    struct sim *s = c->sim;
    struct prng *p = random_of(c);
    struct buffer frame = BUFFER_INIT;
    uint8_t password[ZK_PASSWORD_BYTES];
    c->host = between(p, 0, s->swarm.hosts - 1);
    if (s->hosts[c->host].paused)
        return;
    c->connection = ++s->zookeeper->last_connection;
    c->is_established = c->closes = false;
    c->restores = true;
    c->heard_ns = s->now_ns;
    c->lies = c->session != 0 && often(p, 5);
    c->has_read_only = often(p, 80);
    if (c->session == 0)
        c->timeout_ms = between(p, 1500, s->swarm.ttl_max_ms);
    memcpy(password, c->password, sizeof password);
    password[between(p, 0, sizeof password - 1)] ^= c->lies;
    journal_trace(&s->journal, "z%" PRIu32 " connects as %" PRIu64 " with session %" PRIu64,
                  c->index, c->connection, c->session);
    open_connection(c);
    size_t begin = frames_begin(&frame);
    frames_put(&frame, "ilild", 0, often(p, 50) ? c->zxid : UINT64_C(1) << 40, (int)c->timeout_ms,
               c->session, slice_of(password, sizeof password));
    frames_put(&frame, c->has_read_only ? "b" : "", false);
    zk_end_frame(&frame, begin);
    send_frames(c, &frame);
}

static void authenticate(struct zk_client *c)
{
    Coord__V1__ZooKeeperUp item = COORD__V1__ZOO_KEEPER_UP__INIT;
    Coord__V1__ZooKeeperAuth auth = COORD__V1__ZOO_KEEPER_AUTH__INIT;
    Coord__V1__ZooKeeperId id = COORD__V1__ZOO_KEEPER_ID__INIT, *ids[] = {&id};
    char scheme[] = "digest", digest[] = ZK_DIGEST;
    id.scheme = scheme;
    id.id = digest;
    auth.xid = add_call(c, ZK_XID_AUTH, ZK_OP_AUTH)->xid;
    auth.identities = ids;
    auth.n_identities = 1;
    item.auth = &auth;
    zk_relay_send(c, &item);
}

static void restore_watches(struct zk_client *c)
{
    struct buffer frame = BUFFER_INIT;
    size_t begin = frames_begin(&frame);
    frames_put(&frame, "iil", add_call(c, ZK_XID_RESTORE, ZK_OP_SET_WATCHES2)->xid,
               ZK_OP_SET_WATCHES2, c->zxid);
    for (int kind = WATCH_DATA; kind <= WATCH_BELOW; kind *= 2) {
        int count = 0;
        for (int path = 0; path < ZK_PATHS; path++)
            count += (c->held[path] & kind) != 0;
        frames_put(&frame, "i", count);
        for (int path = 0; path < ZK_PATHS; path++)
            frames_put(&frame, (c->held[path] & kind) != 0 ? "s" : "", zk_paths[path]);
    }
    zk_end_frame(&frame, begin);
    memcpy(c->due, c->held, sizeof c->due);
    send_frames(c, &frame);
}

/* ---- requests ---- */

static struct zk_part draw_part(struct zk_client *c, bool may_check)
{
    static const int opcodes[] = {ZK_OP_CREATE2, ZK_OP_CREATE2,  ZK_OP_SET_DATA, ZK_OP_SET_DATA,
                                  ZK_OP_DELETE,  ZK_OP_SET_DATA, ZK_OP_CHECK};
    struct prng *p = random_of(c);
    struct zk_part part = {.opcode = opcodes[between(p, 0, 5 + may_check)]};
    part.path = (int)between(p, part.opcode == ZK_OP_SET_DATA ? 0 : 1, ZK_PATHS - 1);
    if (part.opcode == ZK_OP_CREATE2)
        part.ephemeral = often(p, 30);
    else
        part.version = often(p, 80) ? -1 : (int32_t)between(p, 0, 2);
    if (part.opcode == ZK_OP_CREATE2 || part.opcode == ZK_OP_SET_DATA)
        part.data = ++c->sim->zookeeper->last_data;
    return part;
}

static void put_part(struct buffer *out, const struct zk_part *part)
{
    frames_put(out, "s", zk_paths[part->path]);
    if (part->data != 0) {
        frames_put(out, "i", (int)sizeof part->data);
        buffer_put_u64(out, part->data);
    }
    if (part->opcode != ZK_OP_CREATE2)
        frames_put(out, "i", part->version);
    else if (part->path != ZK_SECRET)
        frames_put(out, "oi", part->ephemeral);
    else
        frames_put(out, "iississi", 2, ZK_WRITE, "world", "anyone", ZK_ALL, "digest", ZK_DIGEST,
                   part->ephemeral);
}

static void put_write(struct zk_client *c, struct zk_call *call, struct buffer *out)
{
    struct zk_write *w = &call->write;
    bool is_multi = often(random_of(c), 25);
    w->parts_count = is_multi ? between(random_of(c), 1, ZK_PARTS_MAX) : 1;
    for (uint32_t i = 0; i < w->parts_count; i++)
        w->parts[i] = draw_part(c, is_multi);
    call->opcode = is_multi ? ZK_OP_MULTI : w->parts[0].opcode;
    frames_put(out, "i", call->opcode);
    for (uint32_t i = 0; i < w->parts_count; i++) {
        frames_put(out, is_multi ? "h" : "", w->parts[i].opcode);
        put_part(out, &w->parts[i]);
    }
    frames_put(out, is_multi ? "e" : "");
}

static void put_read(struct zk_client *c, struct zk_call *call, struct buffer *out)
{
    static const int opcodes[] = {ZK_OP_GET_DATA,      ZK_OP_GET_DATA,       ZK_OP_GET_DATA,
                                  ZK_OP_EXISTS,        ZK_OP_EXISTS,         ZK_OP_GET_CHILDREN2,
                                  ZK_OP_GET_CHILDREN2, ZK_OP_REMOVE_WATCHES, ZK_OP_PING};
    struct prng *p = random_of(c);
    call->opcode = often(p, 3) ? ZK_OP_ADD_WATCH : opcodes[between(p, 0, 8)];
    call->path = (int)between(p, 0, ZK_PATHS - 1);
    call->number =
        (int)(call->opcode == ZK_OP_REMOVE_WATCHES ? between(p, 1, 3) : between(p, 0, 1));
    bool has_int = call->opcode == ZK_OP_ADD_WATCH || call->opcode == ZK_OP_REMOVE_WATCHES;
    frames_put(out,
               call->opcode == ZK_OP_PING ? "i"
               : has_int                  ? "isi"
                                          : "isb",
               call->opcode, zk_paths[call->path], call->number);
}

static void send_calls(struct zk_client *c, uint32_t count, bool closes)
{
    struct buffer frames = BUFFER_INIT;
    uint32_t writes_percent = between(random_of(c), 0, 100);
    for (; count > 0 && c->calls_count < ZK_IN_FLIGHT_MAX; count--) {
        struct zk_call *call = add_call(c, ++c->last_xid, ZK_OP_CLOSE_SESSION);
        size_t begin = frames_begin(&frames);
        c->closes = closes && count == 1;
        call->write =
            (struct zk_write){c->session, c->connection, c->is_known, c->closes, 0, {{0}}};
        frames_put(&frames, "i", call->xid);
        if (c->closes)
            frames_put(&frames, "i", ZK_OP_CLOSE_SESSION);
        else if (often(random_of(c), writes_percent))
            put_write(c, call, &frames);
        else
            put_read(c, call, &frames);
        zk_end_frame(&frames, begin);
        journal_trace(&c->sim->journal, "z%" PRIu32 " #%d opcode %d", c->index, call->xid,
                      call->opcode);
    }
    send_frames(c, &frames);
}

static void kill_own_session(struct zk_client *c)
{
    Coord__V1__ExecuteRequest request = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__KillSession kill = COORD__V1__KILL_SESSION__INIT;
    kill.session = c->session;
    write.op_case = COORD__V1__WRITE__OP_KILL_SESSION;
    write.kill_session = &kill;
    request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE;
    request.write = &write;
    zk_execute(c->sim, &request);
}

/* In a thousand turns. */
static bool misbehaves(struct zk_client *c, uint32_t times)
{
    return c->sim->phase == PHASE_FAULTS && prng_chance(random_of(c), times, 1000);
}

static void act(struct zk_client *c)
{
    struct sim *s = c->sim;
    if (c->connection == 0) {
        connect_anew(c);
    } else if (s->now_ns - c->heard_ns > ms_to_ns(c->timeout_ms)) {
        hang_up(c);
    } else if (c->is_established && !c->closes) {
        bool closes = s->finishing || misbehaves(c, 4);
        send_calls(c, between(random_of(c), 1, s->swarm.outstanding), closes);
        if (misbehaves(c, 30))
            hang_up(c);
        else if (misbehaves(c, 4))
            c->silent_until_ns = s->now_ns + sim_around_ms(random_of(c), c->timeout_ms);
        else if (misbehaves(c, s->swarm.weight_kill))
            kill_own_session(c);
    }
    zk_relay_transmit(s, c->host);
}

static void on_turn(void *object, const struct queue_item *item)
{
    struct zk_client *c = object;
    struct sim *s = c->sim;
    (void)item;
    if (c->is_done)
        return;
    if (s->phase != PHASE_FOUNDING && s->now_ns >= c->silent_until_ns && !s->hosts[c->host].paused)
        act(c);
    zk_client_start(c);
}

void zk_client_start(struct zk_client *c)
{
    sim_after(c->sim, sim_around_ms(random_of(c), c->sim->swarm.think_ms), on_turn, c, 0, 0, 0,
              NULL);
}

/* ---- replies ---- */

static void take_handshake(struct zk_client *c, struct slice frame)
{
    if (!zk_check_handshake(c, frame)) {
        if (!c->lies)
            forget_session(c);
        zk_client_closed(c);
        return;
    }
    c->is_established = true;
    if (c->is_known)
        authenticate(c);
    restore_watches(c);
}

void zk_client_frame(struct zk_client *c, struct slice frame)
{
    struct reader r = reader_of(frame);
    c->heard_ns = c->sim->now_ns;
    if (!c->is_established) {
        take_handshake(c, frame);
    } else if (zk_take_int(&r) == -1) {
        zk_take_event(c, frame);
    } else if (c->calls_count == 0) {
        zk_fail(c, "a reply of %zu bytes answers nothing", frame.length);
    } else {
        struct zk_call call = c->calls[0];
        memmove(c->calls, c->calls + 1, --c->calls_count * sizeof call);
        zk_check_reply(c, &call, frame);
        if (call.write.closes) {
            forget_session(c);
            zk_client_closed(c);
        }
    }
}
