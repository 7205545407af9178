/* dials.h - a file of numbers that ../lib/sites.py changes while the program runs. */
#ifndef COORD_BENCH_DIALS_H
#define COORD_BENCH_DIALS_H

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "tools/bench/measure.h"

static inline const volatile void *dials_map(const char *path, size_t bytes)
{
    int fd = open(path, O_RDONLY);
    void *dials = fd < 0 ? MAP_FAILED : mmap(NULL, bytes, PROT_READ, MAP_SHARED, fd, 0);
    if (dials == MAP_FAILED)
        die("cannot map %s", path);
    (void)close(fd);
    return dials;
}

#endif
