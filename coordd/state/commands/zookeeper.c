/* zookeeper.c - the commands of ZooKeeper trees. This program refuses them. */
#include "coordd/state/commands/family.h"

static enum err refuse(const void *c, const struct checking *k)
{
    (void)c;
    return no(k, ERR_UNSUPPORTED, "op: this server has no ZooKeeper trees");
}

#define REFUSED(field, Type)                                                              \
    COMMAND(field, Type, refuse, may_always, touch_nothing, weigh_nothing, may_always, 4, \
            SESSION_OPTIONAL, KILLED_REFUSED, FULL_REFUSED, QUEUE_NORMAL, ENDS_NOTHING,   \
            RATE_COUNTED, AUDITED_AS_WRITE)

REFUSED(zookeeper_init, ZooKeeperInit);
REFUSED(zookeeper_import, ZooKeeperImport);
REFUSED(zookeeper_write, ZooKeeperWrite);
REFUSED(zookeeper_reap, ZooKeeperReap);
