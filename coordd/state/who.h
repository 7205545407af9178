/* who.h - patterns that name principals: a name, `prefix*`, `known` or `anyone`. Pure. */
#ifndef COORD_STATE_WHO_H
#define COORD_STATE_WHO_H

#include "libcoord/base/bytes.h"
#include "libcoord/base/principal.h"

enum { WHO_BYTES_MAX = 255 };

/* Returns NULL, or a constant that says what is wrong with the pattern. */
const char *who_check(struct slice pattern);

#endif
