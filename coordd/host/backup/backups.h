/* backups.h - connects downloads and scheduled backups to a running server. Each has its own
 * thread, so a backup folder that hangs does not block a download. For the network thread. */
#ifndef COORD_HOST_BACKUPS_H
#define COORD_HOST_BACKUPS_H

#include "coordd/host/driver.h"
#include "coordd/settings/config.h"

struct backups;

/* All are borrowed until backups_free. NULL if a thread cannot be created. */
struct backups *backups_new(struct driver *driver, const struct store *store,
                            const struct serve_config *config);
void backups_free(struct backups *b); /* accepts NULL */
/* After each round of the driver. */
void backups_round(struct backups *b);

#endif
