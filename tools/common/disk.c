/* disk.c - see disk.h. */
#define _GNU_SOURCE
#include "tools/common/disk.h"

#include <dirent.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "tools/common/memory.h"
#include "tools/common/stream.h"

#define ACCESS_LIST "system.posix_acl_access"

unsigned disk_type(struct place at)
{
    struct stat s;
    return fstatat(at.directory, at.name, &s, AT_SYMLINK_NOFOLLOW) == 0 ? s.st_mode & S_IFMT : 0;
}

int disk_enter(struct place at)
{
    return openat(at.directory, at.name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

void disk_close(int fd)
{
    int error = errno;
    if (fd >= 0)
        close(fd);
    errno = error;
}

bool disk_exceeds(int fd, size_t bytes_max)
{
    struct stat s;
    if (fd < 0 || fstat(fd, &s) != 0 || !S_ISREG(s.st_mode))
        return false;
    off_t at = lseek(fd, 0, SEEK_CUR);
    return at >= 0 && at < s.st_size && (uint64_t)(s.st_size - at) > bytes_max;
}

char *disk_read(struct place at, size_t bytes_max, size_t *ret_length)
{
    return disk_drain(openat(at.directory, at.name, O_RDONLY | O_CLOEXEC), bytes_max, ret_length);
}

char *disk_drain(int fd, size_t bytes_max, size_t *ret_length)
{
    enum { FIRST_BYTES = 4096 };
    char *data = NULL;
    size_t length = 0, capacity = 0;
    ssize_t got = fd;
    bool is_too_large = disk_exceeds(fd, bytes_max);
    while (!is_too_large && got >= 0 && length <= bytes_max) {
        if (length == capacity) {
            capacity = (capacity < bytes_max / 2 ? 2 * capacity : bytes_max) + FIRST_BYTES;
            data = memory_resize(data, capacity, 1);
        }
        got = stream_read(fd, data + length, capacity - length);
        if (got == 0) {
            close(fd);
            data[length] = '\0';
            *ret_length = length;
            return data;
        }
        length += got > 0 ? (size_t)got : 0;
    }
    int error = got < 0 ? errno : EFBIG;
    disk_close(fd);
    free(data);
    errno = error;
    return NULL;
}

bool disk_equals(struct place at, const char *data, size_t length)
{
    size_t found = 0;
    char *old = disk_type(at) == S_IFREG ? disk_read(at, length, &found) : NULL;
    bool equal = old != NULL && found == length && memcmp(old, data, length) == 0;
    free(old);
    return equal;
}

bool disk_is_current(struct place at, const struct rights *rights, const char *data, size_t length)
{
    struct stat s;
    return fstatat(at.directory, at.name, &s, AT_SYMLINK_NOFOLLOW) == 0 &&
           (!rights->has_mode || (s.st_mode & ALLPERMS) == rights->mode) &&
           (!rights->has_user || s.st_uid == rights->user) &&
           (!rights->has_group || s.st_gid == rights->group) && disk_equals(at, data, length);
}

struct disk_stamp disk_stamp_of(struct place at)
{
    struct stat s;
    if (fstatat(at.directory, at.name, &s, AT_SYMLINK_NOFOLLOW) != 0)
        return (struct disk_stamp){0};
    return (struct disk_stamp){s.st_dev, s.st_ino, (uint64_t)s.st_size,
                               (uint64_t)s.st_ctim.tv_sec * 1000000000 +
                                   (uint64_t)s.st_ctim.tv_nsec};
}

bool disk_is_mount_point(struct place at)
{
    struct statx s;
    return statx(at.directory, at.name, AT_SYMLINK_NOFOLLOW, 0, &s) == 0 &&
           (s.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

/* Setting a list also sets the mode. Whoever opened the file under the old mode could read its
 * content later, so the list admits only the owner until fchmod follows. */
static void close_access_list(char *list, size_t length)
{
    struct posix_acl_xattr_entry entry;
    for (size_t at = sizeof(struct posix_acl_xattr_header); at + sizeof(entry) <= length;
         at += sizeof(entry)) {
        memcpy(&entry, list + at, sizeof(entry));
        if (le16toh(entry.e_tag) == ACL_MASK || le16toh(entry.e_tag) == ACL_OTHER)
            entry.e_perm = 0;
        memcpy(list + at, &entry, sizeof(entry));
    }
}

static bool copy_attribute(int from, int to, const char *name)
{
    char *value = memory_resize(NULL, XATTR_SIZE_MAX, 1);
    ssize_t length = fgetxattr(from, name, value, XATTR_SIZE_MAX);
    if (length < 0)
        (void)fremovexattr(to, name); /* the directory may have passed one on */
    else if (strcmp(name, ACCESS_LIST) == 0)
        close_access_list(value, (size_t)length);
    bool ok = length < 0 || fsetxattr(to, name, value, (size_t)length, 0) == 0 || errno == ENOTSUP;
    free(value);
    return ok;
}

static bool copy_permissions(struct place model, const struct rights *r, int to)
{
    struct stat s;
    int from = openat(model.directory, model.name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    bool ok =
        from >= 0 && fstat(from, &s) == 0 &&
        fchown(to, r->has_user ? r->user : s.st_uid, r->has_group ? r->group : s.st_gid) == 0 &&
        copy_attribute(from, to, ACCESS_LIST) && copy_attribute(from, to, "security.selinux");
    disk_close(from);
    mode_t kept = r->has_user || r->has_group ? ACCESSPERMS : ALLPERMS; /* as with chown */
    return ok && fchmod(to, r->has_mode ? r->mode : s.st_mode & kept) == 0;
}

static bool create(struct place at, struct place model, const struct rights *rights,
                   const char *data, size_t length, bool syncs)
{
    bool has_model = disk_type(model) == S_IFREG;
    const struct rights r = rights != NULL ? *rights : (struct rights){0};
    bool gets_mode = has_model || r.has_mode;
    /* A write would clear the set-user-ID bit that the file takes from its model. */
    bool copies_last = has_model && !r.has_mode && !r.has_user && !r.has_group;
    int fd = openat(at.directory, at.name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                    gets_mode ? S_IRUSR | S_IWUSR : DEFFILEMODE);
    bool ok =
        fd >= 0 &&
        (copies_last || (has_model ? copy_permissions(model, &r, fd) : rights_give(&r, fd))) &&
        stream_write(fd, data, length) && (!copies_last || copy_permissions(model, &r, fd)) &&
        (!syncs || fsync(fd) == 0);
    disk_close(fd);
    return ok;
}

bool disk_create(struct place at, struct place model, const struct rights *rights, const char *data,
                 size_t length)
{
    return create(at, model, rights, data, length, true);
}

bool disk_create_scratch(struct place at, struct place model, const struct rights *rights,
                         const char *data, size_t length)
{
    return create(at, model, rights, data, length, false);
}

bool disk_create_directory(struct place at, const struct rights *rights)
{
    if (mkdirat(at.directory, at.name, rights->has_mode ? S_IRWXU : ACCESSPERMS) != 0)
        return false;
    int fd = disk_enter(at);
    bool ok = fd >= 0 && rights_give(rights, fd);
    int error = errno;
    disk_close(fd);
    if (!ok) /* otherwise a retry would keep it as it is */
        (void)unlinkat(at.directory, at.name, AT_REMOVEDIR);
    errno = error;
    return ok;
}

static DIR *open_names(struct place at)
{
    int fd = disk_enter(at);
    DIR *entries = fd >= 0 ? fdopendir(fd) : NULL;
    if (entries == NULL)
        disk_close(fd);
    return entries;
}

/* Closes the directory after its last name. */
static const char *next_name(DIR *entries)
{
    for (const struct dirent *e; (e = readdir(entries)) != NULL;)
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            return e->d_name;
    closedir(entries);
    return NULL;
}

size_t disk_count_names(struct place at)
{
    DIR *entries = open_names(at);
    size_t count = 0;
    while (entries != NULL && next_name(entries) != NULL)
        count++;
    return entries != NULL ? count : SIZE_MAX;
}

void disk_remove_all(struct place at)
{
    if (unlinkat(at.directory, at.name, 0) == 0 || errno != EISDIR)
        return;
    DIR *entries = open_names(at);
    for (const char *name; entries != NULL && (name = next_name(entries)) != NULL;)
        disk_remove_all((struct place){dirfd(entries), name});
    (void)unlinkat(at.directory, at.name, AT_REMOVEDIR);
}
