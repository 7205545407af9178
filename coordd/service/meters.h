/* meters.h - the limits on principals that only the leader enforces: watches, rate and memory.
 *
 * Meters exist only while this member leads and a principal has a quota. A new leader starts
 * with full buckets. */
#ifndef COORD_SERVICE_METERS_H
#define COORD_SERVICE_METERS_H

#include "coord/v1/coord.pb-c.h"
#include "libcoord/base/avl.h"

struct client_stream;
struct service;

/* For this long after an Attach, a watch that may be resuming is exempt from the quota on rate. It
 * is also exempt from the quota on watches if its session may have had more watches than the stream
 * has now. So watches survive a change of leader, even above a quota that was lowered. */
enum { METERS_RESUME_MS = 10000 };

struct meters {
    bool active; /* this member leads a Paxos cell, and a principal has a quota */
    struct avl by_principal;
    uint64_t first_own_session; /* the first session id of this term; 0: no Paxos term runs */
    size_t sweep_at_count;      /* idle meters are freed when the count of meters reaches this */
};

/* Resets all meters, and counts each principal's watches again. Call it when leadership begins, and
 * when a quota on principals has changed. */
void meters_begin(struct service *sv);
void meters_end(struct service *sv);
/* Returns the number of the principal's watches, and of its requests admitted in the last full
 * second. Both are 0 unless the meters are `active`. */
void meters_read(const struct service *sv, const char *principal, uint64_t *ret_watches,
                 uint64_t *ret_rate);

/* Returns true, and answers with THROTTLED or NO_SPACE, if the write exceeds the principal's limit
 * on rate or memory. Some writes are exempt, such as those that give something up. */
bool meters_refuse_write(struct service *sv, struct client_stream *s,
                         const Coord__V1__Command *command);
/* Counts a watch that was just added to the stream, for its session and its principal. */
void meters_add_watch(struct service *sv, const struct client_stream *s);
/* Raises the session's recorded peak number of watches to `watches_count`. */
void meters_note_watches(struct service *sv, uint64_t session, size_t watches_count);
bool meters_may_have_had_more(const struct service *sv, uint64_t session, size_t watches_count);

/* ---- only while `active` ---- */

/* Counts one request against the principal's rate. Returns false, and sets `why`, if it exceeds the
 * rate. */
bool meters_admit(struct service *sv, const struct client_stream *s, char *why, size_t why_bytes);
/* Returns whether the stream's principal has a quota on its rate. */
bool meters_limit_rate(const struct service *sv, const struct client_stream *s);
/* Returns true, and answers with THROTTLED, if the request exceeds the principal's rate. An Unwatch
 * and a resuming watch are exempt. */
bool meters_throttle_read(struct service *sv, struct client_stream *s, const Coord__V1__Request *q);
/* Returns true, and answers with QUOTA, if the principal may not have another watch. */
bool meters_refuse_watch(struct service *sv, struct client_stream *s, uint64_t seq,
                         const Coord__V1__Watch *watch);
void meters_count_watch(struct service *sv, const struct client_stream *s, int by);

#endif
