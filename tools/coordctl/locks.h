/* locks.h - how the claims of a lock are shown. */
#ifndef COORDCTL_LOCKS_H
#define COORDCTL_LOCKS_H

#include "tools/coordctl/output.h"

void locks_add_json(cJSON *array, const coord_lock_info *lock);
/* An array of that name, of holders or waiters. */
void locks_claims_json(cJSON *object, const char *name, const coord_claim *claims, size_t count);

/* Prints "PATH  HOW  session 12 (host, pid 345), exclusive, generation 6". */
void locks_print_holder(const char *path, const char *how, const coord_claim *claim);

#endif
