/* commits.h - commits many transactions in rounds, so that they share round trips and syncs.
 *
 * A session's writes take effect in order, so a transaction need not wait for the answer to the one
 * before it. The first round has one transaction, so an early refusal stops the caller at once. The
 * size of later rounds follows the speed of the link (flight.h). */
#ifndef COORDCTL_CLI_COMMITS_H
#define COORDCTL_CLI_COMMITS_H

#include <coord/coord.h>

#include "tools/common/flight.h"

enum { COMMITS_MAX = 16, COMMITS_BYTES_MAX = 2 << 20 }; /* of a round with several */

struct commits {
    int64_t deadline_ms; /* of each transaction; a large one gets several */
    size_t done_count, done_parts_count;
    struct {
        size_t index;       /* in its round */
        size_t part;        /* as in coord_txn_result */
        const char *detail; /* borrowed until the library's next error in this thread */
    } failure;

    struct commit {
        coord_txn *txn; /* owned */
        size_t parts_count;
        struct flight_load load;
        bool is_done; /* a result of commits_run */
    } round[COMMITS_MAX];
    size_t count;
    struct flight flight;
};

/* The struct must not move afterwards. */
void commits_init(struct commits *c, int64_t deadline_ms);
/* `bytes` are those of a transaction's paths and contents. An empty round has room for any. */
bool commits_have_room(const struct commits *c, size_t bytes);
/* Takes the transaction into the round. */
void commits_add(struct commits *c, coord_txn *txn, size_t parts_count, size_t bytes);
/* Commits the round, and empties it. Returns the first error, and then sets `failure`. Later
 * transactions of the round may have been applied all the same. */
coord_error commits_run(struct commits *c);

#endif
