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

static coord_error execute(coord_client *client, const struct options *o,
                           const Coord__V1__ExecuteRequest *request, bool repeats, call_take *take)
{
    struct call c = {.is_async = false, .take = take};
    coord_error e = call_begin_client(&c, client, (int64_t)o->deadline_ms);
    return call_run(&c, e != COORD_OK ? e : op_ask_leader(&c, request, !repeats));
}

coord_error cell_write(coord_client *client, const struct options *o, Coord__V1__Write *write,
                       bool repeats)
{
    Coord__V1__ExecuteRequest request = COORD__V1__EXECUTE_REQUEST__INIT;
    request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE;
    request.write = write;
    return execute(client, o, &request, repeats, NULL);
}

coord_error cell_make_tree(coord_client *client, const struct options *o, bool importing)
{
    Coord__V1__ZooKeeperInit init = COORD__V1__ZOO_KEEPER_INIT__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    init.path = unconst(o->root);
    init.importing = importing;
    write.op_case = COORD__V1__WRITE__OP_ZOOKEEPER_INIT;
    write.zookeeper_init = &init;
    return cell_write(client, o, &write, !importing);
}

static bool take_if_in_tree(struct call *c, const Coord__V1__Answer *answer)
{
    (void)c;
    return answer->body_case == COORD__V1__ANSWER__BODY_STAT && answer->stat->zookeeper != NULL;
}

/* COORD_ERR_INTERNAL: the node is in no tree. */
static coord_error look_at(coord_client *client, const struct options *o, const char *path)
{
    Coord__V1__GetStat stat = COORD__V1__GET_STAT__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__ExecuteRequest request = COORD__V1__EXECUTE_REQUEST__INIT;
    stat.path = unconst(path);
    read.op_case = COORD__V1__READ__OP_STAT;
    read.stat = &stat;
    request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
    request.read = &read;
    return execute(client, o, &request, true, take_if_in_tree);
}

/* Looking first needs no right to make a tree. */
static coord_error find_tree(coord_client *client, const struct options *o)
{
    coord_error e = look_at(client, o, o->root);
    if (e == COORD_ERR_INTERNAL)
        return fail(COORD_ERR_NODE_EXISTS, "it is an ordinary node; a tree needs a new path");
    if (e != COORD_OK)
        return e;
    char *parent = check_strndup(o->root, (size_t)(strrchr(o->root, '/') - o->root));
    bool is_nested = parent[0] != '\0' && look_at(client, o, parent) == COORD_OK;
    free(parent);
    return is_nested ? fail(COORD_ERR_NODE_EXISTS, "it is inside a tree, and trees do not nest")
                     : COORD_OK;
}

coord_error cell_provide_tree(const struct options *o, bool *ret_made)
{
    coord_client *client = NULL;
    char cause[DETAIL_BYTES];
    coord_error e = cell_open(o, false, &client);
    if (e == COORD_OK)
        e = find_tree(client, o);
    *ret_made = e == COORD_ERR_NO_NODE;
    if (*ret_made && (e = cell_make_tree(client, o, false)) == COORD_ERR_NODE_EXISTS)
        e = find_tree(client, o); /* by a repetition, or by another relay */
    (void)snprintf(cause, sizeof cause, "%s", coord_error_detail());
    coord_client_close(client);
    return e == COORD_OK ? e : fail(e, "%s", cause);
}

int cell_complain(const char *what, coord_error e)
{
    bool is_unreachable =
        e == COORD_ERR_UNAVAILABLE || e == COORD_ERR_TIMEOUT || e == COORD_ERR_MAYBE_APPLIED;
    int status = e == COORD_ERR_INVALID ? EXIT_USAGE : EXIT_REFUSED;
    return complain(is_unreachable ? EXIT_UNREACHABLE : status, "%s: %s (%s)", what,
                    coord_error_text(e), coord_error_detail());
}
