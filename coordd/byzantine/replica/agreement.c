/* agreement.c - connects coordd/byzantine/agreement and the waiting inputs with the peers, the disk
 * and the state.
 *
 * Inputs are proposed, and most receipts are signed, at the end of a round, so that one signature
 * covers many inputs. */
#include "coordd/byzantine/replica/inner.h"
#include "libcoord/base/check.h"

/* ---- signatures ---- */

static void hash(void *context, struct slice text, struct bft_hash *ret)
{
    const struct bft_crypto *c = &((struct bft_replica *)context)->bft_config.crypto;

    c->hash(c->context, text, ret);
}

static void sign(void *context, struct slice text, struct bft_signature *ret)
{
    struct bft_replica *r = context;
    const struct bft_crypto *c = &r->bft_config.crypto;
    struct own_signature *own = &r->signed_lately[r->signed_count++ % OWN_SIGNATURES_KEPT];

    c->sign(c->context, text, ret);
    own->signature = *ret;
    hash(r, text, &own->text);
}

/* True if this server recently made this signature. Its own receipts come back in blocks, and need
 * no verification. */
static bool has_signed(struct bft_replica *r, struct slice text, const struct bft_signature *s)
{
    struct bft_hash of_text;

    hash(r, text, &of_text);
    for (uint32_t i = 0; i < OWN_SIGNATURES_KEPT; i++)
        if (bft_same_hash(&r->signed_lately[i].text, &of_text) &&
            memcmp(&r->signed_lately[i].signature, s, sizeof *s) == 0)
            return true;
    return false;
}

static bool verify(void *context, uint32_t member, struct slice text,
                   const struct bft_signature *signature)
{
    struct bft_replica *r = context;
    const struct bft_crypto *c = &r->bft_config.crypto;

    return (member == r->self && has_signed(r, text, signature)) ||
           c->verify(c->context, &r->key_set.keys[member], text, signature);
}

static bool valid(void *context, const struct bft_block *block)
{
    return body_is_valid(&((struct bft_replica *)context)->signing, input_class_of, block);
}

void agreement_functions(struct bft_replica *r, struct bft_functions *ret)
{
    *ret = (struct bft_functions){r, hash, sign, verify, valid};
}

/* ---- frames ---- */

struct blob *frame_new(const struct bft_replica *r, enum bft_frame_kind kind, struct slice body)
{
    struct blob *frame = blob_new(BFT_FRAME_HEADER_BYTES + body.length);

    frame->data[0] = (uint8_t)kind;
    memcpy(frame->data + 1, &r->signing.genesis.block, BFT_FRAME_HEADER_BYTES - 1);
    if (body.length > 0)
        memcpy(frame->data + BFT_FRAME_HEADER_BYTES, body.data, body.length);
    return frame;
}

void frame_send(struct bft_replica *r, uint32_t members, enum bft_frame_kind kind,
                struct slice body)
{
    struct blob *frame = frame_new(r, kind, body);

    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        if ((members >> m & 1) != 0 && m != r->self) {
            struct effect *e = effects_add(r->out, EFFECT_SEND_PEER);

            e->peer = m + 1;
            e->bytes = blob_ref(frame);
        }
    }
    blob_unref(frame);
}

void agreement_frame(struct bft_replica *r, uint32_t member, struct slice frame)
{
    struct reader in = reader_of(frame);
    uint8_t kind = reader_u8(&in);
    struct slice key_set = reader_bytes(&in, BFT_FRAME_HEADER_BYTES - 1);
    struct slice body = reader_bytes(&in, in.left);
    const struct hello *hello = &r->reconfiguration.hellos[member];

    if (kind == BFT_FRAME_HELLO) {
        hello_take(r, member, body);
    } else if (in.failed || hello->is_impostor || ending_frame(r, member, kind, key_set, body)) {
        return;
    } else if (memcmp(key_set.data, &r->signing.genesis.block, key_set.length) != 0) {
        if (hello->key_set == r->key_set.number) /* otherwise one side is catching up */
            view_tell_of_peer(
                r, member, "this peer has other keys or another epoch; its messages are ignored");
    } else if (kind == BFT_FRAME_AGREEMENT) {
        agreement_step(
            r, (struct bft_event){.kind = BFT_EVENT_MESSAGE, .member = member, .bytes = body});
    } else if (kind == BFT_FRAME_LEVEL) {
        upgrade_take(r, member, body);
    } else if (kind == BFT_FRAME_CATCH_UP) {
        catch_up_frame(r, member, body);
    } else if (kind == BFT_FRAME_INPUTS && !r->lost) {
        inputs_take(r->inputs, member, body, r->now_ns);
    }
}

/* ---- life ---- */

static struct input_turn turn(void *context, struct slice input, const struct input_class *class)
{
    const struct bft_replica *r = context;
    struct input in;

    (void)class;
    CHECK(input_decode(input, &in));
    struct input_turn due = input_turn_of(r->state, r->applied, &in);
    if (in.kind == INPUT_REPLACE && !asking_wants(r, &in, input))
        due.applied_min = UINT64_MAX; /* so that no receipt counts */
    return due;
}

static void send_inputs(void *context, uint32_t members, struct blob *bytes)
{
    frame_send(context, members, BFT_FRAME_INPUTS, blob_slice(bytes));
}

