/* solo.c - see solo.h. */
#include "tests/sim/byzantine/solo.h"

#include <stdlib.h>

#include "coordd/byzantine/replica/inner.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "libcoord/base/unpack.h"

/* ---- steps ---- */

uint64_t solo_work(const struct solo *s)
{
    return s->replica->service.budget.work;
}

uint64_t solo_wall_ms(const struct solo *s)
{
    return UINT64_C(1700000000000) + (uint64_t)(s->now_ns / NS_PER_MS + s->skew_ms);
}

uint64_t solo_receipt_ms(const struct solo *s)
{
    return bft_wall_ms(s->replica->bft);
}

static void overhear(struct solo *s, struct slice frame)
{
    struct input in;
    struct body b;

    if (frame.data[0] != BFT_FRAME_INPUTS)
        return;
    CHECK(body_decode(
        slice_of(frame.data + BFT_FRAME_HEADER_BYTES, frame.length - BFT_FRAME_HEADER_BYTES), &b));
    for (uint32_t i = 0; i < b.inputs_count; i++) {
        CHECK(input_decode(b.inputs[i], &in));
        s->relayed |= 1u << in.kind;
        in.path = slice_of(NULL, 0);
        if (in.kind > INPUT_MESSAGE)
            s->over = in;
    }
    body_release(&b);
}

static void execute(struct solo *s, const struct effect *e)
{
    struct solo_stream *stream = &s->streams[e->stream];

    CHECK(e->stream <= s->streams_count && (e->stream == 0 || !stream->closed));
    if (e->kind == EFFECT_SEND_STREAM) {
        buffer_put(&stream->received, e->bytes->data, e->bytes->length);
    } else if (e->kind == EFFECT_CLOSE_STREAM) {
        stream->closed = true;
        stream->status = e->status;
        memcpy(stream->why, e->text, sizeof stream->why);
    } else if (e->kind == EFFECT_SEND_PEER) {
        overhear(s, blob_slice(e->bytes));
    } else {
        CHECK(e->kind != EFFECT_HALT);
        (void)saver_hand_over(&s->saver, e);
    }
}

static void step_once(struct solo *s, struct replica_event event)
{
    struct effects out;

    effects_init(&out);
    event.now_ns = s->now_ns;
    event.wall_ms = (int64_t)solo_wall_ms(s);
    bft_replica_step(s->replica, &event, &out);
    s->wake_at_ns = out.wake_at_ns;
    (void)disk_hand_over(&s->disk, out.list, out.count);
    for (uint32_t i = 0; i < out.count; i++)
        execute(s, &out.list[i]);
    effects_release(&out);
}

/* Reads of the log are never answered. */
void solo_step(struct solo *s, struct replica_event event)
{
    step_once(s, event);
    for (;;) {
        if (disk_begin(&s->disk) > 0) {
            step_once(s, (struct replica_event){.kind = REPLICA_EVENT_PERSISTED,
                                                .sequence = disk_finish(&s->disk)});
        } else if (saver_first(&s->saver) != NULL) {
            struct saver_said said = saver_done(&s->saver, UINT32_MAX);

            if (said.kind != REPLICA_EVENT_CHECKPOINT_READ)
                step_once(s, (struct replica_event){.kind = said.kind, .slot = said.slot});
            blob_unref(said.bytes);
            blob_unref(said.about);
        } else {
            return;
        }
    }
}

void solo_pass(struct solo *s, uint32_t ms)
{
    int64_t until_ns = s->now_ns + ms_to_ns(ms);

    do {
        s->now_ns = ns_min(until_ns, ns_max(s->wake_at_ns, s->now_ns + 1000));
        solo_step(s, (struct replica_event){.kind = REPLICA_EVENT_TIME});
    } while (s->now_ns < until_ns);
}

/* ---- clients ---- */

uint64_t solo_open(struct solo *s, enum replica_stream_kind kind, const char *principal)
{
    CHECK(s->streams_count++ < SOLO_STREAMS_MAX);
    solo_step(s, (struct replica_event){.kind = REPLICA_EVENT_STREAM_OPENED,
                                        .stream = s->streams_count,
                                        .stream_kind = kind,
                                        .principal = principal});
    return s->streams_count;
}

void solo_send(struct solo *s, uint64_t stream, struct slice bytes)
{
    solo_step(s, (struct replica_event){
                     .kind = REPLICA_EVENT_STREAM_MESSAGE, .stream = stream, .bytes = bytes});
}

void *solo_take(struct solo *s, uint64_t stream, const ProtobufCMessageDescriptor *type)
{
    void *m = unpack_message(&s->memory, type, buffer_slice(&s->streams[stream].received));

    CHECK(m != NULL);
    buffer_clear(&s->streams[stream].received);
    return m;
}

struct slice solo_pack(struct solo *s, const ProtobufCMessage *m)
{
    uint8_t *bytes = arena_take(&s->memory, protobuf_c_message_get_packed_size(m) + 1);

    return slice_of(bytes, protobuf_c_message_pack(m, bytes));
}

/* ---- the other four ---- */

static struct bft_key_set signing_as(const struct solo *s, uint32_t member)
{
    return (struct bft_key_set){s->keys[member].key_set.functions,
                                bft_replica_key_set(s->replica)->genesis};
}

void solo_tell(struct solo *s, uint32_t peer, uint8_t kind, struct slice body)
{
    struct buffer frame = BUFFER_INIT;

    buffer_put_u8(&frame, kind);
    buffer_put(&frame, &bft_replica_key_set(s->replica)->genesis.block, BFT_FRAME_HEADER_BYTES - 1);
    buffer_put(&frame, body.data, body.length);
    solo_step(s, (struct replica_event){.kind = REPLICA_EVENT_PEER_MESSAGE,
                                        .peer = peer,
                                        .bytes = buffer_slice(&frame)});
    buffer_release(&frame);
}

