/* counted.c - requests of the main kinds, for tests/bench/instructions to count what
 * they cost the leader.
 *
 *     valgrind --tool=callgrind --instr-atstart=no --collect-atstart=no counted SIZE
 *
 * The cell holds SIZE nodes in one folder, and SIZE sessions, each with a stream and a
 * watch. Then each kind is asked for alone and by the 64, of nodes all over the folder; and
 * many sessions ask at once. A line says how many commands were counted under which
 * name. All that is sent is the same in each run.
 *
 * With `full` or `roomy` in place of SIZE, it makes the writes of tests/bench/history in a cell
 * whose history is so. That benchmark also compiles this file with release 0.13.0. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coord/v1/coord.pb-c.h"
#include "coordd/state/state.h"
#include "libcoord/base/check.h"
#include "tests/unit/replica/counted_cell.h"
#include "tests/unit/replica/message.h"

enum {
    ASKED_MAX = 1024, /* in one message */
    BATCH = 64,
    COMMANDS = 512, /* of each kind that are counted, by the 64 */
    COMMANDS_ALONE = 64,
    TTL_MS = 60000,
    PATH_BYTES = 32,
    CONTENT_BYTES = 100,
    STRIDE = 7919, /* prime: from one node to the next that is asked for */
    CROWD_SHARE = 50,
    CELL_MIN = 1000,
    CELL_MAX = 100000, /* as many sessions as a cell may have */
};

enum asked { MAKE, PUT, GET, ACQUIRE, ORDER, RELEASE, CREATE, DELETE, WATCH };

static char content[CONTENT_BYTES + 1];

/* ---- a message of many requests ---- */

static struct {
    Coord__V1__SessionRequest message;
    Coord__V1__Request requests[ASKED_MAX], *pointers[ASKED_MAX];
    Coord__V1__Write writes[ASKED_MAX];
    Coord__V1__Read reads[ASKED_MAX];
    union {
        Coord__V1__Put put;
        Coord__V1__Get get;
        Coord__V1__Create create;
        Coord__V1__Delete delete_;
        Coord__V1__Acquire acquire;
        Coord__V1__Release release;
        Coord__V1__Watch watch;
    } parts[ASKED_MAX];
    char paths[ASKED_MAX][PATH_BYTES];
    struct buffer packed;
} batch;

static void batch_begin(uint64_t lowest)
{
    coord__v1__session_request__init(&batch.message);
    batch.message.requests = batch.pointers;
    batch.message.lowest = lowest;
}

static void lock_asked(size_t i, enum asked what, Coord__V1__Write *write)
{
    if (what != RELEASE) {
        write->op_case = COORD__V1__WRITE__OP_ACQUIRE;
        write->acquire = &batch.parts[i].acquire;
        coord__v1__acquire__init(write->acquire);
        write->acquire->path = batch.paths[i];
        write->acquire->handle = i + 1; /* each may have one lock */
        write->acquire->mode = COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE;
        write->acquire->transient = what == ORDER;
    } else {
        write->op_case = COORD__V1__WRITE__OP_RELEASE;
        write->release = &batch.parts[i].release;
        coord__v1__release__init(write->release);
        write->release->path = batch.paths[i];
        write->release->handle = i + 1;
    }
}

static void node_asked(size_t i, enum asked what, Coord__V1__Write *write)
{
    if (what == CREATE) {
        write->op_case = COORD__V1__WRITE__OP_CREATE;
        write->create = &batch.parts[i].create;
        coord__v1__create__init(write->create);
        write->create->path = batch.paths[i];
        write->create->ephemeral = 1;
    } else if (what == DELETE) {
        write->op_case = COORD__V1__WRITE__OP_DELETE;
        write->delete_ = &batch.parts[i].delete_;
        coord__v1__delete__init(write->delete_);
        write->delete_->path = batch.paths[i];
    } else {
        write->op_case = COORD__V1__WRITE__OP_PUT;
        write->put = &batch.parts[i].put;
        coord__v1__put__init(write->put);
        write->put->path = batch.paths[i];
        write->put->content.data = (uint8_t *)content;
        write->put->content.len = CONTENT_BYTES;
        write->put->create = write->put->parents = what == MAKE;
    }
}

