/* beats.c - see beats.h. */
#include "libcoord/src/byzantine/jury/beats.h"

static const enum err statuses[BEAT_STATUSES] = {ERR_OK, ERR_NOT_HELD, ERR_EXPIRED, ERR_CANCELLED};

uint64_t jury_reached(const uint64_t values[JURY_MEMBERS], int count)
{
    uint64_t best = 0;
    for (int i = 0; i < JURY_MEMBERS; i++) {
        int reached = 0;
        for (int other = 0; other < JURY_MEMBERS; other++)
            reached += values[other] >= values[i];
        if (reached >= count && values[i] > best)
            best = values[i];
    }
    return best;
}

void beats_note_sent(struct beats *b, uint64_t stamp)
{
    b->sent[b->sent_count++ % BEATS_REMEMBERED] = stamp;
}

static bool was_sent(const struct beats *b, uint64_t stamp)
{
    for (size_t i = 0; i < BEATS_REMEMBERED; i++)
        if (b->sent[i] == stamp)
            return true;
    return false;
}

uint64_t beats_count(struct beats *b, uint32_t member, enum err status, uint64_t stamp)
{
    if (!was_sent(b, stamp))
        return 0;
    for (size_t i = 0; i < BEAT_STATUSES; i++) {
        uint64_t *stamps = b->stamps[i];
        if (statuses[i] != status || stamp <= stamps[member - 1])
            continue;
        uint64_t before = jury_reached(stamps, JURY_QUORUM);
        stamps[member - 1] = stamp;
        uint64_t after = jury_reached(stamps, JURY_QUORUM);
        return after > before ? after : 0;
    }
    return 0;
}

void beats_forget(struct beats *b, uint32_t member)
{
    for (size_t i = 0; i < BEAT_STATUSES; i++)
        b->stamps[i][member - 1] = 0;
}
