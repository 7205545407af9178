/* keeps.c - see keeps.h. */
#include "coordd/service/keeps.h"

#include "coordd/service/inner.h"
#include "coordd/service/status_paxos.h"

enum { ROUNDING_MS = 3 }; /* allows for the rounding of the compared wall times */

/* ---- the clock ---- */

void keeps_clock_read(struct service *sv)
{
    struct keep_timer *t = &sv->keeps;

    /* A Keep that was just applied may end before locks whose expiry is already proposed. The
     * search for due expiries then starts again. */
    if (t->expired.ends_ms >= t->read_clock_ms)
        t->expired = (struct keep_end){0};
    t->read_ns = t->due_ns = sv->now_ns;
    t->read_wall_ms = *sv->wall_ms;
    t->read_clock_ms = state_keep_clock(sv->state).clock_ms;
    t->reading_due_ns = sv->now_ns + ms_to_ns(KEEP_READING_EVERY_MS);
}

/* Returns how old the last reading was at read_ns, as far as all known wall clocks confirm that
 * age. */
static uint64_t age_when_read_ms(const struct service *sv)
{
    const struct keep_timer *t = &sv->keeps;
    int64_t made_ms = (int64_t)state_keep_clock(sv->state).wall_ms + ROUNDING_MS;
    int64_t read_ms = status_walls(sv).slowest_ms - (sv->now_ns - t->read_ns) / NS_PER_MS;

    if (t->read_wall_ms != 0 && t->read_wall_ms < read_ms)
        read_ms = t->read_wall_ms;
    return read_ms > made_ms ? (uint64_t)(read_ms - made_ms) : 0;
}

void keeps_begin(struct service *sv)
{
    struct keep_timer *t = &sv->keeps;

    t->base_ns = t->read_ns;
    t->base_ms = state_keep_clock(sv->state).clock_ms;
    t->expired = (struct keep_end){0};
    t->due_ns = NEVER_NS;
    if (state_keeps_count(sv->state) == 0)
        return;
    t->base_ms += age_when_read_ms(sv);
    t->due_ns = t->reading_due_ns = sv->now_ns;
}

static uint64_t clock_ms(const struct service *sv)
{
    return sv->keeps.base_ms + (uint64_t)((sv->now_ns - sv->keeps.base_ns) / NS_PER_MS);
}

static Coord__V1__KeepClock reading(const struct service *sv)
{
    Coord__V1__KeepClock clock = COORD__V1__KEEP_CLOCK__INIT;
    int64_t wall_ms = status_walls(sv).fastest_ms;

    clock.clock_ms = clock_ms(sv);
    clock.wall_ms = wall_ms < 0 ? 0 : (uint64_t)wall_ms;
    return clock;
}

uint64_t keeps_queue(struct service *sv, const Coord__V1__Command *command, uint64_t origin)
{
    Coord__V1__Command timed = *command;
    Coord__V1__Keep keep = *command->keep;
    Coord__V1__KeepClock clock = reading(sv);

    keep.clock = &clock;
    timed.keep = &keep;
    return requests_queue(sv, &timed, origin);
}

/* Queues a reading of the keep clock. If the queue is full, the reading is dropped, and the next
 * one replaces it. */
static void propose_reading(struct service *sv)
{
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__KeepClock clock = reading(sv);

    command.op_case = COORD__V1__COMMAND__OP_KEEP_CLOCK;
    command.keep_clock = &clock;
    (void)requests_queue(sv, &command, 0);
    sv->keeps.reading_due_ns = sv->now_ns + ms_to_ns(KEEP_READING_EVERY_MS);
}

/* ---- ends ---- */

static bool propose_end(struct service *sv, const struct keep_end *end)
{
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__ExpireKept expire = COORD__V1__EXPIRE_KEPT__INIT;

    expire.session = end->session;
    expire.ends_ms = end->ends_ms;
    command.op_case = COORD__V1__COMMAND__OP_EXPIRE_KEPT;
    command.expire_kept = &expire;
    level_stamp(sv, &command);
    return blocked_own(sv, &command);
}

/* Proposes the expiries that are due, and returns when to check again. Readings are rounded down,
 * so the clock must be strictly past a lock's end. */
static int64_t propose_ends(struct service *sv)
{
    const struct keep_end *end;

    while ((end = state_keep_after(sv->state, sv->keeps.expired)) != NULL) {
        if (end->ends_ms >= clock_ms(sv))
            return sv->now_ns + ms_to_ns((int64_t)(end->ends_ms - clock_ms(sv)) + 1);
        if (!timers_may_fire(sv))
            return sv->now_ns;
        if (!propose_end(sv, end))
            return sv->now_ns + ms_to_ns(LEASE_SLACK_MS);
        sv->keeps.expired = *end;
    }
    return NEVER_NS;
}

void keeps_tick(struct service *sv)
{
    struct keep_timer *t = &sv->keeps;

    t->due_ns = NEVER_NS;
    if (state_keeps_count(sv->state) == 0)
        return;
    if (sv->now_ns >= t->reading_due_ns)
        propose_reading(sv);
    t->due_ns = ns_min(t->reading_due_ns, propose_ends(sv));
}

uint64_t keeps_left_ms(const struct service *sv, uint64_t session)
{
    const struct keep_end *end = sv->leading ? state_keep_of(sv->state, session) : NULL;

    return end == NULL || end->ends_ms < clock_ms(sv) ? 0 : end->ends_ms - clock_ms(sv);
}
