/* fingerprint.c - see fingerprint.h. */
#include "coordd/admin/fingerprint.h"

#include <inttypes.h>
#include <openssl/evp.h>

#include "coordd/contract/chunk.h"
#include "coordd/os/say.h"
#include "coordd/state/record.h"
#include "libcoord/base/check.h"

enum { FINGERPRINT_BYTES = 16 };

/* Adds a record to the digest, unless it is a RECORD_LINK: a link, the key set or the feature
 * level. A restore drops the links and replaces the key set. */
static void hash_record(void *digest, struct slice key, struct slice value)
{
    struct buffer bytes = BUFFER_INIT;
    if (key.data[0] != RECORD_LINK)
        chunk_put(&bytes, key, value);
    CHECK(EVP_DigestUpdate(digest, bytes.data, bytes.length));
    buffer_release(&bytes);
}

void fingerprint_print(const struct backup_info *info, const struct state *state)
{
    uint8_t hash[EVP_MAX_MD_SIZE];
    char text[2 * FINGERPRINT_BYTES + 1];
    EVP_MD_CTX *digest = EVP_MD_CTX_new();
    CHECK(digest != NULL && EVP_DigestInit_ex2(digest, EVP_sha256(), NULL));
    state_records(state, hash_record, digest);
    CHECK(EVP_DigestFinal_ex(digest, hash, NULL));
    EVP_MD_CTX_free(digest);
    hex_encode(hash, FINGERPRINT_BYTES, text);
    say("epoch %" PRIu64 ", slot %" PRIu64 ", fingerprint %s", info->epoch, info->slot, text);
}
