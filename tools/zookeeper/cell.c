/* cell.c - see cell.h. */
#include "tools/zookeeper/cell.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

static const char *given(const char *text)
{
    return text[0] != '\0' ? text : NULL;
}

coord_error cell_open(const struct options *o, bool loop, coord_client **ret)
{
    coord_client_options options = COORD_CLIENT_OPTIONS_INIT;
    options.connect_timeout_ms = (int64_t)o->deadline_ms;
    options.cell = given(o->cell);
    options.tls_dir = given(o->tls_dir);
    options.server_name = given(o->server_name);
    return (loop ? coord_client_open_loop : coord_client_open)(given(o->endpoints), &options, ret);
}

static coord_error execute(struct call *c, coord_client *client, const struct options *o,
                           const Coord__V1__ExecuteRequest *request, bool repeats)
{
    coord_error e = call_begin_client(c, client, (int64_t)o->deadline_ms);
    return call_run(c, e != COORD_OK ? e : op_ask_leader(c, request, !repeats));
}

coord_error cell_write(coord_client *client, const struct options *o, Coord__V1__Write *write,
                       bool repeats)
{
    return execute(&(struct call){.is_async = false}, client, o, EXECUTE_OF(WRITE, write, write),
                   repeats);
}

coord_error cell_make_tree(coord_client *client, const struct options *o, bool importing)
{
    Coord__V1__ZooKeeperInit init = COORD__V1__ZOO_KEEPER_INIT__INIT;
    init.path = unconst(o->root);
    init.importing = importing;
    return cell_write(client, o, WRITE_OF(ZOOKEEPER_INIT, zookeeper_init, &init), !importing);
}

struct look {
    struct call call;
    bool is_in_tree, is_root, is_importing;
    uint64_t revision;
};

static bool take_look(struct call *c, const Coord__V1__Answer *answer)
{
    struct look *l = container_of(c, struct look, call);
    if (answer->body_case != COORD__V1__ANSWER__BODY_STAT)
        return false;
    const Coord__V1__ZooKeeperStat *z = answer->stat->zookeeper;
    l->revision = answer->revision;
    l->is_in_tree = z != NULL;
    l->is_root = z != NULL && z->root;
    l->is_importing = z != NULL && z->importing;
    return true;
}

static coord_error look_at(coord_client *client, const struct options *o, const char *path,
                           struct look *ret)
{
    Coord__V1__GetStat stat = COORD__V1__GET_STAT__INIT;
    stat.path = unconst(path);
    *ret = (struct look){.call = {.is_async = false, .take = take_look}};
    return execute(&ret->call, client, o, EXECUTE_OF(READ, read, READ_OF(STAT, stat, &stat)), true);
}

/* The cell refuses such a tree too. This names the outer one, if the principal may see it. */
static coord_error check_not_nested(coord_client *client, const struct options *o)
{
    option_text outer;
    struct look l;
    memcpy(outer, o->root, sizeof outer);
    for (char *slash; (slash = strrchr(outer, '/')) != outer;) {
        *slash = '\0';
        coord_error e = look_at(client, o, outer, &l);
        if (e != COORD_ERR_NO_NODE && !l.is_in_tree)
            break;
        if (l.is_root)
            return fail(COORD_ERR_INVALID,
                        "trees do not nest; use the tree %s, and give its clients the chroot %s",
                        outer, o->root + strlen(outer));
    }
    return COORD_OK;
}

/* Looking first needs no right to make a tree. */
coord_error cell_find_tree(coord_client *client, const struct options *o, enum tree *ret)
{
    struct look l;
    coord_error e = look_at(client, o, o->root, &l);
    *ret = !l.is_root ? TREE_NONE : l.is_importing ? TREE_IMPORTING : TREE_SERVING;
    if (e == COORD_OK && !l.is_in_tree)
        return fail(COORD_ERR_NODE_EXISTS, "it is an ordinary node; a tree needs a new path");
    return e == COORD_ERR_NO_NODE || (e == COORD_OK && !l.is_root) ? check_not_nested(client, o)
                                                                   : e;
}

coord_error cell_revision(coord_client *client, const struct options *o, uint64_t *ret)
{
    struct look l;
    coord_error e = look_at(client, o, o->root, &l);
    *ret = l.revision;
    return e;
}

coord_error cell_provide_tree(const struct options *o, enum tree *ret_found)
{
    coord_client *client = NULL;
    char cause[DETAIL_BYTES];
    enum tree made = TREE_SERVING;
    coord_error e = cell_open(o, false, &client);
    if (e == COORD_OK)
        e = cell_find_tree(client, o, ret_found);
    if (e == COORD_OK && *ret_found == TREE_NONE &&
        (e = cell_make_tree(client, o, false)) == COORD_ERR_NODE_EXISTS)
        e = cell_find_tree(client, o, &made); /* by a repetition, or by another relay */
    if (e == COORD_OK && made == TREE_NONE)
        e = fail(COORD_ERR_NODE_EXISTS, "a tree needs a new path");
    (void)snprintf(cause, sizeof cause, "%s", coord_error_detail());
    coord_client_close(client);
    return e == COORD_OK ? e : fail(e, "%s", cause);
}

int cell_complain_of_import(const char *root)
{
    return complain(EXIT_REFUSED,
                    "%s holds an unfinished import and serves nobody; unless that import still "
                    "runs, delete it with `coordctl rm -r %s`",
                    root, root);
}

int cell_complain(const char *what, coord_error e)
{
    bool is_unreachable =
        e == COORD_ERR_UNAVAILABLE || e == COORD_ERR_TIMEOUT || e == COORD_ERR_MAYBE_APPLIED;
    int status = e == COORD_ERR_INVALID ? EXIT_USAGE : EXIT_REFUSED;
    return complain(is_unreachable ? EXIT_UNREACHABLE : status, "%s: %s (%s)", what,
                    coord_error_text(e), coord_error_detail());
}
