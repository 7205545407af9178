/* zone.h - reads a time zone through libc. libc takes the zone only from the variable TZ, so no
 * other thread may exist between zone_enter and zone_leave. */
#ifndef COORDCTL_COMMANDS_JOB_ZONE_H
#define COORDCTL_COMMANDS_JOB_ZONE_H

#include <stdbool.h>
#include <stdint.h>

/* Returns whether this is UTC, or a zone of the system's database or of one that came with this
 * program. libc would silently take an unknown zone for UTC. */
bool zone_exists(const char *name);
/* Returns the value of TZ if it is neither a known zone nor a POSIX rule, and otherwise NULL. */
const char *zone_unknown_in_environment(void);

/* Selects a zone, or the machine's for NULL. Returns the old value of TZ for zone_leave. */
char *zone_enter(const char *name);
/* Returns by how many seconds the selected zone is ahead of UTC at that moment. */
int64_t zone_offset_s(int64_t unix_s);
/* Restores TZ, and frees `saved`. */
void zone_leave(char *saved);

#endif
