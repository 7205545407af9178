/* backup_make.c - see backup_make.h. */
#define _GNU_SOURCE
#include "coordd/host/backup/backup_make.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coordd/contract/chunk.h"
#include "coordd/state/ledger.h"
#include "coordd/state/state.h"
#include "coordd/storage/backup_writer.h"
#include "coordd/storage/reserve.h"

bool verify_hash_matches(const struct checkpoint_about *about, const uint64_t hash[2])
{
    bool comparable = about->encoding == 0 || about->encoding == STATE_ENCODING;

    return !comparable || (hash[0] == about->hash[0] && hash[1] == about->hash[1]);
}

static bool failed(const char *text, char *why)
{
    (void)snprintf(why, BACKUP_WHY_BYTES, "%s", text);
    return false;
}

static bool share_a_disk(const char *a, const char *b)
{
    struct stat x, y;

    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev;
}

/* Returns the checkpoint's revision, which is in its first record with the other counters. */
static uint64_t revision_in_first_chunk(const struct backup_feed *f)
{
    struct reader r = reader_of(buffer_slice(&f->chunk));
    struct state *state = state_new(f->info.cell);
    struct chunk_record first;
    uint64_t revision = 0;

    if (chunk_next(&r, &first) && state_load_record(state, first.key, first.value) == ERR_OK)
        revision = state_revision(state);
    state_free(state);
    return revision;
}

/* Copies the feed's chunks into the file. If `reserve` is not NULL, it gives up before the log runs
 * short of space. */
static bool copy_records(struct backup_feed *f, struct backup_writer *w, struct reserve *reserve,
                         struct backup_minimum minimum, char *why)
{
    for (bool first = true; first || !f->last; first = false) {
        if (reserve_is_scarce(reserve))
            return failed("the member's disk is nearly full: no space for a backup", why);
        const char *error = backup_feed_next(f, minimum);
        if (error != NULL)
            return failed(error, why);
        if (first)
            f->info.revision = revision_in_first_chunk(f);
        if (!backup_writer_put(w, buffer_slice(&f->chunk), why))
            return false;
    }
    return backup_writer_finish(w, &f->info, why);
}

struct reading {
    struct backup_feed *feed;
    uint64_t hash[2];
    const char *interruption;
};

static bool add_to_hash(void *context, struct slice key, struct slice value)
{
    struct reading *r = context;

    ledger_hash(r->hash, key, value);
    r->interruption = backup_feed_interruption(r->feed);
    return r->interruption == NULL;
}

/* Reads the finished file and compares its hash with the state hash, which shows that it holds the
 * state that was in memory. Loading the file, as `coordd verify` does, would double the server's
 * memory. */
static bool read_back(struct backup_feed *f, const char *path, char *why)
{
    struct backup_file *file = NULL;
    struct checkpoint_about about;
    struct reading r = {.feed = f};
    bool ok = backup_file_open(path, &file, why, BACKUP_WHY_BYTES) == STORE_OK &&
              backup_file_read(file, add_to_hash, &r, why, BACKUP_WHY_BYTES) == STORE_OK;

    if (r.interruption != NULL)
        ok = failed(r.interruption, why);
    if (ok && !(checkpoint_read_about(backup_file_info(file)->about, &about) &&
                verify_hash_matches(&about, r.hash)))
        ok = failed("the member's checkpoint does not match its state hash", why);
    backup_file_close(file);
    return ok;
}

bool backup_make(struct backup_feed *f, const char *path, struct backup_minimum minimum,
                 struct backup_info *info, char *why)
{
    (void)unlink(path);
    struct backup_writer *w =
        (f->is_plain ? backup_writer_new_plain : backup_writer_new)(path, why);
    struct reserve *reserve = share_a_disk(path, f->host->dir) ? f->host->reserve : NULL;
    bool written = w != NULL && copy_records(f, w, reserve, minimum, why);

    backup_writer_free(w);
    backup_feed_end(f);
    *info = f->info;
    info->about = slice_of(NULL, 0);
    if (written && (f->is_plain || read_back(f, path, why)))
        return true;
    (void)unlink(path);
    return false;
}
