/* who.h - patterns that name principals: a name, `prefix*`, `known` or `anyone`. Pure. */
#ifndef COORD_STATE_WHO_H
#define COORD_STATE_WHO_H

#include "libcoord/base/bytes.h"

enum { WHO_BYTES_MAX = 255 };

/* NULL, or a constant that says what is wrong with the pattern. */
const char *who_check(struct slice pattern);
/* 0: no match. Of several matches the highest decides: the name, the longest prefix, `known`,
 * `anyone`. */
uint32_t who_rank(struct slice pattern, struct slice principal);
/* member:N or, only in a Byzantine cell, operator:NAME. No list or quota restricts them. */
bool who_is_operator(struct slice principal);
bool who_is_member(struct slice principal);
/* A certificate or the kernel has named it. */
bool who_is_known(struct slice principal);
/* Known, and neither member:N nor uid:N. */
bool who_is_certified_user(struct slice principal);

#endif
