/* options.h - reads an options struct of this or an older version of coord.h.
 *
 * An older struct is a prefix of today's. A new field must begin at or after the previous size of
 * its struct: older programs leave their trailing padding uninitialized. */
#ifndef LIBCOORD_OPTIONS_H
#define LIBCOORD_OPTIONS_H

#include <coord/coord.h>

/* Copies the fields that `given` has into `defaults`, and returns `defaults`. `given` may be NULL.
 * If its size is misaligned, too small for the size field or larger than today's, only that size is
 * copied, for the caller to refuse. */
const void *options_complete(void *defaults, const void *given);

/* Yields `given`, completed with defaults, in a struct that lives until the end of the enclosing
 * block. */
/* NOLINTNEXTLINE(bugprone-macro-parentheses): `init` is a list in braces */
#define OPTIONS_OF(type, init, given) ((const type *)options_complete(&(type)init, given))
#define client_options_or_default(o)  OPTIONS_OF(coord_client_options, COORD_CLIENT_OPTIONS_INIT, o)
#define session_options_or_default(o) \
    OPTIONS_OF(coord_session_options, COORD_SESSION_OPTIONS_INIT, o)
#define write_options_or_default(o) OPTIONS_OF(coord_write_options, COORD_WRITE_OPTIONS_INIT, o)
#define read_options_or_default(o)  OPTIONS_OF(coord_read_options, COORD_READ_OPTIONS_INIT, o)
#define lock_options_or_default(o)  OPTIONS_OF(coord_lock_options, COORD_LOCK_OPTIONS_INIT, o)
#define watch_options_or_default(o) OPTIONS_OF(coord_watch_options, COORD_WATCH_OPTIONS_INIT, o)

#endif
