/* election.c - leader election on a lock.
 *
 * Who holds the node's lock leads. The value is set in the entry that grants the
 * lock, so a leader without a value, or a value of another leader, is never seen:
 * the content is the leader's if it is not older than the grant. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/inner.h"

struct coord_election {
    struct coord_node *node; /* owned */
    struct coord_lock *lock; /* owned */
};

/* What is left of a deadline that began at start_ns. */
static int64_t left_ms(int64_t timeout_ms, int64_t start_ns)
{
    if (timeout_ms == COORD_FOREVER)
        return COORD_FOREVER;
    int64_t gone_ms = (now_ns() - start_ns) / NS_PER_MS;
    return gone_ms >= timeout_ms ? 0 : timeout_ms - gone_ms;
}

/* The node may have been created, but the lock was certainly not asked for. */
static coord_error interrupted(const struct call *whole)
{
    bool cancelled = call_begin(whole->session, 0).cancels_count != whole->cancels_count;
    return fail(cancelled ? COORD_ERR_CANCELLED : COORD_ERR_TIMEOUT,
                "the campaign ended while its node was being created");
}

coord_error coord_campaign(coord_session *session, const char *path, const void *value,
                           size_t length, int64_t timeout_ms, coord_election **ret_election)
{
    return coord_campaign_with(session, path, value, length, NULL, timeout_ms, ret_election);
}

coord_error coord_campaign_with(coord_session *session, const char *path, const void *value,
                                size_t length, const coord_lock_options *options,
                                int64_t timeout_ms, coord_election **ret_election)
{
    detail_clear();
    coord_error wrong = lock_options_check(options);
    if (wrong != COORD_OK)
        return wrong;
    if (options != NULL && options->shared)
        return fail(COORD_ERR_INVALID, "options: an election cannot use a shared lock");
    if (ret_election == NULL)
        return fail(COORD_ERR_INVALID, "ret_election: is NULL");
    if (timeout_ms < COORD_FOREVER)
        return fail(COORD_ERR_INVALID, "timeout_ms: is negative");
    coord_error e = check_content("value", value, length);
    if (e != COORD_OK)
        return e;
    if (session == NULL)
        return fail(COORD_ERR_INVALID, "session: is NULL");
    e = check_process(session->client);
    if (e != COORD_OK)
        return e;
    int64_t start_ns = now_ns();
    const struct call whole = call_begin(session, timeout_ms);
    struct coord_node *node = NULL;
    struct coord_lock *lock = NULL;
    /* A timeout of 0 tries once, which still takes a moment. */
    bool wait = timeout_ms != 0;
    if (!wait)
        timeout_ms = TRY_DEADLINE_MS;
    e = coord_open(session, path, COORD_CREATE | COORD_PARENTS, timeout_ms, &node);
    if (e == COORD_ERR_MAYBE_APPLIED)
        return interrupted(&whole);
    if (e != COORD_OK)
        return e;
    struct slice content = slice_of(value, length);
    struct lock_wish wish = {.wait = wait,
                             .delay_ms = options != NULL ? options->delay_ms : 0,
                             .content = &content,
                             .whole = &whole};
    e = lock_acquire(node, &wish, left_ms(timeout_ms, start_ns), &lock);
    if (e != COORD_OK) {
        coord_node_close(node);
        return e;
    }
    struct coord_election *election = check_calloc(1, sizeof *election);
    election->node = node;
    election->lock = lock;
    *ret_election = election;
    return COORD_OK;
}

coord_error coord_resign(coord_election *election, int64_t deadline_ms)
{
    detail_clear();
    if (election == NULL)
        return COORD_OK;
    bool wrong = deadline_ms < COORD_FOREVER;
    coord_error e = lock_release(election->lock, true, wrong ? 0 : deadline_ms);
    coord_node_close(election->node);
    free(election);
    return wrong ? fail(COORD_ERR_INVALID, "deadline_ms: is negative") : e;
}

const char *coord_election_sequencer(const coord_election *election)
{
    return election == NULL ? "" : coord_lock_sequencer(election->lock);
}

int64_t coord_election_safe_ms(coord_election *election)
{
    return election == NULL ? 0 : coord_lock_safe_ms(election->lock);
}

static void take_holder(void *context, const Coord__V1__Answer *answer)
{
    if (answer->body_case == COORD__V1__ANSWER__BODY_LOCKS)
        holder_take(context, answer->locks);
}

static coord_error ask_holder(const struct call *call, char *path, const coord_stat *stat,
                              enum leads *ret)
{
    struct holder holder = {.path = NULL};
    Coord__V1__ListLocks m = COORD__V1__LIST_LOCKS__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    m.path = path;
    m.limit = 1; /* the first at a path and below is the path's own */
    read.op_case = COORD__V1__READ__OP_LOCKS;
    read.locks = &m;
    coord_error e = call_read(call, &read, take_holder, &holder);
    *ret = leads_by_holder(stat, path, &holder);
    free(holder.path);
    return e;
}

coord_error leader_read(const struct call *call, char *path, struct content *ret,
                        enum leads *ret_leads)
{
    coord_error e;
    do { /* until both show the same grant */
        free(ret->data);
        *ret = (struct content){.data = NULL};
        Coord__V1__Get m = COORD__V1__GET__INIT;
        Coord__V1__Read read = COORD__V1__READ__INIT;
        m.path = path;
        read.op_case = COORD__V1__READ__OP_GET;
        read.get = &m;
        e = call_read_refused(call, &read, content_take, ret);
        *ret_leads = e == COORD_OK ? leads(&ret->stat) : LEADS_NOBODY;
        if (e == COORD_OK && ret->data == NULL)
            return call_odd_answer();
        if (*ret_leads == LEADS_PERHAPS)
            e = ask_holder(call, path, &ret->stat, ret_leads);
    } while (e == COORD_OK && *ret_leads == LEADS_PERHAPS);
    return e;
}

coord_error coord_leader(coord_session *session, const char *path, int64_t deadline_ms,
                         void **ret_value, size_t *ret_length, char **ret_sequencer)
{
    char *inside = NULL;
    coord_error e = check_by_name(session, path, deadline_ms, &inside);
    if (e != COORD_OK)
        return e;
    if (ret_value == NULL || ret_length == NULL) {
        free(inside);
        return fail(COORD_ERR_INVALID, "%s: is NULL",
                    ret_value == NULL ? "ret_value" : "ret_length");
    }
    struct content content = {.data = NULL};
    enum leads led = LEADS_NOBODY;
    struct call call = call_begin(session, deadline_ms);
    e = leader_read(&call, inside, &content, &led);
    if (e == COORD_OK && led == LEADS_NOBODY)
        e = fail(COORD_ERR_NOT_HELD, "nobody leads");
    if (e == COORD_OK && ret_sequencer != NULL)
        *ret_sequencer = sequencer_text(session->client->cell, content.stat.instance, true,
                                        content.stat.lock_generation, inside);
    free(inside);
    if (e != COORD_OK) {
        free(content.data);
        return e;
    }
    *ret_value = content.data;
    *ret_length = content.length;
    return COORD_OK;
}
