/* input.c - see input.h. */
#include "coordd/byzantine/replica/inputs/input.h"

#include "coordd/byzantine/replica/members/key_set.h"
#include "coordd/state/epoch.h"
#include "coordd/state/keep.h"
#include "coordd/state/path.h"
#include "coordd/state/scan.h"
#include "coordd/state/text.h"
#include "libcoord/base/hash.h"

#define SPENT UINT64_MAX

/* ---- the layout ---- */

static bool is_from_client(enum input_kind kind)
{
    return kind == INPUT_OPEN || kind == INPUT_ATTACH || kind == INPUT_MESSAGE;
}

void input_encode(const struct input *in, struct buffer *bytes)
{
    if (in->view != 0) {
        buffer_put_u8(bytes, INPUT_IN_VIEW);
        buffer_put_u64(bytes, in->view);
    }
    buffer_put_u8(bytes, (uint8_t)in->kind);
    if (is_from_client(in->kind)) {
        buffer_put(bytes, in->tag, sizeof in->tag);
        buffer_put_slice(bytes, in->principal);
    }
    switch (in->kind) {
    case INPUT_OPEN:
        buffer_put(bytes, in->nonce, sizeof in->nonce);
        break;
    case INPUT_ATTACH:
        buffer_put_u64(bytes, in->session);
        break;
    case INPUT_MESSAGE:
        buffer_put_u64(bytes, in->session);
        buffer_put_u64(bytes, in->link);
        buffer_put_u64(bytes, in->number);
        break;
    case INPUT_LEASE_OVER:
    case INPUT_KEPT_OVER:
        buffer_put_u64(bytes, in->session);
        buffer_put_u64(bytes, in->kind == INPUT_LEASE_OVER ? in->renewal : in->ends_ms);
        break;
    case INPUT_DELAY_OVER:
        buffer_put_u64(bytes, in->instance);
        buffer_put_u64(bytes, in->generation);
        buffer_put(bytes, in->path.data, in->path.length);
        break;
    case INPUT_REVOKED_OVER:
        buffer_put_u64(bytes, in->session);
        buffer_put_u64(bytes, in->handle);
        buffer_put_u64(bytes, in->generation);
        break;
    case INPUT_LEVEL:
        buffer_put_u32(bytes, in->level);
        break;
    case INPUT_REPLACE:
        buffer_put_u64(bytes, in->key_set);
        buffer_put_u8(bytes, (uint8_t)in->member);
        buffer_put_u64(bytes, in->incarnation);
        buffer_put(bytes, in->key.data, in->key.length);
        buffer_put(bytes, in->address.data, in->address.length);
        break;
    }
    if (is_from_client(in->kind))
        buffer_put(bytes, in->request.data, in->request.length);
}

static void take_bytes(struct reader *r, uint8_t *to, size_t length)
{
    struct slice bytes = reader_bytes(r, length);

    if (!r->failed)
        memcpy(to, bytes.data, length);
}

/* Returns false if a field is invalid. A missing field shows in the reader. */
static bool take_fields(struct reader *r, struct input *in)
{
    const char *why;

    switch (in->kind) {
    case INPUT_OPEN:
        take_bytes(r, in->nonce, sizeof in->nonce);
        return true;
    case INPUT_ATTACH:
        in->session = reader_u64(r);
        return true;
    case INPUT_MESSAGE:
        in->session = reader_u64(r);
        in->link = reader_u64(r);
        in->number = reader_u64(r);
        return in->number > 0 && in->number < BFT_NUMBER_MAX;
    case INPUT_LEASE_OVER:
    case INPUT_KEPT_OVER:
        in->session = reader_u64(r);
        *(in->kind == INPUT_LEASE_OVER ? &in->renewal : &in->ends_ms) = reader_u64(r);
        return true;
    case INPUT_DELAY_OVER:
        in->instance = reader_u64(r);
        in->generation = reader_u64(r);
        in->path = reader_bytes(r, r->left);
        return !r->failed && path_check(in->path, &limits_hard, &why) == ERR_OK;
    case INPUT_REVOKED_OVER:
        in->session = reader_u64(r);
        in->handle = reader_u64(r);
        in->generation = reader_u64(r);
        return true;
    case INPUT_LEVEL:
        in->level = reader_u32(r);
        return in->level <= LINKS_LEVEL_MAX;
    case INPUT_REPLACE:
        in->key_set = reader_u64(r);
        in->member = reader_u8(r);
        in->incarnation = reader_u64(r);
        in->key = reader_bytes(r, BFT_KEY_BYTES);
        in->address = reader_bytes(r, r->left);
        return in->member < BFT_MEMBERS && in->incarnation != 0 &&
               key_set_check_address(in->address) == NULL;
    }
    return false;
}

