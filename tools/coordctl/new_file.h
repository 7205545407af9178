/* new_file.h - a file that gets its name only when it is complete and synced.
 *
 * Until then it is a hidden file of mode 0600 in the same directory, which is also deleted when
 * INT, TERM, HUP, QUIT or PIPE ends the program. One at a time. Functions return 0 or an errno. */
#ifndef COORDCTL_NEW_FILE_H
#define COORDCTL_NEW_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct new_file {
    char *path; /* owned; symbolic links are resolved */
    int fd, directory_fd;
};

/* False, after a message, unless the path names a regular file or a new one. */
bool new_file_check_name(const char *path);
/* new_file_release follows in any case. */
int new_file_begin(struct new_file *f, const char *path);
/* Offset 0 discards all earlier writes. */
int new_file_write(struct new_file *f, uint64_t offset, const void *data, size_t length);
int new_file_commit(struct new_file *f);
void new_file_release(struct new_file *f);

#endif
