/* view.c - when a member leaves its view (rules 6 and 7 of README.md).
 *
 * A member joins the suspicion of two others, so one liar cannot depose an honest leader.
 *
 * Only liveness rests on the suspicions: a member may enter any later view at any time. */
#include "coordd/byzantine/agreement/core.h"

enum {
    JOIN_COUNT = 2,  /* with one liar, at least one of two is honest */
    LEAVE_COUNT = 3, /* with one liar, two of three are honest, so all others join them */
};

/* ---- ALIVE ---- */

void bft_send_alive(struct bft *b)
{
    struct bft_message m;

    m.kind = BFT_MESSAGE_ALIVE;
    m.alive = (struct bft_alive){.view = b->record.view,
                                 .suspicion = b->suspicion,
                                 .decided = b->durable.decided.slot,
                                 .convicted = b->convicted};
    bft_put_clocks(b, &m.alive);
    bft_send(b, bft_others(b), &m);
    b->alive_at_ns = b->now_ns + ms_to_ns(BFT_ALIVE_MS);
    for (uint32_t i = 0; i < BFT_MEMBERS; i++)
        b->peers[i].decided_before = b->peers[i].alive.decided;
}

void bft_take_alive(struct bft *b, uint32_t from, const struct bft_alive *alive)
{
    struct bft_peer *p = &b->peers[from];
    uint64_t wants = alive->view + (alive->suspicion != BFT_TRUSTS);

    p->heard = true;
    p->heard_ns = b->now_ns;
    p->alive = *alive;
    p->view = alive->view > p->view ? alive->view : p->view;
    p->wants = wants > p->wants ? wants : p->wants;
    bft_take_clocks(b, from);
}

/* ---- views ---- */

bool bft_is_undecided(const struct bft *b)
{
    const struct bft_record *r = &b->record;

    return r->decided.view < r->view || bft_outranks(&r->high.ref, &r->decided) ||
           bft_outranks(&r->voted, &r->decided) || bft_outranks(&b->proposed, &r->decided);
}

static int64_t timeout_ns(const struct bft *b)
{
    int64_t least_ms = (int64_t)BFT_TIMEOUT_MS
                       << ns_min(b->doublings + b->slack, BFT_DOUBLINGS_MAX);

    return ms_to_ns(ns_max(least_ms, BFT_TIMEOUT_TRIPS * bft_trip_ms(b)));
}

/* True if this view timed out soon after it had opened. Without a longer timeout, every leader on
 * overloaded machines would decide a little and then be deposed. */
static bool was_too_hasty(const struct bft *b)
{
    return b->opened_view == b->record.view && b->now_ns < b->opened_ns + ms_to_ns(BFT_CALM_MS) &&
           (b->suspicion == BFT_SILENT || b->suspicion == BFT_STALLED ||
            b->suspicion == BFT_IGNORED);
}

void bft_enter_view(struct bft *b, uint64_t view)
{
    if (view <= b->record.view || view >= BFT_NUMBER_MAX)
        return;
    if (b->record.decided.view < b->record.view && b->doublings < BFT_DOUBLINGS_MAX)
        b->doublings++;
    b->slack += b->slack < BFT_SLACK_MAX && was_too_hasty(b);
    b->calm_ns = b->now_ns;
    b->record.view = view;
    b->dirty = true;
    b->suspicion = BFT_TRUSTS;
    b->view_ns = NEVER_NS;
    b->alive_at_ns = b->now_ns;
    b->resend_at_ns = b->now_ns + ms_to_ns(BFT_RESEND_MS);
    blob_unref(b->new_view);
    b->new_view = NULL;
}

