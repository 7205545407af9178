/* turns.c - see turns.h. Looks happen only while a stream is in the queue. */
#include "coordd/rpc/turns/turns.h"

#include "libcoord/base/avl.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum {
    ASSUMED_BYTES_S = 50 * 1000 * 1000 / 8, /* the line's rate, until a period has measured it */
    /* The least delay of the wake-ups that repeat a look or a check for the waiters' answers. */
    LOOK_MS = 2,
    LOOK_NS_PER_TURN = 10000, /* the pause after a look, per turn: ten times its system call */
    SAMPLE_MS = 10,           /* a shorter sample would measure bursts of acknowledgements */
    FIRST_ACKS_MIN = 2,       /* other traffic may have delayed a single one */
    FORGET_MS = 250,          /* the measurements are discarded after this long without a look */
};

static void forget_line(struct turns *t, int64_t now_ns)
{
    t->sample = t->period = (struct turns_tally){.since_ns = now_ns};
    t->peak_bytes_s[0] = 0;
    t->peak_bytes_s[1] = ASSUMED_BYTES_S;
    t->count_max = TURNS_COUNT_MIN;
    t->was_full = t->has_slowed = t->is_trying = false;
    t->is_probing = true;
    t->first_ack_ns = NEVER_NS;
    t->first_acks_count = 0;
    t->late_ns = 0;
    t->each_bytes_s = t->best_bytes_s = 0;
    t->turns_ns = 0;
}

void turns_init(struct turns *t, turn_reporter *report, turn_asker *ask)
{
    *t = (struct turns){.report = report, .ask = ask};
    forget_line(t, 0);
    list_init(&t->waiting);
    list_init(&t->asked);
    list_init(&t->running);
    list_init(&t->shared);
    for (int rank = 0; rank < TURN_RANKS; rank++)
        list_init(&t->waiting_by_rank[rank]);
}

void turn_init(struct turn *turn, uint64_t *counted_bytes)
{
    *turn = (struct turn){.rank = TURN_UNTRIED};
    turn->counted_bytes = counted_bytes;
    list_init(&turn->waiting);
    list_init(&turn->running);
    list_init(&turn->in_rank);
    list_init(&turn->in_shared);
}

static uint64_t per_second(uint64_t bytes, int64_t ns)
{
    return bytes * 1000 / (uint64_t)(ns / NS_PER_MS + (ns % NS_PER_MS != 0));
}

static uint64_t load_of(const struct turn *turn)
{
    uint64_t bytes = turn->bytes * (turn->is_shared ? TURN_SHARERS : 1);

    return turn->is_paused ? 0 : per_second(bytes, turn->horizon_ns);
}

/* One shared turn takes up the least count. */
static uint32_t weight_of(const struct turn *turn)
{
    return turn->is_shared ? TURNS_COUNT_MIN : 1;
}

static uint32_t count_of(const struct turn *turn)
{
    return turn->is_paused ? 0 : weight_of(turn);
}

/* Returns the horizon of a turn on this connection. The kernel keeps reporting the old round trip
 * for minutes after a route has become slower. So first_ack_ns, which the server's own queues do
 * not delay, is used if it is longer. */
static int64_t horizon_of(const struct turns *t, const struct turn_report *r)
{
    int64_t trip_ns =
        ns_max(r->round_trip_ns, t->first_acks_count < FIRST_ACKS_MIN ? 0 : t->first_ack_ns);

    return ms_to_ns(TURN_HORIZON_MS) +
           TURN_ROUND_TRIPS * ns_min(trip_ns, ms_to_ns(TURN_ROUND_TRIP_MS_MAX));
}

static bool has_been_late(const struct turns *t)
{
    return t->late_ns != 0 && t->looked_ns - t->late_ns < ms_to_ns(TURN_LATE_MS);
}

/* Returns whether one of the two limits allows another turn. Bursts of acknowledgements can make
 * the line seem fast. Turns then end late, and transfers would pile up. So after a late turn, the
 * rate limit is at most twice the throughput of the last period. */
static bool has_room(const struct turns *t)
{
    bool was_late = has_been_late(t);

    if (t->active_count < t->count_max)
        return true;
    if (t->is_probing || (was_late && t->load_bytes_s >= 2 * t->last_bytes_s))
        return false;
    return t->load_bytes_s < t->peak_bytes_s[0] || t->load_bytes_s < t->peak_bytes_s[1];
}

/* ---- measuring the line ---- */

