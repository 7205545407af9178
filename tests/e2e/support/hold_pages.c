/* hold_pages.c - locks files in the page cache, as `vmtouch -l` does, and prints the pid that
 * holds them. The kernel then ignores the advice to drop their pages. */
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

int main(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        int fd = open(argv[i], O_RDONLY | O_CLOEXEC);
        off_t size = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);
        if (size != 0 &&
            mmap(NULL, (size_t)size, PROT_READ, MAP_SHARED | MAP_LOCKED, fd, 0) == MAP_FAILED)
            err(1, "%s", argv[i]);
    }
    dprintf(STDOUT_FILENO, "%d\n", getpid());
    return pause();
}
