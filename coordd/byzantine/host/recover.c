/* recover.c - see recover.h. A replica replays the decided blocks. It signs and verifies nothing,
 * and a restore sets new keys, so the directory's TLS files are not needed. */
#define _GNU_SOURCE
#include "coordd/byzantine/host/recover.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <string.h>
#include <unistd.h>

#include "coordd/admin/fingerprint.h"
#include "coordd/byzantine/host/keys.h"
#include "coordd/contract/checkpoint_about.h"
#include "coordd/contract/chunk.h"
#include "coordd/host/exit_codes.h"
#include "coordd/os/say.h"
#include "coordd/state/byzantine/links.h"
#include "coordd/storage/backup_writer.h"
#include "coordd/storage/epoch_file.h"
#include "libcoord/base/check.h"
#include "libcoord/files/durable.h"

#define FILE_NAME "recovered.backup"

struct rescue {
    struct bft_replica *replica; /* owned */
    struct backup_info info;
    struct backup_writer *writer;
    bool is_whole;
    char why[BACKUP_WHY_BYTES];
};

/* ---- reading ---- */

static bool load_record(void *context, struct slice key, struct slice value)
{
    struct rescue *r = context;
    return r->is_whole =
               bft_replica_load_record(bft_replica_engine(r->replica), key, value) == ERR_OK;
}

static bool load_entry(void *context, const struct log_entry *entry)
{
    struct rescue *r = context;
    r->info.slot = entry->slot;
    return r->is_whole = bft_replica_load_entry(bft_replica_engine(r->replica), entry) == ERR_OK;
}

/* These two return NULL, or why the directory is of no use. */
static const char *load_checkpoint(struct rescue *r, struct checkpoint *c)
{
    struct engine *e = bft_replica_engine(r->replica);
    const char *why = "the checkpoint is damaged";
    r->info.slot = checkpoint_slot(c);
    if (r->info.slot == 0 ||
        (bft_replica_load_checkpoint(e, r->info.slot, checkpoint_about(c), &why) == ERR_OK &&
         checkpoint_load(c, load_record, r) == STORE_OK && r->is_whole &&
         bft_replica_load_checkpoint_end(e) == ERR_OK))
        return NULL;
    return why;
}

static const char *load(struct rescue *r, const char *dir, const struct inspection *old,
                        struct keys *keys)
{
    struct epoch_facts first;
    epoch_file_read(dir, CELL_EPOCH_FIRST, &first);
    const struct store_identity *own = store_identity(old->store);
    struct replica_config config = {.self = own->self,
                                    .members_count = own->members_count,
                                    .level = LEVEL_LATEST,
                                    .begins_cell = first.founded,
                                    .first_wait_ms = first.wait_ms};
    struct bft_replica_config bft_config = {.crypto = keys_crypto(keys)};
    struct replica_durable durable;
    const char *why = NULL;
    memcpy(config.cell, own->cell, sizeof config.cell);
    memcpy(config.members, own->members, sizeof config.members);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        bft_config.founders[m].bytes[1] = (uint8_t)m;
    store_durable(old->store, &durable);
    if (bft_replica_new(&config, &bft_config, &durable, &r->replica, &why) != ERR_OK ||
        (why = load_checkpoint(r, old->checkpoint)) != NULL)
        return why;
    if (r->info.slot < durable.floor)
        return "its log begins after its checkpoint";
    if (store_read(old->store, r->info.slot + 1, UINT64_MAX, 0, load_entry, r) != STORE_OK)
        return store_why(old->store);
    return r->is_whole ? state_check(bft_replica_state(r->replica))
                       : "a block of its log is damaged";
}

/* ---- the result ---- */

static void describe(struct rescue *r, const struct store_identity *own)
{
    const struct state *s = bft_replica_state(r->replica);
    char cell[2 * sizeof own->cell + 1];
    hex_encode(own->cell, sizeof own->cell, cell);
    r->info = (struct backup_info){.member = own->self,
                                   .level = state_level(s),
                                   .epoch = bft_replica_members(r->replica)->epoch,
                                   .slot = r->info.slot,
                                   .revision = state_revision(s),
                                   .time_ms = state_time_ms(s)};
    memcpy(r->info.cell, own->cell, sizeof own->cell);
    memcpy(r->info.name, own->cell_name, sizeof own->cell_name);
    say("member %u of Byzantine cell %s (%s)", own->self, cell, own->cell_name);
    fingerprint_print(&r->info, s);
    say("revision %" PRIu64 " of %s", r->info.revision, say_time(r->info.time_ms).text);
    say("Warning: this is one server's word. It may lack the last writes, or be a lie.");
}

static void write_record(void *context, struct slice key, struct slice value)
{
    struct rescue *r = context;
    struct buffer chunk = BUFFER_INIT;
    chunk_put(&chunk, key, value);
    r->is_whole = r->is_whole && backup_writer_put(r->writer, buffer_slice(&chunk), r->why);
    buffer_release(&chunk);
}

static bool write_file(struct rescue *r, const char *path)
{
    struct checkpoint_about about = {.slot = r->info.slot, .encoding = STATE_ENCODING};
    if ((r->writer = backup_writer_new(path, r->why)) == NULL)
        return false;
    state_records(bft_replica_state(r->replica), write_record, r);
    state_hash(bft_replica_state(r->replica), about.hash);
    struct blob *encoded = checkpoint_write_about(&about);
    r->info.about = blob_slice(encoded);
    r->is_whole = r->is_whole && backup_writer_finish(r->writer, &r->info, r->why);
    backup_writer_free(r->writer);
    blob_unref(encoded);
    return r->is_whole;
}

static int save(struct rescue *r, const char *dir)
{
    char path[SETTING_TEXT_BYTES_MAX + sizeof FILE_NAME], partial[sizeof path + sizeof ".partial"];
    (void)snprintf(path, sizeof path, "%s/" FILE_NAME, dir);
    (void)snprintf(partial, sizeof partial, "%s.partial", path);
    (void)unlink(partial);
    const char *why = !write_file(r, partial)                    ? r->why
                      : !durable_rename(AT_FDCWD, partial, path) ? strerror(errno)
                                                                 : NULL;
    if (why != NULL) {
        (void)unlink(partial);
        return say_error(COORDD_EXIT_OTHER, "%s: %s", path, why);
    }
    say("Done: %s. The member's own files are unchanged.", path);
    say("Next: stop all old servers, and run `coordd restore --byzantine` on five machines.");
    return COORDD_EXIT_OK;
}

int byzantine_recover(const struct epoch_config *c, const struct inspection *old)
{
    struct rescue r = {.is_whole = true};
    EVP_PKEY *unused = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    CHECK(unused != NULL);
    struct keys *keys = keys_new(unused);
    const char *why = load(&r, c->dir, old, keys);
    int status = COORDD_EXIT_OK;
    if (why != NULL) {
        status =
            say_error(COORDD_EXIT_CORRUPT, "%s: %s; use another survivor or a backup", c->dir, why);
    } else if (r.info.slot == 0) {
        status = say_error(COORDD_EXIT_MISMATCH,
                           "%s: recover is refused, because this member holds no data of the cell",
                           c->dir);
    } else {
        describe(&r, store_identity(old->store));
        if (c->force)
            status = save(&r, c->dir);
        else
            say("Honest survivors with one slot have one fingerprint. --force writes a backup.");
    }
    bft_replica_free(r.replica);
    keys_free(keys);
    EVP_PKEY_free(unused);
    return status;
}