/* Returns whether to double the count as an experiment. If turns last about their horizon, the rate
 * limit does not rise even if the line has spare capacity, and only more turns can reveal that
 * capacity. On a full line they double the time of each transfer. So the experiments end at the
 * first slowdown, and are made only while a transfer takes at most a period. */
static bool may_try_more(const struct turns *t, int64_t horizon_ns, uint32_t mean_count)
{
    return !t->has_slowed && !has_been_late(t) && horizon_ns <= ms_to_ns(TURN_TRY_HORIZON_MS_MAX) &&
           t->largest_bytes > 0 && t->period.bytes >= mean_count * t->largest_bytes;
}

/* Adjusts count_max at the end of a period. It falls if turns slow each other down, because the
 * line is then full. Otherwise it becomes twice the mean number of turns if it has kept streams
 * waiting, if the throughput has fallen, or as an experiment. Lower throughput after a late turn is
 * ignored, because that transfer goes on without being counted. */
static void adapt_count(struct turns *t, int64_t period_ns, int64_t horizon_ns)
{
    uint64_t bytes_s = per_second(t->period.bytes, period_ns);
    uint64_t each_bytes_s = per_second(t->period.bytes, t->turns_ns);
    uint32_t mean_count = (uint32_t)((t->turns_ns + period_ns * 3 / 4) / period_ns);
    bool has_limited = mean_count <= t->count_max;

    if (each_bytes_s > t->each_bytes_s || (has_limited && t->count_max == TURNS_COUNT_MIN))
        t->each_bytes_s = each_bytes_s;
    if (bytes_s > t->best_bytes_s)
        t->best_bytes_s = bytes_s;
    bool has_slowed = each_bytes_s < t->each_bytes_s * 3 / 4;
    bool needs_more = has_limited || (bytes_s < t->best_bytes_s * 2 / 3 && !has_been_late(t));

    if (has_slowed) /* after a failed experiment, the count returns to its minimum */
        t->count_max = t->is_trying ? TURNS_COUNT_MIN : t->count_max / 2;
    t->has_slowed |= has_slowed;
    t->is_trying = !needs_more && may_try_more(t, horizon_ns, mean_count);
    if ((needs_more && !has_slowed) || t->is_trying)
        t->count_max = 2 * mean_count;
    if (t->count_max < TURNS_COUNT_MIN)
        t->count_max = TURNS_COUNT_MIN;
}

/* Ends the sample and the period if they are due, after a look from began_ns to ended_ns. A tally
 * counts from the start of one look to the end of another, so a pause of this thread cannot make
 * the line seem faster. */
static void measure(struct turns *t, int64_t began_ns, int64_t ended_ns, int64_t horizon_ns)
{
    if (began_ns - t->sample.since_ns >= ms_to_ns(SAMPLE_MS)) {
        uint64_t bytes_s = per_second(t->sample.bytes, ended_ns - t->sample.since_ns);

        if (bytes_s > t->peak_bytes_s[0])
            t->peak_bytes_s[0] = bytes_s;
        t->sample = (struct turns_tally){.since_ns = began_ns};
    }
    if (began_ns - t->period.since_ns < horizon_ns + ms_to_ns(TURN_HORIZON_MS))
        return;
    if (t->period.bytes == 0 ||
        t->turns_ns == 0) { /* a period without progress says nothing about the line */
        forget_line(t, began_ns);
        return;
    }
    if (t->was_full && !t->is_probing)
        adapt_count(t, began_ns - t->period.since_ns, horizon_ns);
    t->last_bytes_s = per_second(t->period.bytes, ended_ns - t->period.since_ns);
    /* Only a period in which streams had to wait can show that the line is slower than assumed. */
    t->peak_bytes_s[1] =
        t->was_full || t->peak_bytes_s[0] > ASSUMED_BYTES_S ? t->peak_bytes_s[0] : ASSUMED_BYTES_S;
    t->was_full = false;
    t->turns_ns = 0;
    t->peak_bytes_s[0] = 0;
    t->period = (struct turns_tally){.since_ns = began_ns};
}

/* ---- asking the waiters ---- */

static void ask_waiters(struct turns *t, int64_t now_ns)
{
    for (struct list *first; (first = list_first(&t->waiting)) != NULL;) {
        struct turn *turn = container_of(first, struct turn, waiting);
        struct turn_report r;

        t->report(turn, &r);
        turn->asked_bytes = r.delivered_bytes;
        turn->is_asked = true;
        list_remove(&turn->in_rank);
        list_remove(&turn->waiting);
        list_append(&t->asked, &turn->waiting);
        t->ask(turn);
    }
    t->asked_ns = now_ns;
}

