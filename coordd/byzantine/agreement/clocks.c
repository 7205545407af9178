/* clocks.c - what time it is, and how long messages take (rule 10 of README.md).
 *
 * An ALIVE has its sender's wall clock, a stamp of its monotonic clock, and its peers' last stamps,
 * advanced by the time since they arrived. The echo of its own stamp gives a member the round trip,
 * and the message is no older than that. So it knows the earliest and the latest time that a peer's
 * clock can show. The median of five such bounds is a bound on an honest clock, whatever two liars
 * say, and however late a message is. */
#include "coordd/byzantine/agreement/core.h"

enum {
    /* A peer that is silent for longer counts as unlinked, and its clock is not used. */
    LINKED_MS = 1000,
    REMEMBERED_MS = 5000, /* a delay is remembered for at least this long */
};

/* ---- delays ---- */

static uint64_t silent_ms(const struct bft *b, uint32_t member)
{
    return (uint64_t)((b->now_ns - b->peers[member].heard_ns) / NS_PER_MS);
}

static void note_delay(const struct bft *b, struct bft_delay *d, int64_t ms)
{
    if (b->now_ns >= d->since_ns + ms_to_ns(REMEMBERED_MS))
        *d = (struct bft_delay){.since_ns = b->now_ns, .before_ms = d->longest_ms};
    d->longest_ms = ns_max(d->longest_ms, ms);
}

static int64_t longest_ms(const struct bft_delay *d)
{
    return ns_max(d->longest_ms, d->before_ms);
}

void bft_note_step(struct bft *b)
{
    note_delay(b, &b->peers[b->self].delay, (b->now_ns - b->alive_at_ns) / NS_PER_MS);
}

/* The slowest peer is left out, because a quorum does not need it. The peer that has been silent
 * longest counts as the slowest once its silence exceeds half of BFT_TIMEOUT_MS. */
int64_t bft_trip_ms(const struct bft *b)
{
    uint64_t trips[BFT_MEMBERS] = {0};
    uint32_t quietest = (b->self + 1) % BFT_MEMBERS;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        if (m == b->self)
            continue;
        trips[m] = (uint64_t)longest_ms(&b->peers[m].delay);
        quietest = b->peers[m].heard_ns < b->peers[quietest].heard_ns ? m : quietest;
    }
    if (silent_ms(b, quietest) > BFT_TIMEOUT_MS / 2)
        trips[quietest] = BFT_NUMBER_MAX;
    bft_sort(trips);
    return ns_min(ns_max((int64_t)trips[BFT_QUORUM - 1], longest_ms(&b->peers[b->self].delay)),
                  BFT_TRIP_MS_MAX);
}

/* ---- wall time ---- */

bool bft_is_linked(const struct bft *b, uint32_t member)
{
    const struct bft_peer *p = &b->peers[member];

    return p->heard && b->now_ns - p->heard_ns <= ms_to_ns(LINKED_MS);
}

static uint64_t own_wall_ms(const struct bft *b)
{
    return (uint64_t)ns_min(ns_max(b->wall_ms, 0), (int64_t)(BFT_NUMBER_MAX / 2));
}

void bft_sort(uint64_t values[BFT_MEMBERS])
{
    for (uint32_t i = 1; i < BFT_MEMBERS; i++) {
        uint64_t value = values[i];
        uint32_t at = i;

        for (; at > 0 && values[at - 1] > value; at--)
            values[at] = values[at - 1];
        values[at] = value;
    }
}

enum bound { EARLIEST, LATEST };

static uint64_t median_ms(const struct bft *b, enum bound bound, uint64_t of_silent_ms)
{
    uint64_t clocks[BFT_MEMBERS];

    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        const struct bft_peer *p = &b->peers[m];

        clocks[m] = bft_is_linked(b, m)
                        ? p->alive.wall_ms + silent_ms(b, m) + (bound == LATEST ? p->age_ms : 0)
                        : of_silent_ms;
    }
    clocks[b->self] = own_wall_ms(b);
    bft_sort(clocks);
    return clocks[BFT_MEMBERS / 2];
}

uint64_t bft_passed_ms(const struct bft *b)
{
    return median_ms(b, EARLIEST, own_wall_ms(b));
}

uint64_t bft_wall_ms(const struct bft *b)
{
    uint64_t own_ms = own_wall_ms(b), earliest_ms = bft_passed_ms(b);

    return own_ms <= earliest_ms
               ? earliest_ms
               : (uint64_t)ns_min((int64_t)own_ms, (int64_t)median_ms(b, LATEST, own_ms));
}

/* Records the latest wall time that three clocks have reached. The own clock does not stand in for
 * a silent peer's here, because a wrong peak would persist. */
static void note_peak(struct bft *b)
{
    uint64_t reached_ms = median_ms(b, EARLIEST, 0);

    if (reached_ms >= b->peak_ms) {
        b->peak_ms = reached_ms;
        b->peak_ns = b->now_ns;
    }
    /* If the clocks were set back, ask for a new view once the peak is old. Otherwise a leader
     * could bring the peak's time into the next view, however late that comes. The timeout is added
     * so that the others' peaks are old enough too. */
    if (b->now_ns >= b->peak_ns + ms_to_ns(BFT_PEAK_MS + BFT_TIMEOUT_MS) &&
        b->opened_view == b->record.view && b->peak_ms > bft_wall_ms(b) + BFT_VOTE_AHEAD_MS)
        bft_suspect(b, BFT_ASKED);
}

/* ---- ALIVE ---- */

static uint64_t own_stamp_ms(const struct bft *b)
{
    return (uint64_t)(b->now_ns / NS_PER_MS) % (BFT_NUMBER_MAX / 2) + 1;
}

void bft_put_clocks(const struct bft *b, struct bft_alive *alive)
{
    alive->wall_ms = own_wall_ms(b);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (bft_is_linked(b, m) && b->peers[m].alive.stamps_ms[m] != 0)
            alive->stamps_ms[m] =
                (b->peers[m].alive.stamps_ms[m] + silent_ms(b, m)) % BFT_NUMBER_MAX;
    alive->stamps_ms[b->self] = own_stamp_ms(b);
}

void bft_take_clocks(struct bft *b, uint32_t from)
{
    struct bft_peer *p = &b->peers[from];
    int64_t trip_ms = (int64_t)own_stamp_ms(b) - (int64_t)p->alive.stamps_ms[b->self];

    if (p->alive.stamps_ms[b->self] == 0 || trip_ms < -BFT_ALIVE_MS) {
        p->age_ms = BFT_NUMBER_MAX / 2; /* no usable echo of our stamp, so the age is unknown */
    } else {
        p->age_ms = (uint64_t)ns_max(trip_ms, 0);
        note_delay(b, &p->delay, trip_ms);
    }
    note_peak(b);
}