static void look_asked(size_t i, enum asked what, Coord__V1__Request *q)
{
    if (what == WATCH) {
        q->kind_case = COORD__V1__REQUEST__KIND_WATCH;
        q->watch = &batch.parts[i].watch;
        coord__v1__watch__init(q->watch);
        q->watch->id = 1;
        q->watch->path = batch.paths[i];
        q->watch->content = 1;
    } else {
        q->kind_case = COORD__V1__REQUEST__KIND_READ;
        q->read = &batch.reads[i];
        coord__v1__read__init(q->read);
        q->read->op_case = COORD__V1__READ__OP_GET;
        q->read->get = &batch.parts[i].get;
        coord__v1__get__init(q->read->get);
        q->read->get->path = batch.paths[i];
    }
}

/* One more request: of the node with this number in the folder. */
static void batch_add(enum asked what, const char *folder, uint32_t node)
{
    size_t i = batch.message.n_requests++;
    Coord__V1__Request *q = &batch.requests[i];

    CHECK(i < ASKED_MAX);
    (void)snprintf(batch.paths[i], PATH_BYTES, "/%s/%u", folder, (unsigned)node);
    coord__v1__request__init(q);
    batch.pointers[i] = q;
    q->seq = batch.message.lowest + i;
    if (what == GET || what == WATCH) {
        look_asked(i, what, q);
        return;
    }
    q->kind_case = COORD__V1__REQUEST__KIND_WRITE;
    q->write = &batch.writes[i];
    coord__v1__write__init(q->write);
    if (what == ACQUIRE || what == ORDER || what == RELEASE)
        lock_asked(i, what, q->write);
    else
        node_asked(i, what, q->write);
}

static void send(struct counted_cell *c, uint64_t stream, const ProtobufCMessage *m)
{
    buffer_clear(&batch.packed);
    message_pack(m, &batch.packed);
    counted_send(c, stream, buffer_slice(&batch.packed));
}

/* ---- sessions ---- */

struct asking {
    uint64_t stream, session;
    uint8_t secret[MESSAGE_SECRET_BYTES];
};

static void send_open(struct counted_cell *c, uint64_t stream)
{
    struct message_open m;

    message_open_init(&m, 0, TTL_MS);
    memcpy(m.nonce, &stream, sizeof stream);
    send(c, stream, &m.request.base);
}

static struct asking session_open(struct counted_cell *c)
{
    struct asking s = {.stream = counted_open(c, REPLICA_STREAM_SESSION)};
    Coord__V1__SessionReply *reply;

    counted_hear(c, s.stream);
    send_open(c, s.stream);
    counted_settle(c);
    reply = message_take(&c->said, &coord__v1__session_reply__descriptor);
    CHECK(message_begun(reply, &s.session, s.secret) == (int)COORD__V1__STATUS__OK);
    coord__v1__session_reply__free_unpacked(reply, NULL);
    return s;
}

/* Sends the batch, and sees to it that each request of it is done. */
static void ask(struct counted_cell *c, const struct asking *s)
{
    Coord__V1__SessionReply *reply;

    counted_hear(c, s->stream);
    send(c, s->stream, &batch.message.base);
    counted_settle(c);
    reply = message_take(&c->said, &coord__v1__session_reply__descriptor);
    CHECK(reply->n_items == batch.message.n_requests);
    for (size_t i = 0; i < reply->n_items; i++) {
        CHECK(reply->items[i]->kind_case == COORD__V1__ITEM__KIND_ANSWERED);
        CHECK(reply->items[i]->answered->answer->status == COORD__V1__STATUS__OK);
    }
    coord__v1__session_reply__free_unpacked(reply, NULL);
}

/* ---- the cell is filled ---- */

static void make_nodes(struct counted_cell *c, const struct asking *s, uint64_t *seq, uint32_t size)
{
    for (uint32_t made = 0; made < size; made += (uint32_t)batch.message.n_requests) {
        batch_begin(*seq);
        for (uint32_t i = made; i < size && i < made + ASKED_MAX; i++)
            batch_add(MAKE, "nodes", i);
        ask(c, s);
        *seq += batch.message.n_requests;
    }
    batch_begin((*seq)++);
    batch_add(MAKE, "own", 0);
    ask(c, s);
}

/* Many at a time; what they are told is not looked at: in the end they are counted. */
static void make_sessions(struct counted_cell *c, uint32_t count)
{
    counted_hear(c, 0);
    for (uint32_t made = 0, some; made < count; made += some) {
        uint64_t first = c->last_stream + 1;

        some = count - made < ASKED_MAX ? count - made : ASKED_MAX;
        for (uint32_t i = 0; i < some; i++)
            send_open(c, counted_open(c, REPLICA_STREAM_SESSION));
        counted_settle(c);
        for (uint32_t i = 0; i < some; i++) {
            batch_begin(1);
            batch_add(WATCH, "own", made + i);
            send(c, first + i, &batch.message.base);
        }
    }
}

