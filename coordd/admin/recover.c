/* recover.c - `coordd recover`: continues a cell from one surviving member, after the loss of a
 * majority. The member's files are only read until the new ones are complete. */
#define _GNU_SOURCE
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "coordd/admin/cell_files.h"
#include "coordd/admin/loan.h"
#include "coordd/admin/new_epoch.h"
#include "coordd/admin/owner.h"
#include "coordd/admin/verify.h"
#include "coordd/host/exit_codes.h"
#include "coordd/os/say.h"
#include "libcoord/progress/progress.h"

struct recovery {
    struct new_epoch next;
    struct inspection old;
    struct member_record record; /* the old member record */
    struct replica_durable durable;
    struct progress progress;
    char why[SETTINGS_WHY_BYTES];
};

/* ---- reading ---- */

static enum store_result conclude(struct recovery *r, enum store_result result, const char *why)
{
    (void)snprintf(r->why, sizeof r->why, "%s", why);
    return result;
}

static enum store_result load_state(struct recovery *r)
{
    struct checkpoint *checkpoint = r->old.checkpoint;
    struct state *state;
    enum store_result result = verify_load_checkpoint(&r->old, &state, r->why, sizeof r->why);
    if (result != STORE_OK)
        return result;
    const char *unusable = salvage_init(&r->next.salvage, state, checkpoint_about(checkpoint));
    return unusable == NULL ? STORE_OK : conclude(r, STORE_CORRUPT, unusable);
}

static bool scan_entry(void *recovery, const struct log_entry *entry)
{
    salvage_scan(&((struct recovery *)recovery)->next.salvage, entry);
    return true;
}

static bool apply_entry(void *recovery, const struct log_entry *entry)
{
    struct recovery *r = recovery;
    uint64_t first = checkpoint_slot(r->old.checkpoint);
    salvage_apply(&r->next.salvage, entry);
    progress_update(&r->progress, entry->slot - first, r->durable.last_slot - first);
    return true;
}

static enum store_result replay_log(struct recovery *r)
{
    struct store *store = r->old.store;
    struct salvage *s = &r->next.salvage;
    progress_begin(&r->progress, "replay", PROGRESS_RECORDS);
    salvage_scan_record(s, &r->record);
    enum store_result result =
        store_read(store, r->durable.floor + 1, UINT64_MAX, 0, scan_entry, r);
    if (result == STORE_OK)
        result = store_read(store, s->slot + 1, UINT64_MAX, 0, apply_entry, r);
    progress_end(&r->progress);
    if (result == STORE_OK && s->slot == 0)
        return conclude(r, STORE_CORRUPT, "this member holds no data of the cell");
    return conclude(r, result, store_why(store));
}

static enum store_result load(struct recovery *r)
{
    store_record(r->old.store, &r->record);
    store_durable(r->old.store, &r->durable);
    enum store_result result = load_state(r);
    return result == STORE_OK ? replay_log(r) : result;
}

/* ---- the commands ---- */

static void describe(const struct recovery *r)
{
    const struct store_identity *own = store_identity(r->old.store);
    const struct salvage *s = &r->next.salvage;
    char cell[2 * REPLICA_CELL_ID_BYTES + 1];
    hex_encode(own->cell, sizeof own->cell, cell);
    say("member %u of cell %s (%s)", own->self, cell, own->cell_name);
    say("epoch %" PRIu64 ", ballot %" PRIu64 ", slot %" PRIu64, s->list.epoch, s->term,
        s->kept_slot);
    say("revision %" PRIu64 " of %s", state_revision(s->state),
        say_time(state_time_ms(s->state)).text);
    say("unconfirmed log entries: %" PRIu64 " to apply, %" PRIu64 " of deposed leaders to discard",
        s->unconfirmed_count, s->discarded_count);
    if (r->durable.log_damaged)
        say("Warning: the log was damaged; only the last checkpoint is left.");
    if (r->record.removed)
        say("Warning: this member was removed from the cell, and has none of its later writes.");
}

/* Takes over the seats of a memory cell, which stays a memory cell. Returns false if this member
 * was removed, or if --seat names another seat than its own. */
static bool keep_seats(struct new_epoch *n, const struct cell_config *list,
                       const struct cell_member *self)
{
    for (const struct cell_member *m = list->members; m < list->members + CELL_MEMBERS_MAX; m++) {
        if (m->id == 0 || m->replaces != 0 || m->role == MEMBER_LEAVING)
            continue;
        n->seats[n->seats_count].id = member_seat(m);
        memcpy(n->seats[n->seats_count++].address, m->address, sizeof m->address);
    }
    n->in_memory = true;
    n->seat = self == NULL ? 0 : member_seat(self);
    return self != NULL && (n->config->seat == 0 || n->config->seat == n->seat);
}