struct blob *solo_body(struct solo *s, struct slice input, uint32_t members, uint64_t applied)
{
    struct receipt receipts[BFT_MEMBERS];
    struct body b = {.inputs_count = 1, .inputs = &input, .receipts = receipts};
    struct bft_hash hash;

    input_hash(bft_replica_key_set(s->replica), input, &hash);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        struct bft_key_set key_set = signing_as(s, m);

        if ((members >> m & 1) == 0)
            continue;
        receipts[b.receipts_count] = (struct receipt){.member = m,
                                                      .shortage = s->shortages[m],
                                                      .applied = applied,
                                                      .wall_ms = solo_wall_ms(s),
                                                      .hashes = slice_of(&hash, sizeof hash)};
        receipt_sign(&key_set, &receipts[b.receipts_count++]);
    }
    return body_encode(&b);
}

static struct bft_statement statement_of(const struct solo *s, uint32_t member,
                                         enum bft_statement_kind kind)
{
    struct bft_statement statement = {.kind = kind, .member = member, .ref = s->last};
    struct bft_key_set key_set = signing_as(s, member);

    bft_statement_sign(&key_set, &statement);
    return statement;
}

void solo_decide(struct solo *s, struct blob *body)
{
    struct bft_key_set leader = signing_as(s, bft_leader_of(1));
    struct bft_message m = {.kind = BFT_MESSAGE_FETCHED,
                            .fetched = {.blocks_count = 1, .has_proof = true}};
    struct bft_proof *proof = &m.fetched.proof;
    struct arena scratch;
    struct blob *bytes;

    m.fetched.blocks[0] = (struct bft_block){
        .ref = {.view = 1, .slot = s->last.slot + 1, .opening = s->last.view == 0},
        .parent = s->last.block,
        .time_ms = solo_wall_ms(s),
        .body = body};
    bft_block_sign(&leader, &m.fetched.blocks[0]);
    proof->certificate.ref = s->last = m.fetched.blocks[0].ref;
    for (uint32_t member = 1; member < BFT_MEMBERS; member++) {
        proof->certificate.voters |= 1u << member;
        proof->certificate.signatures[member] = statement_of(s, member, BFT_VOTE).signature;
        proof->commits[proof->commits_count++] = statement_of(s, member, BFT_COMMIT);
    }
    arena_init(&scratch, BFT_ARENA_BYTES_MAX);
    bytes = bft_encode(&scratch, &m);
    solo_tell(s, 2, BFT_FRAME_AGREEMENT, blob_slice(bytes));
    blob_unref(bytes);
    blob_unref(body);
    arena_release(&scratch);
}

/* ---- life ---- */

static void load_checkpoint(struct solo *s, const struct image *image)
{
    const char *why;

    CHECK(bft_replica_load_checkpoint(bft_replica_engine(s->replica), image->slot,
                                      blob_slice(image->about), &why) == ERR_OK);
    for (struct avl_node *at = avl_first(&image->records); at != NULL; at = avl_next(at)) {
        const struct image_record *r = container_of(at, struct image_record, by_key);

        CHECK(bft_replica_load_record(bft_replica_engine(s->replica), r->key, r->value) == ERR_OK);
    }
    CHECK(bft_replica_load_checkpoint_end(bft_replica_engine(s->replica)) == ERR_OK);
}

static void start(struct solo *s)
{
    struct replica_config config = {
        .self = 1, .incarnation = 1, .members_count = BFT_MEMBERS, .level = LEVEL_LATEST};
    struct bft_replica_config bft_config = keys_replica_config(&s->keys[0]);
    const char *why;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        config.members[m].id = m + 1;
    s->disk.durable.last_slot = s->disk.rows_count;
    CHECK(bft_replica_new(&config, &bft_config, &s->disk.durable, &s->replica, &why) == ERR_OK);
    if (s->saver.durable != NULL)
        load_checkpoint(s, s->saver.durable);
    for (uint64_t slot = saver_slot(&s->saver) + 1; slot <= s->disk.rows_count; slot++)
        CHECK(bft_replica_load_entry(bft_replica_engine(s->replica), disk_row(&s->disk, slot)) ==
              ERR_OK);
    bft_replica_loaded(s->replica, s->now_ns);
    solo_pass(s, 0);
}

struct solo *solo_new(void)
{
    struct solo *s = check_calloc(1, sizeof *s);

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        keys_init(&s->keys[m], m);
    disk_init(&s->disk, NULL, NULL);
    arena_init(&s->memory, SIZE_MAX);
    start(s);
    s->last = bft_replica_key_set(s->replica)->genesis;
    solo_decide(s, blob_new(0));
    return s;
}

void solo_restart(struct solo *s, bool from_checkpoint)
{
    if (from_checkpoint) {
        bft_replica_want_checkpoint(bft_replica_engine(s->replica));
        solo_pass(s, 0);
    }
    bft_replica_free(s->replica);
    for (uint64_t id = 1; id <= s->streams_count; id++)
        s->streams[id].closed = true;
    start(s);
}

void solo_free(struct solo *s)
{
    bft_replica_free(s->replica);
    disk_release(&s->disk);
    saver_release(&s->saver);
    arena_release(&s->memory);
    for (uint64_t id = 1; id <= s->streams_count; id++)
        buffer_release(&s->streams[id].received);
    free(s);
}