/* ---- what is counted ---- */

static const struct kind {
    const char *name, *folder;
    enum asked first, second; /* the second undoes the first; the same: there is none */
} kinds[] = {
    {"put", "nodes", PUT, PUT},
    {"get", "nodes", GET, GET},
    {"lock-unlock", "nodes", ACQUIRE, RELEASE},
    {"create-delete", "own", CREATE, DELETE},
};

/* So many messages of so many requests, and as many that undo them. */
static void ask_often(struct counted_cell *c, const struct asking *s, uint64_t *seq,
                      const struct kind *kind, uint32_t size, uint32_t messages, uint32_t at_once)
{
    for (uint32_t m = 0; m < messages; m++)
        for (int turn = 0; turn < (kind->first == kind->second ? 1 : 2); turn++) {
            batch_begin(*seq);
            for (uint32_t i = 0; i < at_once; i++) {
                uint32_t node = (uint32_t)((uint64_t)(m * at_once + i) * STRIDE % size);

                /* New ones stand between those that are there. */
                batch_add(turn == 0 ? kind->first : kind->second, kind->folder,
                          kind->first == CREATE ? 2 * CELL_MAX + node : node);
            }
            ask(c, s);
            *seq += at_once;
        }
}

static void beat_often(struct counted_cell *c, uint64_t stream, const struct asking *s,
                       uint32_t messages, uint32_t at_once)
{
    Coord__V1__KeepAliveRequest m = COORD__V1__KEEP_ALIVE_REQUEST__INIT;
    Coord__V1__Beat beats[BATCH], *pointers[BATCH];

    for (uint32_t i = 0; i < at_once; i++) {
        coord__v1__beat__init(&beats[i]);
        beats[i].session = s[i].session;
        beats[i].secret.data = (uint8_t *)(uintptr_t)s[i].secret;
        beats[i].secret.len = sizeof s[i].secret;
        beats[i].stamp = 1;
        pointers[i] = &beats[i];
    }
    m.beats = pointers;
    m.n_beats = at_once;
    for (uint32_t k = 0; k < messages; k++) {
        Coord__V1__KeepAliveReply *reply;

        counted_hear(c, stream);
        send(c, stream, &m.base);
        counted_settle(c);
        reply = message_take(&c->said, &coord__v1__keep_alive_reply__descriptor);
        CHECK(reply->n_answers == at_once);
        for (uint32_t i = 0; i < at_once; i++)
            CHECK(reply->answers[i]->status == COORD__V1__STATUS__OK);
        coord__v1__keep_alive_reply__free_unpacked(reply, NULL);
    }
}

static void counted(struct counted_cell *c, const char *kind, uint32_t at_once, uint32_t commands)
{
    char name[64];

    (void)snprintf(name, sizeof name, "%s.%u", kind, (unsigned)at_once);
    counted_end(c, name);
    printf("%s %u\n", name, (unsigned)commands);
}

static void count_all(struct counted_cell *c, const struct asking *s, uint64_t *seq, uint32_t size)
{
    uint64_t beats = counted_open(c, REPLICA_STREAM_KEEPALIVE);

    for (size_t k = 0; k < sizeof kinds / sizeof kinds[0]; k++) {
        ask_often(c, s, seq, &kinds[k], size, 1, BATCH); /* what is taken once is there */
        counted_begin(c);
        ask_often(c, s, seq, &kinds[k], size, COMMANDS_ALONE, 1);
        counted(c, kinds[k].name, 1, COMMANDS_ALONE);
        counted_begin(c);
        ask_often(c, s, seq, &kinds[k], size, COMMANDS / BATCH, BATCH);
        counted(c, kinds[k].name, BATCH, COMMANDS);
    }
    beat_often(c, beats, s, 1, BATCH);
    counted_begin(c);
    beat_often(c, beats, s, COMMANDS_ALONE, 1);
    counted(c, "keepalive", 1, COMMANDS_ALONE);
    counted_begin(c);
    beat_often(c, beats, s, COMMANDS / BATCH, BATCH);
    counted(c, "keepalive", BATCH, COMMANDS);
}

/* One session in CROWD_SHARE writes and reads at once what it wrote, and all of them do so
 * before anything is agreed on: their reads wait together. */
static void crowd_once(struct counted_cell *c, uint64_t first, uint32_t clients, uint64_t seq)
{
    counted_hear(c, 0);
    for (uint32_t i = 0; i < clients; i++) {
        batch_begin(seq);
        batch_add(PUT, "nodes", i);
        batch_add(GET, "nodes", i);
        send(c, first + i, &batch.message.base);
    }
    counted_settle(c);
}

