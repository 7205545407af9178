/* meters.h - the limits on principals that only the leader judges: watches, rate and memory.
 *
 * Meters exist only while this member leads and a principal has a quota. A new leader starts
 * with full buckets. */
#ifndef COORD_SERVICE_METERS_H
#define COORD_SERVICE_METERS_H

#include "coord/v1/coord.pb-c.h"
#include "libcoord/base/avl.h"

struct client_stream;
struct service;

/* Watches survive a change of leader, even above a quota that was lowered: for so long after an
 * Attach, a watch that may be resuming is neither throttled nor refused. */
enum { METERS_RESUME_MS = 10000 };

struct meters {
    bool active; /* a principal has a quota */
    struct avl by_principal;
    uint64_t first_own_session; /* the id of the first that this leader opens; 0: no leader */
    size_t sweep_at_count;      /* idle meters are freed when there are so many */
};

/* When leadership begins, and when a quota on principals has changed. */
void meters_begin(struct service *sv);
void meters_end(struct service *sv);
/* The principal's watches, and its requests that were admitted in the last full second. */
void meters_read(const struct service *sv, const char *principal, uint64_t *ret_watches,
                 uint64_t *ret_rate);

/* True if it has answered the write with THROTTLED or NO_SPACE. */
bool meters_refuse_write(struct service *sv, struct client_stream *s,
                         const Coord__V1__Command *command);
/* The stream has got one more. */
void meters_add_watch(struct service *sv, const struct client_stream *s);
/* The session has so many at a time. */
void meters_note_watches(struct service *sv, uint64_t session, size_t watches_count);
bool meters_may_have_had_more(const struct service *sv, uint64_t session, size_t watches_count);

/* ---- only while `active` ---- */

/* Counts one request. False: it is above the rate, and `why` says so. */
bool meters_admit(struct service *sv, const struct client_stream *s, char *why, size_t why_bytes);
/* True if they have answered the request with THROTTLED, or with QUOTA. */
bool meters_throttle_read(struct service *sv, struct client_stream *s, const Coord__V1__Request *q);
bool meters_refuse_watch(struct service *sv, struct client_stream *s, uint64_t seq,
                         const Coord__V1__Watch *watch);
void meters_count_watch(struct service *sv, const struct client_stream *s, int by);

#endif
