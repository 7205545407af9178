/* consensus.c - a model of who leads, and of when each member learns it. It has no log. */
#include <inttypes.h>

#include "tests/sim/draw.h"
#include "tests/sim/search/fleet.h"

enum {
    RELEASE_MS = 50,    /* the followers of a killed process wait no longer */
    LEARN_PERCENT = 50, /* in each tick, so that a client may know more than its follower */
    TERM_STEP = 1 << 16,
};

static bool has_majority(const struct model_member *m)
{
    const struct fleet *f = m->fleet;
    uint32_t count = 0;
    for (uint32_t id = 1; id <= f->plan.members_count; id++)
        count += members_are_linked(m, &f->members[id]);
    return count > f->plan.members_count / 2;
}

struct model_member *consensus_leader(struct fleet *f)
{
    struct model_member *m = &f->members[leader_of_term(f->term)];
    return f->term != 0 && m->term == f->term && has_majority(m) ? m : NULL;
}

static void set_term(struct model_member *m, uint64_t term)
{
    m->term = term;
    member_review(m);
}

static void elect(struct fleet *f)
{
    uint32_t id = f->heir != 0 ? f->heir : between(&f->random, 1, f->plan.members_count);
    f->heir = 0;
    if (!has_majority(&f->members[id]))
        return;
    f->term = (f->term / TERM_STEP + 1) * TERM_STEP + id;
    f->changed_ns = f->members[id].heard_ns = f->now_ns;
    journal_trace(&f->journal, "member %" PRIu32 " leads", id);
    set_term(&f->members[id], f->term);
}

static void follow(struct model_member *m, const struct model_member *leader)
{
    struct fleet *f = m->fleet;
    bool was_killed = f->members[leader_of_term(m->term)].state == MEMBER_KILLED;
    if (leader != NULL && members_are_linked(m, leader)) {
        m->heard_ns = f->now_ns;
        if (m->term != f->term && often(&f->random, LEARN_PERCENT))
            set_term(m, f->term);
    } else if (m->term != 0 &&
               f->now_ns - m->heard_ns >= ms_to_ns(was_killed ? RELEASE_MS : MODEL_LEASE_MS)) {
        set_term(m, 0);
    }
}

void consensus_tick(struct fleet *f)
{
    const struct model_member *leader = consensus_leader(f);
    for (uint32_t id = 1; id <= f->plan.members_count; id++) {
        struct model_member *m = &f->members[id];
        if (m->state != MEMBER_RUNS)
            continue;
        follow(m, leader);
        if (m->term != 0)
            f->leaderless_ns = f->now_ns;
    }
    if (leader == NULL &&
        (f->heir != 0 || f->now_ns - f->leaderless_ns > ms_to_ns(f->plan.election_ms)))
        elect(f);
}

void member_step_down(struct model_member *m, uint32_t heir)
{
    m->fleet->heir = heir;
    set_term(m, 0);
}

/* A silent member comes back as a new process. Its clients do not learn that the old one is gone.
 */
void member_set_state(struct model_member *m, enum member_state state)
{
    struct fleet *f = m->fleet;
    m->state = state;
    m->term = 0;
    for (struct list *at = f->lines.next; state != MEMBER_RUNS && at != &f->lines; at = at->next) {
        struct line *l = container_of(at, struct line, all);
        if ((l->member != m && l->dialler != m) || l->seen.state == DIAL_OVER)
            continue;
        if (state == MEMBER_KILLED || l->holder == NULL)
            line_close(l);
        else
            l->is_stuck = true;
    }
    for (struct list *first; (first = list_first(&m->calls)) != NULL;)
        member_forget(container_of(first, struct model_call, at_member));
}
