/* session_outage.h - distinguishes an outage from a cell that answers, but too late for a call. */
#ifndef LIBCOORD_SESSION_OUTAGE_H
#define LIBCOORD_SESSION_OUTAGE_H

#include "libcoord/src/session/session.h"

/* Returns whether the session is not attached, has begun to connect after `since_ns`, or is waiting
 * for a silent server now. */
bool client_session_had_outage(const struct client_session *s, int64_t since_ns, int64_t now_ns);

#endif
