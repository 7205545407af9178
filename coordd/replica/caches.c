/* caches.c - see caches.h. */
#include "coordd/replica/caches.h"

#include <stdlib.h>
#include <string.h>

#include "coordd/replica/inner.h"
#include "coordd/state/path.h"
#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"

/* One session that keeps answers, or may. */
struct cacher {
    struct avl_node by_session;
    struct list in_time;
    uint64_t session;
    int64_t until_ns;   /* it uses nothing of what it keeps after that */
    struct list fresh;  /* of struct copy */
    struct list doomed; /* likewise: it is told to forget them, in the order of their numbers */
    uint32_t copies_count;
    bool unknown; /* what it keeps, another leader knew */
    bool begins;  /* its BeginCaching is on its way */
};

/* A name that somebody keeps, or that it does not exist. */
struct cached {
    struct avl_node by_path;
    struct list copies; /* of struct copy; one of a session */
    bool doomed;        /* all of them */
    size_t length;
    uint8_t path[];
};

struct copy {
    struct list of_cacher, of_name;
    struct cacher *cacher;
    struct cached *name;
    uint64_t number; /* of its Invalidate; 0: none was sent */
};

static int by_session(const void *key, const struct avl_node *node)
{
    uint64_t a = *(const uint64_t *)key, b = container_of(node, struct cacher, by_session)->session;

    return (a > b) - (a < b);
}

static int by_path(const void *key, const struct avl_node *node)
{
    const struct cached *c = container_of(node, struct cached, by_path);

    return slice_compare(*(const struct slice *)key, slice_of(c->path, c->length));
}

static struct cacher *cacher_of(const struct replica *r, uint64_t session)
{
    return container_of_or_null(avl_find(&r->caches.cachers, &session, by_session), struct cacher,
                                by_session);
}

static struct cached *cached_at(const struct replica *r, struct slice path)
{
    return container_of_or_null(avl_find(&r->caches.names, &path, by_path), struct cached, by_path);
}

static uint64_t *busy_until(const struct replica *r, struct slice path)
{
    return &r->caches.busy[hash_bytes(0, path) & (CACHE_BUSY - 1)];
}

/* ---- forgetting ---- */

static void forget(struct replica *r, struct copy *copy)
{
    struct cached *name = copy->name;

    copy->cacher->copies_count--;
    r->caches.bytes -= sizeof *copy;
    list_remove(&copy->of_cacher);
    list_remove(&copy->of_name);
    free(copy);
    /* The last one may be of the session that is to end. */
    r->caches.look |= name->copies.next == name->copies.previous;
    if (!list_empty(&name->copies))
        return;
    avl_remove(&r->caches.names, &name->by_path);
    r->caches.bytes -= sizeof *name + name->length;
    free(name);
}

/* Nothing that it had of anybody. */
static void forget_all(struct replica *r, struct cacher *c)
{
    struct list *lists[] = {&c->fresh, &c->doomed}, *at;

    for (int i = 0; i < 2; i++)
        while ((at = list_first(lists[i])) != NULL)
            forget(r, container_of(at, struct copy, of_cacher));
    r->caches.unknown_count -= c->unknown;
    r->caches.look |= c->unknown && r->caches.unknown_count == 0;
    c->unknown = false;
}

static void drop(struct replica *r, struct cacher *c)
{
    forget_all(r, c);
    avl_remove(&r->caches.cachers, &c->by_session);
    list_remove(&c->in_time);
    free(c);
}

void caches_ended(struct replica *r, uint64_t session)
{
    struct cacher *c = cacher_of(r, session);

    if (c != NULL)
        drop(r, c);
}

/* ---- time ---- */

static struct cacher *first_in_time(const struct replica *r)
{
    return container_of_or_null(list_first(&r->caches.in_time), struct cacher, in_time);
}

void caches_tick(struct replica *r)
{
    struct cacher *c;

    while ((c = first_in_time(r)) != NULL && c->until_ns <= r->now_ns) {
        if (!list_empty(&c->doomed) || (c->unknown && r->blocked_count > 0))
            replica_note(r, NOTE_WARNING, c->session,
                         "a write was delayed until the cache lease of this session expired: its "
                         "client did not acknowledge the invalidation");
        drop(r, c);
    }
}

