/* killed.c - ends a killed session at the release of its last lock, ahead of its lease.
 *
 * That session has lost its link, and may be closed. So it is attached once more. The new handle
 * holds no lock, and therefore agrees to the end as soon as it learns of the kill. */
#include <stdio.h>

#include "libcoord/src/ops/ops.h"

enum { ATTACH_MS_MAX = 2000 }; /* then the session is left to its lease */

/* If the end is due, this returns true, and makes room in the client for the new handle. */
static bool prepare_end(struct coord_session *s, uint8_t *ret_secret)
{
    pthread_mutex_lock(&s->mutex);
    bool is_due = client_session_withholds_end(s->pure) && !locks_are_in_use(s);
    if (is_due) {
        coord_session_secret(s, ret_secret);
        pthread_mutex_lock(&s->client->mutex);
        session_withdraw_id(s);
        pthread_mutex_unlock(&s->client->mutex);
    }
    pthread_mutex_unlock(&s->mutex);
    return is_due;
}

static void close_attached(void *context, const coord_result *result)
{
    (void)context;
    if (result->error == COORD_OK)
        (void)coord_session_close_async(result->session, ATTACH_MS_MAX, NULL, NULL);
}

void killed_session_end(const struct call *release)
{
    struct coord_session *s = release->session;
    uint8_t secret[COORD_SECRET_BYTES];
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    options.deadline_ms =
        ns_min(release->deadline_ns - now_ns(), ms_to_ns(ATTACH_MS_MAX)) / NS_PER_MS;
    if (options.deadline_ms <= 0 || !session_is_usable(s) || !prepare_end(s, secret))
        return;
    char detail[DETAIL_BYTES];
    (void)snprintf(detail, sizeof detail, "%s", coord_error_detail());
    coord_session *attached = NULL;
    if (release->is_async)
        (void)!coord_session_attach_async(s->client, &options, s->id, secret, close_attached, NULL);
    else if (coord_session_attach(s->client, &options, s->id, secret, &attached) == COORD_OK)
        (void)coord_session_close(attached, options.deadline_ms);
    detail_set("%s", detail);
}
