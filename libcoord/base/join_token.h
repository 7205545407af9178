/* join_token.h - the text that invites a machine into a cell.
 *
 *   coord1.ID.BODY@HOST:PORT,HOST:PORT,...
 *
 * BODY is base64url of the cell id, the epoch, the secret and a checksum that also covers ID. The
 * checksum leaves out the addresses, so an operator may edit them. */
#ifndef COORD_BASE_JOIN_TOKEN_H
#define COORD_BASE_JOIN_TOKEN_H

#include <stdint.h>

enum {
    JOIN_TOKEN_CELL_BYTES = 16,
    JOIN_TOKEN_SECRET_BYTES = 16,
    JOIN_TOKEN_ADDRESSES_MAX = 16,
    JOIN_TOKEN_ADDRESS_BYTES = 256, /* with the NUL */
    JOIN_TOKEN_TEXT_BYTES = 80 + JOIN_TOKEN_ADDRESSES_MAX * JOIN_TOKEN_ADDRESS_BYTES,
};

struct join_token {
    uint8_t cell[JOIN_TOKEN_CELL_BYTES];
    uint64_t epoch;
    uint32_t id; /* 1 to 65535 */
    uint8_t secret[JOIN_TOKEN_SECRET_BYTES];
    char addresses[JOIN_TOKEN_ADDRESSES_MAX][JOIN_TOKEN_ADDRESS_BYTES];
    uint32_t addresses_count; /* at least 1 */
};

/* The text needs shell quotes if an address has brackets. */
void join_token_format(const struct join_token *token, char out[JOIN_TOKEN_TEXT_BYTES]);
/* Returns NULL, or a constant sentence that says what is wrong. Does not check address syntax. */
const char *join_token_parse(const char *text, struct join_token *ret);

#endif
