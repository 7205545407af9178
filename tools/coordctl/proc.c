/* proc.c - see proc.h. */
#define _GNU_SOURCE
#include "tools/coordctl/proc.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/coordctl/render/disk.h"

enum { STAT_BYTES_MAX = 4096, NAME_FIELD = 2 };

int64_t proc_stat_field(uint32_t pid, enum proc_field field)
{
    char path[sizeof("/proc/4294967295/stat")];
    size_t length;
    snprintf(path, sizeof(path), "/proc/%" PRIu32 "/stat", pid);
    char *text = disk_read((struct place){AT_FDCWD, path}, STAT_BYTES_MAX, &length);
    const char *at = text != NULL ? strrchr(text, ')') : NULL; /* the name may contain blanks */
    for (int i = NAME_FIELD; at != NULL && i < (int)field; i++)
        at = strchr(at + 1, ' ');
    int64_t value = at != NULL ? strtoll(at, NULL, 0) : 0;
    free(text);
    return value;
}
