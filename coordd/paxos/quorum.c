/* quorum.c - see quorum.h. */
#include "coordd/paxos/quorum.h"

#include "coordd/contract/cell_config.h"
#include "libcoord/base/check.h"

bool quorums_init(struct quorums *q, uint32_t members_count, uint32_t prepare, uint32_t accept)
{
    uint32_t majority = members_count / 2 + 1;

    q->voters = (1u << members_count) - 1;
    q->prepare = prepare == 0 ? majority : prepare;
    q->accept = accept == 0 ? majority : accept;
    return members_count > 0 && q->prepare <= members_count && q->accept <= members_count &&
           q->prepare + q->accept > members_count;
}

bool quorum_prepared(const struct quorums *q, uint32_t members_mask)
{
    return mask_count(members_mask & q->voters) >= q->prepare;
}

bool quorum_accepted(const struct quorums *q, uint32_t members_mask)
{
    return mask_count(members_mask & q->voters) >= q->accept;
}

/* An insertion sort, largest first: the values are few and mostly equal. */
int64_t quorum_accepted_since(const struct quorums *q, const int64_t *each)
{
    int64_t sorted[CELL_MEMBERS_MAX];
    uint32_t count = 0;

    for (uint32_t rest = q->voters; rest != 0; rest >>= 1, each++) {
        uint32_t at;

        if ((rest & 1) == 0)
            continue;
        for (at = count++; at > 0 && sorted[at - 1] < *each; at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = *each;
    }
    CHECK(q->accept > 0 && q->accept <= count);
    return sorted[q->accept - 1];
}

/* Slots are below 2^62. */
uint64_t quorum_accepted_through(const struct quorums *q, const uint64_t *each)
{
    return (uint64_t)quorum_accepted_since(q, (const int64_t *)each);
}
