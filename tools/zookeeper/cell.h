/* cell.h - opens the cell, and sends it single requests that libcoord has no function for.
 *
 * A failure leaves its cause in coord_error_detail. */
#ifndef ZOOKEEPER_CELL_H
#define ZOOKEEPER_CELL_H

#include <coord/coord.h>

#include "coord/v1/coord.pb-c.h"
#include "tools/zookeeper/options.h"

/* `loop`: as coord_client_open_loop. The other functions need a client that is not. */
coord_error cell_open(const struct options *o, bool loop, coord_client **ret);
/* A write that `repeats` is sent again if no answer comes. */
coord_error cell_write(coord_client *client, const struct options *o, Coord__V1__Write *write,
                       bool repeats);
/* COORD_ERR_NODE_EXISTS if o->root is taken. */
coord_error cell_make_tree(coord_client *client, const struct options *o, bool importing);

enum tree { TREE_NONE, TREE_IMPORTING, TREE_SERVING };
/* What is at o->root. Fails if that is no place for a tree. */
coord_error cell_find_tree(coord_client *client, const struct options *o, enum tree *ret);
/* Needs the tree at o->root. */
coord_error cell_revision(coord_client *client, const struct options *o, uint64_t *ret);
/* Makes a tree if it finds none. */
coord_error cell_provide_tree(const struct options *o, enum tree *ret_found);
/* Prints the error and its cause, and returns the exit status. */
int cell_complain(const char *what, coord_error e);
/* The same for a tree that is TREE_IMPORTING. */
int cell_complain_of_import(const char *root);

#endif
