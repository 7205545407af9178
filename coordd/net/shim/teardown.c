/* teardown.c - see teardown.h. */
#define _GNU_SOURCE
#include "coordd/net/shim/teardown.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coordd/net/admission.h"
#include "coordd/net/shim/connection.h"

/* No duplicates are made with a limit below DESCRIPTORS_MIN: so few clients cost no time worth
 * saving, and the server needs its reserve for files. */
enum { DESCRIPTORS_MIN = 1024, DUPLICATES_MAX = 64 };

static atomic_int duplicates[CONNECTION_DESCRIPTORS_MAX]; /* by descriptor; 0: none */

void teardown_first(int fd)
{
    struct stat about;
    int end = admission_descriptors_end();
    if (end < DESCRIPTORS_MIN || fd >= CONNECTION_DESCRIPTORS_MAX || duplicates[fd] != 0 ||
        fstat(fd, &about) != 0 || !S_ISSOCK(about.st_mode))
        return;
    int duplicate = fcntl(fd, F_DUPFD_CLOEXEC, end - DUPLICATES_MAX);
    if (duplicate > 0)
        duplicates[fd] = duplicate;
}

void teardown_forget(int fd)
{
    if (fd >= 0 && fd < CONNECTION_DESCRIPTORS_MAX && duplicates[fd] != 0)
        (void)close(atomic_exchange(&duplicates[fd], 0));
}
