/* relayed.c - see relayed.h. A request's xid is its opcode plus XID_BASE, so a reply tells how it
 * is to be read. */
#include "tests/unit/replica/relayed.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"

enum { XID_BASE = 1000, TEXT_BYTES_SHOWN = 40, TIMEOUT_MS = 60000 };

/* ---- replies as text ---- */

static void say(struct buffer *text, const char *words)
{
    buffer_put(text, words, strlen(words));
}

static void say_number(struct buffer *text, const char *before, long long number)
{
    char words[40];

    (void)snprintf(words, sizeof words, "%s%lld", before, number);
    say(text, words);
}

static void say_bytes(struct buffer *text, struct reader *r)
{
    struct slice bytes = zk_take_bytes(r);

    if (bytes.data == NULL)
        say(text, "null");
    else if (bytes.length > TEXT_BYTES_SHOWN)
        say_number(text, "#", (long long)bytes.length);
    else
        buffer_put(text, bytes.data, bytes.length);
}

static void say_stat(struct buffer *text, struct reader *r, const char *before)
{
    say(text, before);
    (void)reader_bytes(r, 32);
    say_number(text, "v", zk_take_int(r));
    say_number(text, " c", zk_take_int(r));
    say_number(text, " a", zk_take_int(r));
    (void)reader_bytes(r, 24);
}

/* Each element is a number if `has_number`, and so many strings. */
static void say_vector(struct buffer *text, struct reader *r, bool has_number, int strings)
{
    say(text, "[");
    for (uint32_t i = 0, count = zk_take_count(r); i < count; i++) {
        say(text, i > 0 ? "," : "");
        if (has_number)
            say_number(text, "", zk_take_int(r));
        for (int k = 0; k < strings; k++) {
            say(text, k > 0 || has_number ? ":" : "");
            say_bytes(text, r);
        }
    }
    say(text, "]");
}

static void say_body(struct buffer *text, struct reader *r, int opcode);

static void say_parts(struct buffer *text, struct reader *r)
{
    for (const char *before = "{"; !r->failed; before = ", ") {
        int opcode = zk_take_int(r);
        bool done = reader_u8(r) != 0;

        (void)zk_take_int(r);
        say(text, done ? "}" : before);
        if (done)
            return;
        say_body(text, r, opcode);
    }
}

static void say_body(struct buffer *text, struct reader *r, int opcode)
{
    switch (opcode) {
    case ZK_OP_CREATE:
    case ZK_OP_SYNC:
        say_bytes(text, r);
        break;
    case ZK_OP_CREATE2:
    case ZK_OP_CREATE_CONTAINER:
    case ZK_OP_CREATE_TTL:
    case ZK_OP_GET_DATA:
        say_bytes(text, r);
        say_stat(text, r, " ");
        break;
    case ZK_OP_EXISTS:
    case ZK_OP_SET_DATA:
    case ZK_OP_SET_ACL:
        say_stat(text, r, "");
        break;
    case ZK_OP_GET_CHILDREN:
    case ZK_OP_GET_EPHEMERALS:
        say_vector(text, r, false, 1);
        break;
    case ZK_OP_GET_ACL:
        say_vector(text, r, true, 2);
        say_stat(text, r, " ");
        break;
    case ZK_OP_WHO_AM_I:
        say_vector(text, r, false, 2);
        break;
    case ZK_OP_MULTI:
    case ZK_OP_MULTI_READ:
        say_parts(text, r);
        break;
    case ZK_OP_ERROR:
    case ZK_OP_COUNT_DESCENDANTS:
    case ZK_OP_ADD_WATCH:
        say_number(text, "", zk_take_int(r));
        break;
    default:
        say(text, "ok");
    }
}

static void take_handshake(struct relayed_connection *c, struct reader *r)
{
    (void)zk_take_int(r);
    say_number(&c->text, "timeout ", zk_take_int(r));
    c->session = (uint64_t)zk_take_long(r);
    memcpy(c->password, zk_take_bytes(r).data, sizeof c->password);
    (void)reader_u8(r);
    c->is_established = true;
}

static void take_reply(struct relayed_connection *c, struct reader *r)
{
    int32_t xid = zk_take_int(r);
    uint64_t zxid = (uint64_t)zk_take_long(r);
    int32_t error = zk_take_int(r);

    if (xid == -1) {
        say_number(&c->text, "!", zk_take_int(r));
        (void)zk_take_int(r);
        say(&c->text, " ");
        say_bytes(&c->text, r);
        return;
    }
    c->zxid = zxid;
    if (error != 0)
        say_number(&c->text, "", error);
    else
        say_body(&c->text, r, xid - XID_BASE);
}

