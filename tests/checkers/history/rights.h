/* rights.h - which rights a principal may have had, by the recorded changes of access lists.
 *
 * It follows docs/operate/security.md. A change of unknown outcome may be in force from its
 * invocation on, so an answer is a set of rights: one bit for each. */
#ifndef TESTS_HISTORY_RIGHTS_H
#define TESTS_HISTORY_RIGHTS_H

#include "tests/checkers/history/history.h"

enum {
    RIGHTS_NONE = 1,
    RIGHTS_READ = 2,
    RIGHTS_LOCK = 4,
    RIGHTS_WRITE = 8,
    RIGHTS_UNLISTED = 16, /* no list covers the path: everything but setting a list */
    RIGHTS_ADMIN = 32,
};

struct rights {
    const struct history *history;       /* borrowed */
    const struct history_call **changes; /* owned; by revision, those of unknown outcome first */
    size_t count;
};

/* The revisions at which something may have been judged, and a time by which it was. */
struct rights_span {
    uint64_t first, last;
    int64_t by_ns;
    const struct history_call *without; /* a change that does not count, or NULL */
};

void rights_init(struct rights *r, const struct history *h);
void rights_release(struct rights *r);
/* `who` NULL: not recorded, so any right is possible where a list may be. */
uint32_t rights_at(const struct rights *r, const char *who, const char *path,
                   struct rights_span span);

/* `needed` is one of RIGHTS_*; each right includes the lower ones. */
static inline bool rights_may_allow(uint32_t rights, uint32_t needed)
{
    return rights >= needed;
}

static inline bool rights_may_deny(uint32_t rights, uint32_t needed)
{
    return (rights & (needed - 1)) != 0;
}

/* A leader without `write` resigns, but its value stays. Returns a copy of `h` in which a release
 * clears only if it did; one that may have cleared is followed by one of unknown outcome. The
 * caller frees its `calls`; everything else is borrowed. */
struct history rights_settle_resignations(const struct history *h);

#endif
