/* epoch.c - see epoch.h. */
#include "coordd/state/epoch.h"

#include <string.h>

#include "coordd/state/hand_over.h"
#include "coordd/state/leader.h"
#include "coordd/state/lock.h"
#include "coordd/state/node.h"
#include "coordd/state/session.h"
#include "coordd/state/transient.h"
#include "libcoord/base/check.h"

static uint64_t first_number(const struct state *s)
{
    return s->epoch << EPOCH_COUNTER_BITS;
}

static uint64_t first_revision(const struct state *s)
{
    return s->root->instance > first_number(s) ? s->root->instance : first_number(s);
}

static uint64_t highest_counter(const struct state *s)
{
    const uint64_t counters[] = {s->revision, s->sessions_opened, s->tickets_given,
                                 s->suffixes_given};
    uint64_t highest = 0;
    for (size_t i = 0; i < sizeof counters / sizeof counters[0]; i++)
        if (counters[i] > highest)
            highest = counters[i];
    return highest;
}

uint64_t state_next_epoch_min(const struct state *s)
{
    uint64_t last = highest_counter(s) >> EPOCH_COUNTER_BITS;
    return (last > 1 ? last : 1) + 1;
}

/* Returns 2^20 times this Unix time in seconds. */
static uint64_t number_at(uint64_t time_ms)
{
    return (time_ms / 1000 << EPOCH_COUNTER_BITS) + (time_ms % 1000 << EPOCH_COUNTER_BITS) / 1000;
}

bool state_is_ahead_of(const struct state *s, uint64_t time_ms)
{
    /* state_begin_epoch takes an extra revision for each kept lock. */
    return highest_counter(s) > number_at(time_ms) + state_keeps_count(s);
}

uint64_t epoch_leap(uint64_t last, uint64_t time_s)
{
    uint64_t floor = last + EPOCH_LEAP_S;
    return time_s > floor ? time_s : time_s + ((floor - time_s) / EPOCH_LEAP_S + 1) * EPOCH_LEAP_S;
}

static void vacate(struct state *s, struct lock *lock, bool keeps_delay)
{
    struct claim_walk walk = claim_walk_of(lock, CLAIMS_WAITING);
    for (struct claim *waiter; (waiter = claim_walk_next(&walk)) != NULL;)
        lock_leave(s, waiter);
    for (struct list *at = lock->holders.next; at != &lock->holders;) {
        struct claim *holder = container_of(at, struct claim, place);
        uint32_t delay_ms = holder->lock_delay_ms;
        at = at->next;
        if (holder->session->keep != NULL) { /* a kept lock stays, with a new sequencer */
            holder->generation = ++s->revision;
            ledger_touch(&s->ledger, &holder->record);
            continue;
        }
        versions_grant_ends(s, holder, s->revision);
        if (leader_has_value(holder))
            leader_clear_value(s, holder, s->revision);
        lock_leave(s, holder);
        if (delay_ms > 0)
            lock_begin_delay(s, lock, delay_ms, s->revision);
    }
    if (lock->delay != NULL && !keeps_delay)
        lock_end_delay(s, lock);
    lock_settled(s, lock);
}

static void end_session(struct state *s, struct session *session)
{
    struct avl_node *first;
    while ((first = avl_first(&session->ephemerals)) != NULL)
        node_remove(s, container_of(first, struct ephemeral, by_instance)->node, s->revision);
    sessions_remove(s, session);
}

/* Adds the killed session that stands in for the earlier epoch's sessions. It is never renewed, so
 * its secret need not be random. */
static void begin_wait(struct state *s, uint32_t wait_ms)
{
    static const uint8_t nonce[STATE_NONCE_BYTES], secret[STATE_SECRET_BYTES];
    struct session_terms terms = {.nonce = nonce,
                                  .secret = secret,
                                  .ttl_ms = wait_ms,
                                  .host = slice_of_string("earlier-epoch"),
                                  .principal = slice_of_string("")};
    struct session *session = sessions_add(s, first_number(s), &terms);
    session->opened_ms = s->time_ms;
    session->killed = true;
    ledger_touch(&s->ledger, &session->record);
}

