/* znode.h - what `stat` adds for a node of a ZooKeeper tree. */
#ifndef COORDCTL_COMMANDS_NODE_ZNODE_H
#define COORDCTL_COMMANDS_NODE_ZNODE_H

#include "tools/common/json.h"

void znode_print(const coord_znode *znode);
void znode_add_json(cJSON *object, const coord_znode *znode);

#endif