int64_t caches_wake_at(const struct replica *r)
{
    const struct cacher *c = r->blocked_count == 0 ? NULL : first_in_time(r);

    return c == NULL ? NEVER_NS : c->until_ns;
}

static void renew_until(struct replica *r, struct cacher *c)
{
    c->until_ns = r->now_ns + ms_to_ns(CACHE_LEASE_MS);
    list_remove(&c->in_time);
    list_append(&r->caches.in_time, &c->in_time);
}

/* ---- reigns ---- */

/* What is on its way already was not looked at. */
static struct cacher *add(struct replica *r, uint64_t session)
{
    struct cacher *c = check_calloc(1, sizeof *c);

    if (r->caches.busy == NULL)
        r->caches.busy = check_calloc(CACHE_BUSY, sizeof *r->caches.busy);
    if (r->caches.cachers.count == 0)
        r->caches.closed_slot = requests_last_slot(r);
    c->session = session;
    list_init(&c->fresh);
    list_init(&c->doomed);
    list_init(&c->in_time);
    avl_insert(&r->caches.cachers, &c->by_session, &c->session, by_session);
    renew_until(r, c);
    return c;
}

void caches_init(struct replica *r)
{
    r->caches = (struct caches){.busy = NULL};
    list_init(&r->caches.in_time);
}

void caches_begin(struct replica *r)
{
    struct state_session session = {0};

    while (state_session_next(r->state, session.session, &session)) {
        if (!session.caches)
            continue;
        add(r, session.session)->unknown = true;
        r->caches.unknown_count++;
    }
}

void caches_end(struct replica *r)
{
    struct avl_node *node;

    while ((node = avl_first(&r->caches.cachers)) != NULL)
        drop(r, container_of(node, struct cacher, by_session));
    free(r->caches.busy);
    caches_init(r);
}

/* ---- what clients say ---- */

/* So that the next leader knows, before anything is kept. */
static void begin_caching(struct replica *r, struct cacher *c)
{
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__BeginCaching begin = COORD__V1__BEGIN_CACHING__INIT;
    uint32_t ahead;

    if (c->begins || state_session_caches(r->state, c->session))
        return;
    begin.session = c->session;
    command.op_case = COORD__V1__COMMAND__OP_BEGIN_CACHING;
    command.begin_caching = &begin;
    c->begins = batch_queue_add(&r->queue, &command, 0, &ahead);
}

/* Whoever has something to forget, or may have, gets no more time before it says that it is
 * done. And who trusts no clock grants no lease that relies on one. */
static void renew(struct replica *r, struct client_stream *s, struct cacher *c, uint64_t stamp)
{
    if (!replica_lease_valid(r) || r->config.distrusts_clocks || c->unknown ||
        !list_empty(&c->doomed))
        return;
    begin_caching(r, c);
    renew_until(r, c);
    streams_cache_lease(r, s, stamp, CACHE_LEASE_MS);
}

void caches_request(struct replica *r, struct client_stream *s, const Coord__V1__CacheRequest *m)
{
    const struct lease *l = leases_find(r, s->session);
    struct cacher *c = cacher_of(r, s->session);
    struct list *at;

    if (l == NULL || l->expiring || l->stream != s->id ||
        (c == NULL && (m->stamp == 0 || r->config.distrusts_clocks)))
        return;
    if (c == NULL)
        c = add(r, s->session);
    if (m->flush)
        forget_all(r, c);
    while ((at = list_first(&c->doomed)) != NULL &&
           container_of(at, struct copy, of_cacher)->number <= m->invalidated)
        forget(r, container_of(at, struct copy, of_cacher));
    if (m->stamp != 0)
        renew(r, s, c, m->stamp);
}

/* ---- keeping ---- */

/* It may be made at any time, by a name that nobody knows before. */
static bool may_be_sequential(struct slice path)
{
    size_t digits = 0;

    while (digits < path.length && path.data[path.length - 1 - digits] >= '0' &&
           path.data[path.length - 1 - digits] <= '9')
        digits++;
    return digits >= CACHE_SUFFIX_DIGITS;
}