struct epoch_losses state_begin_epoch(struct state *s, const struct epoch_terms *terms)
{
    struct epoch_losses losses = {.sessions_count = s->nonces.count - (state_epoch_wait(s) != 0)};
    losses.kept_count = state_keeps_count(s);
    CHECK(terms->epoch >= state_next_epoch_min(s) && terms->epoch <= EPOCH_MAX);
    memmove(s->cell, terms->cell, sizeof s->cell);
    s->epoch = terms->epoch;
    versions_begin_epoch(s, first_number(s));
    if (s->time_ms < terms->time_s * 1000)
        s->time_ms = terms->time_s * 1000;
    if (s->revision == STATE_REVISION_FIRST)
        node_date_root(s, first_number(s));
    s->revision = s->tickets_given = s->suffixes_given = first_number(s);
    s->sessions_opened = first_number(s);

    /* Any lock may have been granted in the lost part of the history. */
    for (struct node *node = s->root; node != NULL; node = node_next(node)) {
        if (node->lock != NULL) {
            losses.locks_count += node->lock->holders_count > keeps_of_lock(node->lock);
            vacate(s, node->lock, terms->wait_ms > 0 && node->ephemeral == NULL);
        }
        node_lock_changed(s, node, s->revision);
    }
    for (struct state_session n = {0}; state_session_next(s, n.session, &n);) {
        struct session *session = sessions_find(s, n.session);
        losses.ephemerals_count += session->ephemerals.count;
        end_session(s, session);
    }
    transient_sweep(s, NULL);
    links_forget_all(s);
    history_restart(s);
    versions_end_batch(s);
    hand_over_drop(s);
    if (terms->wait_ms > 0)
        begin_wait(s, terms->wait_ms);
    ledger_touch(&s->ledger, &s->record);
    ledger_settle(s);
    return losses;
}

bool state_may_begin_cell(const struct state *s)
{
    return s->epoch == 0 && state_is_unused(s);
}

/* The counters start within a second, so that they rise even if a cell is made again at once. They
 * start a little behind the clock, so that the first writes do not put them ahead of it. */
void state_begin_cell(struct state *s, uint32_t wait_ms)
{
    enum { BEHIND_MS = 100, EARLIEST_MS = 2000 + BEHIND_MS };
    uint64_t time_ms = s->time_ms < EARLIEST_MS ? EARLIEST_MS : s->time_ms;
    if (time_ms > EPOCH_MAX * 1000)
        time_ms = EPOCH_MAX * 1000;
    CHECK(state_may_begin_cell(s));
    s->revision = s->tickets_given = s->suffixes_given = number_at(time_ms - BEHIND_MS);
    s->epoch = s->revision >> EPOCH_COUNTER_BITS;
    s->sessions_opened = first_number(s);
    node_date_root(s, s->revision);
    history_restart(s);
    history_begin_batch(s);
    versions_restart(s);
    if (wait_ms > 0)
        begin_wait(s, wait_ms);
}

uint64_t state_epoch_wait(const struct state *s)
{
    return s->epoch != 0 && sessions_find(s, first_number(s)) != NULL ? first_number(s) : 0;
}

bool state_is_unused(const struct state *s)
{
    return s->sessions_opened == first_number(s) &&
           s->revision <= first_revision(s) + state_keeps_count(s);
}

uint64_t state_lasting_count(const struct state *s)
{
    uint64_t count = state_keeps_count(s);
    for (const struct node *node = node_next(s->root); node != NULL; node = node_next(node))
        count += node->ephemeral == NULL && !node->transient;
    return count;
}

uint64_t state_begun_revision(const struct state *s)
{
    uint64_t earliest = first_revision(s);
    for (const struct node *node = s->root; node != NULL; node = node_next(node))
        if (node->instance != STATE_REVISION_FIRST && node->instance < earliest)
            earliest = node->instance;
    return earliest;
}

bool state_predates_epoch(const struct state *s, uint64_t number)
{
    return epoch_is_after(s->epoch, number);
}
