/* watch.c - opens and closes watches. */
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/dispatch.h"
#include "libcoord/src/ops/fetch.h"
#include "libcoord/src/ops/folder.h"
#include "libcoord/src/ops/ops.h"

void watch_unref(struct coord_watch *w)
{
    if (w == NULL || atomic_fetch_sub(&w->references, 1) != 1)
        return;
    folder_unref(w->folder);
    session_unref(w->session);
    present_free(w->present);
    free(w->path);
    free(w);
}

struct coord_watch *watch_new(const struct call *c, uint32_t what, coord_watch_callback *callback,
                              void *context)
{
    struct coord_session *s = c->session;
    struct coord_watch *w = check_calloc(1, sizeof *w);
    w->session = session_ref(s);
    w->path = check_strdup(c->path);
    w->in_full = true;
    w->what = what;
    w->callback = callback;
    w->context = context;
    atomic_init(&w->references, 1);
    pthread_mutex_lock(&s->mutex);
    w->id = ++s->last_watch_id;
    session_watch_link(s, w);
    pthread_mutex_unlock(&s->mutex);
    return w;
}

coord_error watch_register(struct call *c, struct coord_watch *w, uint64_t from_revision)
{
    Coord__V1__Watch m = COORD__V1__WATCH__INIT;
    m.id = w->id;
    m.path = w->path;
    m.content = (w->what & COORD_WATCH_CONTENT) != 0;
    m.lock = (w->what & COORD_WATCH_LOCK) != 0;
    m.children = (w->what & COORD_WATCH_CHILDREN) != 0;
    m.subtree = (w->what & COORD_WATCH_SUBTREE) != 0;
    m.value = (w->what & COORD_WATCH_VALUE) != 0;
    m.folder = w->folder != NULL;
    m.value_bytes_max = w->value_bytes_max;
    m.known_revision = from_revision;
    return call_watch(c, &m, take_any_stat);
}

void watch_queue_prompt(struct coord_watch *w)
{
    Coord__V1__Event event = COORD__V1__EVENT__INIT;
    event.kind = (Coord__V1__Event__Kind)DISPATCH_EVENT_BEGIN;
    event.revision = UINT64_MAX; /* no RESYNC covers it */
    dispatch_event(&w->session->client->dispatch, w, &event);
}

void watch_prompt(struct coord_watch *w)
{
    struct coord_session *s = w->session;
    pthread_mutex_lock(&s->mutex);
    if (!s->closed) {
        watch_queue_prompt(w);
        dispatch_wake(&s->client->dispatch);
    }
    pthread_mutex_unlock(&s->mutex);
}

static coord_error check(const coord_watch_options *o)
{
    const uint32_t kinds = COORD_WATCH_CONTENT | COORD_WATCH_LOCK | COORD_WATCH_CHILDREN;
    const uint32_t known = kinds | COORD_WATCH_SUBTREE | COORD_WATCH_VALUE | COORD_WATCH_PRESENT;
    if (o == NULL)
        return fail(COORD_ERR_INVALID, "options: is NULL");
    if (o->size != sizeof *o)
        return fail(COORD_ERR_INVALID, "options: size does not match coord_watch_options");
    if ((o->what & ~known) != 0)
        return fail(COORD_ERR_INVALID, "what: has the unknown flags 0x%x", o->what & ~known);
    if ((o->what & kinds) == 0)
        return fail(COORD_ERR_INVALID, "what: needs COORD_WATCH_CONTENT, _LOCK or _CHILDREN");
    if ((o->what & COORD_WATCH_PRESENT) != 0 && o->from_revision != 0)
        return fail(COORD_ERR_INVALID,
                    "options: from_revision is not valid with COORD_WATCH_PRESENT");
    return COORD_OK;
}

coord_error watch_opened(struct call *c, coord_error e)
{
    if (e != COORD_OK)
        coord_watch_close(c->result.watch);
    return e;
}

enum form { FORM_PLAIN, FORM_IN_FULL, FORM_FETCHING };

