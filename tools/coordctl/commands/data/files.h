/* files.h - reads a local folder as a subtree. It is the inverse of render/folder.h. */
#ifndef COORDCTL_COMMANDS_DATA_FILES_H
#define COORDCTL_COMMANDS_DATA_FILES_H

#include "tools/coordctl/commands/data/nodes.h"

/* A larger folder is refused. The bytes are those of its contents and paths. */
enum { FILES_BYTES_MAX = 256 << 20, FILES_COUNT_MAX = 1000000 };

struct files_options {
    bool trims;           /* a text file of one line loses its line break */
    bool takes_stand_ins; /* git-crypt's ciphertext and a pointer of Git LFS are no error */
};

/* False for "-". */
bool files_is_folder(const char *name);
/* Gives one sorted subtree whose top is "/". A directory without content is an implied node.
 * Returns false after a message. The caller releases `n` in any case. */
bool files_read(const char *folder, struct files_options options, struct nodes *n);

#endif
