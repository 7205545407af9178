/* owner.c - see owner.h. */
#define _GNU_SOURCE
#include "coordd/admin/owner.h"

#include <errno.h>
#include <libgen.h>
#include <linux/capability.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "coordd/admin/cell_files.h"

static bool find_owner(const char *dir, struct stat *ret)
{
    struct cell_path parent = cell_file_path(dir, "");
    return stat(cell_file_path(dir, CELL_FILE_MEMBER).text, ret) == 0 || stat(dir, ret) == 0 ||
           stat(dirname(parent.text), ret) == 0;
}

/* Restores CAP_DAC_READ_SEARCH, which setfsuid has dropped. The owner of a container's volume may
 * be unable to traverse the path to it. */
static void keep_reading(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {{0}};
    if (syscall(SYS_capget, &header, sets) != 0)
        return;
    sets[0].effective |= sets[0].permitted & (uint32_t)CAP_TO_MASK(CAP_DAC_READ_SEARCH);
    (void)syscall(SYS_capset, &header, sets);
}

void owner_enter(const char *dir)
{
    int error = errno;
    struct stat about;
    if (geteuid() == 0 && find_owner(dir, &about) && about.st_uid != 0) {
        (void)setfsgid(about.st_gid);
        (void)setfsuid(about.st_uid);
        keep_reading();
    }
    errno = error;
}

void owner_leave(void)
{
    int error = errno;
    (void)setfsuid(geteuid());
    (void)setfsgid(getegid());
    errno = error;
}
