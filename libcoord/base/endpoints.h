/* endpoints.h - splits a list of endpoints at commas, line ends and blanks of any kind. */
#ifndef COORD_BASE_ENDPOINTS_H
#define COORD_BASE_ENDPOINTS_H

#include <stddef.h>

/* The first port of `coordd dev`, where coordctl looks if it is given no endpoints. */
enum { ENDPOINTS_DEV_PORT = 7400 };

/* Moves *at to the next endpoint and returns its length; 0 at the end of the list. The name of a
 * Unix socket may contain blanks. */
size_t endpoints_next(const char **at);

#endif