bool input_decode(struct slice bytes, struct input *ret)
{
    struct reader r = reader_of(bytes);
    struct input in = {0};
    uint8_t kind = reader_u8(&r);

    if (kind == INPUT_IN_VIEW) {
        in.view = reader_u64(&r);
        kind = reader_u8(&r);
        if (in.view == 0 || kind != INPUT_REPLACE)
            return false;
    }
    in.kind = (enum input_kind)kind;
    if (is_from_client(in.kind)) {
        take_bytes(&r, in.tag, sizeof in.tag);
        in.principal = reader_slice(&r);
    }
    if (!take_fields(&r, &in))
        return false;
    if (is_from_client(in.kind))
        in.request = reader_bytes(&r, r.left);
    if (!reader_done(&r) || in.request.length > INPUT_REQUEST_BYTES_MAX ||
        in.principal.length > INPUT_PRINCIPAL_BYTES_MAX || !text_is_utf8(in.principal))
        return false;
    *ret = in;
    return true;
}

/* ---- classes ---- */

/* A client can reach any hash by choosing its tag. So the party is part of the id, and the streams
 * of different parties never collide. */
static uint64_t stream_of(uint32_t party, struct slice name)
{
    _Static_assert((INPUT_PARTIES & (INPUT_PARTIES - 1)) == 0, "the party has the low bits");
    return (hash_bytes(0, name) & ~(uint64_t)(INPUT_PARTIES - 1)) | party;
}

uint64_t input_stream_of(uint32_t party, const uint8_t tag[LINK_TAG_BYTES])
{
    return stream_of(party, slice_of(tag, LINK_TAG_BYTES));
}

uint32_t input_party_of(struct slice principal)
{
    return 1 + (uint32_t)(hash_bytes(0, principal) % (INPUT_PARTIES - 1));
}

bool input_class_of(struct slice input, struct input_class *ret)
{
    struct input in;

    if (!input_decode(input, &in))
        return false;
    if (is_from_client(in.kind)) {
        uint32_t party = input_party_of(in.principal);

        *ret = (struct input_class){.receipts = INPUT_RECEIPTS_MIN,
                                    .among = BFT_ALL,
                                    .stream = input_stream_of(party, in.tag),
                                    .number = in.number,
                                    .party = party,
                                    .requests = (uint32_t)scan_count_delimited(in.request)};
        return true;
    }
    *ret = (struct input_class){.receipts = INPUT_OVER_RECEIPTS,
                                .among = BFT_ALL,
                                .stream = stream_of(PARTY_OF_SERVERS, input),
                                .party = PARTY_OF_SERVERS,
                                .view = in.view};
    if (in.kind == INPUT_REPLACE) { /* all other members must have reached this key set */
        ret->receipts = BFT_MEMBERS - 1;
        ret->among &= ~(1u << in.member);
    }
    if (in.kind == INPUT_LEVEL)
        ret->receipts = BFT_MEMBERS;
    return true;
}

/* ---- turns ---- */

/* Returns the turn of an Open or Attach. To prevent replays, the signers of its receipts must have
 * seen the session's latest link. */
static struct input_turn turn_to_begin(const struct state *s, const struct state_link *latest)
{
    uint64_t id = latest != NULL ? latest->id : state_links_floor(s);

    return (struct input_turn){.applied_min = id / BODY_INPUTS_MAX};
}

static uint64_t next_message(const struct state *s, uint64_t applied, const struct input *in)
{
    const struct state_link *l = state_link(s, in->session);

    if (l == NULL || l->id != in->link)
        return in->link / BODY_INPUTS_MAX > applied ? 0 : SPENT;
    if (l->ended || memcmp(l->tag, in->tag, sizeof l->tag) != 0 ||
        !slice_equal(in->principal, slice_of_string(state_session_principal(s, in->session))))
        return SPENT;
    return l->number + 1;
}

static bool is_due(const struct state *s, const struct input *in)
{
    const struct state_link *l = state_link(s, in->session);
    const struct keep_end *kept = state_keep_of(s, in->session);
    struct state_delay delay;
    struct key_set key_set;

    if (in->kind == INPUT_LEVEL)
        return in->level > state_level(s);
    if (in->kind == INPUT_REPLACE)
        return key_set_decode(state_key_set(s), &key_set) && key_set_refusal(&key_set, in) == NULL;
    if (in->kind == INPUT_DELAY_OVER)
        return state_delay_at(s, in->path, &delay) && delay.instance == in->instance &&
               delay.generation == in->generation;
    if (in->kind == INPUT_REVOKED_OVER)
        return state_is_acknowledged(s, in->session, in->handle, in->generation);
    if (in->kind == INPUT_KEPT_OVER)
        return kept != NULL && kept->ends_ms == in->ends_ms;
    if (l == NULL)
        return in->session != 0 && in->session == state_epoch_wait(s);
    return !l->ended && l->renewal == in->renewal;
}

struct input_turn input_turn_of(const struct state *s, uint64_t applied, const struct input *in)
{
    switch (in->kind) {
    case INPUT_OPEN:
        return turn_to_begin(s, state_link_of_nonce(s, in->nonce));
    case INPUT_ATTACH:
        return turn_to_begin(s, state_link(s, in->session));
    case INPUT_MESSAGE:
        return (struct input_turn){.next = next_message(s, applied, in)};
    default:
        return (struct input_turn){.next = is_due(s, in) ? 0 : SPENT};
    }
}
