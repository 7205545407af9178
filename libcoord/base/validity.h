/* validity.h - when to warn of the end of a certificate or a revocation list. */
#ifndef COORD_BASE_VALIDITY_H
#define COORD_BASE_VALIDITY_H

#include <stdbool.h>
#include <stdint.h>

enum { VALIDITY_WARNING_DAYS_MAX = 30, VALIDITY_LASTING_DAYS_MIN = 14 };
/* A server warns of so many principals. It does not name those whose certificates end later. */
enum { VALIDITY_CLIENTS_MAX = 64 };

/* A program renews a certificate with a shorter life, and connections often outlive it. */
static inline bool validity_is_lasting(int64_t start, int64_t end)
{
    return end - start >= VALIDITY_LASTING_DAYS_MIN * INT64_C(86400);
}

/* In the last quarter of its life, and at most 30 days ahead. All are Unix times in seconds. */
static inline bool validity_ends_soon(int64_t start, int64_t end, int64_t now)
{
    return end < now || (end - now < VALIDITY_WARNING_DAYS_MAX * INT64_C(86400) &&
                         (end - now) * 4 < end - start);
}

#endif
