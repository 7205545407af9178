/* renewal.h - tells coordctl why a session's lease was not renewed. It is not exported. */
#ifndef LIBCOORD_RENEWAL_H
#define LIBCOORD_RENEWAL_H

#include <coord/coord.h>

/* Returns whether the session has asked for a renewal in vain, and then coord_error_detail() says
 * why. A process that has just woken from a pause has not asked yet. It sends nothing. */
bool session_renewal_has_failed(coord_session *s);

#endif
