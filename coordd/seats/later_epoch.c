/* later_epoch.c - see later_epoch.h. */
#define _GNU_SOURCE
#include "coordd/seats/later_epoch.h"

#include <dirent.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/host/backup/backup_folder.h"
#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "coordd/os/thread.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

/* A listing that runs in its own thread. The caller and the thread each release it, and the second
 * frees it. */
struct listing {
    char dir[SETTING_TEXT_BYTES_MAX];
    uint8_t cell[REPLICA_CELL_ID_BYTES];
    _Atomic uint64_t highest;
    atomic_bool released;
};

static void release(struct listing *l)
{
    if (atomic_exchange(&l->released, true))
        free(l);
}

static void *list(void *context)
{
    struct listing *l = context;
    DIR *folder = opendir(l->dir);
    struct backup_name name;
    for (const struct dirent *entry; folder != NULL && (entry = readdir(folder)) != NULL;)
        if (backup_name_parse(entry->d_name, l->cell, &name) && name.epoch > l->highest)
            l->highest = name.epoch;
    if (folder != NULL)
        (void)closedir(folder);
    release(l);
    return NULL;
}

uint64_t later_epoch_find(const struct backup_config *backup,
                          const uint8_t cell[REPLICA_CELL_ID_BYTES], uint64_t own)
{
    if (backup->dir[0] == '\0')
        return 0;
    const int64_t until_ns = clock_now_ns() + ms_to_ns(LATER_EPOCH_MS_MAX);
    struct listing *l = check_calloc(1, sizeof *l);
    pthread_t thread;
    memcpy(l->dir, backup->dir, sizeof l->dir);
    memcpy(l->cell, cell, sizeof l->cell);
    if (!thread_start(&thread, "coordd-backups", list, l)) {
        free(l);
        return 0;
    }
    (void)pthread_detach(thread);
    while (!l->released && clock_now_ns() < until_ns)
        (void)poll(NULL, 0, 1);
    if (!l->released)
        LOG_WARNING("backup", log_text("dir", backup->dir),
                    log_text("text", "the folder does not respond"),
                    log_text("so", "the server starts without knowing of a later epoch in it"));
    uint64_t highest = l->highest;
    release(l);
    return highest > own ? highest : 0;
}