const char *agreement_begin(struct bft_replica *r, const struct bft_stored *stored)
{
    const char *why = NULL;

    if (bft_new(&r->signing, r->self, stored, &r->bft, &why) != ERR_OK)
        return why;
    r->inputs = inputs_new(&r->signing, r->self, r->bft,
                           &(struct inputs_host){r, input_class_of, turn, send_inputs});
    r->owed.wake_at_ns = r->inputs_wake_at_ns = r->now_ns;
    return NULL;
}

void agreement_end(struct bft_replica *r)
{
    inputs_free(r->inputs);
    bft_free(r->bft);
    bft_effects_release(&r->owed);
    r->inputs = NULL;
    r->bft = NULL;
}

void agreement_restart(struct bft_replica *r)
{
    struct inputs *inputs = r->inputs;
    struct bft *bft = r->bft;

    CHECK(agreement_begin(r, &(struct bft_stored){0}) == NULL);
    r->view_told = r->suspected_told = r->convicted_told = 0;
    agreement_step(r, (struct bft_event){.kind = BFT_EVENT_TIME});
    if (reconfiguration_has_seat(r))
        inputs_take_over(r->inputs, inputs, r->now_ns);
    inputs_free(inputs);
    bft_free(bft);
}

/* ---- steps ---- */

static void read_log(struct bft_replica *r, const struct bft_effect *wanted)
{
    struct effect *e = effects_add(r->out, EFFECT_READ_LOG);

    e->token = wanted->first_slot << TOKEN_KIND_BITS | wanted->member;
    e->first_slot = wanted->first_slot;
    e->last_slot = wanted->last_slot;
    e->bytes_max = LOG_READ_BYTES;
}

void agreement_log_read(struct bft_replica *r, const struct replica_event *e)
{
    struct slice entries[BFT_FETCH_BLOCKS_MAX];
    struct bft_event read = {.kind = BFT_EVENT_READ,
                             .member = (uint32_t)(e->token & ((1u << TOKEN_KIND_BITS) - 1)),
                             .entries = entries};

    CHECK(e->entries_count <= BFT_FETCH_BLOCKS_MAX);
    if (e->token >> TOKEN_KIND_BITS <= r->key_set.slot)
        return; /* the read was for an earlier key set */
    if (e->entries_count > 0 && e->entries[0].slot == e->token >> TOKEN_KIND_BITS)
        for (; read.entries_count < e->entries_count; read.entries_count++)
            entries[read.entries_count] = blob_slice(e->entries[read.entries_count].value);
    agreement_step(r, read);
}

static void execute(struct bft_replica *r, const struct bft_effect *e)
{
    switch (e->kind) {
    case BFT_EFFECT_SEND:
        frame_send(r, e->members, BFT_FRAME_AGREEMENT, blob_slice(e->bytes));
        break;
    case BFT_EFFECT_STORE_BLOCK:
    case BFT_EFFECT_STORE_ENTRY:
    case BFT_EFFECT_STORE_EVIDENCE:
    case BFT_EFFECT_STORE_RECORD:
        storing_take(r, e);
        break;
    case BFT_EFFECT_APPLY:
        if (r->lost)
            catch_up_decided(r, e);
        else
            blocks_add(r, e->ref.slot, e->time_ms, e->bytes);
        break;
    case BFT_EFFECT_READ:
        read_log(r, e);
        break;
    case BFT_EFFECT_FORWARDED:
        if (!r->lost)
            inputs_take(r->inputs, e->member, blob_slice(e->bytes), r->now_ns);
        break;
    }
}

void agreement_step(struct bft_replica *r, struct bft_event event)
{
    if (!reconfiguration_has_seat(r)) {
        r->owed.wake_at_ns = r->now_ns + ms_to_ns(BFT_ALIVE_MS);
        return;
    }
    event.now_ns = r->now_ns;
    event.wall_ms = r->wall_ms;
    event.abstains = catch_up_needs_state(r);
    bft_step(r->bft, &event, &r->owed);
    for (size_t i = 0; i < r->owed.count; i++)
        if (!ending_takes(r, &r->owed.list[i]))
            execute(r, &r->owed.list[i]);
}

void agreement_end_round(struct bft_replica *r)
{
    struct bft_event propose = {.kind = BFT_EVENT_PROPOSE};
    struct blob *body;

    inputs_set_shortage(r->inputs, storing_shortage(r));
    r->inputs_wake_at_ns = inputs_step(r->inputs, r->applied, r->now_ns);
    if (r->lost && bft_leader_of(bft_status(r->bft).view) == r->self)
        agreement_step(r, (struct bft_event){.kind = BFT_EVENT_STEP_DOWN});
    while (bft_status(r->bft).may_propose &&
           (body = inputs_compose(r->inputs, &propose.time_ms)) != NULL) {
        propose.bytes = blob_slice(body);
        agreement_step(r, propose);
        blob_unref(body);
    }
}

int64_t agreement_wake_at(const struct bft_replica *r, bool round_has_ended)
{
    if (!round_has_ended && (inputs_have_news(r->inputs) ||
                             (inputs_count(r->inputs) > 0 && bft_status(r->bft).may_propose)))
        return r->now_ns;
    return ns_min(r->owed.wake_at_ns, r->inputs_wake_at_ns);
}
