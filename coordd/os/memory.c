/* memory.c - see memory.h. */
#define _GNU_SOURCE
#include "coordd/os/memory.h"

#include <inttypes.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

enum { LINE_BYTES = PATH_MAX + 64 };

/* Returns the lower of two limits, where 0 means no limit. */
static uint64_t least(uint64_t a, uint64_t b)
{
    if (a == 0 || b == 0)
        return a == 0 ? b : a;
    return a < b ? a : b;
}

/* Returns the first number in the file, or 0 if it has none, as with "max". */
static uint64_t number_in(const char *path)
{
    uint64_t number = 0;
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return 0;
    if (fscanf(file, "%" SCNu64, &number) != 1)
        number = 0;
    (void)fclose(file);
    return number;
}

static uint64_t of_machine(const char *root)
{
    char path[PATH_MAX], line[LINE_BYTES];
    uint64_t kib = 0;
    (void)snprintf(path, sizeof path, "%s/proc/meminfo", root);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return 0;
    while (kib == 0 && fgets(line, sizeof line, file) != NULL)
        if (sscanf(line, "MemTotal: %" SCNu64, &kib) != 1)
            kib = 0;
    (void)fclose(file);
    return kib * 1024;
}

/* Returns the lowest limit of the control group and its ancestors. In a container, `group` may be
 * the host's path, which does not exist there. The root of the mount then has the container's
 * limit. */
static uint64_t of_group(const char *root, const char *mount, const char *name, const char *group)
{
    uint64_t bytes = 0;
    for (size_t length = strlen(group);;) {
        char path[2 * PATH_MAX + 64];
        (void)snprintf(path, sizeof path, "%s/sys/fs/cgroup%s%.*s/%s", root, mount, (int)length,
                       group, name);
        bytes = least(bytes, number_in(path));
        const char *slash = memrchr(group, '/', length);
        if (slash == NULL)
            return bytes;
        length = (size_t)(slash - group);
    }
}

/* Returns the lowest limit of the process's control groups. A line of /proc/self/cgroup is
 * number:controllers:group, and it has no controllers in cgroup version 2. */
static uint64_t of_groups(const char *root)
{
    char path[PATH_MAX], line[LINE_BYTES];
    uint64_t bytes = 0;
    (void)snprintf(path, sizeof path, "%s/proc/self/cgroup", root);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return 0;
    while (fgets(line, sizeof line, file) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        char *controllers = strchr(line, ':');
        char *group = controllers == NULL ? NULL : strchr(controllers + 1, ':');
        if (group == NULL)
            continue;
        *group++ = '\0';
        controllers++;
        if (controllers[0] == '\0') /* above memory.high, the kernel stalls the process */
            bytes = least(bytes, least(of_group(root, "", "memory.max", group),
                                       of_group(root, "", "memory.high", group)));
        else if (strcmp(controllers, "memory") == 0)
            bytes = least(bytes, of_group(root, "/memory", "memory.limit_in_bytes", group));
    }
    (void)fclose(file);
    return bytes;
}

static uint64_t of_process(void)
{
    struct rlimit limit;
    uint64_t bytes = 0;
    if (getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY)
        bytes = least(bytes, limit.rlim_cur);
    if (getrlimit(RLIMIT_DATA, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY)
        bytes = least(bytes, limit.rlim_cur);
    return bytes;
}

uint64_t memory_bytes(const char *root)
{
    return least(of_machine(root), least(of_groups(root), of_process()));
}

/* The state gets a third of the memory beyond SERVER_BYTES. A member that fetches a snapshot holds
 * it beside its own state until it is installed. The last third is for queues, caches and the
 * allocator. */
uint64_t memory_for_state(const char *root)
{
    /* SERVER_BYTES is set aside for the server itself. */
    enum { SERVER_BYTES = 100 << 20, STATE_BYTES_MIN = 4 << 20 };
    uint64_t bytes = memory_bytes(root);
    if (bytes < SERVER_BYTES + 3 * STATE_BYTES_MIN)
        return bytes == 0 ? 0 : STATE_BYTES_MIN;
    return (bytes - SERVER_BYTES) / 3;
}

/* Allows as many TLS connections with a session as fit into a quarter of the memory, within the
 * bounds below. CONNECTIONS_MAX is enough for each session of a cell to have its own connection. */
uint32_t memory_for_connections(const char *root)
{
    enum { CONNECTION_BYTES = 48 * 1024, CONNECTIONS_MIN = 20000, CONNECTIONS_MAX = 120000 };
    uint64_t fit = memory_bytes(root) / 4 / CONNECTION_BYTES;
    return fit < CONNECTIONS_MIN ? CONNECTIONS_MIN : (uint32_t)least(fit, CONNECTIONS_MAX);
}
