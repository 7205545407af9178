/* keys.h - SHA-256, ECDSA on P-256 and AES-256-CTR for the replica, from OpenSSL.
 *
 * A signature is r and s, 32 bytes each, big-endian. Anybody can turn (r, s) into a second valid
 * signature (r, n - s). Only the one with the lower s is made and accepted, so a liar cannot vary
 * what an honest member has signed. Signing is randomised.
 *
 * One thread at a time uses a struct keys. */
#ifndef COORD_BYZANTINE_KEYS_H
#define COORD_BYZANTINE_KEYS_H

#include <openssl/types.h>

#include "coordd/byzantine/replica/bft_replica.h"

enum { KEYS_CACHED_MAX = 16 }; /* decoded public keys; a new one replaces the oldest */

struct keys;

/* Takes a reference to the private key. Returns NULL unless it is a P-256 key. */
struct keys *keys_new(EVP_PKEY *own);
void keys_free(struct keys *k);

const struct bft_key *keys_own(const struct keys *k);
/* Returns the cryptographic functions for the replica. They borrow `k`. */
struct bft_crypto keys_crypto(struct keys *k);

#endif
