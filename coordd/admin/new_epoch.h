/* new_epoch.h - the steps that begin a new epoch, for `coordd restore`, `coordd recover --force`
 * and seats that found a cell. Functions that return an int return an exit status. All of those
 * except new_epoch_plan have printed the error. */
#ifndef COORD_ADMIN_NEW_EPOCH_H
#define COORD_ADMIN_NEW_EPOCH_H

#include "coordd/admin/epoch_config.h"
#include "coordd/replica/salvage.h"
#include "coordd/state/epoch.h"
#include "coordd/storage/stage.h"

struct new_epoch {
    /* Set by the caller; the pointers are borrowed. */
    const char *task;
    const struct epoch_config *config;
    const struct store_options *storage;
    struct salvage salvage;
    uint64_t written_ms;            /* when the data was written; usually the old cell's time */
    struct store_identity identity; /* the cell's id and name; the plan adds the rest */
    uint32_t seat;                  /* the new member's seat; 0: its id */
    struct replica_member seats[REPLICA_MEMBERS_MAX]; /* the seats that the new cell waits for */
    uint32_t seats_count;
    const struct cell_config *former; /* the old members; NULL: they are not to be asked */
    uint32_t former_seat;             /* the seat of this machine's certificate; 0: unknown */
    bool in_memory;
    bool is_seated;   /* a restore or recovery has found that the cell has seats */
    bool is_recovery; /* it replaces the files of a member */
    bool is_founding; /* empty seats are founding the cell by themselves */
    bool holds_level; /* the backup was made under `coordctl level hold` */

    uint64_t time_s;   /* the next full second of this machine's clock */
    int64_t begins_ns; /* monotonic; the directory is not committed before this time */
    uint32_t wait_ms;  /* from new_epoch_plan; at least config->wait_ms */
    bool was_used;     /* from new_epoch_plan: see state_is_unused */
    struct member_record record;
    struct epoch_losses losses;
    char why[SETTINGS_WHY_BYTES];
};

/* Chooses the epoch, and transforms the state in memory. An error is in `why`, not printed. */
int new_epoch_plan(struct new_epoch *n, const char *address);
struct backup_info;
void new_epoch_name_backup(const struct epoch_config *c, const struct backup_info *info);
/* Prints the promises and the losses; `last_loss` may be NULL. */
int new_epoch_promise(const struct new_epoch *n, const char *first_loss, const char *last_loss);
/* Like new_epoch_promise, but for use after new_epoch_plan: it also prints the clock and the loss
 * of the other members. It first asks the old servers (old_servers.h). */
int new_epoch_announce(const struct new_epoch *n, const char *lost_writes);
/* Writes the new files for a stage. Its context is the struct new_epoch. */
stage_fill new_epoch_fill;
/* Writes an unused directory, or replaces the files of a locked one, as its owner (owner.h). */
enum store_result new_epoch_write(struct new_epoch *n, bool replaces, char *why, size_t why_bytes);
/* Takes the result of writing the directory: reports a failure, or restricts the access. */
int new_epoch_finish(const struct new_epoch *n, enum store_result result, const char *why);
/* Like new_epoch_finish, but for use after new_epoch_plan: it also names the only voter and the
 * next steps. */
int new_epoch_report(const struct new_epoch *n, enum store_result result, const char *why);

int restore_run(const struct epoch_config *config, const struct store_options *storage);
int recover_run(const struct epoch_config *config, const struct store_options *storage);

#endif