static bool is_at_rest(const struct replica *r, struct slice path)
{
    uint64_t applied = paxos_applied(r->paxos);

    return r->blocked_count == 0 && applied >= r->caches.closed_slot &&
           applied >= *busy_until(r, path);
}

static bool has_copy(const struct cached *name, const struct cacher *c)
{
    for (struct list *at = name->copies.next; at != &name->copies; at = at->next)
        if (container_of(at, struct copy, of_name)->cacher == c)
            return true;
    return false;
}

static struct cached *cached_of(struct replica *r, struct slice path)
{
    struct cached *name = cached_at(r, path);

    if (name != NULL)
        return name;
    name = check_calloc(1, sizeof *name + path.length);
    name->length = path.length;
    memcpy(name->path, path.data, path.length);
    list_init(&name->copies);
    avl_insert(&r->caches.names, &name->by_path, &path, by_path);
    r->caches.bytes += sizeof *name + path.length;
    return name;
}

bool caches_keep(struct replica *r, struct client_stream *s, struct slice path, bool exists)
{
    struct cacher *c = cacher_of(r, s->session);
    struct cached *name;
    struct copy *copy;

    if (c == NULL || c->unknown || r->config.distrusts_clocks || !replica_lease_valid(r) ||
        r->handing_over || !state_session_caches(r->state, s->session) || !is_at_rest(r, path) ||
        (!exists && may_be_sequential(path)))
        return false;
    name = cached_at(r, path);
    if (name != NULL && (name->doomed || has_copy(name, c)))
        return !name->doomed;
    if (c->copies_count >= CACHE_COPIES_MAX || r->caches.bytes >= CACHE_BYTES_MAX)
        return false;
    name = cached_of(r, path);
    copy = check_calloc(1, sizeof *copy);
    copy->cacher = c;
    copy->name = name;
    list_append(&c->fresh, &copy->of_cacher);
    list_append(&name->copies, &copy->of_name);
    c->copies_count++;
    r->caches.bytes += sizeof *copy;
    return true;
}

/* ---- changes ---- */

struct letting {
    struct replica *r;
    uint64_t own; /* the session that the command ends, which uses nothing then */
    bool changes, clear;
};

static void doom(struct replica *r, struct copy *copy)
{
    struct cacher *c = copy->cacher;
    struct lease *l = leases_find(r, c->session);
    struct client_stream *s = l == NULL ? NULL : streams_find(r, l->stream);

    copy->number = ++r->caches.last_number;
    list_remove(&copy->of_cacher);
    list_append(&c->doomed, &copy->of_cacher);
    if (s != NULL)
        streams_invalidate(r, s, copy->number, slice_of(copy->name->path, copy->name->length));
}

static bool others_keep(const struct cached *name, uint64_t own)
{
    const struct list *first = name->copies.next;

    return first->next != &name->copies ||
           container_of(first, struct copy, of_name)->cacher->session != own;
}

static void let(void *context, struct slice path, bool now)
{
    struct letting *l = context;
    struct cached *name = now ? cached_at(l->r, path) : NULL;

    l->changes |= now;
    if (name == NULL || !others_keep(name, l->own))
        return;
    l->clear = false;
    for (struct list *at = name->copies.next; at != &name->copies && !name->doomed; at = at->next)
        doom(l->r, container_of(at, struct copy, of_name));
    name->doomed = true;
}

static uint64_t ended_by(const Coord__V1__Command *command)
{
    return command_traits(command)->ends >= ENDS_SESSION ? command_subject(command) : 0;
}

bool caches_let(struct replica *r, const Coord__V1__Command *command)
{
    if (r->caches.cachers.count == 0)
        return true;
    struct letting l = {r, ended_by(command), false, true};
    (void)state_write_set(r->state, command, let, &l);
    return l.clear && !(l.changes && r->caches.unknown_count > 0);
}

struct marking {
    struct replica *r;
    uint64_t slot;
};

static void mark(void *context, struct slice path, bool now)
{
    const struct marking *m = context;

    (void)now;
    *busy_until(m->r, path) = m->slot;
}

void caches_queued(struct replica *r, const Coord__V1__Command *command, uint64_t slot)
{
    struct marking m = {r, slot};

    if (r->caches.cachers.count > 0 && !state_write_set(r->state, command, mark, &m))
        r->caches.closed_slot = slot;
}
