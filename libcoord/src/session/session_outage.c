/* session_outage.c - see session_outage.h. A call that expects a prompt answer causes a KeepAlive
 * after CLIENT_SESSION_PROBE_MS of silence, so an overdue KeepAlive shows a silent server. */
#include "libcoord/src/session/session_outage.h"

#include "libcoord/src/session/session_internal.h"

bool client_session_had_outage(const struct client_session *s, int64_t since_ns, int64_t now_ns)
{
    if (s->link != CLIENT_LINK_ATTACHED || s->link_since_ns > since_ns)
        return true;
    return s->beat_since_ns != 0 &&
           now_ns - s->beat_since_ns > ms_to_ns(CLIENT_SESSION_LOOKOUT_MS + client_link_trip_ms(s));
}
