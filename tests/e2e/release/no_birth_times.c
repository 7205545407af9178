/* no_birth_times.c - preloaded by make.py and records.py: the file system seems to keep no birth
 * times. The unpacked directories then count as the originals, and not as copies that wait for a
 * recovery. */
#define _GNU_SOURCE
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int statx(int dirfd, const char *path, int flags, unsigned mask, struct statx *buf)
{
    int result = (int)syscall(SYS_statx, dirfd, path, flags, mask, buf);

    if (result == 0)
        buf->stx_mask &= ~STATX_BTIME;
    return result;
}
