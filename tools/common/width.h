/* width.h - the columns that text takes on a terminal. The user's locale does not matter. */
#ifndef COORD_COMMON_WIDTH_H
#define COORD_COMMON_WIDTH_H

#include <stddef.h>

/* Of UTF-8 text: two for a wide character, none for a combining one, and one for any other and for
 * an invalid byte. Each code point counts by itself, so the sum is too large on a terminal that
 * joins a sequence of emoji. */
size_t width_of(const char *text, size_t length);

#endif
