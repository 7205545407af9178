/* backups.h - connects downloads and scheduled backups to a running server. Each has its own
 * thread, so a backup folder that hangs does not block a download. backups_new and backups_round
 * are for the network thread. */
#ifndef COORD_HOST_BACKUPS_H
#define COORD_HOST_BACKUPS_H

#include "coordd/host/driver.h"
#include "coordd/settings/config.h"

struct backups;

/* Sets up backup downloads, and scheduled backups if they are configured. The arguments are
 * borrowed until backups_free. Returns NULL if a thread cannot be created. */
struct backups *backups_new(struct driver *driver, const struct store *store,
                            const struct serve_config *config);
void backups_free(struct backups *b); /* accepts NULL */
/* Does the work that the backup threads have asked for. Call it after each round of the driver. */
void backups_round(struct backups *b);

#endif
