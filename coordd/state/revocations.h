/* revocations.h - the newest certificate revocation list of each series (docs/reference/tls.md).
 *
 * An entry is opaque here except for its header, which the I/O layer derives from the signed list:
 *
 *   series (32)  rank (40)  end of the CA's validity, Unix ms, big-endian (8)  body
 *
 * The entries of a series are ordered by the bytes of their headers, so while the set has room, the
 * result of adding them does not depend on their order or on repetitions. The state has one set,
 * and each replica has another for what it has heard of (coordd/replica/sharing.h).
 *
 * Invariants: a set is sorted by series, and is within the limits below. An entry is replaced only
 * by a higher one of its series, and dropped only to make room after its CA has expired. */
#ifndef COORD_STATE_REVOCATIONS_H
#define COORD_STATE_REVOCATIONS_H

#include <stdbool.h>

#include "coordd/state/record.h"

enum {
    REVOCATION_SERIES_BYTES = 32,
    REVOCATION_RANK_BYTES = 40,
    REVOCATION_HEADER_BYTES = REVOCATION_SERIES_BYTES + REVOCATION_RANK_BYTES + 8,
    /* A list that exceeds these limits is not replicated. It is in force only on the members that
     * have it in a file. */
    REVOCATION_BYTES_MAX = 512 * 1024,
    REVOCATIONS_MAX = 64,
    REVOCATIONS_BYTES_MAX = 4 * 1024 * 1024,
};

struct revocation {
    struct record record; /* unused outside the state */
    uint64_t change;      /* the number of the change that added it */
    struct slice entry;   /* points into `bytes` */
    uint8_t bytes[];
};

struct revocations {
    struct revocation *list[REVOCATIONS_MAX]; /* owned */
    uint32_t count;
    uint64_t changes; /* the number of entries ever added to this set; not replicated */
};

enum revocation_verdict { REVOCATION_NEW, REVOCATION_KNOWN, REVOCATION_NO_ROOM };

void revocation_encode(struct buffer *entry, const uint8_t series[REVOCATION_SERIES_BYTES],
                       const uint8_t rank[REVOCATION_RANK_BYTES], uint64_t until_ms,
                       struct slice body);
bool revocation_is_valid(struct slice entry);
struct slice revocation_body(const struct revocation *r);

/* Returns what revocations_add would, without changing the set. The result is REVOCATION_KNOWN if
 * the set has this entry or a higher one of its series, and REVOCATION_NO_ROOM if the entry is
 * invalid or does not fit. */
enum revocation_verdict revocations_judge(const struct revocations *set, struct slice entry,
                                          uint64_t now_ms);
/* Adds the entry if it is new and fits. `owner` is the state that has the set, or NULL. */
enum revocation_verdict revocations_add(struct revocations *set, struct slice entry,
                                        uint64_t now_ms, struct state *owner);
/* Returns the earliest entry that was added after change number `change`, or NULL. */
const struct revocation *revocations_after(const struct revocations *set, uint64_t change);
void revocations_release(struct revocations *set);

const struct revocations *state_revocations(const struct state *s);
void revocation_put_key(const struct revocation *r, struct buffer *key);
void revocation_put_value(const struct revocation *r, struct buffer *value);
/* Loads a revocation list from its record; `key` lacks the kind. Returns NULL if the record is
 * invalid. */
struct record *revocation_load(struct state *s, struct slice key, struct slice value);

#endif
