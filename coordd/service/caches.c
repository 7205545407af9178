/* caches.c - see caches.h. */
#include "coordd/service/caches.h"

#include <stdlib.h>
#include <string.h>

#include "coordd/service/inner.h"
#include "coordd/service/status_paxos.h"
#include "coordd/state/path.h"
#include "coordd/state/zookeeper/zookeeper.h"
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
    struct avl copies;  /* both, by the path of their names */
    bool unknown;       /* what it keeps, another leader knew */
    bool begins;        /* its BeginCaching is on its way */
};

/* A name that somebody keeps, or that it does not exist. */
struct cached {
    struct avl_node by_path;
    struct list copies; /* of struct copy; one of a session; those without an Invalidate first */
    struct list untold; /* in caches.untold */
    bool doomed;        /* all of them: it is in caches.doomed */
    size_t length;
    uint8_t path[];
};

struct copy {
    struct list of_cacher, of_name;
    struct avl_node by_name; /* in its cacher */
    struct cacher *cacher;
    struct cached *name;
    uint64_t number; /* of its Invalidate; 0: none was sent */
};

AVL_BY_NUMBER(by_session, struct cacher, by_session, session)
AVL_BY_SLICE(by_path, struct cached, by_path, slice_of(element->path, element->length))

static int by_name(const void *key, const struct avl_node *node)
{
    return by_path(key, &container_of(node, struct copy, by_name)->name->by_path);
}

static struct cacher *cacher_of(const struct service *sv, uint64_t session)
{
    return container_of_or_null(avl_find(&sv->caches.cachers, &session, by_session), struct cacher,
                                by_session);
}

static struct cached *cached_at(const struct service *sv, struct slice path)
{
    struct avl_node *node = avl_find(&sv->caches.names, &path, by_path);

    if (node == NULL)
        node = avl_find(&sv->caches.doomed, &path, by_path);
    return container_of_or_null(node, struct cached, by_path);
}

static uint64_t *busy_until(const struct service *sv, struct slice path)
{
    return &sv->caches.busy[hash_bytes(0, path) & (CACHE_BUSY - 1)];
}

/* ---- forgetting ---- */

static void forget(struct service *sv, struct copy *copy)
{
    struct cached *name = copy->name;

    budget_spend(&sv->budget, WORK_ITEM);
    avl_remove(&copy->cacher->copies, &copy->by_name);
    sv->caches.bytes -= sizeof *copy;
    list_remove(&copy->of_cacher);
    list_remove(&copy->of_name);
    free(copy);
    /* The last one may be of the session that is to end. */
    sv->caches.look |= name->copies.next == name->copies.previous;
    if (!list_empty(&name->copies))
        return;
    avl_remove(name->doomed ? &sv->caches.doomed : &sv->caches.names, &name->by_path);
    list_remove(&name->untold);
    sv->caches.bytes -= sizeof *name + name->length;
    free(name);
}

/* Nothing that it had of anybody. */
static void forget_all(struct service *sv, struct cacher *c)
{
    struct list *lists[] = {&c->fresh, &c->doomed}, *at;

    for (int i = 0; i < 2; i++)
        while ((at = list_first(lists[i])) != NULL)
            forget(sv, container_of(at, struct copy, of_cacher));
    sv->caches.unknown_count -= c->unknown;
    sv->caches.look |= c->unknown && sv->caches.unknown_count == 0;
    c->unknown = false;
}

static void drop(struct service *sv, struct cacher *c)
{
    budget_spend(&sv->budget, WORK_ITEM);
    forget_all(sv, c);
    avl_remove(&sv->caches.cachers, &c->by_session);
    list_remove(&c->in_time);
    free(c);
}

void caches_ended(struct service *sv, uint64_t session)
{
    struct cacher *c = cacher_of(sv, session);

    if (c != NULL)
        drop(sv, c);
}

/* ---- invalidating ---- */