/* Puts the asked waiters that have answered back into the queue. Any change of delivered_bytes is
 * an answer: that number is partly an estimate, and can also fall. */
static void admit_answerers(struct turns *t, int64_t now_ns)
{
    t->listens_ns = now_ns + ms_to_ns(LOOK_MS);
    for (struct list *at = t->asked.next; at != &t->asked;) {
        struct turn *turn = container_of(at, struct turn, waiting);
        struct turn_report r;

        at = at->next;
        t->listens_ns += LOOK_NS_PER_TURN;
        t->report(turn, &r);
        if (r.delivered_bytes != turn->asked_bytes) {
            turns_withdraw(t, turn);
            turns_wait(t, turn);
        }
    }
}

/* ---- the end of a turn ---- */

static void charge(struct turns *t, const struct turn *turn)
{
    t->active_count += count_of(turn);
    t->active_by_rank[turn->running_rank] += !turn->is_paused;
    t->load_bytes_s += load_of(turn);
}

static void discharge(struct turns *t, const struct turn *turn)
{
    t->active_count -= count_of(turn);
    t->active_by_rank[turn->running_rank] -= !turn->is_paused;
    t->load_bytes_s -= load_of(turn);
}

static void end_turn(struct turns *t, struct turn *turn)
{
    if (list_empty(&turn->running))
        return;
    list_remove(&turn->running);
    t->running_count--;
    discharge(t, turn);
}

static bool is_late(const struct turn *turn, int64_t now_ns)
{
    return now_ns - turn->began_ns > turn->horizon_ns + ms_to_ns(TURN_LATE_MS);
}

/* Returns whether the turn is to be paused. A stall with bytes in flight means packet loss, which
 * more turns would make worse. Such a stall pauses a turn only if not even the first packet was
 * acknowledged, after TCP has sent it again. */
static bool has_stopped(const struct turn *turn, const struct turn_report *r)
{
    int64_t still_ns = r->at_ns - turn->moved_ns - turn->horizon_ns;

    if (r->in_flight_bytes == 0)
        return still_ns > ms_to_ns(TURN_STOPPED_MS);
    return turn->moved_ns == turn->began_ns && still_ns > ms_to_ns(TURN_GONE_MS);
}

/* Returns whether the turn's first acknowledgement shows the round trip. It does not after a
 * loss (Karn's rule), or behind the transfers of other servers. */
static bool times_the_route(const struct turn *turn, const struct turn_report *r)
{
    return turn->began_idle && !turn->is_shared && r->resent_count == turn->resent_count &&
           !r->has_gap;
}

static void count_delivered(struct turns *t, struct turn *turn, const struct turn_report *r)
{
    if (r->delivered_bytes > turn->delivered_bytes) {
        if (turn->moved_ns == turn->began_ns && times_the_route(turn, r)) {
            t->first_ack_ns = ns_min(t->first_ack_ns, turn->line_ns);
            t->first_acks_count += t->first_acks_count < FIRST_ACKS_MIN;
        }
        turn->delivered_bytes = r->delivered_bytes;
        turn->moved_ns = r->at_ns;
    }
    if (r->delivered_bytes > *turn->counted_bytes) {
        t->sample.bytes += r->delivered_bytes - *turn->counted_bytes;
        t->period.bytes += r->delivered_bytes - *turn->counted_bytes;
        *turn->counted_bytes = r->delivered_bytes;
    }
}

/* Returns whether the turn's time counts in turns_ns. A client that has stopped or is gone must not
 * make the other turns seem slow. */
static bool uses_line(const struct turn *turn, const struct turn_report *r)
{
    return turn->moved_ns != turn->began_ns &&
           (r->in_flight_bytes > 0 || turn->moved_ns == r->at_ns);
}

static void demote(struct turns *t, struct turn *turn)
{
    turn->rank = TURN_SLOW;
    if (list_empty(&turn->in_rank))
        return;
    list_remove(&turn->in_rank);
    list_append(&t->waiting_by_rank[TURN_SLOW], &turn->in_rank);
}

/* A client that is short of CPU time has no bytes in flight, so it causes no jam. Nor does a lone
 * client on a thin line. */
static void count_line_time(struct turns *t, struct turn *turn, int64_t now_ns)
{
    turn->line_ns += ns_max(now_ns - ns_max(t->looked_ns, turn->began_ns), 0);
    if (turn->is_shared && turn->line_ns > ms_to_ns(TURN_JAM_MS) &&
        t->waiting_count > TURNS_COUNT_MIN) {
        t->jammed_ns = now_ns;
        line_note_jam(&t->line);
    }
}