static coord_error open_watch(struct call *c, coord_session *session, const char *path,
                              const coord_watch_options *options, enum form form,
                              coord_watch_callback *callback, void *context, int64_t deadline_ms)
{
    options = options != NULL ? watch_options_or_default(options) : NULL;
    coord_error e = call_begin_path(c, session, path, deadline_ms);
    if (e == COORD_OK)
        e = callback == NULL ? fail_null("callback") : check(options);
    if (e != COORD_OK)
        return e;
    struct coord_watch *w = watch_new(c, options->what, callback, context);
    w->in_full = form != FORM_PLAIN;
    w->value_bytes_max = form == FORM_FETCHING ? FETCH_INLINE_BYTES_MAX : 0;
    c->result.watch = w;
    call_then(c, watch_opened);
    if ((w->what & COORD_WATCH_PRESENT) != 0)
        return present_open(c);
    return watch_register(c, w, options->from_revision);
}

static coord_error open_plain(struct call *c, coord_session *session, const char *path,
                              uint32_t what, coord_watch_callback *callback, void *context,
                              int64_t deadline_ms)
{
    coord_watch_options o = COORD_WATCH_OPTIONS_INIT;
    o.what = what;
    return open_watch(c, session, path, &o, FORM_PLAIN, callback, context, deadline_ms);
}

coord_error coord_watch_open(coord_session *session, const char *path, uint32_t what,
                             coord_watch_callback *callback, void *context, int64_t deadline_ms,
                             coord_stat *ret_stat, coord_watch **ret_watch)
{
    if (ret_watch == NULL)
        return fail_null("ret_watch");
    struct call c = {.ret = RETURNS(.stat = ret_stat, .watch = ret_watch)};
    return call_run(&c, open_plain(&c, session, path, what, callback, context, deadline_ms));
}

coord_error coord_watch_open_async(coord_session *session, const char *path, uint32_t what,
                                   coord_watch_callback *callback, int64_t deadline_ms,
                                   coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, open_plain(c, session, path, what, callback, context, deadline_ms));
}

coord_error coord_watch_open_with(coord_session *session, const char *path,
                                  const coord_watch_options *options,
                                  coord_watch_callback *callback, void *context,
                                  int64_t deadline_ms, coord_stat *ret_stat,
                                  coord_watch **ret_watch)
{
    if (ret_watch == NULL)
        return fail_null("ret_watch");
    struct call c = {.ret = RETURNS(.stat = ret_stat, .watch = ret_watch)};
    return call_run(
        &c, open_watch(&c, session, path, options, FORM_IN_FULL, callback, context, deadline_ms));
}

coord_error coord_watch_open_with_async(coord_session *session, const char *path,
                                        const coord_watch_options *options,
                                        coord_watch_callback *callback, int64_t deadline_ms,
                                        coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(
        c, open_watch(c, session, path, options, FORM_IN_FULL, callback, context, deadline_ms));
}

coord_error fetch_watch_async(coord_session *session, const char *path,
                              const coord_watch_options *options, coord_watch_callback *callback,
                              int64_t deadline_ms, coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(
        c, open_watch(c, session, path, options, FORM_FETCHING, callback, context, deadline_ms));
}

void coord_watch_close(coord_watch *w)
{
    if (w == NULL)
        return;
    struct coord_session *s = w->session;
    if (client_is_inherited(s->client)) {
        watch_unref(w);
        return;
    }
    struct client_event event = {.kind = CLIENT_EVENT_UNWATCH, .watch_id = w->id};
    pthread_mutex_lock(&s->mutex);
    avl_remove(&s->watches, &w->by_id);
    session_step(s, &event);
    pthread_mutex_unlock(&s->mutex);
    struct dispatch *d = &s->client->dispatch;
    pthread_mutex_lock(&d->mutex);
    w->closed = true;
    pthread_mutex_unlock(&d->mutex);
    dispatch_forget(d, w);
    watch_unref(w);
}
