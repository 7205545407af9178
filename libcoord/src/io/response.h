/* response.h - parses the response of one gRPC call: headers, length-prefixed messages and
 * trailers ("gRPC over HTTP2", in gRPC's documentation). No I/O. */
#ifndef LIBCOORD_RESPONSE_H
#define LIBCOORD_RESPONSE_H

#include "libcoord/src/io/reason.h"

enum { MESSAGE_PREFIX_BYTES = 5 }; /* a compression flag and a big-endian length */

/* The gRPC statuses that the client distinguishes. */
enum {
    STATUS_DEADLINE_EXCEEDED = 4,
    STATUS_FAILED_PRECONDITION = 9,
    STATUS_UNIMPLEMENTED = 12,
    STATUS_UNAUTHENTICATED = 16
};

/* The state of the parser. A zeroed struct is ready for use. */
struct response {
    int http_status, grpc_status;
    bool is_grpc, has_status;
    char *text;  /* owned; the decoded grpc-message, or NULL */
    char *cells; /* owned; TRAILER_CELLS, or NULL */
    int reason;  /* TRAILER_REASON; -1 if it is malformed */
    uint8_t prefix[MESSAGE_PREFIX_BYTES];
    uint8_t prefix_bytes;  /* bytes of `prefix` that have arrived */
    uint32_t length;       /* the message's length, once its prefix is complete */
    struct buffer message; /* grows with the bytes that arrive, not with the announced length */
};
void response_release(struct response *r);
void response_header(struct response *r, struct slice name, struct slice value);
/* Consumes *data up to the end of one message. Returns false, and why, if the call must end. */
bool response_data(struct response *r, struct slice *data, char why[DETAIL_BYTES]);
/* Moves the message to *ret and returns true, if the message is complete. */
bool response_take(struct response *r, struct buffer *ret);
/* Returns true if the call succeeded, and else writes the reason to `why`. Call it when the server
 * has ended the stream. */
bool response_end(const struct response *r, char why[DETAIL_BYTES]);
/* Returns the cause (cause.h) of the call's failure, or 0. Call it when the server has ended the
 * stream. */
unsigned response_cause(const struct response *r);

#endif
