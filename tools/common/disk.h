/* disk.h - file operations on one name in an open directory. Except for disk_read, none follows a
 * symbolic link. A failure sets errno. */
#ifndef COMMON_DISK_H
#define COMMON_DISK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "tools/common/rights.h"

struct place {
    int directory; /* -1: it does not exist, so neither does the name */
    const char *name;
};

/* The S_IFMT bits; 0 if the name is missing. */
unsigned disk_type(struct place at);
/* A descriptor, or -1. */
int disk_enter(struct place at);
/* Accepts -1, and keeps errno. */
void disk_close(int fd);
/* Returns whether `fd` is a regular file that has more than bytes_max left to read. */
bool disk_exceeds(int fd, size_t bytes_max);
/* The content and a NUL, which the caller frees; NULL with EFBIG above bytes_max. */
char *disk_read(struct place at, size_t bytes_max, size_t *ret_length);
/* The same from a descriptor, which it closes. Accepts -1. */
char *disk_drain(int fd, size_t bytes_max, size_t *ret_length);
bool disk_equals(struct place at, const char *data, size_t length);
/* Whether it is a file with this content, and with the mode and owner that `rights` gives. */
bool disk_is_current(struct place at, const struct rights *rights, const char *data, size_t length);
/* Tells one version of a file from the others. Any change of its content, mode or owner moves the
 * time. A zeroed struct matches no file. */
struct disk_stamp {
    uint64_t device, inode, size, changed_ns;
};
/* Zeroed if the name is missing. */
struct disk_stamp disk_stamp_of(struct place at);
/* Of a directory; SIZE_MAX if it cannot be read. */
size_t disk_count_names(struct place at);
bool disk_is_mount_point(struct place at);
/* Creates and syncs a new file. If `model` is a file, the new one gets its owner, mode, access
 * control list and security label. `rights` override those before the file has content, and may be
 * NULL. */
bool disk_create(struct place at, struct place model, const struct rights *rights, const char *data,
                 size_t length);
/* The same without the sync, for a file that will be thrown away. */
bool disk_create_scratch(struct place at, struct place model, const struct rights *rights,
                         const char *data, size_t length);
bool disk_create_directory(struct place at, const struct rights *rights);
/* Removes a file or a whole directory, as far as possible. */
void disk_remove_all(struct place at);

#endif
