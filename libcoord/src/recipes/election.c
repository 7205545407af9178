/* election.c - leader election on a lock.
 *
 * Who holds the node's lock leads. The value is set in the entry that grants the
 * lock, so a leader without a value, or a value of another leader, is never seen:
 * the content is the leader's if it is not older than the grant. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/recipes/by_path.h"
#include "libcoord/src/recipes/leads.h"

struct coord_election {
    struct coord_lock *lock; /* owned */
};

struct campaign {
    struct lock_wish wish;
    char value[];
};

static coord_error elected(struct call *c, coord_error e)
{
    if (e != COORD_OK)
        return e;
    struct coord_election *election = check_calloc(1, sizeof *election);
    election->lock = c->result.lock;
    c->result = (coord_result){.revision = c->result.revision, .election = election};
    return COORD_OK;
}

coord_error op_campaign(struct call *c, coord_session *session, const char *path, const void *value,
                        size_t length, const coord_lock_options *options, int64_t timeout_ms)
{
    options = lock_options_or_default(options);
    coord_error e = lock_options_check(options);
    if (e != COORD_OK)
        return e;
    if (options->shared)
        return fail(COORD_ERR_INVALID, "options: an election cannot use a shared lock");
    if (timeout_ms < COORD_FOREVER)
        return fail(COORD_ERR_INVALID, "timeout_ms: is negative");
    e = check_content("value", value, length);
    if (e == COORD_OK)
        e = call_begin_path(c, session, path, lock_deadline_ms(options, timeout_ms));
    if (e != COORD_OK)
        return e;
    struct campaign *state = call_state(c, sizeof *state + length);
    if (length > 0)
        (void)memcpy(state->value, value, length);
    state->wish = lock_wish_of(options, timeout_ms != 0);
    state->wish.elects = true;
    state->wish.content = slice_of(state->value, length);
    call_then(c, elected);
    return by_path_acquire(c, c->path);
}

coord_error coord_campaign(coord_session *session, const char *path, const void *value,
                           size_t length, int64_t timeout_ms, coord_election **ret_election)
{
    if (ret_election == NULL)
        return fail_null("ret_election");
    struct call c = {.ret = RETURNS(.election = ret_election)};
    return call_run(&c, op_campaign(&c, session, path, value, length, NULL, timeout_ms));
}

coord_error coord_campaign_async(coord_session *session, const char *path, const void *value,
                                 size_t length, int64_t timeout_ms, coord_done_callback *done,
                                 void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, op_campaign(c, session, path, value, length, NULL, timeout_ms));
}

coord_error coord_campaign_with(coord_session *session, const char *path, const void *value,
                                size_t length, const coord_lock_options *options,
                                int64_t timeout_ms, coord_election **ret_election)
{
    if (ret_election == NULL)
        return fail_null("ret_election");
    struct call c = {.ret = RETURNS(.election = ret_election)};
    return call_run(&c, op_campaign(&c, session, path, value, length, options, timeout_ms));
}

coord_error coord_campaign_with_async(coord_session *session, const char *path, const void *value,
                                      size_t length, const coord_lock_options *options,
                                      int64_t timeout_ms, coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, op_campaign(c, session, path, value, length, options, timeout_ms));
}

static coord_error resign(struct call *c, coord_election *election, int64_t deadline_ms)
{
    if (election == NULL)
        return c->is_async ? fail_null("election") : COORD_OK;
    coord_error e = lock_release(c, election->lock, deadline_ms);
    if (e == CALL_PENDING || c->lock != NULL)
        free(election);
    return e;
}

coord_error coord_resign(coord_election *election, int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, resign(&c, election, deadline_ms));
}

coord_error coord_resign_async(coord_election *election, int64_t deadline_ms,
                               coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, resign(c, election, deadline_ms));
}

struct coord_lock *election_into_lock(struct coord_election *election)
{
    struct coord_lock *lock = election->lock;
    free(election);
    return lock;
}

const char *coord_election_sequencer(const coord_election *election)
{
    return election == NULL ? "" : coord_lock_sequencer(election->lock);
}

int64_t coord_election_safe_ms(coord_election *election)
{
    return election == NULL ? 0 : coord_lock_safe_ms(election->lock);
}

const coord_lock *coord_election_lock(const coord_election *election)
{
    return election != NULL && session_is_usable(election->lock->node->session) ? election->lock
                                                                                : NULL;
}

static coord_error need_leader(struct call *c, coord_error e)
{
    return e == COORD_OK && c->result.sequencer == NULL ? fail(COORD_ERR_NOT_HELD, "nobody leads")
                                                        : e;
}

static coord_error leader(struct call *c, coord_session *session, const char *path,
                          int64_t deadline_ms)
{
    coord_error e = call_begin_path(c, session, path, deadline_ms);
    call_then(c, need_leader);
    return e != COORD_OK ? e : leader_read(c);
}

coord_error coord_leader(coord_session *session, const char *path, int64_t deadline_ms,
                         void **ret_value, size_t *ret_length, char **ret_sequencer)
{
    if (ret_value == NULL || ret_length == NULL)
        return fail_null(ret_value == NULL ? "ret_value" : "ret_length");
    struct call c = {
        .ret = RETURNS(.content = ret_value, .length = ret_length, .sequencer = ret_sequencer)};
    return call_run(&c, leader(&c, session, path, deadline_ms));
}

coord_error coord_leader_async(coord_session *session, const char *path, int64_t deadline_ms,
                               coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, leader(c, session, path, deadline_ms));
}