void bft_view_progress(struct bft *b)
{
    b->progress_ns = b->now_ns;
    b->resend_at_ns = b->now_ns + ms_to_ns(BFT_RESEND_MS);
    if (b->record.decided.view == b->record.view && b->opened_view != b->record.view) {
        b->opened_view = b->record.view;
        b->opened_ns = b->now_ns;
        if (b->now_ns >= b->peak_ns + ms_to_ns(BFT_PEAK_MS)) /* forget an old peak */
            b->peak_ms = 0;
        bft_forward_anew(b);
        b->doublings = 0;
        /* If the view took longer than the timeout to open, its blocks will take about as long. So
         * raise the timeout now. Otherwise only members that time out would raise it. */
        while (b->slack < BFT_SLACK_MAX && b->view_ns < b->now_ns - timeout_ns(b))
            b->slack++;
    }
}

void bft_suspect(struct bft *b, enum bft_suspicion why)
{
    if (b->suspicion == BFT_TRUSTS) {
        b->suspicion = why;
        b->alive_at_ns = b->now_ns;
    }
}

/* Returns the view's earliest timeout, and sets *ret_why to its cause. */
static int64_t deadline(const struct bft *b, enum bft_suspicion *ret_why)
{
    const struct bft_peer *leader = &b->peers[bft_leader(b)];
    int64_t since = NEVER_NS, waiting_ns = ns_max(bft_waiting_since(b), b->opened_ns);

    *ret_why = BFT_TRUSTS;
    if (b->view_ns == NEVER_NS || b->suspicion != BFT_TRUSTS)
        return NEVER_NS;
    if (bft_leader(b) != b->self) {
        since = leader->heard ? leader->heard_ns : b->view_ns;
        *ret_why = BFT_SILENT;
    }
    if (bft_is_undecided(b) && b->progress_ns < since) {
        since = b->progress_ns;
        *ret_why = BFT_STALLED;
    }
    if (b->record.decided.view == b->record.view && waiting_ns < since) {
        since = waiting_ns;
        *ret_why = BFT_IGNORED;
    }
    if (since == NEVER_NS)
        return NEVER_NS;
    return ns_max(since, b->view_ns) + timeout_ns(b);
}

int64_t bft_view_wake_at(const struct bft *b)
{
    enum bft_suspicion why;

    return deadline(b, &why);
}

/* Enters the second highest view among the peers' views, if that is later than the current one. */
static void follow(struct bft *b)
{
    uint64_t views[BFT_MEMBERS];

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        views[m] = b->peers[m].view;
    bft_sort(views);
    bft_enter_view(b, views[BFT_MEMBERS - JOIN_COUNT]);
}

static void judge_leader(struct bft *b, uint32_t suspecting)
{
    uint32_t leader = bft_leader(b);
    enum bft_suspicion why;

    if ((b->convicted >> leader & 1) != 0)
        bft_suspect(b, BFT_LIED);
    else if (leader == b->self && b->restarted_in == b->record.view)
        bft_suspect(b, BFT_RESTARTED);
    else if (bft_count(suspecting) >= JOIN_COUNT || (suspecting >> leader & 1) != 0)
        bft_suspect(b, BFT_JOINED);
    else if (b->now_ns >= deadline(b, &why))
        bft_suspect(b, why);
}

/* Returns the mask of peers that suspect the current view's leader, or have left the view. */
static uint32_t survey(struct bft *b)
{
    uint32_t suspecting = 0, present = 1u << b->self;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        suspecting |= (uint32_t)(b->peers[m].wants > b->record.view) << m;
        present |= (uint32_t)(b->peers[m].view >= b->record.view) << m;
    }
    if (b->view_ns == NEVER_NS &&
        (bft_count(present) >= BFT_QUORUM || b->record.high.ref.view == b->record.view))
        b->view_ns = b->now_ns;
    return suspecting;
}

void bft_view_step(struct bft *b)
{
    uint32_t suspecting = survey(b);

    if (b->slack > 0 && b->now_ns >= b->calm_ns + ms_to_ns(BFT_CALM_MS)) {
        b->slack--;
        b->calm_ns = b->now_ns;
    }
    if (suspecting != 0) {
        follow(b);
        suspecting = survey(b);
    }
    judge_leader(b, suspecting);
    if (bft_count(suspecting) + (b->suspicion != BFT_TRUSTS) >= LEAVE_COUNT)
        bft_enter_view(b, b->record.view + 1);
}
