/* principal.h - the kinds of principals, and the patterns that match them. Pure.
 *
 * The state machine judges rights with these functions, so their results must never change. */
#ifndef COORD_BASE_PRINCIPAL_H
#define COORD_BASE_PRINCIPAL_H

#include "libcoord/base/bytes.h"

/* Returns how well the pattern matches the principal, or 0 if it does not. The exact name ranks
 * highest, then the longest prefix, `known` and `anyone`. */
uint32_t who_rank(struct slice pattern, struct slice principal);
/* True if the principal is member:N, or a Byzantine cell's operator:NAME. Access lists, shares and
 * quotas on principals do not restrict an operator, but quotas on paths do. */
bool who_is_operator(struct slice principal);
bool who_is_member(struct slice principal);
/* Returns the N of member:N. */
uint32_t who_seat(const char *member);
/* True if the principal is authenticated, by a certificate or by the kernel. */
bool who_is_known(struct slice principal);
/* True if the principal is authenticated, and is neither member:N nor uid:N. */
bool who_is_certified_user(struct slice principal);

#endif
