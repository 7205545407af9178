/* catch_up_codec.h - the body of a BFT_FRAME_CATCH_UP.
 *
 *   kind (1), slot (8), number (8), chunk (4), done (1), about and bytes: length (4) and bytes
 *
 * Little-endian. Messages are not signed: TLS names the sender, and none is passed on. */
#ifndef COORD_BFT_REPLICA_CATCH_UP_CODEC_H
#define COORD_BFT_REPLICA_CATCH_UP_CODEC_H

#include "libcoord/base/bytes.h"

/* These numbers are sent in messages. */
enum catch_up_kind {
    CATCH_UP_ASK_ROOT = 1, /* .slot; a peer that lacks that root does not answer */
    CATCH_UP_ROOT,         /* .slot; .bytes is the root's hash, .number the records' size */
    /* .slot is the sender's decided slot; a peer that still has the next one does not answer */
    CATCH_UP_ASK_TIP,
    CATCH_UP_TIP,       /* .slot is the log's floor, and .bytes its last entry, or empty */
    CATCH_UP_ASK_CHUNK, /* this and CHUNK are a transfer_message; .bytes are its records */
    CATCH_UP_CHUNK,
};

struct catch_up_message {
    enum catch_up_kind kind;
    uint64_t slot, number;
    uint32_t chunk;
    bool done;
    struct slice about, bytes; /* borrowed from what was decoded */
};

void catch_up_encode(const struct catch_up_message *m, struct buffer *body);
/* Returns false if the body is malformed. */
bool catch_up_decode(struct slice body, struct catch_up_message *ret);

#endif
