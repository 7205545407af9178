/* session.h - what the tools need of a session beyond the public API (session.c). */
#ifndef LIBCOORD_OPS_SESSION_H
#define LIBCOORD_OPS_SESSION_H

#include <coord/coord.h>

/* The lease that the cell has granted. It can be shorter than the one that was asked for. */
uint32_t session_granted_ttl_ms(coord_session *s);
/* True in COORD_SESSION_EXPIRED. It reads no clock, unlike coord_session_state_now. */
bool session_has_expired(coord_session *s);

#endif
