/* seat.c - see seat.h. */
#include "coordd/seats/rule/seat.h"

#include <string.h>

static struct seat_decision wait_for(uint32_t mask)
{
    return (struct seat_decision){.move = SEAT_WAIT, .mask = mask};
}

/* Returns `move` if the previous pass had the same incarnations and the same result, and otherwise
 * SEAT_ASK_AGAIN. */
static struct seat_decision confirm(const struct seat *s, const struct seat_report pass[],
                                    enum seat_move move)
{
    for (uint32_t i = 0; i < s->count; i++)
        if (s->seen[i] != pass[i].incarnation)
            return (struct seat_decision){.move = SEAT_ASK_AGAIN};
    return (struct seat_decision){.move = move};
}

static bool is_heard(const struct seat_report *r)
{
    return r->phase != SEAT_SILENT && !r->differs;
}

/* Returns the index of the leader of the highest epoch, or -1. */
static int find_leader(const struct seat *s, const struct seat_report pass[])
{
    int best = -1;

    for (int i = 0; i < (int)s->count; i++)
        if (pass[i].leads && (best < 0 || pass[i].epoch > pass[best].epoch))
            best = i;
    return best;
}

bool seat_backup_is_newer(struct seat_backup a, struct seat_backup b)
{
    return a.rank != b.rank ? a.rank > b.rank : a.slot > b.slot;
}

/* Returns the first seat of `mask` whose clock is set and is within `skew_ms` of those of a
 * majority, or -1. */
static int find_good_clock(const struct seat *s, const struct seat_report pass[], uint32_t mask,
                           int64_t skew_ms)
{
    for (uint32_t i = 0; i < s->count; i++) {
        uint32_t agreeing = 0;

        for (uint32_t k = 0; k < s->count; k++) {
            int64_t ahead_ms = pass[k].clock_ahead_ms - pass[i].clock_ahead_ms;

            agreeing += ahead_ms >= -skew_ms && ahead_ms <= skew_ms;
        }
        if ((mask >> i & 1) != 0 && !pass[i].clock_unset && 2 * agreeing > s->count)
            return (int)i;
    }
    return -1;
}

enum seat_order seat_order_of(const struct seat *s, const struct seat_report pass[])
{
    enum seat_order order = ORDER_NONE;

    for (uint32_t i = 0; i < s->count; i++)
        if (pass[i].order > order)
            order = pass[i].order;
    return order;
}

/* Returns the seat with the most data that `newest` would hide, or -1. A backup from which `newest`
 * descends hides nothing, because that data was deleted on purpose. */
static int find_hidden(const struct seat *s, const struct seat_report pass[],
                       const struct seat_contents *newest)
{
    uint64_t most = 2 * newest->size;
    int holder = -1;

    for (int i = 0; i < (int)s->count; i++) {
        const struct seat_contents *c = &pass[i].contents;

        if (c->fullest_revision < newest->begun && c->fullest_size > most) {
            most = c->fullest_size;
            holder = i;
        }
    }
    return holder;
}

/* Decides who founds the cell when all seats are empty. The clocks matter, because fencing tokens
 * will start at the founder's time. */
static struct seat_decision choose_founder(const struct seat *s, const struct seat_report pass[])
{
    struct seat_backup newest = {0};
    uint32_t holders = 0;
    enum seat_founding founding =
        seat_order_of(s, pass) != ORDER_NONE ? FOUNDING_EMPTY : s->founding;

    if (founding == FOUNDING_NEVER)
        return (struct seat_decision){.move = SEAT_WAIT_FOR_OPERATOR};
    if (s->own.backup.rank == SEAT_BACKUP_UNREAD)
        return (struct seat_decision){.move = SEAT_READ_BACKUPS};
    for (uint32_t i = 0; i < s->count; i++)
        if (seat_backup_is_newer(pass[i].backup, newest))
            newest = pass[i].backup;
    for (uint32_t i = 0; i < s->count; i++)
        if (!seat_backup_is_newer(newest, pass[i].backup))
            holders |= 1u << i;
    if (newest.rank == SEAT_BACKUP_UNREAD)
        return wait_for(holders);
    if (newest.rank == 0 && founding == FOUNDING_BACKUP)
        return (struct seat_decision){.move = SEAT_WAIT_FOR_OPERATOR};
    for (uint32_t i = 0; i < s->count; i++) {
        int hidden = (holders >> i & 1) != 0 ? find_hidden(s, pass, &pass[i].contents) : -1;

        if (hidden >= 0)
            return (struct seat_decision){
                .move = SEAT_WAIT_FOR_CHOICE, .newest = i, .fullest = (uint32_t)hidden};
    }
    int founder = find_good_clock(s, pass, holders, SEAT_SKEW_MS_GOOD);

    if (founder < 0)
        founder = find_good_clock(s, pass, holders, SEAT_SKEW_MS_MAX);
    if (founder < 0)
        return (struct seat_decision){.move = SEAT_WAIT_FOR_CLOCKS, .mask = holders};
    return founder == (int)s->self ? confirm(s, pass, SEAT_FOUND) : wait_for(1u << founder);
}

/* Decides for an empty server. Backups and clocks differ from one boot to the next, so two servers
 * can each take themselves for the founder. Each claims before its second pass, and so at least one
 * sees the other's claim. */
static struct seat_decision decide_empty(const struct seat *s, const struct seat_report pass[])
{
    const struct seat_report *own = &pass[s->self];
    int leader = find_leader(s, pass);
    uint32_t blocking = 0;

    if (own->phase != SEAT_SILENT && own->incarnation != s->own.incarnation)
        return (struct seat_decision){.move = SEAT_TAKEN};
    if (leader >= 0)
        return (struct seat_decision){.move = SEAT_REJOIN, .leader = (uint32_t)leader};
    for (uint32_t i = 0; i < s->count; i++) {
        if (!is_heard(&pass[i]) || (pass[i].phase > SEAT_EMPTY && i != s->self))
            blocking |= 1u << i;
    }
    return blocking != 0 ? wait_for(blocking) : choose_founder(s, pass);
}

/* Decides for a member. A learner whose voters are all gone gives up, because it would keep the
 * others from founding for ever. */
static struct seat_decision decide_member(const struct seat *s, const struct seat_report pass[])
{
    uint32_t silent = 0, voters = 0;

    for (uint32_t i = 0; i < s->count; i++) {
        if (!is_heard(&pass[i]))
            silent |= 1u << i;
        else if (pass[i].phase == SEAT_VOTER && pass[i].epoch == s->own.epoch)
            voters |= 1u << i;
    }
    if (s->own.phase == SEAT_VOTER)
        return wait_for(~voters & ((1u << s->count) - 1));
    return (silent | voters) != 0 ? wait_for(silent | voters) : confirm(s, pass, SEAT_GIVE_UP);
}

struct seat_decision seat_decide(struct seat *s, const struct seat_report pass[])
{
    bool empty = s->own.phase < SEAT_LEARNER;
    struct seat_decision d = empty ? decide_empty(s, pass) : decide_member(s, pass);

    if (d.move == SEAT_GIVE_UP && s->on_disk)
        d.move = SEAT_RETIRE;
    memset(s->seen, 0, sizeof s->seen);
    for (uint32_t i = 0; d.move == SEAT_ASK_AGAIN && i < s->count; i++)
        s->seen[i] = pass[i].incarnation;
    if (empty)
        s->own.phase =
            d.move == SEAT_ASK_AGAIN || d.move == SEAT_FOUND ? SEAT_CLAIMING : SEAT_EMPTY;
    return d;
}
