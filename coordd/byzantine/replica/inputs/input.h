/* input.h - the inputs of a Byzantine cell: their layout, and what the state says of them.
 *
 *   kind (1), then for
 *   OPEN          tag, principal, nonce, request
 *   ATTACH        tag, principal, session, request
 *   MESSAGE       tag, principal, session, link, number, request
 *   LEASE_OVER    session, renewal
 *   KEPT_OVER     session, ends_ms
 *   DELAY_OVER    instance, generation, path
 *   REPLACE       key set, member (1; from 0), incarnation, key (65), address
 *   LEVEL         level (4)
 *   REVOKED_OVER  session, handle, generation
 *
 * A REPLACE with a view has INPUT_IN_VIEW (1) and that view in front of its kind.
 *
 * Numbers have 8 bytes, little-endian. The principal has its length (4) in front; a request, path
 * or address is the rest. A request is a SessionRequest, as its client packed it. Pure. */
#ifndef COORD_BFT_REPLICA_INPUT_H
#define COORD_BFT_REPLICA_INPUT_H

#include "coordd/byzantine/replica/inputs/inputs.h"
#include "coordd/state/byzantine/links.h"

enum {
    INPUT_REQUEST_BYTES_MAX = 1900 * 1024, /* a longer request closes the client's stream */
    /* A message with more requests closes the client's stream, because an input is applied as a
     * whole. */
    INPUT_REQUESTS_MAX = 16384,
    INPUT_PRINCIPAL_BYTES_MAX = 255,
    /* Four, so that an honest server that has attested to an OVER is among any four that answer a
     * Beat. */
    INPUT_OVER_RECEIPTS = 4,
};

/* These numbers are stored and sent. */
enum input_kind {
    INPUT_OPEN = 1,
    INPUT_ATTACH = 2,
    INPUT_MESSAGE = 3,
    INPUT_LEASE_OVER = 4,
    INPUT_KEPT_OVER = 5,
    INPUT_DELAY_OVER = 6,
    INPUT_REPLACE = 7,
    INPUT_LEVEL = 8,
    INPUT_REVOKED_OVER = 9, /* from feature level 8 on */
};

enum { INPUT_IN_VIEW = 128 }; /* no kind has this number */

/* A decoded input. Its slices are borrowed. */
struct input {
    enum input_kind kind;
    uint8_t tag[LINK_TAG_BYTES], nonce[STATE_NONCE_BYTES];
    struct slice principal;
    uint64_t session, link, number;
    uint64_t renewal, ends_ms, instance, handle, generation;
    uint64_t key_set, incarnation, view;
    uint32_t member, level;
    struct slice request, path, key, address;
};

void input_encode(const struct input *in, struct buffer *bytes);
/* Decodes an input, but does not parse its request. Returns false if it is malformed. */
bool input_decode(struct slice bytes, struct input *ret);

/* True if the input's first byte marks it as a REPLACE. */
static inline bool input_replaces(struct slice bytes)
{
    return bytes.length > 0 && (bytes.data[0] == INPUT_REPLACE || bytes.data[0] == INPUT_IN_VIEW);
}

/* Returns a link's id, which is the position of its Open or Attach in the log. */
static inline uint64_t input_link_id(uint64_t slot, uint32_t index)
{
    return slot * BODY_INPUTS_MAX + index;
}

/* Returns input_class.stream. All inputs of a party with the same tag form one stream. */
uint64_t input_stream_of(uint32_t party, const uint8_t tag[LINK_TAG_BYTES]);
uint32_t input_party_of(struct slice principal);
input_classify input_class_of;

/* Returns what the state says of the input. The input is applied only if its number equals the
 * result's `next`. A MESSAGE for an unknown link is spent, unless that link's slot is after
 * `applied`. */
struct input_turn input_turn_of(const struct state *s, uint64_t applied, const struct input *in);

#endif
