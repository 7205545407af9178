/* options.h - reads an options struct of this or an older version of coord.h.
 *
 * An older struct is a prefix of today's. A new field must begin at or after the previous size of
 * its struct: older programs leave their trailing padding uninitialized. */
#ifndef LIBCOORD_OPTIONS_H
#define LIBCOORD_OPTIONS_H

#include <coord/coord.h>

/* `options` holds the defaults, and gets the fields that `given` has; NULL has none. Returns
 * COORD_ERR_INVALID, naming `type`, for a size that no version up to this one can have. */
coord_error options_take(void *options, const void *given, const char *type);

#endif
