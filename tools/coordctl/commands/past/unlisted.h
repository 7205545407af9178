/* unlisted.h - finds the nodes of a subtree whose present value no listed change has written. */
#ifndef COORDCTL_COMMANDS_PAST_UNLISTED_H
#define COORDCTL_COMMANDS_PAST_UNLISTED_H

#include "tools/coordctl/commands/past/changes.h"

enum { UNLISTED_LEAVES_MAX = 20000 }; /* further nodes are not looked at */

struct unlisted {
    size_t count;
    char *example; /* owned; the path of one of them, or NULL */
};

/* `listed` are the changes of the subtree after `since`, which may be all 0. */
coord_error unlisted_find(struct cell *cell, const char *path, const struct changes *listed,
                          coord_moment since, struct unlisted *ret);

#endif
