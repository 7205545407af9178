/* lock.c - lock and elect: two things to hold. */
#include <stddef.h>
#include <string.h>

#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/commands/lock/hold.h"
#include "tools/coordctl/commands/lock/keep.h"

struct lock_self {
    coord_node *node;
    coord_lock *lock;
    coord_lock_options options;
    int64_t deadline_ms;
};

static coord_lock_options options_of(const struct arguments *a)
{
    coord_lock_options options = COORD_LOCK_OPTIONS_INIT;
    options.shared = a->shared;
    options.delay_ms = (uint32_t)a->delay_ms;
    return options;
}

static coord_error lock_acquire(void *self, int64_t timeout_ms)
{
    struct lock_self *l = self;
    if (timeout_ms == 0)
        return coord_trylock_with(l->node, &l->options, l->deadline_ms, &l->lock);
    return coord_lock_acquire_with(l->node, &l->options, timeout_ms, &l->lock);
}

static const coord_lock *lock_held(void *self)
{
    return ((struct lock_self *)self)->lock;
}

static coord_error lock_release(void *self, int64_t deadline_ms)
{
    return coord_unlock(((struct lock_self *)self)->lock, deadline_ms);
}

int lock_hold(struct cell *cell, const struct arguments *a)
{
    const char *path = a->operands[0];
    if (a->renew)
        return keep_renew(cell, a);
    int code = cell_need_holding_session(cell);
    if (code != EXIT_DONE)
        return code;
    struct lock_self self = {.options = options_of(a), .deadline_ms = a->deadline_ms};
    coord_error error =
        coord_open(cell->session, path, COORD_CREATE | COORD_PARENTS, a->deadline_ms, &self.node);
    if (error != COORD_OK)
        return cell_refused(cell, path, error);
    const struct holding holding = {&self, path, lock_acquire, lock_held, lock_release};
    code = a->keep_ms == 0 ? hold_run(cell, a, &holding) : hold_acquire(cell, a, &holding);
    if (a->keep_ms != 0 && code == EXIT_DONE)
        code = keep_lock(cell, a, self.lock);
    coord_node_close(self.node);
    return code;
}

struct elect_self {
    coord_session *session;
    const char *path, *value;
    coord_lock_options options;
    coord_election *election;
};

static coord_error elect_acquire(void *self, int64_t timeout_ms)
{
    struct elect_self *e = self;
    return coord_campaign_with(e->session, e->path, e->value, strlen(e->value), &e->options,
                               timeout_ms, &e->election);
}

static const coord_lock *elect_held(void *self)
{
    return coord_election_lock(((struct elect_self *)self)->election);
}

static coord_error elect_release(void *self, int64_t deadline_ms)
{
    return coord_resign(((struct elect_self *)self)->election, deadline_ms);
}

int lock_elect(struct cell *cell, const struct arguments *a)
{
    const char *path = a->operands[0];
    int code = cell_need_holding_session(cell);
    if (code != EXIT_DONE)
        return code;
    struct elect_self self = {
        .session = cell->session, .path = path, .value = a->value, .options = options_of(a)};
    const struct holding holding = {&self, path, elect_acquire, elect_held, elect_release};
    return hold_run(cell, a, &holding);
}
