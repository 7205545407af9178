/* proof.h - reads a member's proof that another has lied (proto/coord/v1/bft.proto, Evidence).
 *
 * It is written apart from coordd/byzantine/agreement, which defines the signed bytes: a client
 * believes a proof only by its own reading. The caller checks the signatures. Pure. */
#ifndef LIBCOORD_JURY_PROOF_H
#define LIBCOORD_JURY_PROOF_H

#include "libcoord/base/lthash.h"

enum {
    PROOF_HASH_BYTES = 32,
    PROOF_POINT_BYTES = 65,
    PROOF_KEY_BYTES = 91,
    PROOF_TEXT_BYTES_MAX = 132,
    PROOF_SIGNATURE_BYTES_MAX = 72,
};

enum proof_kind { PROOF_PROPOSE = 1, PROOF_VOTE, PROOF_COMMIT, PROOF_CHANGE };

struct proof_statement {
    enum proof_kind kind;
    uint64_t view, slot, next_view;
    bool opening;
    uint8_t block[PROOF_HASH_BYTES];
    size_t text_bytes, signature_bytes;
    uint8_t text[PROOF_TEXT_BYTES_MAX];           /* what is signed */
    uint8_t signature[PROOF_SIGNATURE_BYTES_MAX]; /* DER */
};

/* A proof is either two statements of which an honest member signs at most one, or the proposal of
 * a block that is said to be invalid. Only servers can judge the latter. */
struct proof {
    uint32_t count;
    struct proof_statement statements[2];
};

/* Parses a proof against `member`, which counts from 1. Returns false if the bytes are no such
 * proof. Uses only crypto->hash. */
bool proof_read(struct slice bytes, uint32_t member, const uint8_t genesis[PROOF_HASH_BYTES],
                const struct lthash_crypto *crypto, struct proof *ret);
/* Writes the SubjectPublicKeyInfo of an uncompressed P-256 point. */
void proof_key(const uint8_t point[PROOF_POINT_BYTES], uint8_t ret[PROOF_KEY_BYTES]);

#endif
