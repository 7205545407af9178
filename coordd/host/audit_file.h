/* audit_file.h - appends lines to a file, and rotates it to PATH.1 to PATH.3.
 *
 * The file is opened for each call, so an operator may move or delete it at any time. The
 * functions return 0 or an errno. */
#ifndef COORD_HOST_AUDIT_FILE_H
#define COORD_HOST_AUDIT_FILE_H

#include "libcoord/base/bytes.h"

enum { AUDIT_FILES = 4, AUDIT_FILE_BYTES_MAX = 16 * 1024 * 1024 };

/* Appends `lines` to the file, and rotates the file when it is full. Removes what it has written
 * from the front of `lines`. No line may exceed file_bytes_max. */
int audit_file_append(const char *path, size_t file_bytes_max, struct buffer *lines);
int audit_file_sync(const char *path);

#endif
