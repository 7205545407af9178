/* init.c - `coord-zookeeper init`. */
#include "coordd/os/say.h"
#include "tools/zookeeper/cell.h"

int init_run(const struct options *o)
{
    bool made;
    coord_error e = cell_provide_tree(o, &made);
    if (e != COORD_OK)
        return cell_complain(o->root, e);
    say(made ? "made the ZooKeeper tree %s" : "%s is a ZooKeeper tree already", o->root);
    return 0;
}