static void note_speed(struct turns *t, const struct turn *turn, const struct turn_report *r)
{
    uint64_t bytes =
        r->delivered_bytes > turn->began_bytes ? r->delivered_bytes - turn->began_bytes : 0;

    line_note_turn(&t->line, (struct line_sample){.at_ns = r->at_ns,
                                                  .taken_ns = r->at_ns - turn->began_ns,
                                                  .round_trip_ns = r->round_trip_ns,
                                                  .delivered_bytes = bytes,
                                                  .is_done = r->is_done});
}

static void look(struct turns *t, int64_t now_ns)
{
    struct turn_report r = {.at_ns = now_ns};
    int64_t horizon_ns = 0;

    t->largest_bytes = 0;
    for (struct list *at = t->running.next; at != &t->running;) {
        struct turn *turn = container_of(at, struct turn, running);

        at = at->next;
        t->report(turn, &r);
        count_delivered(t, turn, &r);
        if (!r.is_done && now_ns - turn->began_ns > turn->horizon_ns)
            demote(t, turn);
        if (uses_line(turn, &r))
            t->turns_ns += ns_min(now_ns - t->looked_ns, ms_to_ns(FORGET_MS)) * weight_of(turn);
        t->is_probing &= turn->is_shared && !r.is_done;
        note_speed(t, turn, &r);
        if (!r.is_done && r.in_flight_bytes > 0)
            count_line_time(t, turn, now_ns);
        discharge(t, turn);
        turn->horizon_ns = horizon_of(t, &r);
        turn->is_paused = has_stopped(turn, &r);
        charge(t, turn);
        if (turn->is_paused && r.in_flight_bytes > 0 && turn->began_ns > t->asked_ns)
            ask_waiters(t, r.at_ns);
        horizon_ns = ns_max(horizon_ns, turn->horizon_ns);
        t->largest_bytes = turn->bytes > t->largest_bytes ? turn->bytes : t->largest_bytes;
        if (!r.is_done && !turn->is_paused && is_late(turn, now_ns))
            t->late_ns = now_ns;
        if (r.is_done || is_late(turn, now_ns))
            end_turn(t, turn);
    }
    if (now_ns - t->looked_ns > ms_to_ns(FORGET_MS))
        forget_line(t, now_ns);
    else
        measure(t, now_ns, r.at_ns, horizon_ns);
    t->looked_ns = now_ns;
}

/* ---- the queue ---- */

void turns_wait(struct turns *t, struct turn *turn)
{
    if (!list_empty(&turn->waiting))
        return;
    list_append(&t->waiting, &turn->waiting);
    list_append(&t->waiting_by_rank[turn->rank], &turn->in_rank);
    if (turn->is_shared)
        list_append(&t->shared, &turn->in_shared);
    t->waiting_count++;
}

static int64_t may_look_at_ns(const struct turns *t)
{
    return t->looked_ns + (int64_t)t->running_count * LOOK_NS_PER_TURN;
}

static struct turn *next_waiter(const struct turns *t)
{
    return container_of(t->serves_newest ? t->waiting.previous : t->waiting.next, struct turn,
                        waiting);
}

/* Returns the oldest waiter of the best rank, if that is better than those of all active turns. */
static struct turn *outranking_waiter(const struct turns *t)
{
    for (int rank = 0; rank < TURN_RANKS && t->active_by_rank[rank] == 0; rank++) {
        if (!list_empty(&t->waiting_by_rank[rank]))
            return container_of(t->waiting_by_rank[rank].next, struct turn, in_rank);
    }
    return NULL;
}

static bool is_jammed(const struct turns *t)
{
    return t->jammed_ns != 0 && t->looked_ns - t->jammed_ns < ms_to_ns(TURN_LATE_MS);
}

bool turns_dismisses(const struct turns *t, const struct turn *turn)
{
    return turn->is_shared && is_jammed(t);
}

/* Times the turns that can still show a fast line. Without a waiter, no look would do that. */
static void time_young_turns(struct turns *t, int64_t now_ns)
{
    t->times_at_ns = 0;
    for (struct list *at = t->running.previous; at != &t->running; at = at->previous) {
        const struct turn *turn = container_of(at, struct turn, running);
        struct turn_report r;

        if (now_ns - turn->began_ns > ms_to_ns(LINE_FAST_MS))
            break;
        t->report(turn, &r);
        note_speed(t, turn, &r);
        if (!r.is_done)
            t->times_at_ns = now_ns + ms_to_ns(LOOK_MS);
    }
}

