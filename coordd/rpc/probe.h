/* probe.h - single blocking requests to one server, for `coordd dev` and `coordd join`. They do
 * not use a struct rpc. */
#ifndef COORD_RPC_PROBE_H
#define COORD_RPC_PROBE_H

#include "coordd/contract/member.h"
#include "coordd/net/tls.h"
#include "libcoord/base/join_token.h"

enum { PROBE_TEXT_BYTES = 512 };

/* Does the server at `address` answer a linearizable read within the time? Only a leader that
 * serves does. `cell` is a name, or NULL for the server's first cell. `tls` may be NULL. */
bool probe_serves(const char *address, const char *cell, struct tls *tls, uint32_t timeout_ms);

/* For a Byzantine cell, whose servers answer no such read: does the status on the server's UNIX
 * socket show an open view? With `awaits_level`, false while its feature level is about to rise. */
bool probe_is_led(const char *address, bool awaits_level, uint32_t timeout_ms);

/* For a Byzantine cell, whose token has the address of each member: the name that member `id` gives
 * the token's cell and epoch. */
bool probe_name(const struct join_token *token, uint32_t id, struct tls *tls, uint32_t timeout_ms,
                char ret[REPLICA_CELL_NAME_BYTES_MAX + 1], char why[PROBE_TEXT_BYTES]);

enum probe_sharing {
    PROBE_NOT_SEEN,
    PROBE_SHARES,
    PROBE_LED, /* it is the only cell there, and has a leader */
    PROBE_KEEPS /* it is stopped or down */,
    PROBE_UNTRUSTED,
    PROBE_SILENT /* it accepts a connection, but does not answer in time */
};

/* Does the server run a member of this cell beside other cells, or with a leader? `tls` may be
 * NULL. */
enum probe_sharing probe_shares(const char *address, const uint8_t cell[REPLICA_CELL_ID_BYTES],
                                struct tls *tls, uint32_t timeout_ms);

enum join_outcome {
    JOIN_ACCEPTED,
    JOIN_REDIRECTED, /* `text` is the leader's address */
    JOIN_REFUSED,
    JOIN_UNAVAILABLE, /* nothing was changed; ask again */
    JOIN_UNKNOWN,     /* the token may have been bound; ask again */
};

struct join_request {
    const struct join_token *token; /* borrowed */
    const char *address;            /* borrowed; of the new member */
    uint64_t incarnation;
    struct tls *tls; /* borrowed; NULL: off */
    uint32_t seat;   /* 0: its id */
};

struct join_answer {
    char text[PROBE_TEXT_BYTES]; /* the reason, unless accepted */
    struct cell_config list;
    char cell_name[REPLICA_CELL_NAME_BYTES_MAX + 1];
    uint64_t state_bytes;
};

enum join_outcome probe_join(const char *address, const struct join_request *request,
                             uint32_t timeout_ms, struct join_answer *answer);

#endif
