/* check.h - `coordd check`: says whether `coordd serve` would accept its settings and its
 * directories. It only reads, so it may run beside a server, and as another user. */
#ifndef COORD_MAIN_CHECK_H
#define COORD_MAIN_CHECK_H

#include "coordd/host/load.h"
#include "libcoord/base/err.h"

/* `argv` has the options of `coordd serve`, and may begin with the file for --config. Prints that
 * the settings are valid, or returns ERR_INVALID and sets `why` (SETTINGS_WHY_BYTES). */
MUST_USE enum err check_run(int argc, char **argv, const struct host_parts *parts, char *why);

#endif