static void count_crowd(struct counted_cell *c, uint64_t first, uint32_t clients)
{
    counted_begin(c);
    crowd_once(c, first, clients, 2);
    counted(c, "put-get-of-many", 1, clients);
}

/* ---- what the history costs ---- */

enum {
    FULL_NODES = 200000,
    FULL_SESSIONS = 640, /* whose BATCH writes each are more than the history holds */
    ROOMY_NODES = 20000,
    ROOMY_SESSIONS = 160,
};

/* A new session is not busy yet, so the history records its writes. *node counts all of them. */
static void write_recorded(struct counted_cell *c, const struct asking *s, uint32_t size,
                           uint32_t *node, uint32_t at_once)
{
    for (uint32_t done = 0; done < BATCH; done += at_once) {
        batch_begin(1 + done);
        for (uint32_t i = 0; i < at_once; i++)
            batch_add(PUT, "nodes", (uint32_t)((uint64_t)++ * node * STRIDE % size));
        ask(c, s);
    }
}

static void count_recorded(struct counted_cell *c, uint32_t size, uint32_t *node, uint32_t at_once)
{
    struct asking sessions[COMMANDS / BATCH];

    for (size_t i = 0; i < COMMANDS / BATCH; i++)
        sessions[i] = session_open(c);
    counted_begin(c);
    for (size_t i = 0; i < COMMANDS / BATCH; i++)
        write_recorded(c, &sessions[i], size, node, at_once);
    counted(c, "recorded", at_once, COMMANDS);
}

static void count_history(uint32_t size, uint32_t sessions_count)
{
    const struct {
        struct kind kind;
        uint32_t size;
    } busy[] = {{{"hot", "nodes", PUT, PUT}, 1},
                {{"spread", "nodes", PUT, PUT}, size},
                {{"order", "own", ORDER, RELEASE}, size}};
    struct counted_cell c;
    uint64_t seq = 1;
    uint32_t node = 0;

    counted_cell_init(&c);
    struct asking own = session_open(&c);
    make_nodes(&c, &own, &seq, size);
    for (uint32_t i = 0; i < sessions_count; i++) {
        struct asking other = session_open(&c);
        write_recorded(&c, &other, size, &node, BATCH);
    }
    for (size_t k = 0; k < sizeof busy / sizeof busy[0]; k++) {
        const struct kind *kind = &busy[k].kind;

        ask_often(&c, &own, &seq, kind, busy[k].size, 1, BATCH);
        counted_begin(&c);
        ask_often(&c, &own, &seq, kind, busy[k].size, COMMANDS_ALONE, 1);
        counted(&c, kind->name, 1, COMMANDS_ALONE);
        counted_begin(&c);
        ask_often(&c, &own, &seq, kind, busy[k].size, COMMANDS / BATCH, BATCH);
        counted(&c, kind->name, BATCH, COMMANDS);
    }
    count_recorded(&c, size, &node, 1);
    count_recorded(&c, size, &node, BATCH);
    counted_cell_release(&c);
    buffer_release(&batch.packed);
}

int main(int argc, char **argv)
{
    unsigned long size = argc == 2 ? strtoul(argv[1], NULL, 10) : 0;
    struct counted_cell c;
    struct asking own[BATCH];
    const struct state *state;
    uint64_t seq = 1, first;

    memset(content, 'x', CONTENT_BYTES);
    if (argc == 2 && strcmp(argv[1], "full") == 0) {
        count_history(FULL_NODES, FULL_SESSIONS);
        return 0;
    }
    if (argc == 2 && strcmp(argv[1], "roomy") == 0) {
        count_history(ROOMY_NODES, ROOMY_SESSIONS);
        return 0;
    }
    if (size < CELL_MIN || size > CELL_MAX) {
        fprintf(stderr, "usage: counted full|roomy|SIZE, from %d to %d\n", CELL_MIN, CELL_MAX);
        return 2;
    }
    counted_cell_init(&c);
    for (uint32_t i = 0; i < BATCH; i++)
        own[i] = session_open(&c);
    make_nodes(&c, &own[0], &seq, (uint32_t)size);
    first = c.last_stream + 1;
    make_sessions(&c, (uint32_t)size - BATCH);
    state = replica_state(c.members[c.leader].replica);
    CHECK(state_sessions_count(state) == size && state_nodes_count(state) >= size);
    count_all(&c, own, &seq, (uint32_t)size);
    count_crowd(&c, first, (uint32_t)size / CROWD_SHARE);
    counted_cell_release(&c);
    buffer_release(&batch.packed);
    return 0;
}
