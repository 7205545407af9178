/* dissent.c - see dissent.h. */
#include "libcoord/src/byzantine/jury/dissent.h"

#include "libcoord/base/hash.h"

/* Returns whether two members' statements answer the same question.
 *
 * The log can hold an Open or Attach twice. A server that has missed the first one, for example by
 * a restart, truthfully reports the link that began in the other slot. */
static bool is_same_question(const struct testimony *a, const struct testimony *b, size_t at)
{
    const struct statement *x = &a->statements[at], *y = &b->statements[at];
    if (a->link != b->link && a->slot != b->slot)
        return false;
    return x->number != 0 && x->number == y->number && x->slot == y->slot;
}

/* Returns the members that contradict `model`, if enough witnesses agree with it. */
static uint32_t outvoted_by(const struct testimony all[JURY_MEMBERS], const struct testimony *model,
                            uint32_t witnesses, size_t at)
{
    uint32_t equal_count = 0, others = 0;
    for (uint32_t m = 0; m < JURY_MEMBERS; m++) {
        if (!is_same_question(model, &all[m], at))
            continue;
        if (all[m].statements[at].checksum != model->statements[at].checksum)
            others |= 1u << m;
        else if (all[m].link == model->link && all[m].slot == model->slot)
            equal_count += witnesses >> m & 1;
    }
    return equal_count >= DISSENT_QUORUM ? others : 0;
}

uint32_t dissent_hear(struct testimony all[JURY_MEMBERS], uint32_t member, uint32_t witnesses,
                      const struct jury_report *report, struct slice bytes)
{
    struct testimony *own = &all[member - 1];
    const bool is_direct = report->direct != 0;
    if (!is_direct && own->reports_count++ == 0) {
        own->link = report->link;
        own->slot = report->slot;
    }
    const struct statement said = {.number = is_direct ? report->direct : own->reports_count,
                                   .slot = is_direct ? report->slot : 0,
                                   .checksum = hash_bytes(0, bytes)};
    const size_t at = said.number % DISSENT_WINDOW + (is_direct ? DISSENT_WINDOW : 0);
    uint32_t outvoted = 0;
    own->statements[at] = said;
    for (uint32_t m = 0; m < JURY_MEMBERS; m++)
        outvoted |= outvoted_by(all, &all[m], witnesses, at);
    return outvoted;
}
