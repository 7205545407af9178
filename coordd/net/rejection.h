/* rejection.h - just enough HTTP/2 to answer every call of a connection with one gRPC status, so
 * that a rejected client learns the reason without reaching gRPC's parser. It does no I/O. */
#ifndef COORD_NET_REJECTION_H
#define COORD_NET_REJECTION_H

#include "coordd/net/http2.h"
#include "libcoord/base/bytes.h"
#include "libcoord/base/reasons.h"

enum {
    REJECTION_TEXT_BYTES_MAX = 126, /* the longest string with a one-byte length in HPACK */
};

struct rejection;

/* Creates a rejection, which the caller frees with free(). At most REJECTION_TEXT_BYTES_MAX bytes
 * of `text` are copied. They are sent without the percent-encoding that gRPC specifies for '%' and
 * for bytes outside printable ASCII. */
struct rejection *rejection_new(int grpc_status, enum reason reason, const char *text);
/* Takes the client's next bytes, from the preface on, and appends the answers to `out`. */
void rejection_answer(struct rejection *r, struct slice in, struct buffer *out);

#endif