static int force(struct recovery *r)
{
    struct new_epoch *n = &r->next;
    const struct epoch_config *c = n->config;
    const struct store_identity *own = store_identity(r->old.store);
    const struct cell_member *self = cell_find(&r->record.list, own->self);
    if (c->address[0] == '\0' && self == NULL)
        return say_error(COORDD_EXIT_USAGE, "--address is missing: a removed member has none");
    /* A seat that was chosen explicitly is kept. The old id becomes the seat only in a cell with
     * seats. */
    n->seat = c->seat != 0 || self == NULL ? (uint32_t)c->seat : self->seat;
    n->is_seated = cell_file_exists(c->dir, CELL_FILE_SEATED);
    if (n->is_seated && n->seat == 0 && self != NULL)
        n->seat = self->id;
    if (r->record.list.memory && !keep_seats(n, &r->record.list, self))
        return say_error(COORDD_EXIT_USAGE, "--seat: a member of a memory cell keeps its seat");
    memcpy(n->identity.cell, own->cell, sizeof own->cell);
    memcpy(n->identity.cell_name, own->cell_name, sizeof own->cell_name);
    n->former = &r->record.list;
    n->former_seat = cell_seat(&r->record.list, own->self);
    n->written_ms = state_time_ms(n->salvage.state);
    inspection_close(&r->old); /* its copies may be on the same disk */
    int status = new_epoch_plan(n, c->address[0] != '\0' ? c->address : self->address);
    if (status != COORDD_EXIT_OK)
        return say_error(status, "%s", n->why);
    status = new_epoch_announce(n, "acknowledged writes that had not reached this member");
    if (status != COORDD_EXIT_OK)
        return status;
    uint32_t kept = stage_kept_number(c->dir);
    enum store_result result = new_epoch_write(n, true, r->why, sizeof r->why);
    if (result == STORE_OK)
        say("The old files are in %s/" STAGE_KEPT "%u. The member has a new id; change the "
            "setting `id` if you use it.",
            c->dir, kept);
    return new_epoch_report(n, result, r->why);
}

static int refuse(const struct recovery *r, enum store_result result)
{
    return say_error(exit_for_store(result), "%s: %s%s", r->next.config->dir, r->why,
                     result == STORE_CORRUPT ? "; use another survivor or a backup" : "");
}

static int recover(struct recovery *r)
{
    const struct epoch_config *c = r->next.config;
    enum store_result result = inspection_open(c->dir, c->force, &r->old, r->why, sizeof r->why);
    if (result != STORE_OK)
        return refuse(r, result);
    const struct store_identity *own = store_identity(r->old.store);
    int status = epoch_config_check_cell(c, c->dir, own->cell, own->cell_name);
    if (status != COORDD_EXIT_OK)
        return status;
    if (own->byzantine)
        return c->recover_other_kind(c, &r->old);
    if ((result = load(r)) != STORE_OK)
        return refuse(r, result);
    describe(r);
    if (c->force)
        return force(r);
    say("Run --force on one survivor only: that with the highest epoch, then ballot, then slot.");
    say("It promises a consistent state. Sessions, locks, and acknowledged writes that had not");
    say("reached that member are lost. Nothing was changed.");
    return COORDD_EXIT_OK;
}

static const char *advise_on_lock(const char *dir, int loan)
{
    if (loan < 0)
        return "; stop the running server first";
    return loan_was_refused(dir)
               ? "; the running server has a leader and needs no recovery, or must be stopped first"
               : "; the running server has not released it in time, so stop it first";
}

int recover_run(const struct epoch_config *config, const struct store_options *storage)
{
    struct recovery r = {
        .next = {.task = "recover", .config = config, .storage = storage, .is_recovery = true}};
    owner_enter(config->dir);
    int lock = -1, loan = loan_begin(config->dir);
    enum store_result result =
        config->force ? store_lock(config->dir, &lock, r.why, sizeof r.why) : STORE_OK;
    owner_leave();
    int status = result == STORE_OK
                     ? recover(&r)
                     : say_error(exit_for_store(result), "%s%s", r.why,
                                 result == STORE_LOCKED ? advise_on_lock(config->dir, loan) : "");
    salvage_release(&r.next.salvage);
    inspection_close(&r.old);
    if (lock >= 0)
        (void)close(lock);
    loan_end(config->dir, loan);
    return status;
}