static void invalidate(struct service *sv, struct copy *copy)
{
    struct cacher *c = copy->cacher;
    struct lease *l = leases_find(sv, c->session);
    struct client_stream *s = l == NULL ? NULL : streams_find(sv, l->stream);

    copy->number = ++sv->caches.last_number;
    list_remove(&copy->of_cacher);
    list_append(&c->doomed, &copy->of_cacher);
    list_remove(&copy->of_name);
    list_append(&copy->name->copies, &copy->of_name);
    if (s != NULL)
        streams_invalidate(sv, s, copy->number, slice_of(copy->name->path, copy->name->length));
}

static void invalidate_untold(struct service *sv)
{
    struct list *at;

    while ((at = list_first(&sv->caches.untold)) != NULL) {
        struct copy *copy = container_of(container_of(at, struct cached, untold)->copies.next,
                                         struct copy, of_name);

        if (copy->number != 0)
            list_remove(at);
        else if (budget_take(&sv->budget, WORK_SEND))
            invalidate(sv, copy);
        else
            return;
    }
}

static void doom(struct service *sv, struct cached *name)
{
    struct slice path = slice_of(name->path, name->length);

    avl_remove(&sv->caches.names, &name->by_path);
    avl_insert(&sv->caches.doomed, &name->by_path, &path, by_path);
    name->doomed = true;
    list_append(&sv->caches.untold, &name->untold);
    invalidate_untold(sv);
}

/* ---- time ---- */

static struct cacher *first_in_time(const struct service *sv)
{
    return container_of_or_null(list_first(&sv->caches.in_time), struct cacher, in_time);
}

void caches_tick(struct service *sv)
{
    struct cacher *c;

    if (sv->caches.cachers.count == 0 || !sv->leading)
        return;
    while ((c = first_in_time(sv)) != NULL && c->until_ns <= sv->now_ns &&
           budget_left(&sv->budget)) {
        if (!list_empty(&c->doomed) || (c->unknown && sv->blocked_count > 0)) {
            budget_spend(&sv->budget, WORK_SEND);
            effects_note(sv->out, NOTE_WARNING, c->session,
                         "a write was delayed until the cache lease of this session expired: its "
                         "client did not acknowledge the invalidation");
        }
        drop(sv, c);
    }
    invalidate_untold(sv);
}

int64_t caches_wake_at(const struct service *sv)
{
    const struct cacher *c = sv->blocked_count == 0 || !sv->leading ? NULL : first_in_time(sv);

    return c == NULL ? NEVER_NS : c->until_ns;
}

static void renew_until(struct service *sv, struct cacher *c)
{
    c->until_ns = sv->now_ns + leases_stretch_ns(sv, ms_to_ns(CACHE_LEASE_MS));
    list_remove(&c->in_time);
    list_append(&sv->caches.in_time, &c->in_time);
}

/* ---- reigns ---- */

/* What is on its way already was not looked at. */
static struct cacher *add(struct service *sv, uint64_t session)
{
    struct cacher *c = check_calloc(1, sizeof *c);

    if (sv->caches.busy == NULL)
        sv->caches.busy = check_calloc(CACHE_BUSY, sizeof *sv->caches.busy);
    if (sv->caches.cachers.count == 0)
        sv->caches.closed_slot = requests_last_slot(sv);
    c->session = session;
    list_init(&c->fresh);
    list_init(&c->doomed);
    list_init(&c->in_time);
    avl_insert(&sv->caches.cachers, &c->by_session, &c->session, by_session);
    renew_until(sv, c);
    return c;
}

void caches_init(struct service *sv)
{
    sv->caches = (struct caches){.busy = NULL};
    list_init(&sv->caches.in_time);
    list_init(&sv->caches.untold);
}

void caches_begin(struct service *sv, uint64_t session)
{
    add(sv, session)->unknown = true;
    sv->caches.unknown_count++;
}

bool caches_end(struct service *sv)
{
    struct avl_node *node;

    while ((node = avl_first(&sv->caches.cachers)) != NULL) {
        if (!budget_left(&sv->budget))
            return false;
        drop(sv, container_of(node, struct cacher, by_session));
    }
    free(sv->caches.busy);
    caches_init(sv);
    return true;
}

