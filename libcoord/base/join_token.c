/* join_token.c - see join_token.h. */
#include "libcoord/base/join_token.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/base64.h"
#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"

enum {
    FIELDS_BYTES = JOIN_TOKEN_CELL_BYTES + 8 + JOIN_TOKEN_SECRET_BYTES,
    BODY_BYTES = FIELDS_BYTES + 5, /* a multiple of 3, so base64 needs no padding */
    BODY_CHARACTERS = BODY_BYTES / 3 * 4,
};
static const char PREFIX[] = "coord1.";

static void make_body(const struct join_token *token, uint8_t body[BODY_BYTES])
{
    struct buffer b = BUFFER_INIT;

    buffer_put(&b, token->cell, sizeof token->cell);
    buffer_put_u64(&b, token->epoch);
    buffer_put(&b, token->secret, sizeof token->secret);
    buffer_put_u64(&b, hash_bytes(token->id, buffer_slice(&b)));
    memcpy(body, b.data, BODY_BYTES);
    buffer_release(&b);
}

static char *append(char *at, const char *text)
{
    memcpy(at, text, strlen(text) + 1);
    return at + strlen(text);
}

void join_token_format(const struct join_token *token, char out[JOIN_TOKEN_TEXT_BYTES])
{
    uint8_t body[BODY_BYTES];
    char *at = append(out, PREFIX);

    CHECK(token->addresses_count <= JOIN_TOKEN_ADDRESSES_MAX);
    for (uint32_t unit = 10000; unit > 0; unit /= 10)
        if (token->id >= unit)
            *at++ = (char)('0' + token->id / unit % 10);
    *at++ = '.';
    make_body(token, body);
    char *encoded = base64_encode(BASE64_URL, body, BODY_BYTES);
    at = append(at, encoded);
    free(encoded);
    for (uint32_t i = 0; i < token->addresses_count; i++)
        at = append(append(at, i == 0 ? "@" : ","), token->addresses[i]);
}

/* token->id is set already. */
static bool parse_body(const char *text, struct join_token *token)
{
    char body[BODY_CHARACTERS + 1] = "";
    uint8_t expected[BODY_BYTES];
    size_t length = strlen(text);

    memcpy(body, text, length < BODY_CHARACTERS ? length : BODY_CHARACTERS);
    if (!base64_decode(BASE64_URL, body, &length) || length != BODY_BYTES)
        return false;
    struct reader r = reader_of(slice_of(body, FIELDS_BYTES));
    memcpy(token->cell, reader_bytes(&r, sizeof token->cell).data, sizeof token->cell);
    token->epoch = reader_u64(&r);
    memcpy(token->secret, reader_bytes(&r, sizeof token->secret).data, sizeof token->secret);
    make_body(token, expected);
    return memcmp(body, expected, BODY_BYTES) == 0;
}

static const char *parse_addresses(const char *at, struct join_token *token)
{
    if (*at != '@')
        return "the token does not end with @ and the cell's addresses";
    while (*at++ != '\0') {
        size_t length = 0;

        while (at[length] != '\0' && at[length] != ',')
            length++;
        if (length == 0 || length >= JOIN_TOKEN_ADDRESS_BYTES)
            return "an address in the token is empty or too long";
        if (token->addresses_count == JOIN_TOKEN_ADDRESSES_MAX)
            return "the token has too many addresses";
        memcpy(token->addresses[token->addresses_count++], at, length);
        at += length;
    }
    return NULL;
}

const char *join_token_parse(const char *text, struct join_token *ret)
{
    struct join_token token = {.id = 0};
    const char *why;

    if (strlen(text) < strlen(PREFIX) || memcmp(text, PREFIX, strlen(PREFIX)) != 0)
        return "the token does not begin with 'coord1.'";
    for (text += strlen(PREFIX); *text >= '0' && *text <= '9' && token.id <= UINT16_MAX; text++)
        token.id = token.id * 10 + (uint32_t)(*text - '0');
    if (token.id == 0 || token.id > UINT16_MAX || *text != '.' || !parse_body(text + 1, &token))
        return "the token is mistyped or cut off; copy it again";
    why = parse_addresses(text + 1 + BODY_CHARACTERS, &token);
    if (why == NULL)
        *ret = token;
    return why;
}
