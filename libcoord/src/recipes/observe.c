/* observe.c - hears of every leader of an election, in order.
 *
 * The present is read, and a watch tells all that is later than what was read. An
 * election is one revision: CREATED if the node is new, CONTENT with the value, and
 * LOCK_HELD last; that revision is the generation in the leader's sequencer, so that a
 * leader is known by name also from history, which keeps no values. One whose value did not
 * come is told when it is certain what became of it: with its value, if the present shows
 * that it leads still; superseded, if an event ends its time. A RESYNC is what history cannot
 * tell: the present is read again, and what is told next says so.
 *
 * All is told from the callbacks of the watch. Whatever is read was queued there behind the
 * events up to it, but perhaps behind later ones too: what is older than an event
 * that was told is not believed.
 *
 * The mutex is recursive: a callback may close its own observer. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/dispatch.h"
#include "libcoord/src/recipes/leads.h"

struct content {
    void *data; /* owned; NULL if the node is missing */
    size_t length;
    coord_stat stat;
    uint64_t revision;
};

struct coord_observer {
    atomic_uint references; /* the application's, and one of each read under way */
    pthread_mutex_t mutex;
    coord_session *session; /* counted */
    char *path;             /* owned, inside the cell */
    coord_watch *watch;
    coord_leader_callback *callback;
    void *context;
    bool closed;

    struct content present; /* owned: what was read, until it is told */
    enum leads present_leads;
    bool begun;
    uint64_t seen;       /* highest revision of an event or of what was read */
    uint64_t instance;   /* of the node at `seen`; 0: there is none, or unknown */
    uint64_t content_at; /* revision of the last change of content */
    uint64_t told;       /* generation of the last grant told */
    uint64_t untold;     /* ... of one that was elected, and whose value did not come; or 0 */
    bool resynced;       /* since the last read began */
    bool led;            /* told that somebody leads */
    bool missed;         /* since then leaders may have come and gone */
    bool reading;        /* the present */
    atomic_int_fast64_t behind_since_ns; /* the start of the first of successive reads, or 0 */
};

static void observer_unref(struct coord_observer *o)
{
    if (atomic_fetch_sub(&o->references, 1) != 1)
        return;
    session_unref(o->session);
    pthread_mutex_destroy(&o->mutex);
    free(o->present.data);
    free(o->path);
    free(o);
}

/* ---- telling ---- */

static void tell(struct coord_observer *o, coord_leadership *leadership)
{
    leadership->size = sizeof *leadership;
    leadership->missed = o->missed;
    o->missed = false;
    atomic_store(&o->behind_since_ns, 0); /* the callback may ask whether it is current */
    o->led = leadership->sequencer != NULL;
    if (!o->closed && !dispatch_is_stopped(&o->session->client->dispatch))
        o->callback(o->context, leadership);
}

static void tell_leader(struct coord_observer *o, uint64_t generation, const void *value,
                        size_t length)
{
    if (generation <= o->told)
        return;
    o->told = generation;
    char *sequencer =
        sequencer_text(o->session->client->cell, o->instance, true, generation, o->path);
    coord_leadership leadership = {.sequencer = sequencer,
                                   .value = value != NULL ? value : "",
                                   .length = length,
                                   .superseded = value == NULL};
    tell(o, &leadership);
    free(sequencer);
}

/* Nobody knows its value any more. */
static void tell_superseded(struct coord_observer *o)
{
    uint64_t generation = o->untold;
    o->untold = 0;
    if (generation != 0)
        tell_leader(o, generation, NULL, 0);
}

static void tell_nobody(struct coord_observer *o)
{
    tell_superseded(o);
    if (o->led || o->missed)
        tell(o, &(coord_leadership){.sequencer = NULL});
}

/* Nothing is read again before the next RESYNC, which follows any change of the right. */
static void tell_denied(struct coord_observer *o)
{
    tell_superseded(o);
    o->told = 0;
    tell(o, &(coord_leadership){.denied = true});
}

/* What was read is as late as all that was told. */
static void tell_present(struct coord_observer *o)
{
    const struct content *present = &o->present;
    const coord_stat *stat = &present->stat;
    bool exists = stat->size != 0;
    if (exists && stat->lock_generation == o->untold)
        o->untold = 0; /* it leads still, or was none that does */
    tell_superseded(o);
    o->instance = exists ? stat->instance : 0;
    if (!exists || o->present_leads != LEADS) {
        tell_nobody(o);
        return;
    }
    if (stat->lock_generation == o->told)
        o->missed = false; /* it has led all the time */
    tell_leader(o, stat->lock_generation, present->data, present->length);
}

static void forget_present(struct coord_observer *o)
{
    free(o->present.data);
    o->present = (struct content){.data = NULL};
}

static void begin(struct coord_observer *o)
{
    if (o->begun)
        return;
    o->begun = true;
    tell_present(o);
    forget_present(o);
}