/* ---- what clients say ---- */

/* So that the next leader knows, before anything is kept. */
static void begin_caching(struct service *sv, struct cacher *c)
{
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__BeginCaching begin = COORD__V1__BEGIN_CACHING__INIT;
    uint32_t ahead;

    if (c->begins || state_session_caches(sv->state, c->session))
        return;
    begin.session = c->session;
    command.op_case = COORD__V1__COMMAND__OP_BEGIN_CACHING;
    command.begin_caching = &begin;
    c->begins = batch_queue_add(&sv->queue, &command, 0, &ahead);
}

/* Whoever has something to forget, or may have, gets no more time before it says that it is
 * done. And who trusts no clock grants no lease that relies on one. */
static void renew(struct service *sv, struct client_stream *s, struct cacher *c, uint64_t stamp,
                  bool confirmed)
{
    if (sv->config->distrusts_clocks || c->unknown || !list_empty(&c->doomed))
        return;
    if (!confirmed) {
        renewals_cache_later(sv, s, stamp);
        return;
    }
    begin_caching(sv, c);
    renew_until(sv, c);
    streams_cache_lease(sv, s, stamp, CACHE_LEASE_MS);
}

void caches_request(struct service *sv, struct client_stream *s, const Coord__V1__CacheRequest *m,
                    bool confirmed)
{
    const struct lease *l = leases_find(sv, s->session);
    struct cacher *c = cacher_of(sv, s->session);
    struct list *at;

    if (l == NULL || l->expiring || l->stream != s->id ||
        (c == NULL && (m->stamp == 0 || sv->config->distrusts_clocks)))
        return;
    if (c == NULL)
        c = add(sv, s->session);
    if (m->flush)
        forget_all(sv, c);
    while ((at = list_first(&c->doomed)) != NULL &&
           container_of(at, struct copy, of_cacher)->number <= m->invalidated)
        forget(sv, container_of(at, struct copy, of_cacher));
    if (m->stamp != 0)
        renew(sv, s, c, m->stamp, confirmed);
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

static bool is_at_rest(const struct service *sv, struct slice path)
{
    uint64_t applied = status_applied(sv);

    return sv->blocked_count == 0 && applied >= sv->caches.closed_slot &&
           applied >= *busy_until(sv, path);
}

static struct cached *cached_of(struct service *sv, struct slice path)
{
    struct cached *name = cached_at(sv, path);

    if (name != NULL)
        return name;
    name = check_calloc(1, sizeof *name + path.length);
    name->length = path.length;
    memcpy(name->path, path.data, path.length);
    list_init(&name->copies);
    list_init(&name->untold);
    avl_insert(&sv->caches.names, &name->by_path, &path, by_path);
    sv->caches.bytes += sizeof *name + path.length;
    return name;
}

/* A copy needs no confirmation of the leader. The client uses it only under its cache lease, which
 * does, and which the next leader waits for. */
bool caches_keep(struct service *sv, struct client_stream *s, struct slice path, bool exists)
{
    struct cacher *c = cacher_of(sv, s->session);
    struct cached *name;
    struct copy *copy;

    if (c == NULL || c->unknown || sv->config->distrusts_clocks || sv->handing_over ||
        !state_session_caches(sv->state, s->session) || !is_at_rest(sv, path) ||
        (!exists && may_be_sequential(path)) || zk_covers(sv->state, path) ||
        state_follows_locks(sv->state, path))
        return false;
    name = cached_at(sv, path);
    if (name != NULL && (name->doomed || avl_find(&c->copies, &path, by_name) != NULL))
        return !name->doomed;
    if (c->copies.count >= CACHE_COPIES_MAX || sv->caches.bytes >= CACHE_BYTES_MAX)
        return false;
    name = cached_of(sv, path);
    copy = check_calloc(1, sizeof *copy);
    copy->cacher = c;
    copy->name = name;
    list_append(&c->fresh, &copy->of_cacher);
    list_append(&name->copies, &copy->of_name);
    avl_insert(&c->copies, &copy->by_name, &path, by_name);
    sv->caches.bytes += sizeof *copy;
    return true;
}

int64_t caches_guards_until(const struct service *sv, uint64_t session, struct slice path)
{
    const struct cacher *c = cacher_of(sv, session);

    if (c == NULL || (!c->unknown && avl_find(&c->copies, &path, by_name) == NULL))
        return 0;
    return c->until_ns;
}

/* ---- changes ---- */

struct letting {
    struct service *sv;
    uint64_t own; /* the session that the command ends, which uses nothing then */
    bool changes, clear;
};

static bool others_keep(const struct cached *name, uint64_t own)
{
    const struct list *first = name->copies.next;

    return first->next != &name->copies ||
           container_of(first, struct copy, of_name)->cacher->session != own;
}

static void let(void *context, struct slice path, bool now)
{
    struct letting *l = context;
    struct cached *name = now ? cached_at(l->sv, path) : NULL;

    budget_spend(&l->sv->budget, WORK_ITEM);
    l->changes |= now;
    if (name == NULL || !others_keep(name, l->own))
        return;
    l->clear = false;
    if (!name->doomed)
        doom(l->sv, name);
}

/* Names are sorted as bytes, so those that begin with `prefix` follow each other. */
static struct cached *first_below(const struct avl *names, struct slice prefix)
{
    struct avl_node *node = avl_at_least(names, &prefix, by_path);
    struct cached *name = container_of_or_null(node, struct cached, by_path);

    if (name == NULL || name->length < prefix.length ||
        memcmp(name->path, prefix.data, prefix.length) != 0)
        return NULL;
    return name;
}

/* What the budget leaves is doomed when the command is looked at again. */
static void let_subtree(struct letting *l, struct slice top)
{
    struct service *sv = l->sv;
    uint8_t bytes[STATE_PATH_BYTES_HARD + 1];
    struct slice prefix = slice_of(bytes, path_is_root(top) ? 1 : top.length + 1);
    struct cached *name;

    memcpy(bytes, top.data, top.length);
    bytes[top.length] = '/';
    while ((name = first_below(&sv->caches.names, prefix)) != NULL) {
        doom(sv, name);
        if (!budget_left(&sv->budget)) {
            sv->caches.look = true;
            break;
        }
    }
    l->clear &= first_below(&sv->caches.doomed, prefix) == NULL;
}

static uint64_t ended_by(const Coord__V1__Command *command)
{
    return command_traits(command)->ends >= ENDS_SESSION ? command_subject(command) : 0;
}

bool caches_let(struct service *sv, const Coord__V1__Command *command)
{
    if (sv->caches.cachers.count == 0)
        return true;
    struct letting l = {sv, ended_by(command), false, true};
    (void)state_write_set(sv->state, command, let, &l);
    if (command->op_case == COORD__V1__COMMAND__OP_SET_ACL)
        let_subtree(&l, slice_of_string(command->set_acl->path));
    if (command->op_case == COORD__V1__COMMAND__OP_ZOOKEEPER_INIT)
        let_subtree(&l, slice_of_string(command->zookeeper_init->path));
    return l.clear && !(l.changes && sv->caches.unknown_count > 0);
}

struct marking {
    struct service *sv;
    uint64_t slot;
};

static void mark(void *context, struct slice path, bool now)
{
    const struct marking *m = context;

    (void)now;
    budget_spend(&m->sv->budget, WORK_LOOK);
    *busy_until(m->sv, path) = m->slot;
}

void caches_queued(struct service *sv, const Coord__V1__Command *command, uint64_t slot)
{
    struct marking m = {sv, slot};

    if (sv->caches.cachers.count > 0 && !state_write_set(sv->state, command, mark, &m))
        sv->caches.closed_slot = slot;
}
