/* zookeeper_stream.c - ZooKeeper's frames and a relay's items, to a cell of one with the tree /zk.
 * `arg` names a connection. Its first frame is preceded by a handshake, unless the op says so. */
#include <stdlib.h>
#include <string.h>

#include "tests/fuzz/cell.h"
#include "tests/fuzz/fuzz.h"
#include "tests/sim/zookeeper/frames.h"

enum {
    OP_FRAME,     /* the bytes get their length */
    OP_HANDSHAKE, /* likewise, as the first frame of a new connection */
    OP_BYTES,     /* frames as they are */
    OP_ITEMS,
    OP_EXECUTE,
    OP_WAIT, /* arg * arg ms */
    OP_STICK,
    OP_UNSTICK,
    OP_LAGS,
    OP_DRAINED,
    OPS,
};
enum { SLOTS = 4, WAIT_STEPS = 100 };

struct relay {
    struct cell cell;
    uint64_t stream, last_connection;
    uint64_t connections[SLOTS];
};

const ProtobufCMessageDescriptor *fuzz_type(uint8_t op)
{
    if (op % OPS == OP_ITEMS)
        return &coord__v1__zoo_keeper_request__descriptor;
    return op % OPS == OP_EXECUTE ? &coord__v1__execute_request__descriptor : NULL;
}

static void send_message(struct cell *c, uint64_t stream, const ProtobufCMessage *m)
{
    struct buffer bytes = BUFFER_INIT;

    protobuf_c_message_pack(m, buffer_extend(&bytes, protobuf_c_message_get_packed_size(m)));
    cell_message(c, stream, buffer_slice(&bytes));
    buffer_release(&bytes);
}

static void dial_if_closed(struct relay *r)
{
    Coord__V1__ZooKeeperRequest m = COORD__V1__ZOO_KEEPER_REQUEST__INIT;
    char root[] = "/zk";

    if (r->cell.streams[r->stream].open)
        return;
    memset(r->connections, 0, sizeof r->connections);
    r->stream = cell_open(&r->cell, REPLICA_STREAM_ZOOKEEPER);
    m.root = root;
    send_message(&r->cell, r->stream, &m.base);
}

/* The password of a session is the number of its first connection, sixteen times. */
static void send_frames(struct relay *r, const struct fuzz_part *part)
{
    Coord__V1__ZooKeeperUp item = COORD__V1__ZOO_KEEPER_UP__INIT;
    Coord__V1__ZooKeeperOpen open = COORD__V1__ZOO_KEEPER_OPEN__INIT;
    struct buffer frames = BUFFER_INIT, message = BUFFER_INIT;
    uint64_t *connection = &r->connections[part->arg % SLOTS];
    uint8_t random[ZK_PASSWORD_BYTES];
    char address[] = "10.0.0.1";

    if (*connection == 0 || part->op % OPS == OP_HANDSHAKE) {
        *connection = ++r->last_connection;
        memset(random, (int)*connection, sizeof random);
        open.address = address;
        open.random = (ProtobufCBinaryData){sizeof random, random};
        item.open = &open;
        if (part->op % OPS != OP_HANDSHAKE)
            frames_add(&frames, "ilils", 0, (uint64_t)0, 2000, (uint64_t)0, "");
    }
    frames_put(&frames, part->op % OPS == OP_BYTES ? "" : "i", (int)part->bytes.length);
    buffer_put(&frames, part->bytes.data, part->bytes.length);
    item.connection = *connection;
    item.frames = (ProtobufCBinaryData){frames.length, frames.data};
    frames_put_item(&message, &item);
    cell_message(&r->cell, r->stream, buffer_slice(&message));
    buffer_release(&frames);
    buffer_release(&message);
}

static void play(struct relay *r, const struct fuzz_part *part)
{
    struct cell *c = &r->cell;
    int op = part->op % OPS;

    dial_if_closed(r);
    if (op <= OP_BYTES)
        send_frames(r, part);
    else if (op == OP_ITEMS)
        cell_message(c, r->stream, part->bytes);
    else if (op == OP_EXECUTE)
        cell_message(c, cell_open(c, REPLICA_STREAM_EXECUTE), part->bytes);
    else if (op == OP_WAIT)
        cell_wait(c, (uint32_t)part->arg * part->arg, WAIT_STEPS);
    else if (op == OP_STICK)
        c->stuck = true;
    else if (op == OP_UNSTICK)
        cell_unstick(c, false);
    else
        cell_step(c, (struct replica_event){.kind = op == OP_LAGS ? REPLICA_EVENT_STREAM_LAGS
                                                                  : REPLICA_EVENT_STREAM_DRAINED,
                                            .stream = r->stream});
}

static void make_tree(struct cell *c)
{
    Coord__V1__ExecuteRequest m = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__ZooKeeperInit init = COORD__V1__ZOO_KEEPER_INIT__INIT;
    char root[] = "/zk";

    init.path = root;
    write.op_case = COORD__V1__WRITE__OP_ZOOKEEPER_INIT;
    write.zookeeper_init = &init;
    m.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE;
    m.write = &write;
    cell_wait(c, 100, WAIT_STEPS);
    send_message(c, cell_open(c, REPLICA_STREAM_EXECUTE), &m.base);
    DEMAND(zk_any(replica_state(c->replica)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice rest = slice_of(data, size);
    struct relay *r = check_calloc(1, sizeof *r);
    struct fuzz_part part;

    cell_init(&r->cell, 1);
    make_tree(&r->cell);
    for (int i = 0; i < FUZZ_PARTS_MAX && fuzz_next(&rest, &part); i++)
        play(r, &part);
    cell_judge(&r->cell);
    cell_release(&r->cell);
    free(r);
    return 0;
}
