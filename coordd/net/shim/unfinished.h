/* unfinished.h - bounds what one accepted connection can make gRPC buffer for unfinished requests.
 *
 * gRPC 1.51 checks the size of a message only after it has buffered all of it, and has no limit on
 * the sum of several. This module follows the HTTP/2 frames in both directions, and counts the
 * bytes of each message until the message is complete or its stream has ended. It changes no byte,
 * and leaves invalid frames to gRPC.
 *
 * Invariant: the sums count only open streams, so they are zero when all streams have ended. */
#ifndef COORD_NET_UNFINISHED_H
#define COORD_NET_UNFINISHED_H

#include "libcoord/base/bytes.h"

/* Beyond each of the four bounds, the connection is closed. */
enum {
    /* The announced size of one message. A smaller one that is too large fails only its call. */
    UNFINISHED_MESSAGE_BYTES_MAX = 32 * 1024 * 1024,
    /* The headers of one call. */
    UNFINISHED_HEADERS_BYTES_MAX = 1024 * 1024,
    /* All messages. A gRPC client may interleave 1,024 writes of 256 KiB (LIMIT_CONTENT_BYTES). */
    UNFINISHED_BYTES_MAX = 272 * 1024 * 1024,
    /* All large messages. A forwarder has about FORWARD_BYTES_MAX under way at most. */
    UNFINISHED_LARGE_BYTES_MAX = 96 * 1024 * 1024,

    /* A message above this size is large. The largest transaction is smaller. */
    UNFINISHED_LARGE_BYTES = 2560 * 1024,
    /* An open stream, and a DATA frame with part of a message, each count this many further bytes,
     * because tiny ones take memory too. */
    UNFINISHED_OVERHEAD_BYTES = 64,
};

/* One thread may report input while another reports output. */
struct unfinished;

struct unfinished *unfinished_new(void);
void unfinished_free(struct unfinished *u);

/* Takes the client's next bytes, from the preface on. Returns NULL, or the bound that they exceed.
 * Once a bound is exceeded, the connection must not be read again. */
const char *unfinished_received(struct unfinished *u, struct slice bytes);
/* Takes the server's next bytes. */
void unfinished_sent(struct unfinished *u, struct slice bytes);

#endif
