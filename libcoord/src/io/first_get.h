/* first_get.h - lets coordctl send a get with the first bytes of its client. It is not exported. */
#ifndef LIBCOORD_FIRST_GET_H
#define LIBCOORD_FIRST_GET_H

#include <coord/coord.h>

struct first_get {
    const char *path;          /* borrowed; without /ls/NAME */
    coord_freshness freshness; /* COORD_LEASE or COORD_QUORUM */
};

/* Like coord_client_open without COORD_CLIENT_NO_WAIT, and it sends `get` ahead unless that is
 * NULL. The client must then be short-lived, and its first call must be that get, without a
 * session. That call may return the node as it was while the client was being opened. */
coord_error client_open_to_get(const char *endpoints, const coord_client_options *options,
                               const struct first_get *get, coord_client **ret_client);

#endif
