/* vitals.c - see vitals.h. */
#define _GNU_SOURCE
#include "coordd/host/vitals.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "coordd/host/journal.h"
#include "coordd/net/shim/connection.h"
#include "coordd/os/cpu_wait.h"
#include "coordd/os/skew.h"
#include "libcoord/base/fitness.h"
#include "libcoord/base/units.h"

enum {
    COMMITS_MIN = 3, /* the median of fewer commits says nothing about the disk */
    FILES_SAMPLED = 100,
};

static int by_value(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

uint64_t vitals_sync_us(const struct journal_disk *disk)
{
    const uint64_t all = disk->commits_count;
    const size_t count = all < JOURNAL_COMMITS_KEPT ? (size_t)all : JOURNAL_COMMITS_KEPT;
    int64_t sorted_ns[JOURNAL_COMMITS_KEPT];
    if (count < COMMITS_MIN)
        return 0;
    memcpy(sorted_ns, disk->commit_ns, sizeof sorted_ns);
    qsort(sorted_ns, count, sizeof *sorted_ns, by_value);
    int64_t sync_ns = sorted_ns[(count - 1) / 2];
    int64_t latest_ns = ns_min(disk->commit_ns[(all - 1) % JOURNAL_COMMITS_KEPT],
                               disk->commit_ns[(all - 2) % JOURNAL_COMMITS_KEPT]);
    if (latest_ns > ms_to_ns(FITNESS_DISK_MS))
        sync_ns = ns_max(sync_ns, latest_ns);
    return (uint64_t)sync_ns / 1000;
}

static void look_at_disk(struct journal *journal, struct machine_status *to)
{
    struct journal_disk disk;
    journal_disk(journal, &disk);
    to->sync_us = vitals_sync_us(&disk);
    to->disk_free_bytes = disk.free_bytes;
    to->disk_bytes = disk.bytes;
    to->disk_full = disk.low;
}

/* Estimates how many descriptors are in use. Listing 100,000 would stall the network thread, so one
 * poll tests an evenly spaced sample. */
static void look_at_files(struct machine_status *to)
{
    struct rlimit limit;
    struct pollfd sample[FILES_SAMPLED];
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return;
    rlim_t end =
        limit.rlim_cur < CONNECTION_DESCRIPTORS_MAX ? limit.rlim_cur : CONNECTION_DESCRIPTORS_MAX;
    nfds_t count = end < FILES_SAMPLED ? end : FILES_SAMPLED, open_count = 0;
    for (nfds_t i = 0; i < count; i++)
        sample[i] = (struct pollfd){.fd = (int)((2 * i + 1) * end / (2 * count))};
    if (count == 0 || poll(sample, count, 0) < 0)
        return;
    for (nfds_t i = 0; i < count; i++)
        open_count += (sample[i].revents & POLLNVAL) == 0;
    to->files_max = (uint32_t)end;
    to->files_percent = (uint32_t)(100 * open_count / count);
}

void vitals_get(void *journal, struct machine_status *ret)
{
    *ret = (struct machine_status){.cpu_wait_us = cpu_wait_us(), .clock_skew_ppm = skew_ppm()};
    if (journal != NULL)
        look_at_disk(journal, ret);
    look_at_files(ret);
}