/* ---- reading ---- */

static void on_read(void *context, const coord_result *result);
static void on_holder(void *context, const coord_result *result);

static void note_reading(struct coord_observer *o)
{
    if (!o->reading || atomic_load(&o->behind_since_ns) == 0)
        atomic_store(&o->behind_since_ns, o->reading ? now_ns() : 0);
}

int64_t observer_behind_since_ns(const coord_observer *o)
{
    return atomic_load(&o->behind_since_ns);
}

/* Refused only if the session is at its end. */
static void read_present(struct coord_observer *o)
{
    if (o->reading || o->closed || (!o->missed && o->untold == 0))
        return;
    atomic_fetch_add(&o->references, 1);
    o->resynced = false;
    struct call *c = call_new(on_read, o);
    coord_error e = call_begin_own(c, o->session, o->path);
    o->reading = call_run(c, e != COORD_OK ? e : op_get(c, COORD_LEASE)) == COORD_OK;
    if (!o->reading)
        (void)atomic_fetch_sub(&o->references, 1); /* not the last: the caller has one */
}

/* What the content is, its holder tells: whoever leads may have written it anew. */
static void read_holder(struct coord_observer *o)
{
    atomic_fetch_add(&o->references, 1);
    struct call *c = call_new(on_holder, o);
    coord_error e = call_begin_own(c, o->session, o->path);
    o->reading = call_run(c, e != COORD_OK ? e : op_first_lock(c, 0, take_locks)) == COORD_OK;
    if (!o->reading)
        (void)atomic_fetch_sub(&o->references, 1);
}

/* The application may have cancelled its own calls, and with them this one: then it is for us to
 * ask again. At the end of the session that is refused. */
static bool is_over(const coord_result *result)
{
    return result->error == COORD_ERR_EXPIRED;
}

static void keep_present(struct coord_observer *o, const coord_result *result)
{
    o->seen = result->revision;
    forget_present(o);
    o->present = (struct content){
        .stat = result->stat, .length = result->length, .revision = result->revision};
    if (result->content != NULL)
        o->present.data = check_strndup(result->content, result->length);
}

static void take_present(struct coord_observer *o, const coord_result *result)
{
    keep_present(o, result);
    o->present_leads = result->error == COORD_OK ? leads(&result->stat) : LEADS_NOBODY;
    if (o->present_leads == LEADS_PERHAPS) {
        read_holder(o);
        return;
    }
    tell_present(o);
    forget_present(o);
}

static void on_read(void *context, const coord_result *result)
{
    struct coord_observer *o = context;
    bool shown = result->error == COORD_OK || result->error == COORD_ERR_NO_NODE;
    pthread_mutex_lock(&o->mutex);
    o->reading = false;
    /* A RESYNC for new rights may have the revision of an answer under the old ones. */
    if (shown && (result->revision > o->seen || (result->revision == o->seen && !o->resynced)))
        take_present(o, result);
    else if (result->error == COORD_ERR_PERMISSION && !o->resynced)
        tell_denied(o);
    else if (!is_over(result))
        read_present(o);
    note_reading(o);
    pthread_mutex_unlock(&o->mutex);
    observer_unref(o);
}

static void on_holder(void *context, const coord_result *result)
{
    struct coord_observer *o = context;
    pthread_mutex_lock(&o->mutex);
    o->reading = false;
    if (result->error == COORD_OK && o->seen == o->present.revision)
        o->present_leads = leads_by_holder(&o->present.stat, o->path, result->locks);
    bool known = o->present_leads != LEADS_PERHAPS;
    if (known)
        tell_present(o);
    forget_present(o);
    if (!known && !is_over(result))
        read_present(o);
    note_reading(o);
    pthread_mutex_unlock(&o->mutex);
    observer_unref(o);
}

/* ---- events ---- */

static void granted(struct coord_observer *o, const coord_event *event)
{
    const struct dispatch_item *item = container_of(event, const struct dispatch_item, event);
    if (o->content_at != event->revision || item->not_elected) {
        tell_nobody(o); /* a lock that is no election's */
    } else if (o->told != event->revision) {
        tell_superseded(o);
        if (o->instance != 0)
            o->untold = event->revision;
        else
            o->missed = true; /* it cannot be named: what is read for the RESYNC comes yet */
    }
}

/* An empty one may be what the leader before left when it resigned: the present tells. */
static void content_set(struct coord_observer *o, const coord_event *event)
{
    if (event->kind == COORD_EVENT_CREATED) /* a transient lock creates, and elects nobody */
        o->instance = event->revision;
    else
        o->content_at = event->revision;
    if (!event->exists)
        return; /* it has changed again since */
    o->instance = event->stat.instance;
    if (event->value == NULL || leads(&event->stat) != LEADS ||
        event->stat.lock_generation != event->revision)
        return;
    tell_superseded(o);
    tell_leader(o, event->revision, event->value, event->value_length);
}

