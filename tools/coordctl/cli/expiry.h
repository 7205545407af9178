/* expiry.h - warnings of certificates that end soon. */
#ifndef COORDCTL_CLI_EXPIRY_H
#define COORDCTL_CLI_EXPIRY_H

#include <stdint.h>

#include "tools/common/problem.h"

/* Whole days until this UNIX time; negative once it has passed. */
int64_t expiry_days_left(int64_t not_after);
/* Whether the certificate in $COORD_TLS or its chain ends soon; `why` then says when. */
bool expiry_of_own(struct problem *why);
/* Prints that on standard error. */
void expiry_warn_of_own(void);

#endif
