/* dev.c - see dev.h. */
#define _GNU_SOURCE
#include "coordd/byzantine/host/dev.h"

#include "coordd/admin/dev_cell.h"
#include "coordd/rpc/probe.h"
#include "libcoord/cert/store.h"

#define HAS_FIVE ": a Byzantine cell has five members on disk, and processes of its own"

static const char *refusal(const struct dev_config *c)
{
    if (c->memory)
        return "--memory" HAS_FIVE;
    if (c->cells[0] != '\0')
        return "--cells" HAS_FIVE;
    if (c->members_count != 0 && c->members_count != BYZANTINE_MEMBERS)
        return "--members" HAS_FIVE;
    if (c->zookeeper_port != 0)
        return "--zookeeper: a Byzantine cell does not serve ZooKeeper's protocol";
    return NULL;
}

static bool quorum_is_led(const struct dev_cell *c, uint32_t *served_count)
{
    uint32_t count = 0;
    bool all_run = true;
    for (uint32_t i = 0; i < c->members_count; i++)
        all_run &= dev_may_run(&c->members[i]);
    for (uint32_t i = 0; i < c->members_count; i++)
        count += dev_may_run(&c->members[i]) &&
                 probe_is_led(c->members[i].address, all_run, DEV_PROBE_MS);
    *served_count = count >= c->kind->quorum;
    return *served_count == 1;
}

const struct dev_kind byzantine_dev = {
    .byzantine = true,
    .needs_tls = true,
    .user_is_operator = true,
    .dir_suffix = "-byzantine",
    .plan_line = "byzantine = 1\n",
    .other_kind = "a Paxos cell; leave out --byzantine",
    .quorum = BYZANTINE_MEMBERS - 1,
    .quorum_text = "four",
    .serves = quorum_is_led,
    .refusal = refusal,
    .finish_certs = cert_store_pin,
};
