/* tree_words.h - the refusals about ZooKeeper trees that clients and servers both know. */
#ifndef COORD_BASE_TREE_WORDS_H
#define COORD_BASE_TREE_WORDS_H

/* Of a read. The library then creates no node for a lock. */
#define TREE_NO_NODE "path: no such node in this ZooKeeper tree"
#define TREE_NO_LOCK "path: a node of a ZooKeeper tree cannot be locked"

#endif
