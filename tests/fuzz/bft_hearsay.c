/* bft_hearsay.c - what a liar says of states, backups and other members. `arg` 0 continues a
 * backup behind a sound header. */
#include <stdlib.h>
#include <string.h>

#include "coord/v1/bft.pb-c.h"
#include "coordd/byzantine/replica/catch_up/catch_up_codec.h"
#include "libcoord/base/plain_backup.h"
#include "libcoord/src/byzantine/jury/proof.h"
#include "tests/fuzz/fuzz.h"

enum op { OP_CATCH_UP, OP_BACKUP, OP_PROOF, OP_KINDS };

const ProtobufCMessageDescriptor *fuzz_type(uint8_t op)
{
    return op % OP_KINDS == OP_PROOF ? &coord__v1__bft__message__descriptor : NULL;
}

static void hash(void *context, struct slice text, uint8_t *ret)
{
    (void)context;
    memset(ret, (uint8_t)text.length, LTHASH_DIGEST_BYTES);
}

static void read_catch_up(struct slice bytes)
{
    struct buffer again = BUFFER_INIT;
    struct catch_up_message m;

    if (!catch_up_decode(bytes, &m))
        return;
    catch_up_encode(&m, &again);
    DEMAND(slice_equal(bytes, buffer_slice(&again)));
    buffer_release(&again);
}

/* A file reads the same in one part and in two. */
static void read_backup(struct slice bytes, uint8_t arg)
{
    const struct plain_backup_header header = {PLAIN_BACKUP_FORMAT, 1, 1, 1, "cell"};
    struct plain_backup_reader whole = {0}, parts = {0};
    struct buffer file = BUFFER_INIT;
    size_t cut;
    bool good;

    plain_backup_put_header(&header, &file);
    if (arg != 0 && bytes.length > 0 && bytes.length < SEAL_PAGE_BYTES)
        memcpy(file.data + arg, bytes.data, bytes.length);
    buffer_put(&file, bytes.data, bytes.length);
    cut = file.length - bytes.length / 2;
    good = plain_backup_read(&whole, buffer_slice(&file), NULL, NULL);
    DEMAND(good ==
           (plain_backup_read(&parts, slice_of(file.data, cut), NULL, NULL) &&
            plain_backup_read(&parts, slice_of(file.data + cut, file.length - cut), NULL, NULL)));
    DEMAND(!good || (whole.records_count == parts.records_count &&
                     plain_backup_is_whole(&whole) == plain_backup_is_whole(&parts)));
    plain_backup_release(&whole);
    plain_backup_release(&parts);
    buffer_release(&file);
}

static void read_proof(struct slice bytes, uint32_t member)
{
    static const uint8_t genesis[PROOF_HASH_BYTES];
    struct proof p;
    const struct proof_statement *a = &p.statements[0], *b = &p.statements[1];

    if (proof_read(bytes, member, genesis, &(struct lthash_crypto){.hash = hash}, &p) &&
        p.count == 2)
        DEMAND(!slice_equal(slice_of(a->text, a->text_bytes), slice_of(b->text, b->text_bytes)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice rest = slice_of(data, size);

    for (struct fuzz_part part; fuzz_next(&rest, &part);) {
        uint8_t *copy = fuzz_copy(part.bytes);
        struct slice bytes = slice_of(copy, part.bytes.length);

        if (part.op % OP_KINDS == OP_CATCH_UP)
            read_catch_up(bytes);
        else if (part.op % OP_KINDS == OP_BACKUP)
            read_backup(bytes, part.arg);
        else
            read_proof(bytes, part.arg % 5u + 1);
        free(copy);
    }
    return 0;
}
