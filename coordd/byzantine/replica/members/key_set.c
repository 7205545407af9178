/* key_set.c - see key_set.h. */
#include "coordd/byzantine/replica/members/key_set.h"

#include "coordd/byzantine/replica/inputs/input.h"
#include "libcoord/base/address.h"

void key_set_encode(const struct key_set *key_set, struct buffer *bytes)
{
    buffer_put_u64(bytes, key_set->number);
    buffer_put_u64(bytes, key_set->slot);
    buffer_put(bytes, &key_set->start, sizeof key_set->start);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        buffer_put(bytes, &key_set->keys[m], BFT_KEY_BYTES);
        buffer_put_u64(bytes, key_set->incarnations[m]);
        buffer_put_slice(bytes, slice_of_string(key_set->addresses[m]));
    }
}

/* Copies the bytes to `to`, and adds no terminating NUL. */
static void copy(void *to, struct slice from)
{
    if (from.length > 0 && from.data != NULL)
        memcpy(to, from.data, from.length);
}

bool key_set_decode(struct slice bytes, struct key_set *ret)
{
    struct reader in = reader_of(bytes);
    struct key_set key_set = {.number = reader_u64(&in)};

    key_set.slot = reader_u64(&in);
    copy(&key_set.start, reader_bytes(&in, sizeof key_set.start));
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        struct slice address;

        copy(&key_set.keys[m], reader_bytes(&in, BFT_KEY_BYTES));
        key_set.incarnations[m] = reader_u64(&in);
        address = reader_slice(&in);
        if (address.length > 0 && key_set_check_address(address) != NULL)
            return false;
        copy(key_set.addresses[m], address);
    }
    if (!reader_done(&in) || (key_set.number | key_set.slot) >= BFT_NUMBER_MAX)
        return false;
    *ret = key_set;
    return true;
}

const char *key_set_check_address(struct slice text)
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

const char *key_set_refusal(const struct key_set *key_set, const struct input *in)
{
    if (in->key_set != key_set->number)
        return "term: the cell is in another term";
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (slice_equal(in->key, slice_of(&key_set->keys[m], BFT_KEY_BYTES)))
            return "key: a member has it already; the new machine needs a new key";
    return NULL;
}

static struct key_set successor(const struct key_set *key_set, const struct bft_crypto *crypto,
                                uint64_t slot, const struct input *in)
{
    struct buffer text = BUFFER_INIT;
    struct key_set next = *key_set;

    next.number++;
    next.slot = slot;
    next.incarnations[in->member] = in->incarnation;
    memset(next.addresses[in->member], 0, sizeof next.addresses[in->member]);
    copy(next.addresses[in->member], in->address);
    copy(&next.keys[in->member], in->key);
    key_set_encode(&next, &text);
    crypto->hash(crypto->context, buffer_slice(&text), &next.start);
    buffer_release(&text);
    return next;
}

bool key_set_after(const struct key_set *key_set, const struct bft_crypto *crypto, uint64_t slot,
                   const struct body *body, struct key_set *ret)
{
    for (uint32_t i = 0; i < body->inputs_count; i++) {
        struct input in;

        if (input_replaces(body->inputs[i]) && input_decode(body->inputs[i], &in) &&
            key_set_refusal(key_set, &in) == NULL) {
            *ret = successor(key_set, crypto, slot, &in);
            return true;
        }
    }
    return false;
}
