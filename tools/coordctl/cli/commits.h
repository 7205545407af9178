/* commits.h - sends many transactions in rounds, so that they share round trips and syncs.
 *
 * A session's writes take effect in order, so a transaction need not wait for the answer to the one
 * before it. The first round has one transaction. Each quick round without an error doubles the
 * next, so an early refusal stops the caller at once, and a slow link exceeds no deadline. */
#ifndef COORDCTL_CLI_COMMITS_H
#define COORDCTL_CLI_COMMITS_H

#include <coord/coord.h>
#include <semaphore.h>

enum { COMMITS_MAX = 16 }; /* in a round */

struct commits {
    struct commit {
        sem_t *answered;
        coord_error error; /* valid from commits_await until the next commits_send */
    } list[COMMITS_MAX];
    size_t count, window;
    int64_t deadline_ms, began_ms;
    sem_t answered;
};

/* `deadline_ms` is that of each transaction. */
void commits_init(struct commits *c, int64_t deadline_ms);
/* No round may be under way. */
void commits_release(struct commits *c);
/* Sends the transaction as list[count], and frees it. NULL counts as an invalid one. If the result
 * is false, the round is full, and commits_await must follow. */
bool commits_send(struct commits *c, coord_txn *txn);
/* Ends the round, and returns how many transactions it had. */
size_t commits_await(struct commits *c);

#endif
