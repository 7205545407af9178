/* witnessed.c - runs in which inputs need receipts (coordd/byzantine/replica).
 *
 * The inputs form STREAMS streams that are applied in order. Those of the last stream need four
 * receipts, as the end of a lease would. No client sends a value from NOISE on. */
#include "tests/sim/byzantine/world.h"

enum { STREAMS = 8 };

bool witnessed_classify(struct slice input, struct input_class *ret)
{
    struct reader r = reader_of(input);
    uint64_t value = reader_u64(&r), stream = value >= NOISE ? value : (value - 1) % STREAMS;

    *ret = (struct input_class){.receipts = stream == STREAMS - 1 ? 4 : 3,
                                .among = BFT_ALL,
                                .stream = stream,
                                .number = value >= NOISE ? 0 : (value - 1) / STREAMS,
                                .party = stream == STREAMS - 1 ? PARTY_OF_SERVERS
                                                               : 1 + (uint32_t)(stream % 3)};
    return reader_done(&r) && value != 0 && (value <= INPUTS_MAX || value >= NOISE);
}

bool witnessed_needs_four(uint64_t value)
{
    return (value - 1) % STREAMS == STREAMS - 1;
}

bool witnessed_is_valid(void *context, const struct bft_block *block)
{
    return body_is_valid(&((const struct keys *)context)->key_set, witnessed_classify, block);
}

/* ---- the host ---- */

static uint64_t next_of(uint64_t applied, uint64_t stream)
{
    uint64_t number = 0;

    while (stream < STREAMS && number < INPUTS_MAX / STREAMS &&
           (applied >> (number * STREAMS + stream) & 1) != 0)
        number++;
    return number;
}

static struct input_turn turn(void *context, struct slice input, const struct input_class *class)
{
    (void)input;
    return (struct input_turn){.next =
                                   next_of(((const struct node *)context)->applied, class->stream)};
}

static void send(void *context, uint32_t members, struct blob *bytes)
{
    struct node *n = context;
    struct gang *g = &n->world->gang;
    struct body b;

    if (n->lies) {
        liar_transmit(n->world, n->member, n, members, KIND_INPUTS, bytes);
        return;
    }
    network_send(n->world, n->member, n, members, KIND_INPUTS, bytes, 0);
    CHECK(body_decode(blob_slice(bytes), &b) && b.receipts_count == 1);
    body_release(&b);
    blob_unref(g->attested[n->member]);
    g->attested[n->member] = blob_ref(bytes);
}

void witnessed_start(struct node *n)
{
    n->inputs = inputs_new(&n->world->keys[n->member].key_set, n->member, n->bft,
                           &(struct inputs_host){n, witnessed_classify, turn, send});
}

void witnessed_receive(struct node *n, uint64_t value)
{
    struct blob *input = keys_body(value);

    n->world->receivers[value - 1] |= 1u << n->member;
    CHECK(inputs_receive(n->inputs, blob_slice(input), n->world->now_ns) == INPUTS_TAKEN);
    blob_unref(input);
}

static void check_input(struct world *w, uint64_t value, uint32_t needed, uint64_t time_ms)
{
    if (value >= NOISE || bft_count(w->receivers[value - 1] | w->plan.liars) < needed)
        world_fail(w, VERDICT_SAFETY, "input %" PRIu64 " is decided, but too few members got it",
                   value);
    else if ((int64_t)time_ms < world_wall_ms(w) -
                                    (w->now_ns - w->submitted_ns[value - 1]) / NS_PER_MS -
                                    w->plan.skew_ms - CLOCK_LAG_MS_MAX)
        world_fail(w, VERDICT_SAFETY, "the block of input %" PRIu64 " is older than the input",
                   value);
}

uint64_t witnessed_apply(struct node *n, const struct blob *body, uint64_t time_ms)
{
    uint64_t applied = n->applied;
    struct input_class class;
    struct body b;

    if (!body_decode(blob_slice(body), &b))
        return applied;
    for (uint32_t i = 0; i < b.inputs_count; i++) {
        struct reader r = reader_of(b.inputs[i]);
        uint64_t value = reader_u64(&r);

        if (!witnessed_classify(b.inputs[i], &class))
            continue;
        if (!n->lies && bft_count(n->world->plan.liars) < 3)
            check_input(n->world, value, class.receipts, time_ms);
        if (value < NOISE && class.number == next_of(applied, class.stream))
            applied |= UINT64_C(1) << (value - 1);
    }
    body_release(&b);
    return applied;
}

/* ---- lies ---- */

/* An input that no client has sent, or only to some members. It has the liars' receipts, some of
 * them twice, and the latest ones of honest members, which mostly name other inputs. */
struct blob *witnessed_forge(struct world *w)
{
    struct blob *input =
        keys_body(often(&w->random, 50) ? NOISE : between(&w->random, 1, INPUTS_MAX));
    struct slice inputs[] = {blob_slice(input)};
    struct receipt receipts[2 * BFT_MEMBERS];
    struct body b = {.inputs_count = 1, .inputs = inputs, .receipts = receipts};
    struct body honest[BFT_MEMBERS] = {0};
    struct bft_hash hash;
    struct blob *bytes;

    tally(w, TALLY_FORGED_INPUT);
    input_hash(&w->keys[0].key_set, inputs[0], &hash);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        struct receipt own = {.member = m,
                              .applied = w->gang.noise++,
                              .wall_ms = forge_time_ms(w),
                              .hashes = slice_of(&hash, sizeof hash)};

        if (has(w->plan.liars, m) || often(&w->random, 10)) {
            /* In an honest member's name, the signature is false. */
            receipt_sign(&w->keys[has(w->plan.liars, m) ? m : forge_liar(w)].key_set, &own);
            for (uint32_t copies = between(&w->random, 1, 2); copies > 0; copies--)
                receipts[b.receipts_count++] = own;
        } else if (w->gang.attested[m] != NULL && often(&w->random, 50)) {
            CHECK(body_decode(blob_slice(w->gang.attested[m]), &honest[m]));
            receipts[b.receipts_count++] = honest[m].receipts[0];
        }
    }
    bytes = body_encode(&b);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        body_release(&honest[m]);
    blob_unref(input);
    return bytes;
}
