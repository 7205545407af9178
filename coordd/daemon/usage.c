/* usage.c - see usage.h. */
#define _GNU_SOURCE
#include "coordd/daemon/usage.h"

#include <dirent.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "libcoord/base/units.h"

/* From Linux 6.2 on, the size of the directory is the count. */
uint64_t usage_open_descriptors(void)
{
    struct stat about;
    if (stat("/proc/self/fd", &about) == 0 && about.st_size > 0)
        return (uint64_t)about.st_size;
    uint64_t count = 0;
    DIR *listing = opendir("/proc/self/fd");
    if (listing == NULL)
        return 0;
    for (const struct dirent *entry; (entry = readdir(listing)) != NULL;)
        count += entry->d_name[0] != '.';
    (void)closedir(listing);
    return count;
}

uint64_t usage_descriptors_max(void)
{
    struct rlimit limit;
    return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : 0;
}

/* Returns the resident memory of the process, or 0 if it is unknown. */
static uint64_t resident_bytes(void)
{
    char line[128] = "", *second;
    FILE *file = fopen("/proc/self/statm", "re");
    if (file == NULL)
        return 0;
    bool is_read = fgets(line, sizeof line, file) != NULL;
    (void)fclose(file);
    (void)strtoull(line, &second, 10);
    return is_read ? strtoull(second, NULL, 10) * (uint64_t)sysconf(_SC_PAGESIZE) : 0;
}

void usage_describe(struct page *p)
{
    struct timespec used;
    uint64_t descriptors = usage_open_descriptors(), most = usage_descriptors_max();
    uint64_t bytes = resident_bytes();
    if (clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used) == 0)
        page_counter(p, "process_cpu_seconds_total",
                     (double)used.tv_sec + (double)used.tv_nsec / (double)NS_PER_S,
                     "User and system CPU time.");
    if (bytes != 0)
        page_gauge(p, "process_resident_memory_bytes", (double)bytes, "Resident memory.");
    if (descriptors != 0)
        page_gauge(p, "process_open_fds", (double)descriptors, "Open file descriptors.");
    if (most != 0)
        page_gauge(p, "process_max_fds", (double)most, "The limit on file descriptors.");
}