static void take_item(struct relayed *r, const Coord__V1__ZooKeeperDown *item)
{
    struct relayed_connection *c = &r->connections[item->connection];

    struct buffer rest = BUFFER_INIT;

    buffer_put(&c->input, item->frames.data, item->frames.len);
    for (struct reader all = reader_of(buffer_slice(&c->input)); all.left > 0;) {
        struct reader before = all, frame = reader_of(zk_take_bytes(&all));

        if (all.failed) {
            buffer_put(&rest, before.at, before.left);
            break;
        }
        say(&c->text, c->text.length > 0 ? "; " : "");
        if (c->is_established)
            take_reply(c, &frame);
        else
            take_handshake(c, &frame);
        CU_ASSERT(reader_done(&frame));
    }
    buffer_release(&c->input);
    c->input = rest;
    c->unread_bytes += (uint32_t)item->frames.len;
    if (item->close)
        say(&c->text, c->text.length > 0 ? "; closed" : "closed");
}

static void receive(struct relayed *r)
{
    struct buffer *in = &r->cell->streams[r->stream].out;
    Coord__V1__ZooKeeperReply *m = coord__v1__zoo_keeper_reply__unpack(NULL, in->length, in->data);

    CHECK(m != NULL);
    if (m->begun != NULL)
        r->begun = (int)m->begun->status;
    for (size_t i = 0; i < m->n_items; i++)
        take_item(r, m->items[i]);
    coord__v1__zoo_keeper_reply__free_unpacked(m, NULL);
    buffer_clear(in);
    for (int n = 1; n < RELAYED_CONNECTIONS; n++) {
        Coord__V1__ZooKeeperUp item = COORD__V1__ZOO_KEEPER_UP__INIT;

        item.credit = r->connections[n].reads_nothing ? 0 : r->connections[n].unread_bytes;
        r->connections[n].unread_bytes -= item.credit;
        if (item.credit > 0)
            relayed_item(r, n, &item);
    }
}

void relayed_run(struct relayed *r, int ms)
{
    for (int step_ms; ms > 0; ms -= step_ms) {
        struct replica_event e = {.kind = REPLICA_EVENT_STREAM_MESSAGE,
                                  .stream = r->stream,
                                  .bytes = buffer_slice(&r->out)};

        if (r->out.length > 0)
            cell_step(r->cell, r->cell->streams[r->stream].member, &e);
        buffer_clear(&r->out);
        step_ms = ms > RELAYED_SOON_MS ? ms - RELAYED_SOON_MS : 1;
        cell_run(r->cell, step_ms);
        receive(r);
    }
}

const char *relayed_heard(struct relayed *r, int n)
{
    struct buffer *text = &r->connections[n].text;

    relayed_run(r, RELAYED_SOON_MS);
    buffer_put_u8(text, '\0');
    buffer_clear(text);
    return (const char *)text->data;
}

bool relayed_same(const char *got, const char *wanted)
{
    if (strcmp(got, wanted) != 0)
        printf("\n   got: %.400s\nwanted: %.400s\n", got, wanted);
    return strcmp(got, wanted) == 0;
}

/* ---- requests ---- */

void relayed_item(struct relayed *r, int n, Coord__V1__ZooKeeperUp *item)
{
    item->connection = (uint64_t)n;
    frames_put_item(&r->out, item);
}

void relayed_connect(struct relayed *r, int n, int session_of, int timeout_ms)
{
    Coord__V1__ZooKeeperUp item = COORD__V1__ZOO_KEEPER_UP__INIT;
    Coord__V1__ZooKeeperOpen open = COORD__V1__ZOO_KEEPER_OPEN__INIT;
    const struct relayed_connection *old = &r->connections[session_of];
    uint8_t random[ZK_PASSWORD_BYTES] = {(uint8_t)n, (uint8_t)r->stream};
    struct buffer frame = BUFFER_INIT;
    char address[] = "10.1.2.3";

    frames_add(&frame, "ilildb", 0, (uint64_t)INT64_MAX, timeout_ms, old->session,
               slice_of(old->password, sizeof old->password), false);
    r->connections[n].is_established = false;
    open.address = address;
    open.random = (ProtobufCBinaryData){sizeof random, random};
    item.open = &open;
    item.frames = (ProtobufCBinaryData){frame.length, frame.data};
    relayed_item(r, n, &item);
    buffer_release(&frame);
}

