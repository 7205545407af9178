/* failing_rename.c - a library to preload. It kills the process just before its Nth rename or
 * rmdir, where N is COORD_FAILING_RENAME. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void count(void)
{
    static long calls;
    const char *fatal = getenv("COORD_FAILING_RENAME");
    if (fatal != NULL && ++calls == strtol(fatal, NULL, 10))
        (void)raise(SIGKILL);
}

__attribute__((visibility("default"))) int rename(const char *from, const char *to)
{
    return renameat(AT_FDCWD, from, AT_FDCWD, to);
}

__attribute__((visibility("default"))) int renameat(int from_at, const char *from, int to_at,
                                                    const char *to)
{
    count();
    return renameat2(from_at, from, to_at, to, 0);
}

__attribute__((visibility("default"))) int rmdir(const char *path)
{
    count();
    return unlinkat(AT_FDCWD, path, AT_REMOVEDIR);
}