static void take_event(struct coord_observer *o, const coord_event *event)
{
    o->seen = event->revision > o->seen ? event->revision : o->seen;
    switch (event->kind) {
    case COORD_EVENT_CREATED:
    case COORD_EVENT_CONTENT:
        content_set(o, event);
        break;
    case COORD_EVENT_LOCK_HELD:
        granted(o, event);
        break;
    case COORD_EVENT_DELETED:
        tell_nobody(o);
        o->instance = 0;
        break;
    case COORD_EVENT_LOCK_FREE:
        tell_nobody(o);
        break;
    case COORD_EVENT_RESYNC:
        o->instance = 0;
        o->untold = 0; /* then it is one of those that are missed */
        o->missed = o->resynced = true;
        break;
    case COORD_EVENT_PRESENT:
    case COORD_EVENT_CHILD_ADDED:
    case COORD_EVENT_CHILD_REMOVED:
        break; /* not asked for */
    }
}

static void on_event(void *context, const coord_event *event)
{
    struct coord_observer *o = context;
    atomic_fetch_add(&o->references, 1); /* the callback may close it */
    pthread_mutex_lock(&o->mutex);
    begin(o);
    if ((int)event->kind != DISPATCH_EVENT_BEGIN)
        take_event(o, event);
    read_present(o);
    note_reading(o);
    pthread_mutex_unlock(&o->mutex);
    observer_unref(o);
}

/* ---- the public calls ---- */

static struct coord_observer *observer_new(coord_session *session, char *path,
                                           coord_leader_callback *callback, void *context)
{
    struct coord_observer *o = check_calloc(1, sizeof *o);
    pthread_mutexattr_t recursive;
    atomic_init(&o->references, 1);
    CHECK(pthread_mutexattr_init(&recursive) == 0);
    CHECK(pthread_mutexattr_settype(&recursive, PTHREAD_MUTEX_RECURSIVE) == 0);
    CHECK(pthread_mutex_init(&o->mutex, &recursive) == 0);
    pthread_mutexattr_destroy(&recursive);
    o->session = session_ref(session);
    o->path = path;
    o->callback = callback;
    o->context = context;
    return o;
}

static coord_error started(struct call *c, coord_error e)
{
    if (e == COORD_OK)
        watch_prompt(c->result.observer->watch);
    else
        coord_observe_close(c->result.observer);
    return e;
}

static coord_error watch_from_present(struct call *c, coord_error e)
{
    struct coord_observer *o = c->result.observer;
    if (e != COORD_OK && e != COORD_ERR_NO_NODE)
        return e;
    if (c->result.revision == 0)
        return call_odd_answer();
    keep_present(o, &c->result);
    o->present_leads = c->result.sequencer != NULL ? LEADS : LEADS_NOBODY;
    o->watch =
        watch_new(c, COORD_WATCH_CONTENT | COORD_WATCH_LOCK | COORD_WATCH_VALUE, on_event, o);
    return watch_register(c, o->watch, o->seen);
}

coord_error op_observe(struct call *c, coord_leader_callback *callback, void *context,
                       bool reports_vacancy)
{
    c->result.observer = observer_new(c->session, check_strdup(c->path), callback, context);
    c->result.observer->led = reports_vacancy;
    call_then(c, started);
    call_then(c, watch_from_present);
    return leader_read(c);
}

static coord_error observe(struct call *c, coord_session *session, const char *path,
                           coord_leader_callback *callback, void *context, int64_t deadline_ms)
{
    coord_error e = call_begin_path(c, session, path, deadline_ms);
    if (e != COORD_OK)
        return e;
    return callback == NULL ? fail_null("callback") : op_observe(c, callback, context, false);
}

coord_error coord_observe(coord_session *session, const char *path, coord_leader_callback *callback,
                          void *context, int64_t deadline_ms, coord_observer **ret_observer)
{
    if (ret_observer == NULL)
        return fail_null("ret_observer");
    struct call c = {.ret = RETURNS(.observer = ret_observer)};
    return call_run(&c, observe(&c, session, path, callback, context, deadline_ms));
}

coord_error coord_observe_async(coord_session *session, const char *path,
                                coord_leader_callback *callback, int64_t deadline_ms,
                                coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, observe(c, session, path, callback, context, deadline_ms));
}

void coord_observe_close(coord_observer *o)
{
    if (o == NULL)
        return;
    if (client_is_inherited(o->session->client)) { /* some thread of it may have the mutex */
        coord_watch_close(o->watch);
        return;
    }
    pthread_mutex_lock(&o->mutex);
    o->closed = true;
    pthread_mutex_unlock(&o->mutex);
    coord_watch_close(o->watch);
    observer_unref(o);
}
