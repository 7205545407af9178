/* activity.h - what a member's clients ask for, and how long their writes take (`coordctl top`).
 *
 * Counters are always kept; the replica also uses `reads` and `writes` to notice that clients are
 * idle. A leader updates the histogram and the slowest writes once for each of its batches. The
 * busiest sessions and paths are sampled until ACTIVITY_SAMPLING_MS after somebody last asked for
 * them. All tables have a fixed size. */
#ifndef COORD_SERVICE_ACTIVITY_H
#define COORD_SERVICE_ACTIVITY_H

#include "coord/v1/coord.pb-c.h"
#include "libcoord/base/bytes.h"
#include "libcoord/base/histogram.h"

enum {
    ACTIVITY_BUCKETS = 104,  /* four for each power of two; the last has all durations from 117 s */
    ACTIVITY_SLOTS = 128,    /* keys that hash to one slot compete for it */
    ACTIVITY_SHOWN_MAX = 10, /* entries in each reported list; the others are left out */
    ACTIVITY_SLOW_MS = 60000, /* a slow write is forgotten after this time */
    ACTIVITY_SAMPLING_MS = 10000,
};

/* A slot of a table of busy keys. If one key has the majority of the slot's samples, the slot holds
 * it (Boyer and Moore, 1991). */
struct busy {
    uint64_t key, votes;
    uint64_t count;     /* estimated requests since the key took the slot; it fades */
    struct buffer text; /* with a NUL: the path, or the session's principal */
};

struct slow_write {
    int64_t done_ns, total_ns; /* total_ns is 0 in an unused entry */
    int64_t caches_ns, queue_ns, commit_ns;
    uint64_t session;
    uint32_t batch_count;
    const char *op;         /* constant */
    char *path, *principal; /* owned */
};

struct activity {
    uint64_t reads, writes;
    uint64_t watches;             /* the current number */
    uint64_t throttled, no_space; /* requests that the service refused, not the state */
    uint64_t throttled_by_quota;  /* how often a quota throttled a request */
    uint64_t errors, denials;     /* answers other than OK; requests that lacked a right */
    uint64_t sessions_expired;
    struct histogram read_waits; /* how long deferred reads waited */
    uint64_t latencies_us;       /* the sum of the durations in `latencies` */
    uint64_t latencies[ACTIVITY_BUCKETS];
    int64_t applied_ns; /* when the entry that is being delivered was applied */

    struct slow_write slowest[ACTIVITY_SHOWN_MAX];
    /* Until slow_bar_until_ns, only a write slower than slow_bar_ns is recorded. */
    int64_t slow_bar_ns, slow_bar_until_ns;

    struct busy *sessions, *paths; /* owned; ACTIVITY_SLOTS each; NULL until first asked for */
    int64_t sampled_since_ns, sampled_until_ns, halved_ns;
    uint32_t countdown; /* requests until the next sample; 0: no sampling */
    uint32_t weight;    /* how many requests the next sample stands for */
    uint32_t stride, samples_count, random;
};

struct batch;
struct client_stream;
struct service;

/* Counts a sampled request toward the busiest sessions and paths. `request` is a Command or a Read,
 * and `op_case` its operation. */
void activity_sample(struct service *sv, const struct client_stream *s,
                     const ProtobufCMessage *request, unsigned op_case);

/* Counts a sampled request of any kind toward the busiest sessions and paths. `session` may be 0,
 * and `path` may be "". */
void activity_sample_path(struct service *sv, uint64_t session, const char *principal,
                          const char *path);

/* Counts down to the next sample, and returns true if this request is to be sampled. */
static inline bool activity_is_due(struct activity *a)
{
    return a->countdown != 0 && --a->countdown == 0;
}

/* Records the latencies of the batch's writes. Call it when all their results have been queued. */
void activity_delivered(struct service *sv, const struct batch *batch);
void activity_release(struct activity *a);
/* Returns the exclusive upper bound of a bucket of activity.latencies. The last bucket also counts
 * longer durations. */
uint64_t activity_bucket_us(uint32_t index);
/* Starts or continues the sampling, and lets old samples fade. */
void activity_keep_sampling(struct service *sv);

/* ---- activity_answer.c ---- */

struct activity_report {
    Coord__V1__Activity message;
    Coord__V1__Activity__Bucket buckets[ACTIVITY_BUCKETS], *bucket_pointers[ACTIVITY_BUCKETS];
    Coord__V1__Activity__Busy busy[2][ACTIVITY_SHOWN_MAX], *busy_pointers[2][ACTIVITY_SHOWN_MAX];
    Coord__V1__Activity__Slow slow[ACTIVITY_SHOWN_MAX], *slow_pointers[ACTIVITY_SHOWN_MAX];
};

/* Fills *ret with the activity that the principal may see, and keeps the sampling on. The texts are
 * borrowed until the activity changes. */
void activity_describe(struct service *sv, const char *principal, struct activity_report *ret);

#endif
