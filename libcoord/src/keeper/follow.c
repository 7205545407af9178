/* follow.c - coord_keeper_follow: reads a node with its children after each change to one of them.
 *
 * One read shows one revision, so the application never sees half of a transaction. The events
 * carry no values, because the watch also covers deeper nodes. */
#include <string.h>

#include "libcoord/src/keeper/task.h"

static bool is_self_or_child(const char *folder, const char *path)
{
    const char *rest = path + strlen(folder); /* the watch reports only paths that begin so */
    return strchr(rest[0] == '/' ? rest + 1 : rest, '/') == NULL;
}

static void on_event(void *context, const coord_event *event)
{
    coord_task *t = context;
    coord_keeper *k = keeper_enter(t->keeper);
    /* Without a watch, the task has not read yet, or has left this session. */
    if (t->watch != NULL &&
        (event->kind == COORD_EVENT_RESYNC || is_self_or_child(t->watch->path, event->path)))
        keeper_task_changed(t, event);
    keeper_leave(k);
}

static coord_error begin_watch(struct call *c, coord_task *t)
{
    return keeper_task_watch(c, t, COORD_WATCH_CONTENT | COORD_WATCH_SUBTREE, on_event);
}

static coord_error begin_read(struct call *c, coord_task *t)
{
    (void)t;
    return op_children(c);
}

static coord_error take_view(coord_task *t, const coord_result *result)
{
    bool exists = result->error == COORD_OK;
    if (!exists && result->error != COORD_ERR_NO_NODE)
        return result->error;
    const coord_view view = {.size = sizeof view,
                             .path = t->watch->path,
                             .revision = result->revision,
                             .exists = exists,
                             .stat = result->stat,
                             .value = exists ? result->content : "",
                             .length = result->length,
                             .children = exists ? result->children->entries : NULL,
                             .children_count = exists ? result->children->count : 0};
    t->revision = result->revision;
    keeper_task_set_error(t, COORD_OK, "");
    if (keeper_task_callback_begin(t)) {
        t->on_view(t->context, &view);
        keeper_task_callback_end(t);
    }
    return COORD_OK;
}

coord_error coord_keeper_follow(coord_keeper *keeper, const char *path,
                                coord_view_callback *callback, void *context, coord_task **ret_task)
{
    static const struct task_kind kind = {.open = {begin_watch}, .update = {begin_read, take_view}};
    if (callback == NULL)
        return fail_null("callback");
    const coord_task from = {.kind = &kind, .on_view = callback, .context = context};
    return keeper_task_start(keeper, path, &from, slice_of(NULL, 0), ret_task);
}
