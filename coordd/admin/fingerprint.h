/* fingerprint.h - a cryptographic digest of a state. The parties of a Byzantine cell compare it
 * between survivors, and with the backup that one of them recovers. */
#ifndef COORD_ADMIN_FINGERPRINT_H
#define COORD_ADMIN_FINGERPRINT_H

#include "coordd/state/state.h"
#include "coordd/storage/backup_file.h"

/* Prints one line with the epoch, the slot and the digest. */
void fingerprint_print(const struct backup_info *info, const struct state *state);

#endif
