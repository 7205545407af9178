/* bft_member.c - one member of Byzantine agreement among four liars who can forge any signature.
 *
 * It must not crash, leak or spin. What it sends can be decoded, it applies slots in order, and its
 * own votes never contradict each other. A block's hash is the low byte of its time, so an input
 * can link blocks. */
#include <stdlib.h>

#include "coord/v1/bft.pb-c.h"
#include "coordd/byzantine/agreement/bft.h"
#include "libcoord/base/units.h"
#include "tests/fuzz/fuzz.h"

enum op { OP_MESSAGE, OP_STORED, OP_TIME, OP_INPUT, OP_RESTART, OP_INSTALL, OP_LOAD, OP_KINDS };
enum { SELF = 2, ITEMS_MAX = 256, VOTES_MAX = 256 };

struct member {
    struct bft_key_set key_set;
    struct bft *bft;
    struct arena scratch;
    struct bft_effects out;
    int64_t now_ns;
    bool writing;
    struct blob *record, *items[ITEMS_MAX], *entries[BFT_FETCH_BLOCKS_MAX];
    size_t items_count, entries_count;
    uint64_t applied;
    struct bft_statement votes[VOTES_MAX];
    size_t votes_count;
};

const ProtobufCMessageDescriptor *fuzz_type(uint8_t op)
{
    op %= OP_KINDS;
    return op == OP_MESSAGE || op >= OP_INSTALL ? &coord__v1__bft__message__descriptor : NULL;
}

static void hash(void *context, struct slice text, struct bft_hash *ret)
{
    enum { TIME_FROM_END = 8 + BFT_HASH_BYTES };

    (void)context;
    *ret = (struct bft_hash){
        {text.length >= TIME_FROM_END ? text.data[text.length - TIME_FROM_END] : 0}};
}

static void sign(void *context, struct slice text, struct bft_signature *ret)
{
    (void)context;
    (void)text;
    *ret = (struct bft_signature){0};
}

static bool verify(void *context, uint32_t member, struct slice text, const struct bft_signature *s)
{
    (void)context;
    (void)text;
    DEMAND(member < BFT_MEMBERS);
    return s->bytes[0] == 0;
}

static bool valid(void *context, const struct bft_block *block)
{
    (void)context;
    return block->body->length == 0 || block->body->data[0] != '!';
}

static void check_sent(struct member *f, const struct blob *bytes)
{
    struct bft_message m;

    DEMAND(bft_decode(&f->key_set, &f->scratch, blob_slice(bytes), &m));
    if (m.kind == BFT_MESSAGE_STATEMENT && m.statement.kind == BFT_VOTE) {
        for (size_t i = 0; i < f->votes_count; i++)
            DEMAND(!bft_contradict(&f->votes[i], &m.statement));
        if (f->votes_count < VOTES_MAX)
            f->votes[f->votes_count++] = m.statement;
    }
    bft_message_release(&m);
}

static void step(struct member *f, struct bft_event event);

static void answer_read(struct member *f, uint32_t member)
{
    struct slice entries[BFT_FETCH_BLOCKS_MAX];

    for (size_t i = 0; i < f->entries_count; i++)
        entries[i] = blob_slice(f->entries[i]);
    step(f, (struct bft_event){.kind = BFT_EVENT_READ,
                               .member = member,
                               .entries = entries,
                               .entries_count = (uint32_t)f->entries_count});
}

static void store(struct member *f, const struct bft_effect *e)
{
    if (e->kind == BFT_EFFECT_STORE_RECORD) {
        DEMAND(!f->writing);
        f->writing = true;
        blob_unref(f->record);
        f->record = blob_ref(e->bytes);
    } else if (e->kind == BFT_EFFECT_STORE_ENTRY && f->entries_count < BFT_FETCH_BLOCKS_MAX) {
        f->entries[f->entries_count++] = blob_ref(e->bytes);
    } else if (e->kind != BFT_EFFECT_STORE_ENTRY && f->items_count < ITEMS_MAX) {
        f->items[f->items_count++] = blob_ref(e->bytes);
    }
}

