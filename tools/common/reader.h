/* reader.h - a handle for a few reads. It is no session, except in a Byzantine cell, which serves
 * only sessions. */
#ifndef COMMON_READER_H
#define COMMON_READER_H

#include <coord/coord.h>

/* The client has found its cell. coord_session_close frees the handle. */
coord_error reader_open(coord_client *client, int64_t deadline_ms, coord_session **ret);

#endif
