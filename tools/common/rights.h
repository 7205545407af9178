/* rights.h - the mode and owner that --mode and --owner give to files and new directories.
 *
 * What they leave open is inherited from the replaced file, or from the umask and the directory. A
 * zeroed struct sets nothing. */
#ifndef COMMON_RIGHTS_H
#define COMMON_RIGHTS_H

#include <stdint.h>

#include "tools/common/problem.h"

struct rights {
    bool has_mode, has_user, has_group;
    uint32_t mode, user, group;
};

/* `mode` is octal; `owner` is USER, USER:GROUP or :GROUP, by name or number. Both may be NULL. */
bool rights_parse(struct rights *r, const char *mode, const char *owner, struct problem *why);
/* A directory can also be entered by those who may read it, and its owner has all rights. A
 * failure sets errno. */
bool rights_give(const struct rights *r, int fd);

#endif
