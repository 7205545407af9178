/* kept.c - a kept lock lasts for its time, whatever becomes of the session that acquired it, and
 * it is over once it was released.
 *
 * Each acknowledged keep or renewal promises the lock until `keep_ms` after its invocation. A
 * renewal, release, force or kill that may have come later can shorten that. */
#include <inttypes.h>

#include "libcoord/base/units.h"
#include "tests/checkers/history/facts.h"
#include "tests/checkers/history/judge.h"

static bool names(const struct history_ask *a, const char *path, uint64_t generation)
{
    return a->path == path && a->generation == generation;
}

static int64_t promised_ns(const struct history_call *keep)
{
    return keep->invoked_ns + ms_to_ns(keep->keep_ms);
}

/* A kept lock has a session of its own, in which no call is made. */
static bool is_a_clients(const struct history *h, uint64_t session)
{
    for (size_t i = 0; session != 0 && i < h->calls_count; i++)
        if (h->calls[i].session == session && h->calls[i].ask.op != HISTORY_KILL)
            return true;
    return false;
}

/* The earliest time at which `c` may have let the kept lock end. */
static int64_t ends_it_ns(const struct history *h, const struct history_call *keep,
                          const struct history_call *c)
{
    enum history_outcome outcome = history_outcome(c);
    bool same = names(&c->ask, keep->ask.path, keep->told.kept);
    if (outcome != HISTORY_UNKNOWN &&
        (outcome != HISTORY_DONE || c->returned_ns < keep->invoked_ns))
        return HISTORY_NEVER;
    if (c->ask.op == HISTORY_KEEP && same && c->renews)
        return promised_ns(c);
    if ((c->ask.op == HISTORY_RELEASE_KEPT && same) ||
        (c->ask.op == HISTORY_FORCE && c->ask.path == keep->ask.path) ||
        (c->ask.op == HISTORY_KILL && c->invoked_ns < promised_ns(keep) &&
         !is_a_clients(h, c->session)))
        return c->invoked_ns;
    return HISTORY_NEVER;
}

/* Whether the answer to `c` turned on this sequencer alone. */
static bool asks_for(const struct history_call *c, const char *path, uint64_t generation)
{
    const struct history_ask *a = &c->ask;
    if (a->op == HISTORY_CHECK || a->op == HISTORY_RELEASE_KEPT || c->renews)
        return names(a, path, generation) && c->freshness != HISTORY_STALE;
    return a->guard.path == path && a->guard.generation == generation;
}

static bool shows_it_over(const struct history_call *keep, const struct history_call *c)
{
    const char *path = keep->ask.path;
    if (history_outcome(c) == HISTORY_DONE && c->ask.path == path &&
        c->told.grant > keep->told.kept)
        return c->ask.exclusive || keep->ask.exclusive;
    return c->invoked_ns > keep->returned_ns && c->error == ERR_STALE_SEQUENCER &&
           asks_for(c, path, keep->told.kept);
}

static void check_lasts(const struct history *h, const struct history_call *keep,
                        struct history_report *r)
{
    char name[HISTORY_NAME_BYTES], other[HISTORY_NAME_BYTES];
    int64_t until_ns = promised_ns(keep);
    for (size_t i = 0; i < h->calls_count; i++)
        until_ns = ns_min(until_ns, ends_it_ns(h, keep, &h->calls[i]));
    for (size_t i = 0; i < h->calls_count; i++) {
        const struct history_call *c = &h->calls[i];
        if (c->returned_ns < until_ns && shows_it_over(keep, c)) {
            history_anomaly(r, HISTORY_BY_KEPT,
                            "%s kept the lock until %" PRId64 ", but %s found it over by %" PRId64,
                            history_call_name(keep, name), until_ns, history_call_name(c, other),
                            c->returned_ns);
            return;
        }
    }
}

static void check_released(const struct history *h, const struct history_call *release,
                           struct history_report *r)
{
    char name[HISTORY_NAME_BYTES], other[HISTORY_NAME_BYTES];
    for (size_t i = 0; i < h->calls_count; i++) {
        const struct history_call *c = &h->calls[i];
        if (c->invoked_ns > release->returned_ns && history_outcome(c) == HISTORY_DONE &&
            asks_for(c, release->ask.path, release->ask.generation))
            history_anomaly(r, HISTORY_BY_KEPT, "%s released the kept lock, but %s found it held",
                            history_call_name(release, name), history_call_name(c, other));
    }
}

void history_kept(const struct history *h, struct history_report *r)
{
    for (size_t i = 0; i < h->calls_count; i++) {
        const struct history_call *c = &h->calls[i];
        if (history_outcome(c) != HISTORY_DONE)
            continue;
        if (c->ask.op == HISTORY_KEEP && c->told.kept != 0)
            check_lasts(h, c, r);
        else if (c->ask.op == HISTORY_RELEASE_KEPT)
            check_released(h, c, r);
        else
            continue;
        r->judged[HISTORY_BY_KEPT]++;
    }
}
