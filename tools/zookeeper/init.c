/* init.c - `coord-zookeeper init`. */
#include "coordd/os/say.h"
#include "tools/zookeeper/cell.h"

int init_run(const struct options *o)
{
    enum tree found;
    coord_error e = cell_provide_tree(o, &found);
    if (e != COORD_OK)
        return cell_complain(o->root, e);
    if (found == TREE_IMPORTING)
        return cell_complain_of_import(o->root);
    say(found == TREE_NONE ? "made the ZooKeeper tree %s" : "%s is a ZooKeeper tree already",
        o->root);
    return 0;
}