static void step(struct member *f, struct bft_event event)
{
    uint32_t reader = BFT_MEMBERS;

    event.now_ns = f->now_ns;
    event.wall_ms = f->now_ns / NS_PER_MS;
    bft_step(f->bft, &event, &f->out);
    DEMAND(event.kind != BFT_EVENT_TIME || f->out.wake_at_ns >= f->now_ns);
    for (size_t i = 0; i < f->out.count; i++) {
        const struct bft_effect *e = &f->out.list[i];

        if (e->kind == BFT_EFFECT_SEND) {
            check_sent(f, e->bytes);
        } else if (e->kind == BFT_EFFECT_APPLY) {
            DEMAND(e->ref.slot > f->applied);
            f->applied = e->ref.slot;
        } else if (e->kind == BFT_EFFECT_READ) {
            DEMAND(e->last_slot - e->first_slot < BFT_FETCH_BLOCKS_MAX);
            reader = e->member;
        } else if (e->kind != BFT_EFFECT_FORWARDED) {
            store(f, e);
        }
    }
    if (reader < BFT_MEMBERS)
        answer_read(f, reader);
}

/* If the store is refused, the old process goes on. */
static bool restart(struct member *f, struct slice record)
{
    struct slice items[ITEMS_MAX];
    struct bft *b;
    const char *why;

    for (size_t i = 0; i < f->items_count; i++)
        items[i] = blob_slice(f->items[i]);
    if (bft_new(&f->key_set, SELF, &(struct bft_stored){record, items, f->items_count}, &b, &why) !=
        ERR_OK)
        return false;
    bft_free(f->bft);
    f->bft = b;
    f->writing = false;
    return true;
}

static void take_input(struct member *f, const struct fuzz_part *part)
{
    struct blob *input = blob_copy(part->bytes);

    if (bft_status(f->bft).may_propose)
        step(f, (struct bft_event){.kind = BFT_EVENT_PROPOSE, .bytes = part->bytes});
    else if (part->bytes.length == 0)
        bft_settle(f->bft, part->arg);
    else
        (void)bft_await(f->bft, part->arg, input, f->now_ns);
    blob_unref(input);
}

static void play(struct member *f, const struct fuzz_part *part)
{
    switch (part->op % OP_KINDS) {
    case OP_MESSAGE:
        if (part->arg % BFT_MEMBERS != SELF)
            step(f, (struct bft_event){.kind = BFT_EVENT_MESSAGE,
                                       .member = part->arg % BFT_MEMBERS,
                                       .bytes = part->bytes});
        break;
    case OP_STORED:
        if (f->writing) {
            f->writing = false;
            step(f, (struct bft_event){.kind = BFT_EVENT_STORED});
        }
        break;
    case OP_TIME:
        f->now_ns += ms_to_ns((int64_t)part->arg * 10);
        step(f, (struct bft_event){.kind = part->arg == 0 ? BFT_EVENT_STEP_DOWN : BFT_EVENT_TIME});
        break;
    case OP_INPUT:
        take_input(f, part);
        break;
    case OP_RESTART:
        if (f->record != NULL)
            (void)restart(f, blob_slice(f->record));
        break;
    case OP_INSTALL:
        step(f, (struct bft_event){.kind = BFT_EVENT_INSTALL, .bytes = part->bytes});
        break;
    default: /* a damaged disk: the member may have forgotten anything */
        if (restart(f, part->bytes)) {
            f->votes_count = f->applied = 0;
            blob_unref(f->record);
            f->record = blob_copy(part->bytes);
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct member *f = check_calloc(1, sizeof *f);
    struct slice rest = slice_of(data, size);
    struct fuzz_part part;

    bft_key_set_init(&f->key_set, &(struct bft_functions){NULL, hash, sign, verify, valid},
                     &(struct bft_origin){0});
    arena_init(&f->scratch, BFT_ARENA_BYTES_MAX);
    DEMAND(restart(f, slice_of(NULL, 0)));
    while (fuzz_next(&rest, &part))
        play(f, &part);
    bft_free(f->bft);
    bft_effects_release(&f->out);
    arena_release(&f->scratch);
    blob_unref(f->record);
    for (size_t i = 0; i < f->items_count; i++)
        blob_unref(f->items[i]);
    for (size_t i = 0; i < f->entries_count; i++)
        blob_unref(f->entries[i]);
    free(f);
    return 0;
}
