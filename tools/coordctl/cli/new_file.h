/* new_file.h - the output of a command: a file that gets its name only when it is complete and
 * synced, or a stream (stream.h).
 *
 * Until then the file is a hidden one of mode 0600 in the same directory, which is also deleted
 * when INT, TERM, HUP, QUIT or PIPE ends the program. One at a time. Functions return 0 or an
 * errno. */
#ifndef COORDCTL_CLI_NEW_FILE_H
#define COORDCTL_CLI_NEW_FILE_H

#include <stdbool.h>
#include <stddef.h>

struct new_file {
    char *path; /* owned; symbolic links are resolved; NULL for a stream */
    int fd;
    int stream; /* gets the content of `fd` at the commit; or -1 */
};

/* False, after a message, if the name is empty or a directory. */
bool new_file_check_name(const char *name);
/* new_file_release follows in any case. */
int new_file_begin(struct new_file *f, const char *name);
/* Before the first write: keeps a stream's content in $TMPDIR until the commit. */
int new_file_hold_back(struct new_file *f);
/* Discards all earlier writes. A stream must be held back. */
int new_file_rewind(struct new_file *f);
int new_file_write(struct new_file *f, const void *data, size_t length);
int new_file_commit(struct new_file *f);
void new_file_release(struct new_file *f);

#endif
