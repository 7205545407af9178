/* random.h - bytes that nobody can guess. */
#ifndef COORD_OS_RANDOM_H
#define COORD_OS_RANDOM_H

#include <stddef.h>
#include <stdint.h>

/* From the system's generator; ends the process if it has none. */
void random_fill(void *out, size_t length);
/* For a new data directory; never 0. */
uint64_t random_incarnation(void);

#endif
