/* renewal.h - tells coordctl why a session's lease was not renewed. It is not exported. */
#ifndef LIBCOORD_RENEWAL_H
#define LIBCOORD_RENEWAL_H

#include <coord/coord.h>

/* Returns whether the session has waited more than half a second for a connection or for the answer
 * to a KeepAlive. If so, coord_error_detail() says why. This function sends nothing. */
bool session_renewal_has_failed(coord_session *s);

#endif