void relayed_auth(struct relayed *r, int n, const char *scheme, const char *id)
{
    Coord__V1__ZooKeeperUp item = COORD__V1__ZOO_KEEPER_UP__INIT;
    Coord__V1__ZooKeeperAuth auth = COORD__V1__ZOO_KEEPER_AUTH__INIT;
    Coord__V1__ZooKeeperId who = COORD__V1__ZOO_KEEPER_ID__INIT, *list[] = {&who};

    who.scheme = (char *)(uintptr_t)scheme;
    who.id = (char *)(uintptr_t)id;
    auth.xid = XID_BASE + ZK_OP_AUTH;
    auth.failed = scheme == NULL;
    auth.identities = list;
    auth.n_identities = scheme != NULL;
    item.auth = &auth;
    relayed_item(r, n, &item);
}

void relayed_ask(struct relayed *r, int n, int opcode, const char *format, ...)
{
    Coord__V1__ZooKeeperUp item = COORD__V1__ZOO_KEEPER_UP__INIT;
    struct buffer frame = BUFFER_INIT;
    size_t begin = frames_begin(&frame);
    va_list arguments;

    frames_put(&frame, "ii", XID_BASE + opcode, opcode);
    va_start(arguments, format);
    frames_put_list(&frame, format, arguments);
    va_end(arguments);
    zk_end_frame(&frame, begin);
    item.frames = (ProtobufCBinaryData){frame.length, frame.data};
    relayed_item(r, n, &item);
    buffer_release(&frame);
}

int relayed_native(struct relayed *r, Coord__V1__Write__OpCase op, void *arguments)
{
    Coord__V1__ExecuteRequest m = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    uint64_t stream = cell_open(r->cell, cell_leader(r->cell), REPLICA_STREAM_EXECUTE);

    write.op_case = op;
    write.create = arguments;
    m.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE;
    m.write = &write;
    cell_send(r->cell, stream, &m.base);
    cell_run(r->cell, RELAYED_SOON_MS);
    return cell_put_answer(r->cell, stream);
}

/* ---- life ---- */

void relayed_dial(struct relayed *r, int member, const char *root)
{
    Coord__V1__ZooKeeperRequest m = COORD__V1__ZOO_KEEPER_REQUEST__INIT;

    m.root = (char *)(uintptr_t)root;
    r->begun = -1;
    r->stream = cell_open(r->cell, member, REPLICA_STREAM_ZOOKEEPER);
    cell_send(r->cell, r->stream, &m.base);
}

struct relayed *relayed_new_on(struct cell *cell)
{
    struct relayed *r = check_calloc(1, sizeof *r);
    Coord__V1__ZooKeeperInit init = COORD__V1__ZOO_KEEPER_INIT__INIT;
    char root[] = "/zk";

    r->cell = cell;
    init.path = root;
    CU_ASSERT_EQUAL_FATAL(relayed_native(r, COORD__V1__WRITE__OP_ZOOKEEPER_INIT, &init), ERR_OK);
    relayed_dial(r, cell_leader(cell), root);
    relayed_connect(r, 1, 0, TIMEOUT_MS);
    CU_ASSERT_FATAL(relayed_same(relayed_heard(r, 1), "timeout 60000"));
    return r;
}

struct relayed *relayed_new(uint32_t members_count)
{
    return relayed_new_on(admin_cell_new(members_count, LEVEL_LATEST));
}

static void note_work(void *listener, int i, const struct replica_event *e,
                      const struct effects *out)
{
    struct relayed *r = listener;

    (void)i;
    (void)e;
    r->most_work = out->work > r->most_work ? out->work : r->most_work;
}

void relayed_note_work(struct relayed *r)
{
    r->most_work = 0;
    r->cell->listen = note_work;
    r->cell->listener = r;
}

const struct state *relayed_state(struct relayed *r)
{
    return replica_state(r->cell->members[cell_leader(r->cell)].replica);
}

void relayed_free(struct relayed *r)
{
    CU_ASSERT_PTR_NULL(state_check(relayed_state(r)));
    cell_free(r->cell);
    for (int n = 0; n < RELAYED_CONNECTIONS; n++) {
        buffer_release(&r->connections[n].text);
        buffer_release(&r->connections[n].input);
    }
    buffer_release(&r->out);
    free(r);
}
