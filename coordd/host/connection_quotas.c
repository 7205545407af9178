/* connection_quotas.c - see connection_quotas.h. */
#include "coordd/host/connection_quotas.h"

#include <pthread.h>
#include <stdlib.h>

#include "coordd/state/quota.h"
#include "coordd/state/who.h"
#include "libcoord/base/check.h"

struct connection_quotas {
    uint64_t hash; /* the sum of the hashes of the copied records */
    pthread_mutex_t mutex;
    /* Each pattern with its limit. Patterns without a limit are included, because the best match
     * alone decides. */
    struct buffer packed;
};

struct connection_quotas *connection_quotas_new(void)
{
    struct connection_quotas *all = check_calloc(1, sizeof *all);
    CHECK(pthread_mutex_init(&all->mutex, NULL) == 0);
    return all;
}

void connection_quotas_free(struct connection_quotas *all)
{
    if (all == NULL)
        return;
    buffer_release(&all->packed);
    (void)pthread_mutex_destroy(&all->mutex);
    free(all);
}

void connection_quotas_update(struct connection_quotas *all, const struct state *state)
{
    uint64_t hash = 0;
    for (const struct quota *q = quota_first(state, QUOTA_WHO); q != NULL; q = quota_next(q))
        hash += q->record.hash[0];
    if (hash == all->hash)
        return;
    all->hash = hash;
    (void)pthread_mutex_lock(&all->mutex);
    buffer_clear(&all->packed);
    for (const struct quota *q = quota_first(state, QUOTA_WHO); q != NULL; q = quota_next(q)) {
        buffer_put_slice(&all->packed, q->name);
        buffer_put_u64(&all->packed, q->limits[QUOTA_CONNECTIONS]);
    }
    (void)pthread_mutex_unlock(&all->mutex);
}

uint64_t connection_quotas_limit(void *context, const char *principal)
{
    struct connection_quotas *all = context;
    struct slice name = slice_of_string(principal);
    uint64_t best = QUOTA_NONE;
    uint32_t best_rank = 0;
    if (who_is_operator(name))
        return QUOTA_NONE;
    (void)pthread_mutex_lock(&all->mutex);
    for (struct reader r = reader_of(buffer_slice(&all->packed)); r.left > 0;) {
        uint32_t rank = who_rank(reader_slice(&r), name);
        uint64_t limit = reader_u64(&r);
        if (rank > best_rank) {
            best = limit;
            best_rank = rank;
        }
    }
    (void)pthread_mutex_unlock(&all->mutex);
    return best;
}
