/* leaders.c - coord_keeper_observe: joins the observers of successive sessions into one series.
 *
 * Each observer begins with the present, so its first report may repeat the last one. `bytes` is
 * the sequencer that was reported last: "" for nobody or a denial, and NULL before the first
 * report. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/keeper/task.h"

static const char hidden[] = "an access list hides the election";

static void tell(coord_task *t, coord_leadership now)
{
    const char *sequencer = now.sequencer != NULL ? now.sequencer : "";
    bool is_first = t->bytes == NULL, has_moved = t->has_moved;
    t->has_moved = false;
    if (!is_first && strcmp(t->bytes, sequencer) == 0 && t->is_denied == now.denied &&
        (now.sequencer != NULL || now.denied || !(now.missed || has_moved)))
        return;
    now.missed |= has_moved && !is_first;
    free(t->bytes);
    t->bytes = check_strdup(sequencer);
    t->is_denied = now.denied;
    if (keeper_task_callback_begin(t)) {
        t->on_leader(t->context, &now);
        keeper_task_callback_end(t);
    }
}

static void on_leader(void *context, const coord_leadership *now)
{
    coord_task *t = context;
    coord_keeper *k = keeper_enter(t->keeper);
    keeper_task_set_error(t, now->denied ? COORD_ERR_PERMISSION : COORD_OK,
                          now->denied ? hidden : "");
    if (now->denied)
        keeper_report_path(k, COORD_ERR_PERMISSION, t->path, hidden);
    tell(t, *now);
    keeper_leave(k);
}

static coord_error begin_observer(struct call *c, coord_task *t)
{
    return op_observe(c, on_leader, t, true);
}

/* Takes the result of opening the observer. A denial is reported to the application, which must not
 * go on believing in a leader that it may no longer see. */
static coord_error take_observer(coord_task *t, const coord_result *result)
{
    if (result->error == COORD_ERR_PERMISSION) {
        keeper_task_set_error(t, result->error, result->detail);
        tell(t, (coord_leadership){.size = sizeof(coord_leadership), .denied = true});
    }
    return result->error;
}

coord_error coord_keeper_observe(coord_keeper *keeper, const char *path,
                                 coord_leader_callback *callback, void *context,
                                 coord_task **ret_task)
{
    static const struct task_kind kind = {.open = {begin_observer, take_observer}};
    if (callback == NULL)
        return fail_null("callback");
    const coord_task from = {.kind = &kind, .on_leader = callback, .context = context};
    return keeper_task_start(keeper, path, &from, slice_of(NULL, 0), ret_task);
}
