/* follow.c - coord_keeper_follow: keeps a copy of a node and its children in each session, and
 * shows it to the application when it changes. The task's update is a read of the whole copy. */
#include "libcoord/src/keeper/task.h"
#include "libcoord/src/ops/folder.h"

/* Shows the copy to the application if its revision is new or the task was behind. The task may be
 * freed afterwards, unless this is called from a task_take. */
static void show(coord_task *t, struct folder *f)
{
    const coord_view view = folder_view(f);
    bool is_new = view.revision != t->revision || t->behind_since_ns != 0;
    t->revision = view.revision;
    keeper_task_set_error(t, COORD_OK, "");
    if (is_new && keeper_task_callback_begin(t)) {
        t->on_view(t->context, &view);
        keeper_task_callback_end(t);
    }
}

/* Applies the events that have arrived. Returns false if the copy needs a read. */
static bool follow(coord_task *t, struct folder *f)
{
    enum folder_state state = folder_update(f);
    if (state == FOLDER_IS_WHOLE)
        show(t, f);
    else
        keeper_task_fall_behind(t);
    return state != FOLDER_NEEDS_READ;
}

/* Handles an event of the watch. The callback queue keeps the watch, and with it the copy, until
 * this returns. */
static void on_change(void *context, const coord_event *event)
{
    (void)event;
    coord_task *t = context;
    coord_keeper *k = keeper_enter(t->keeper);
    /* Without a watch, the task has not read yet, or has left this session. */
    if (t->watch != NULL && t->step != &t->kind->update && !follow(t, t->watch->folder))
        keeper_task_update(t);
    keeper_leave(k);
}

static coord_error begin_watch(struct call *c, coord_task *t)
{
    struct folder *f = folder_new();
    coord_error e = op_folder_watch(c, f, false, on_change, t);
    folder_unref(f);
    return e;
}

static coord_error begin_read(struct call *c, coord_task *t)
{
    return op_folder_read(c, t->watch->folder);
}

static coord_error take_read(coord_task *t, const coord_result *result)
{
    struct folder *f = t->watch->folder;
    if (result->error != COORD_OK) {
        (void)folder_update(f); /* so that the next event ends the pause */
        return result->error;
    }
    show(t, f); /* even if the copy is outdated already, because the next read may be too */
    t->is_due = !follow(t, f);
    return COORD_OK;
}

coord_error coord_keeper_follow(coord_keeper *keeper, const char *path,
                                coord_view_callback *callback, void *context, coord_task **ret_task)
{
    static const struct task_kind kind = {.open = {begin_watch}, .update = {begin_read, take_read}};
    if (callback == NULL)
        return fail_null("callback");
    const coord_task from = {.kind = &kind, .on_view = callback, .context = context};
    return keeper_task_start(keeper, path, &from, slice_of(NULL, 0), ret_task);
}
