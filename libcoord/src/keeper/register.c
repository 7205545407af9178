/* register.c - coord_keeper_register: creates an ephemeral node whenever it is missing.
 *
 * The write fails while a node exists that this session does not own. The task then pauses, and the
 * deletion of that node ends the pause. */
#include "libcoord/src/io/dispatch.h"
#include "libcoord/src/keeper/task.h"

static void on_event(void *context, const coord_event *event)
{
    coord_task *t = context;
    coord_keeper *k = keeper_enter(t->keeper);
    bool is_deleted = event->kind == COORD_EVENT_DELETED && !event_is_covered(event, t->revision);
    if (is_deleted)
        keeper_task_set_error(t, COORD_ERR_NO_NODE, "the node was deleted and is not back yet");
    if (is_deleted || event->kind == COORD_EVENT_RESYNC)
        keeper_task_changed(t, event);
    keeper_leave(k);
}

static coord_error begin_watch(struct call *c, coord_task *t)
{
    return keeper_task_watch(c, t, COORD_WATCH_CONTENT, on_event);
}

static coord_error begin_write(struct call *c, coord_task *t)
{
    coord_write_options o = COORD_WRITE_OPTIONS_INIT;
    o.flags = COORD_CREATE | COORD_EPHEMERAL | COORD_PARENTS;
    return op_put_ephemeral(c, slice_of(t->bytes, t->length), &o);
}

static coord_error take_write(coord_task *t, const coord_result *result)
{
    if (result->error != COORD_OK)
        return result->error;
    t->revision = result->revision;
    t->instance = result->stat.instance;
    if (t->changed_revision <= t->revision) /* else a newer deletion or RESYNC has arrived */
        keeper_task_set_error(t, COORD_OK, "");
    return COORD_OK;
}

static coord_error begin_delete(struct call *c, coord_task *t)
{
    coord_write_options own = COORD_WRITE_OPTIONS_INIT;
    own.if_instance = t->instance;
    return op_delete(c, &own, 0);
}

static coord_error take_delete(coord_task *t, const coord_result *result)
{
    coord_error e = result->error;
    if (e != COORD_OK && e != COORD_ERR_NO_NODE && e != COORD_ERR_INSTANCE_GONE)
        return e;
    t->instance = 0;
    return COORD_OK;
}

coord_error coord_keeper_register(coord_keeper *keeper, const char *path, const void *value,
                                  size_t length, coord_task **ret_task)
{
    static const struct task_kind kind = {.open = {begin_watch},
                                          .update = {begin_write, take_write},
                                          .remove = {begin_delete, take_delete}};
    coord_error e = check_content("value", value, length);
    if (e != COORD_OK)
        return e;
    return keeper_task_start(keeper, path, &(coord_task){.kind = &kind}, slice_of(value, length),
                             ret_task);
}