enum line_speed turns_line_speed(struct turns *t, int64_t now_ns)
{
    if (t->waiting_count == 0 && now_ns >= t->times_at_ns &&
        line_speed_of(&t->line, t->times_at_ns != 0, now_ns) == LINE_BEING_TIMED)
        time_young_turns(t, now_ns);
    return line_speed_of(&t->line, t->waiting_count > 0 || t->times_at_ns != 0, now_ns);
}

struct turn *turns_next(struct turns *t, int64_t now_ns)
{
    if (t->waiting_count == 0)
        return NULL;
    if (!list_empty(&t->asked) && now_ns >= t->listens_ns)
        admit_answerers(t, now_ns);
    if (has_room(t) ? now_ns - t->looked_ns > ms_to_ns(FORGET_MS) / 4 : now_ns >= may_look_at_ns(t))
        look(t, now_ns);
    if (is_jammed(t) && !list_empty(&t->shared))
        return container_of(t->shared.next, struct turn, in_shared);
    if (list_empty(&t->waiting))
        return NULL;
    t->was_full |= !has_room(t);
    return has_room(t) ? next_waiter(t) : outranking_waiter(t);
}

void turns_begin(struct turns *t, struct turn *turn, uint64_t bytes)
{
    struct turn_report r;

    CHECK(t->waiting_count > 0 && !turn->is_asked);                       /* TU4 */
    CHECK(turn == (has_room(t) ? next_waiter(t) : outranking_waiter(t))); /* TU2 */
    CHECK(!turns_dismisses(t, turn));                                     /* TU5 */
    if (has_room(t))
        t->serves_newest = !t->serves_newest;
    t->report(turn, &r);
    if (!list_empty(&turn->running)) /* the rest of its last turn is still on the line */
        bytes += turn->bytes < r.in_flight_bytes ? turn->bytes : r.in_flight_bytes;
    turns_leave(t, turn);
    turn->bytes = bytes;
    turn->is_paused = false;
    turn->running_rank = turn->rank;
    turn->rank = TURN_PROMPT;
    turn->horizon_ns = horizon_of(t, &r);
    turn->began_idle = r.in_flight_bytes == 0;
    turn->resent_count = r.resent_count;
    turn->line_ns = 0;
    t->is_probing &= turn->is_shared;
    turn->began_ns = turn->moved_ns = r.at_ns;
    turn->began_bytes = turn->delivered_bytes = *turn->counted_bytes = r.delivered_bytes;
    if (t->times_at_ns == 0)
        t->times_at_ns = r.at_ns + ms_to_ns(LOOK_MS);
    list_append(&t->running, &turn->running);
    t->running_count++;
    charge(t, turn);
}

void turns_withdraw(struct turns *t, struct turn *turn)
{
    t->waiting_count -= !list_empty(&turn->waiting);
    turn->is_asked = false;
    list_remove(&turn->waiting);
    list_remove(&turn->in_rank);
    list_remove(&turn->in_shared);
}

void turns_leave(struct turns *t, struct turn *turn)
{
    turns_withdraw(t, turn);
    end_turn(t, turn);
}

int64_t turns_wake_at_ns(const struct turns *t)
{
    int64_t listens_ns = list_empty(&t->asked) ? NEVER_NS : t->listens_ns;

    if (list_empty(&t->waiting))
        return listens_ns;
    return has_room(t) || outranking_waiter(t) != NULL
               ? t->looked_ns
               : ns_min(listens_ns, ns_max(may_look_at_ns(t), t->looked_ns + ms_to_ns(LOOK_MS)));
}

void turns_check(const struct turns *t)
{
    uint32_t waiting_count = 0, running_count = 0, active_count = 0;
    uint64_t load_bytes_s = 0;

    for (const struct list *at = t->waiting.next; at != &t->waiting; at = at->next)
        waiting_count++;
    for (const struct list *at = t->asked.next; at != &t->asked; at = at->next)
        waiting_count++;
    for (struct list *at = t->running.next; at != &t->running; at = at->next) {
        const struct turn *turn = container_of(at, struct turn, running);

        CHECK(!is_late(turn, t->looked_ns)); /* TU3 */
        running_count++;
        active_count += count_of(turn);
        load_bytes_s += load_of(turn);
    }
    CHECK(waiting_count == t->waiting_count && running_count == t->running_count &&
          active_count == t->active_count && load_bytes_s == t->load_bytes_s); /* TU1 */
}
