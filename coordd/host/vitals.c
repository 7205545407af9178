/* vitals.c - see vitals.h. */
#define _GNU_SOURCE
#include "coordd/host/vitals.h"

#include <poll.h>
#include <stdlib.h>
#include <sys/resource.h>

#include "coordd/host/journal.h"
#include "coordd/net/shim/connection.h"
#include "coordd/os/cpu_wait.h"
#include "coordd/os/skew.h"

enum {
    COMMITS_MIN = 3, /* the median of fewer says nothing of the disk */
    FILES_SAMPLED = 100,
};

static int by_value(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

static void look_at_disk(struct journal *journal, struct machine_status *to)
{
    struct journal_disk disk;
    journal_disk(journal, &disk);
    size_t count = disk.commits_count < JOURNAL_COMMITS_KEPT ? (size_t)disk.commits_count
                                                             : JOURNAL_COMMITS_KEPT;
    qsort(disk.commit_ns, count, sizeof *disk.commit_ns, by_value);
    to->sync_us = count < COMMITS_MIN ? 0 : (uint64_t)disk.commit_ns[(count - 1) / 2] / 1000;
    to->disk_free_bytes = disk.free_bytes;
    to->disk_bytes = disk.bytes;
    to->disk_full = disk.low;
}

/* Listing 100,000 descriptors would stall the network thread. One poll tests evenly spaced ones. */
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
