/* restore.h - `coordd restore --byzantine`: makes one member's directory from a backup.
 *
 * No member can attest to the others, so each of the five is restored from the same file, keys and
 * epoch. The first block of the new cell depends on all three, so members that differ in them
 * ignore each other. */
#ifndef COORD_BYZANTINE_RESTORE_H
#define COORD_BYZANTINE_RESTORE_H

#include "coordd/admin/epoch_config.h"
#include "coordd/storage/store.h"

struct byzantine_restore {
    struct epoch_config common; /* dir, file, cell, clone, wait_ms and trusts_clock */
    char keys[SETTING_TEXT_BYTES_MAX + sizeof "/tls/members.pem"];
    uint64_t id, epoch;
    struct replica_member members[REPLICA_MEMBERS_MAX];
    uint32_t members_count;
};

/* Parses the arguments in the same way as the functions of coordd/settings/config.h. */
MUST_USE enum err byzantine_restore_parse(int argc, char **argv, struct byzantine_restore *ret,
                                          char *why);
/* Restores the directory, prints any error and returns an exit status. */
int byzantine_restore_run(const struct byzantine_restore *c, const struct store_options *storage);

#endif
