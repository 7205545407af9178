/* present.c - COORD_WATCH_PRESENT: a watch that reports the current state first, and again after
 * a RESYNC.
 *
 * The state is read, and the watch starts at its revision. It is delivered from the watch's own
 * callback, ahead of the next event. Once the watch is registered, only callbacks of the client
 * use a struct present, so it needs no mutex. */
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/dispatch.h"
#include "libcoord/src/ops/ops.h"

struct present {
    coord_watch_callback *callback; /* the application's */
    void *context;
    coord_result state; /* owned; revision 0: there is no state to deliver */
    uint64_t shown;     /* the revision of the last state delivered */
    uint64_t seen;      /* the highest revision of an event that was delivered */
    bool resynced;      /* a RESYNC has come since the last read began */
    bool reading;
};

void present_free(struct present *p)
{
    if (p != NULL)
        result_clear(&p->state);
    free(p);
}

/* Reads the state that the watch reports. In all calls of this file, c->result.watch is the
 * watch. */
static coord_error read_state(struct call *c, call_step *next)
{
    uint32_t what = c->result.watch->what;
    call_then(c, next);
    if ((what & (COORD_WATCH_CHILDREN | COORD_WATCH_SUBTREE)) != 0)
        return op_children(c);
    return (what & COORD_WATCH_VALUE) != 0 ? op_get(c, COORD_LEASE) : op_stat(c, COORD_LEASE);
}

static void keep_state(struct call *c)
{
    struct coord_watch *w = c->result.watch;
    result_clear(&w->present->state);
    w->present->state = c->result;
    c->result = (coord_result){.watch = w};
}

/* ---- after a RESYNC ---- */

static void read_again(struct coord_watch *w);

static coord_error keep_if_current(struct call *c, coord_error e)
{
    struct coord_watch *w = c->result.watch;
    if (e != COORD_OK && e != COORD_ERR_NO_NODE)
        return e;
    if (c->result.revision < w->present->seen ||
        (c->result.revision == w->present->seen && w->present->resynced))
        return COORD_ERR_CANCELLED; /* events have overtaken the answer */
    keep_state(c);
    watch_prompt(w);
    return COORD_OK;
}

/* Reads again if the read was cancelled: a cancel by the application hits this read too. That ends
 * when the session closes, because it then refuses the next read. */
static void on_read(void *context, const coord_result *result)
{
    struct coord_watch *w = context;
    w->present->reading = false;
    /* A RESYNC that arrived during a denied read may have brought the right back. */
    if (result->error == COORD_ERR_CANCELLED ||
        (result->error == COORD_ERR_PERMISSION && w->present->resynced))
        read_again(w);
    watch_unref(w);
}

static void read_again(struct coord_watch *w)
{
    w->present->resynced = w->present->reading;
    if (w->present->reading)
        return;
    struct call *c = call_new(on_read, w);
    c->result.watch = w;
    coord_error e = call_begin_own(c, w->session, w->path);
    w->present->reading =
        call_run(c, e != COORD_OK ? e : read_state(c, keep_if_current)) == COORD_OK;
    if (w->present->reading)
        atomic_fetch_add(&w->references, 1);
}

/* ---- delivery ---- */

static void deliver_state(struct coord_watch *w)
{
    struct present *p = w->present;
    bool has_value = (w->what & COORD_WATCH_VALUE) != 0;
    const coord_event event = {.size = sizeof event,
                               .kind = COORD_EVENT_PRESENT,
                               .path = w->path,
                               .revision = p->state.revision,
                               .exists = p->state.stat.size != 0,
                               .stat = p->state.stat,
                               .value = has_value ? p->state.content : NULL,
                               .value_length = has_value ? p->state.length : 0,
                               .children = p->state.children};
    p->shown = event.revision;
    p->callback(p->context, &event);
    result_clear(&p->state);
}

static bool is_closed(struct coord_watch *w)
{
    struct dispatch *d = &w->session->client->dispatch;
    pthread_mutex_lock(&d->mutex);
    bool closed = w->closed || dispatch_is_stopped(d);
    pthread_mutex_unlock(&d->mutex);
    return closed;
}

static void on_event(void *context, const coord_event *event)
{
    struct coord_watch *w = context;
    struct present *p = w->present;
    if (p->state.revision != 0) {
        deliver_state(w);
        if (is_closed(w))
            return;
    }
    if ((int)event->kind == DISPATCH_EVENT_BEGIN || event_is_covered(event, p->shown))
        return;
    if (event->revision > p->seen)
        p->seen = event->revision;
    if (event->kind == COORD_EVENT_RESYNC)
        read_again(w);
    p->callback(p->context, event);
}

/* ---- opening ---- */

static coord_error registered(struct call *c, coord_error e)
{
    if (e != COORD_OK)
        return e;
    struct coord_session *s = c->session;
    watch_prompt(c->result.watch);
    /* The caller can see the new state once this call returns, so let earlier events go first. */
    if (!c->is_async)
        dispatch_await(&c->client->dispatch, atomic_load(&s->last_event), c->deadline_ns);
    pthread_mutex_lock(&s->mutex);
    e = s->closed ? call_refusal(c) : call_requeue(c, COORD_OK);
    pthread_mutex_unlock(&s->mutex);
    return e;
}

static coord_error first_state_read(struct call *c, coord_error e)
{
    uint64_t revision = c->result.revision;
    if (e != COORD_OK && e != COORD_ERR_NO_NODE)
        return e;
    if (revision == 0)
        return call_odd_answer();
    keep_state(c);
    call_then(c, registered);
    return watch_register(c, c->result.watch, revision);
}

coord_error present_open(struct call *c)
{
    struct coord_watch *w = c->result.watch;
    w->present = check_calloc(1, sizeof *w->present);
    w->present->callback = w->callback;
    w->present->context = w->context;
    w->callback = on_event;
    w->context = w;
    return read_state(c, first_state_read);
}
