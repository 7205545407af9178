/* caches.h - which clients keep which answers, at the leader.
 *
 * A session may keep what it has read and use it again without asking (proto Read.cache),
 * under a lease of its own that is short. What changes a node is ordered only when nobody
 * keeps it any more: each who does has obeyed an Invalidate, or its lease has run out.
 * Meanwhile everybody reads what was there before. So a copy is never older than what
 * anybody has written or read before it was used.
 *
 * Invariants. While a copy of a name is here, nothing is on its way that may change it. None
 * is given out while a change is held back, nor before all that may change the name is
 * applied: `busy` and `closed_slot` say when. A lease is granted only
 * by a confirmed leader (confirm.c), so whoever leads next knows when the last of them is over;
 * it holds back every change until then, or until each session that is known to cache
 * (proto BeginCaching) has told it that nothing is kept. That a stream attaches tells nothing:
 * it may be one that the client gave up long ago.
 *
 * All that a client is told of this goes in order on its session's stream. Source: Gray and
 * Cheriton, Leases, SOSP 1989; M. Burrows, The Chubby lock service, OSDI 2006, 2.7. */
#ifndef COORD_SERVICE_CACHES_H
#define COORD_SERVICE_CACHES_H

#include "coord/v1/coord.pb-c.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/bytes.h"
#include "libcoord/base/list.h"

struct service;
struct client_stream;

enum {
    CACHE_LEASE_MS = 2000, /* so long one client can hold a change back */
    /* Of one session; beyond it nothing may be kept. It is twice what the library keeps, which
     * drops some without a word: an answer that comes when it has just begun anew. */
    CACHE_COPIES_MAX = 8192,
    CACHE_BYTES_MAX = 64 * 1024 * 1024, /* of all that is here; likewise */
    CACHE_BUSY = 16384,                 /* a power of two; names that share a place wait
                                           for each other */
    CACHE_SUFFIX_DIGITS = 20,           /* of a sequential name: who asks for it before it
                                           is made does not know when that will be */
};

struct caches {
    struct avl cachers;     /* of struct cacher, by session; none: nothing is tracked */
    struct list in_time;    /* the same, in the order in which their leases end */
    struct avl names;       /* of struct cached, by path */
    struct avl doomed;      /* likewise: those that are to be forgotten */
    struct list untold;     /* of these: some copies have no Invalidate yet */
    uint64_t *busy;         /* owned; by hash: the slot behind which the name is at rest */
    uint64_t closed_slot;   /* likewise of all names */
    uint64_t last_number;   /* of an Invalidate */
    uint32_t unknown_count; /* sessions that another leader let cache, and that said nothing yet */
    size_t bytes;
    bool look; /* what is held back may go on */
};

void caches_init(struct service *sv);
/* Another leader let this session cache. */
void caches_begin(struct service *sv, uint64_t session);
/* False if the budget did not suffice. */
bool caches_end(struct service *sv);
/* The session is over. */
void caches_ended(struct service *sv, uint64_t session);
/* Unless the leader is `confirmed` for this request, the cache lease is granted later. */
void caches_request(struct service *sv, struct client_stream *s, const Coord__V1__CacheRequest *m,
                    bool confirmed);
/* Whether the session may keep the answer that is about to be given. */
bool caches_keep(struct service *sv, struct client_stream *s, struct slice path, bool exists);
/* Until when a change of this name would wait for the session; 0: it would not. For checks. */
int64_t caches_guards_until(const struct service *sv, uint64_t session, struct slice path);
/* Has everybody forget what the command changes; true if nobody keeps it. */
bool caches_let(struct service *sv, const Coord__V1__Command *command);
/* The command will be in that slot. */
void caches_queued(struct service *sv, const Coord__V1__Command *command, uint64_t slot);
/* First in each step: whose lease is over keeps nothing. Goes on with the Invalidates. */
void caches_tick(struct service *sv);
int64_t caches_wake_at(const struct service *sv);

#endif
