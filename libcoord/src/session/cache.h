/* cache.h - answers to reads that a session keeps, by path.
 *
 * Pure, and knows nothing of leases: session_cache.c says when what is here may be used.
 * May include: libcoord/base, proto. */
#ifndef LIBCOORD_CACHE_H
#define LIBCOORD_CACHE_H

#include <stdbool.h>

#include "coord/v1/coord.pb-c.h"
#include "libcoord/base/bytes.h"
#include "libcoord/base/list.h"

enum {
    CACHE_ENTRIES_MAX = 4096,           /* the servers vouch for no more of one session */
    CACHE_BYTES_MAX = 16 * 1024 * 1024, /* of paths and contents */
    CACHE_BUCKETS = 4096,               /* a power of two */
};

struct cache_entry;

struct cache {
    struct cache_entry **buckets; /* owned; NULL: it is empty and was never used */
    struct list entries;
    uint32_t count;
    size_t bytes;
};
void cache_init(struct cache *c);
void cache_release(struct cache *c);
/* An answer to a Get, or that there is no such node: copied, in place of an older one.
 * False, and nothing changed: there is no room. */
bool cache_put(struct cache *c, struct slice path, const Coord__V1__Answer *answer);
/* Borrowed until the cache is changed; NULL: none. */
const Coord__V1__Answer *cache_find(const struct cache *c, struct slice path);
void cache_drop(struct cache *c, struct slice path);
void cache_clear(struct cache *c);

#endif
