/* model_past.c - since when the cell records its past, and what time it is. */
#include "tests/sim/model_internal.h"

static void switch_recording(struct model *m)
{
    if (!m->has_past_days || !m->has_past_bytes)
        m->past.since = 0;
    else if (m->past.since == 0)
        m->past.since = m->revision;
}

static void start_recording(struct model *m)
{
    if (m->is_past_started)
        return;
    m->is_past_started = m->has_past_days = m->has_past_bytes = true;
    switch_recording(m);
}

void model_begin_batch(struct model *m, const Coord__V1__Batch *batch)
{
    if (batch->time_ms > m->past.time_ms)
        m->past.time_ms = batch->time_ms;
    if (batch->history_bytes != 0)
        start_recording(m);
}

void model_set_history(struct model *m, const Coord__V1__SetHistory *c)
{
    start_recording(m);
    if (c->new_days_case == COORD__V1__SET_HISTORY__NEW_DAYS_DAYS)
        m->has_past_days = c->days != 0;
    if (c->new_bytes_case == COORD__V1__SET_HISTORY__NEW_BYTES_BYTES)
        m->has_past_bytes = c->bytes != 0;
    switch_recording(m);
    m->journal->counts[COUNT_PAST_LIMITS]++;
}
