/* backup_download.h - serves BackupRequest (coord.proto). Its thread starts with the first request,
 * makes the file in the data directory, unlinks it, and reads the pieces from the open descriptor.
 */
#ifndef COORD_HOST_BACKUP_DOWNLOAD_H
#define COORD_HOST_BACKUP_DOWNLOAD_H

#include "coord/v1/coord.pb-c.h"
#include "coordd/host/backup/backup_feed.h"

struct backup_download;

/* Creates the download handler, and deletes a backup.partial that a killed server has left in the
 * data directory. */
struct backup_download *backup_download_new(struct backup_host *host);
void backup_download_free(struct backup_download *d);
struct backup_feed *backup_download_feed(struct backup_download *d);
/* Handles a BackupRequest, and answers it on `stream`, now or in a later round. */
void backup_download_request(struct backup_download *d, uint64_t stream, const char *principal,
                             const Coord__V1__BackupRequest *request);
void backup_download_round(struct backup_download *d);

#endif
