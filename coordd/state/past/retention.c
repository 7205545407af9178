/* retention.c - the limits of the history, its clock, and the removal of entries. See versions.h.
 *
 * An entry stays for `days`. The newest entries, up to half of the budget, are young and never
 * displaced, so that the latest mistake can be taken back whatever its paths are. The others are
 * aged. Above the budget, the heaviest branch of paths loses its oldest aged entry. Masses of
 * creations go before that, because no read of the past needs them.
 * No batch removes much more than it adds, so a lowered limit takes several batches. */
#include <string.h>

#include "coordd/state/byzantine/links.h"
#include "coordd/state/machine.h"
#include "coordd/state/node.h"
#include "coordd/state/past/trails.h"
#include "coordd/state/path.h"
#include "libcoord/base/check.h"

static uint64_t lower(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t higher(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t minus(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* Returns the history, for a change to the fields of its own record. */
static struct versions *changing(struct state *s)
{
    ledger_touch(&s->ledger, &s->versions.record);
    return &s->versions;
}

/* ---- holes ---- */

static void widen(struct hole *hole, uint64_t from, uint64_t to)
{
    hole->from = hole->to == 0 ? from : lower(hole->from, from);
    hole->to = higher(hole->to, to);
}

void versions_widen_hole(struct state *s, struct node *folder, uint64_t from, uint64_t to)
{
    CHECK(!s->undo.open); /* HI6 */
    widen(&subtree_own(s, folder)->hole, from, to);
    ledger_touch(&s->ledger, &folder->record);
}

/* If the deletion of its folder has no entry either, a hole further up covers both. */
void versions_leave_hole(struct state *s, struct slice path, const struct version_facts *f)
{
    uint64_t instance = f->node.instance;
    if (instance == f->revision) /* it lived only within a transaction */
        return;
    struct node *folder = node_find(s, path_parent(path));
    if (folder != NULL && folder->instance <= instance) {
        versions_widen_hole(s, folder, instance, f->revision);
        return;
    }
    const struct trail *t = trails_find(&s->versions, path_parent(path));
    for (struct version *v = t == NULL ? NULL : t->newest;
         v != NULL && v->facts.revision >= f->revision; v = v->older) {
        if (v->facts.kind == VERSION_DELETED && v->facts.node.instance <= instance) {
            widen(&v->facts.node.hole, instance, f->revision);
            ledger_touch(&s->ledger, &v->record);
        }
    }
}

/* ---- lapses ---- */

static void merge(struct lapse *into, const struct lapse *l)
{
    into->from = into->from != 0 ? into->from : l->from;
    into->to = higher(into->to, l->to);
    into->from_ms = lower(into->from_ms, l->from_ms);
    into->to_ms = higher(into->to_ms, l->to_ms);
}

static void add_lapse(struct state *s, struct lapse l)
{
    struct versions *v = changing(s);
    if (v->lapses_count > 0 && v->lapses[v->lapses_count - 1].to_ms >= l.from_ms) {
        merge(&v->lapses[v->lapses_count - 1], &l);
        return;
    }
    if (v->lapses_count == VERSIONS_LAPSES_MAX) {
        merge(&v->lapses[0], &v->lapses[1]);
        memmove(v->lapses + 1, v->lapses + 2, (--v->lapses_count - 1) * sizeof l);
    }
    v->lapses[v->lapses_count++] = l;
}

/* The lost time ends with the first batch of the new epoch. */
void versions_begin_epoch(struct state *s, uint64_t first)
{
    if (versions_are_on(&s->versions))
        add_lapse(s, (struct lapse){s->revision + 1, first - 1, s->time_ms, UINT64_MAX});
}

/* ---- limits ---- */

static uint64_t oldest_wanted_ms(const struct versions *v)
{
    return minus(v->wall_ms, v->days * VERSIONS_DAY_MS);
}

void versions_restart(struct state *s)
{
    if (!s->versions.started)
        return;
    struct versions *v = changing(s);
    bool is_on = v->days > 0 && v->budget > 0;
    v->since = is_on ? s->revision : 0;
    v->since_ms = is_on ? s->time_ms : 0;
    v->purged = v->serials_given;
    v->lapses_count = 0;
}

void versions_set_limits(struct state *s, uint64_t days, uint64_t budget)
{
    struct versions *v = changing(s);
    v->days = days;
    v->budget = budget;
    v->ceiling = higher(v->ceiling, budget);
    v->cutoff_ms = oldest_wanted_ms(v);
    if (!versions_are_on(v) || days == 0 || budget == 0)
        versions_restart(s);
}

void versions_start(struct state *s, uint64_t budget)
{
    struct versions *v = &s->versions;
    if (v->started)
        return;
    v->started = true;
    record_init(&v->record, RECORD_VERSION);
    v->wall_ms = v->settling_ms = s->time_ms;
    v->settling = s->revision;
    versions_set_limits(s, VERSIONS_DAYS, lower(budget, VERSIONS_BUDGET_BYTES_MAX));
}

bool state_has_history(const struct state *s)
{
    return s->versions.started;
}

/* ---- the clock ---- */

/* The cutoff moves at most twice as fast as the clock, and by at most a day at once. So a clock
 * that jumps does not empty the history. */
static void see_clock(struct state *s, uint64_t wall_ms)
{
    struct versions *v = &s->versions;
    uint64_t step_ms = 2 * lower(minus(wall_ms, v->wall_ms), VERSIONS_DAY_MS / 2);
    v->wall_ms = wall_ms;
    v->cutoff_ms = lower(v->cutoff_ms + step_ms, oldest_wanted_ms(v));
    if (wall_ms - v->settling_ms >= VERSIONS_SETTLED_MS) {
        changing(s)->settled = wall_ms > v->settling_ms ? v->settling : v->settled;
        v->settling = s->revision;
        v->settling_ms = wall_ms;
    }
    if (v->lapses_count > 0 && v->lapses[v->lapses_count - 1].to_ms == UINT64_MAX)
        changing(s)->lapses[v->lapses_count - 1].to_ms = s->time_ms - 1;
    if (s->time_ms - wall_ms > VERSIONS_SKEW_MS && versions_are_on(v))
        add_lapse(s, (struct lapse){.from_ms = wall_ms, .to_ms = s->time_ms - 1});
}

/* No leader of a Byzantine cell is trusted to start the history. Only some of that cell's batches
 * have a time. */
void versions_begin_batch(struct state *s, const Coord__V1__Batch *batch)
{
    if (batch->history_bytes != 0)
        versions_start(s, batch->history_bytes);
    else if (!s->versions.started && is_byzantine(s) && state_level(s) >= VERSIONS_LEVEL)
        versions_start(s, VERSIONS_BUDGET_BYTES);
    if (s->versions.started && batch->time_ms != 0)
        see_clock(s, batch->time_ms);
    s->versions.is_short_of_space = batch->short_of_space;
    s->versions.bytes_before = trails_bytes(&s->versions);
    s->versions.young_bytes_before = trails_young_bytes(&s->versions);
}

/* ---- removing entries ---- */

static bool is_outdated(const struct versions *all, const struct version *v)
{
    return v->serial <= all->purged || v->facts.time_ms < all->cutoff_ms;
}

/* Without an earlier access list, nobody could tell who may read what it covered. So the entries
 * below a list go before it (HI5). */
static struct version *victim(const struct versions *all)
{
    if (is_outdated(all, all->top->oldest))
        return all->top->oldest;
    struct version *v = trails_spare_creation(all);
    if (v == NULL)
        v = trails_victim(all);
    return v->facts.kind == VERSION_LIST ? trails_oldest_within(all, trail_path(v->trail)) : v;
}

static void drop(struct state *s, struct version *v)
{
    CHECK(v->facts.kind != VERSION_LIST ||
          trails_oldest_within(&s->versions, trail_path(v->trail)) == v); /* HI5 */
    if (v->facts.kind == VERSION_DELETED && v->serial > s->versions.purged)
        versions_leave_hole(s, trail_path(v->trail), &v->facts); /* HI4 */
    version_remove(s, v);
}

/* The history must not keep the disks full with what was deleted to free them. */
static uint64_t goal_of(const struct versions *v, bool is_short_of_space)
{
    return is_short_of_space ? v->budget / VERSIONS_SHORT_SHARE : v->budget;
}

/* Ages the entries that are not among the newest half of the goal. Returns false if some of that
 * is left for later batches. */
static bool age(struct versions *v, uint64_t goal)
{
    uint64_t young_bytes_max =
        higher(goal / 2, minus(v->young_bytes_before, 4 * (uint64_t)VERSIONS_TRIM_BYTES));
    const struct version *entry = NULL;
    for (size_t count = 0; trails_young_bytes(v) > young_bytes_max; count++) {
        entry =
            count == 0 ? version_above_serial(v, v->aged) : version_of(avl_next(&entry->by_serial));
        if (count % TRAILS_PREFETCH_MAX == 2) /* a lone write ages one or two */
            trails_prefetch_entries(entry);
        trails_age(v, entry);
    }
    return trails_young_bytes(v) <= goal / 2;
}

void versions_end_batch(struct state *s)
{
    struct versions *v = &s->versions;
    uint64_t goal = goal_of(v, v->is_short_of_space);
    if ((age(v, goal) && v->ceiling > goal) || v->ceiling < goal)
        changing(s)->ceiling =
            higher(goal, minus(lower(v->ceiling, v->bytes_before), VERSIONS_TRIM_BYTES));
    uint64_t least_bytes = minus(trails_bytes(v), VERSIONS_TRIM_BYTES);
    while (v->top != NULL && (v->top->bytes > v->ceiling ||
                              (v->top->bytes > least_bytes && is_outdated(v, v->top->oldest))))
        drop(s, victim(v));
    /* A new epoch ends a batch without beginning one. */
    v->bytes_before = v->young_bytes_before = 0;
    v->is_short_of_space = false;
}

bool state_history_wants_batch(const struct state *s, uint64_t wall_ms, bool is_short_of_space)
{
    enum { IDLE_MS = 60 * 60 * 1000 }; /* the entries of an idle cell age in such steps */
    const struct versions *v = &s->versions;
    return v->top != NULL &&
           (v->ceiling > goal_of(v, is_short_of_space) || is_outdated(v, v->top->oldest) ||
            minus(wall_ms, v->wall_ms) >= IDLE_MS);
}
