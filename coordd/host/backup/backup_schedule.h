/* backup_schedule.h - the thread that makes scheduled backups. The file names are its only durable
 * state: after a restart, the next backup is due backup_every after the newest one. */
#ifndef COORD_HOST_BACKUP_SCHEDULE_H
#define COORD_HOST_BACKUP_SCHEDULE_H

#include "coordd/host/backup/backup_feed.h"
#include "coordd/settings/config.h"

struct backup_schedule;

/* Starts the thread that makes scheduled backups. Both arguments are borrowed. Returns NULL if the
 * thread cannot be created. */
struct backup_schedule *backup_schedule_new(struct backup_host *host,
                                            const struct backup_config *config);
void backup_schedule_free(struct backup_schedule *s); /* accepts NULL */
struct backup_feed *backup_schedule_feed(struct backup_schedule *s);
void backup_schedule_round(struct backup_schedule *s, struct backup_status *ret_status);

#endif
