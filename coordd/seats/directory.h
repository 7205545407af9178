/* directory.h - checks and fills the directory of a server with a seat. Blocks on the disk.
 * Functions that return an int return an exit status, and log any failure. */
#ifndef COORD_SEATS_DIRECTORY_H
#define COORD_SEATS_DIRECTORY_H

#include "coordd/seats/newest_backup.h"
#include "coordd/storage/epoch_file.h"

/* Returns the cell's id and name, from the settings. */
struct store_identity seat_identity(const struct serve_config *config);
/* Checks that the directory's cell fits the settings, which one from `coordd init` may not. The
 * operator must learn of a mismatch before the seat has to replace a lost directory. */
int seat_check_identity(const struct serve_config *config, const struct store_identity *own);
/* Returns whether the directory holds a member. On disk, any file of a member counts, because
 * damage must not pass for an empty directory. */
bool seat_directory_has_member(const struct serve_config *config);
/* Deletes what a member of a memory cell has left, and checks that a new one can be written. */
int seat_directory_clear(const struct serve_config *config);
/* Writes the member of `list` that has this incarnation, unless a restore comes first. */
int seat_directory_rejoin(const struct serve_config *config, const struct store_options *storage,
                          const struct cell_config *list, const struct epoch_facts *epoch,
                          uint64_t incarnation);
/* Moves a member's files into a subdirectory. */
int seat_directory_set_aside(const struct serve_config *config);
/* Returns whether the data and the settings give the seat different addresses, and no `member move`
 * explains that. It resolves host names. */
bool seat_is_misplaced(const struct serve_config *config, const struct cell_member *self);
#define SEAT_ADVICE_ON_ADDRESSES                                                               \
    "if all addresses changed, stop all and run `coordd set-addresses` on each, but never on " \
    "copies while their originals can run"

struct founding {
    struct seat_backup backup; /* in: as reported; out: the newest backup */
    bool only_reads, is_ordered, skips_wait;
    uint32_t level;                /* that all seats support; a backup's own level comes first */
    struct seat_contents contents; /* out */
    struct backup_names names;     /* out */
    struct founding_status status; /* set once `done` is true */
    bool done;                     /* the cell has been founded */
    char why[SETTINGS_WHY_BYTES];  /* "", or why the founding must be tried again later */
};
/* Reads the backups, and founds the cell by writing the first voter of a new epoch. It founds
 * nothing with `only_reads`, if `why` gets set, or if its newest backup is older than reported. */
int seat_directory_found(const struct serve_config *config, const struct store_options *storage,
                         struct founding *f);
void seat_directory_warn_if_on_disk(const struct serve_config *config);

#endif
