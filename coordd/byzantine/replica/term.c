/* term.c - see term.h. */
#include "coordd/byzantine/replica/term.h"

#include "coordd/byzantine/replica/input.h"
#include "libcoord/base/address.h"

void term_encode(const struct term *term, struct buffer *bytes)
{
    buffer_put_u64(bytes, term->number);
    buffer_put_u64(bytes, term->slot);
    buffer_put(bytes, &term->start, sizeof term->start);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        buffer_put(bytes, &term->keys[m], BFT_KEY_BYTES);
        buffer_put_u64(bytes, term->incarnations[m]);
        buffer_put_slice(bytes, slice_of_string(term->addresses[m]));
    }
}

/* `to` is zeroed. */
static void copy(void *to, struct slice from)
{
    if (from.length > 0 && from.data != NULL)
        memcpy(to, from.data, from.length);
}

bool term_decode(struct slice bytes, struct term *ret)
{
    struct reader in = reader_of(bytes);
    struct term term = {.number = reader_u64(&in)};

    term.slot = reader_u64(&in);
    copy(&term.start, reader_bytes(&in, sizeof term.start));
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        struct slice address;

        copy(&term.keys[m], reader_bytes(&in, BFT_KEY_BYTES));
        term.incarnations[m] = reader_u64(&in);
        address = reader_slice(&in);
        if (address.length > 0 && term_check_address(address) != NULL)
            return false;
        copy(term.addresses[m], address);
    }
    if (!reader_done(&in) || (term.number | term.slot) >= BFT_NUMBER_MAX)
        return false;
    *ret = term;
    return true;
}

const char *term_check_address(struct slice text)
{
    char string[CELL_ADDRESS_BYTES_MAX + 1] = "";
    struct address address;

    if (text.length <= CELL_ADDRESS_BYTES_MAX)
        copy(string, text);
    if (strlen(string) != text.length || !address_parse(string, &address) ||
        address_is_mistyped(&address))
        return "address: is not of the form HOST:PORT";
    return address_is_wildcard(&address) ? "address: a wildcard cannot be dialled" : NULL;
}

const char *term_refusal(const struct term *term, const struct input *in)
{
    if (in->term != term->number)
        return "term: the cell is in another term";
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (slice_equal(in->key, slice_of(&term->keys[m], BFT_KEY_BYTES)))
            return "key: a member has it already; the new machine needs a new key";
    return NULL;
}

static struct term successor(const struct term *term, const struct bft_crypto *crypto,
                             uint64_t slot, const struct input *in)
{
    struct buffer text = BUFFER_INIT;
    struct term next = *term;

    next.number++;
    next.slot = slot;
    next.incarnations[in->member] = in->incarnation;
    memset(next.addresses[in->member], 0, sizeof next.addresses[in->member]);
    copy(next.addresses[in->member], in->address);
    copy(&next.keys[in->member], in->key);
    term_encode(&next, &text);
    crypto->hash(crypto->context, buffer_slice(&text), &next.start);
    buffer_release(&text);
    return next;
}

bool term_after(const struct term *term, const struct bft_crypto *crypto, uint64_t slot,
                const struct body *body, struct term *ret)
{
    for (uint32_t i = 0; i < body->inputs_count; i++) {
        struct input in;

        if (input_replaces(body->inputs[i]) && input_decode(body->inputs[i], &in) &&
            term_refusal(term, &in) == NULL) {
            *ret = successor(term, crypto, slot, &in);
            return true;
        }
    }
    return false;
}
