/* flow.c - see flow.h. */
#include "coordd/paxos/flow.h"

#include "coordd/paxos/paxos.h"
#include "libcoord/base/units.h"

_Static_assert(FLOW_ENTRIES_MAX + MESSAGE_ENTRIES_MAX <= FLOW_RING, "lengths has room");

/* The value of gap_round until the first entry that closes the gap has been sent again. */
#define GAP_ROUND_OPEN UINT64_MAX

static uint64_t higher(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t lower(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static void reset_window(struct flow *f)
{
    f->window_bytes = FLOW_BYTES_MIN;
    f->fastest_ns = NEVER_NS;
    f->doubt = (struct flow_doubt){0};
}

void flow_init(struct flow *f, uint64_t held, int64_t now_ns)
{
    *f = (struct flow){.next = held + 1, .anchor = held, .progress_ns = now_ns};
    reset_window(f);
}

/* ---- sending ---- */

static bool drains(const struct flow *f)
{
    return f->doubt.lasted_ns >= ms_to_ns(FLOW_DRAIN_MS);
}

/* Returns the bytes of all entries in flight except the last. */
static uint64_t bytes_before_last(const struct flow *f)
{
    return f->next == f->anchor + 1 ? 0 : f->flight_bytes - f->lengths[(f->next - 1) % FLOW_RING];
}

uint64_t flow_window_entries(const struct flow *f)
{
    int64_t on_the_link = f->fastest_ns == NEVER_NS ? 0 : f->fastest_ns / PAXOS_SLOT_GAP_NS;

    return f->probing ? 1 : (uint64_t)ns_min(FLOW_ENTRIES + on_the_link, FLOW_ENTRIES_MAX);
}

bool flow_has_room(const struct flow *f)
{
    return f->next - 1 - f->anchor < flow_window_entries(f) && f->flight_bytes < f->window_bytes;
}

uint64_t flow_room_bytes(const struct flow *f)
{
    return f->window_bytes - f->flight_bytes;
}

bool flow_take_sample(struct flow *f, int64_t now_ns)
{
    if (f->doubt.lasted_ns < ms_to_ns(FLOW_SAMPLE_AFTER_MS) ||
        now_ns - f->doubt.sampled_ns < ms_to_ns(FLOW_SAMPLE_EVERY_MS))
        return false;
    f->doubt.sampled_ns = now_ns;
    return true;
}

void flow_on_sent(struct flow *f, const struct message *sent, int64_t now_ns)
{
    if (f->anchor + 1 == f->next)
        f->progress_ns = now_ns; /* nothing was in flight */
    if (f->gap_round == GAP_ROUND_OPEN)
        f->gap_round = sent->round;
    f->allowed_bytes = f->window_bytes;
    for (uint32_t i = 0; i < sent->entries_count; i++) {
        uint32_t length = (uint32_t)sent->entries[i].value->length;

        f->lengths[f->next++ % FLOW_RING] = length;
        f->flight_bytes += length;
    }
}

/* ---- answers ---- */

static bool is_slower(const struct flow *f, int64_t trip_ns)
{
    return trip_ns - f->fastest_ns > ms_to_ns(FLOW_NOISE_MS) + f->fastest_ns / 16;
}

/* Updates fastest_ns with a round trip. It rises only if the link has had no queue (FC3). If a
 * standing queue were mistaken for distance, the window would open further each time, until the
 * heartbeats came too late for the lease. */
static void time_trip(struct flow *f, int64_t sent_ns, int64_t now_ns)
{
    struct flow_doubt *doubt = &f->doubt;
    int64_t trip_ns = now_ns - sent_ns;

    if (is_slower(f, trip_ns)) {
        if (!doubt->exists)
            *doubt = (struct flow_doubt){.exists = true, .since_ns = now_ns, .fastest_ns = trip_ns};
        doubt->fastest_ns = ns_min(doubt->fastest_ns, trip_ns);
        doubt->lasted_ns = ns_max(doubt->lasted_ns, sent_ns - doubt->since_ns);
        if (drains(f))
            f->window_bytes = FLOW_BYTES_MIN;
        if (doubt->lasted_ns < ms_to_ns(FLOW_AGE_MS) ||
            sent_ns - f->loaded_ns < ms_to_ns(FLOW_EMPTY_MS))
            return;
        f->fastest_ns = doubt->fastest_ns;
    }
    f->fastest_ns = ns_min(f->fastest_ns, trip_ns);
    *doubt = (struct flow_doubt){0};
}

bool flow_on_answer(struct flow *f, int64_t sent_ns, int64_t answered_ns, int64_t now_ns)
{
    int64_t before_ns = f->fastest_ns;

    if (sent_ns > f->progress_ns && f->arrived_ns <= f->progress_ns)
        f->arrived_ns = now_ns;
    f->stalest_ns = ns_max(f->stalest_ns, now_ns - answered_ns);
    if (bytes_before_last(f) >= FLOW_BYTES_MIN)
        f->loaded_ns = now_ns;
    time_trip(f, sent_ns, now_ns);
    return f->fastest_ns != before_ns;
}

/* Removes the entries up to `slot` from those in flight, and moves `next` past `slot`. */
static void land(struct flow *f, uint64_t slot)
{
    while (f->anchor < slot && f->anchor + 1 < f->next)
        f->flight_bytes -= f->lengths[++f->anchor % FLOW_RING];
    f->anchor = higher(f->anchor, slot);
    if (f->next <= f->anchor) {
        f->next = f->anchor + 1;
        f->read_token = 0; /* the follower already has the entry that is being read */
    }
}

/* Adapts a window that was full with `before` bytes, some of which the follower has now stored. In
 * each round trip the window of bytes doubles while messages queue for less than an eighth of the
 * lease, and halves if they queue for more than a third. If only the limit on entries was reached,
 * the window of bytes does not grow. */
static void adapt_window(struct flow *f, uint64_t before, uint32_t lease_ms, uint32_t heartbeat_ms)
{
    int64_t queued_ns = f->stalest_ns - f->fastest_ns - ms_to_ns(heartbeat_ms);
    uint64_t used = lower(before, f->window_bytes), step = lower(before - f->flight_bytes, used);

    if (queued_ns < ms_to_ns(lease_ms) / 8 && used == f->window_bytes)
        f->window_bytes = lower(used + step, FLOW_BYTES_MAX);
    else if (queued_ns > ms_to_ns(lease_ms) / 3)
        f->window_bytes = higher(used - step / 2, FLOW_BYTES_MIN);
}

void flow_on_held(struct flow *f, uint64_t held, uint32_t lease_ms, uint32_t heartbeat_ms,
                  int64_t now_ns)
{
    uint64_t before = higher(f->flight_bytes, f->probing ? f->overdue_bytes : 0);
    bool was_full = before >= f->window_bytes || (!f->probing && !flow_has_room(f));

    f->progress_ns = now_ns;
    f->probing = false;
    land(f, held);
    if (was_full && f->fastest_ns != NEVER_NS && !drains(f))
        adapt_window(f, before, lease_ms, heartbeat_ms);
    f->stalest_ns = 0;
}

/* ---- sending again ---- */

/* Forgets all entries in flight, so that the entries after `held` are sent again. */
static void go_back(struct flow *f, uint64_t held)
{
    f->anchor = held;
    f->next = held + 1;
    f->flight_bytes = 0;
    f->gap_held = held;
    f->gap_round = GAP_ROUND_OPEN;
    f->read_token = 0;
}

static void start_over(struct flow *f, uint64_t held, int64_t now_ns)
{
    go_back(f, held > 0 ? held : f->anchor);
    f->progress_ns = now_ns;
}

/* The follower may report the same gap in its answer to each later message. The leader goes back
 * only once, unless the follower has seen a round that was sent after the first resent entries.
 * Otherwise each duplicate would cause more duplicates, until a narrow link carried nothing
 * else. */
bool flow_on_gap(struct flow *f, uint64_t held, uint64_t round)
{
    if (f->next <= held + 1 || (f->gap_held == held && round <= f->gap_round))
        return false;
    go_back(f, held);
    return true;
}

void flow_on_link(struct flow *f, uint64_t held, int64_t now_ns)
{
    f->probing = false;
    reset_window(f);
    start_over(f, held, now_ns);
}

/* Entries are overdue only once the follower has answered a round that was sent after progress_ns.
 * Until then they may still be in transit, and resending them would clog a narrow link. */
bool flow_tick(struct flow *f, uint64_t held, int64_t now_ns)
{
    if (f->next == f->anchor + 1 || f->arrived_ns <= f->progress_ns ||
        now_ns - f->arrived_ns <= ms_to_ns(FLOW_RESEND_MS))
        return false;
    /* The follower may be slow or out of room, or the link may have lost a message. */
    if (!f->probing)
        f->overdue_bytes = f->flight_bytes;
    f->probing = true;
    start_over(f, held, now_ns);
    return true;
}

const char *flow_check(const struct flow *f)
{
    uint64_t bytes = 0;

    if (f->next <= f->anchor || f->next - 1 - f->anchor > FLOW_RING)
        return "has more entries in flight than it can count (FC2)";
    for (uint64_t slot = f->anchor + 1; slot < f->next; slot++)
        bytes += f->lengths[slot % FLOW_RING];
    if (bytes != f->flight_bytes)
        return "has miscounted the bytes in flight (FC2)";
    if (f->window_bytes < FLOW_BYTES_MIN || f->window_bytes > FLOW_BYTES_MAX)
        return "has a window of bytes outside its bounds (FC1)";
    if (bytes > 0 && bytes_before_last(f) >= f->allowed_bytes)
        return "has more bytes in flight than its window allowed (FC1)";
    return NULL;
}
