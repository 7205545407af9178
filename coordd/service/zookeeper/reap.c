/* reap.c - the leader proposes to delete the containers and TTL nodes that are due.
 *
 * Invariant RP1: from ZK_REAPS_ALL_LEVEL on, no reap is refused for the path of its node. */
#include "coordd/service/zookeeper/inner.h"
#include "libcoord/base/check.h"

enum { REAP_EVERY_MS = 60 * 1000 }; /* ZooKeeper's default interval */

static bool propose(struct service *sv, const struct znode *z)
{
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__ZooKeeperReap reap = COORD__V1__ZOO_KEEPER_REAP__INIT;
    char path[ZK_PATH_BYTES], why[200];

    (void)zk_path_of(z, path);
    reap.path = path;
    command.op_case = COORD__V1__COMMAND__OP_ZOOKEEPER_REAP;
    command.zookeeper_reap = &reap;
    level_stamp(sv, &command);
    CHECK(command.level < ZK_REAPS_ALL_LEVEL ||
          state_check_command(&command, why, sizeof why) == ERR_OK); /* RP1 */
    budget_spend(&sv->budget, WORK_CHANGE);
    return requests_queue(sv, &command, 0) != 0;
}

static void rest(struct service *sv, struct zookeeper *zk)
{
    zk->reap_ballot = sv->leading_ballot;
    zk->reap_cursor = 0;
    zk->reap_at_ns = sv->now_ns + ms_to_ns(REAP_EVERY_MS);
}

/* If the queue is full, the remaining nodes wait for the next pass. */
void zk_reap(struct service *sv)
{
    struct zookeeper *zk = sv->zookeeper;
    uint64_t time_ms = *sv->wall_ms < 0 ? 0 : (uint64_t)*sv->wall_ms;

    if (zk_counts(sv->state).reapable == 0)
        zk->reap_at_ns = NEVER_NS;
    else if (zk->reap_at_ns == NEVER_NS || zk->reap_ballot != sv->leading_ballot)
        rest(sv, zk);
    while (sv->now_ns >= zk->reap_at_ns && timers_have_room(sv) &&
           budget_take(&sv->budget, WORK_ITEM)) {
        const struct znode *z = zk_next_reapable(sv->state, &zk->reap_cursor);

        if (z == NULL || (zk_is_due(z, time_ms) && !propose(sv, z)))
            rest(sv, zk);
    }
}
