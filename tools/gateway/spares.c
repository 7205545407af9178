/* spares.c - keeps the session of a released claim for the next claim. Opening and closing a
 * session would double the commits of a lock.
 *
 * Invariant: all claims of one session have the same ttl and delay.
 *
 * So even an outdated record says for how long the session's lock must stay (resume.c). */
#include "tools/gateway/claim.h"

enum {
    SPARE_MS = 5000,
    SPARES_MAX = 64,
    /* Beyond that bound, or without room in the quota, only a tight loop passes sessions on: the
       session of a claim that ended within BRIEF_MS waits for SPARE_MS_SHORT. */
    BRIEF_MS = 1000,
    SPARE_MS_SHORT = 50,
};

static struct list spares = {&spares, &spares}; /* the newest is first */

static bool may_last(void)
{
    return extras_lasting_count() < SPARES_MAX && extras_have_room();
}

bool spares_want(const struct http_claim *c)
{
    return !c->is_lost && c->resumed_sequencer == NULL &&
           (loop_now_ms() < c->created_ms + BRIEF_MS || may_last());
}

static void close_spare(struct extra *e)
{
    struct http_claim *c = container_of(e, struct http_claim, extra);
    list_remove(&c->link);
    claim_close(c);
}

/* The spare's time is over, or its session has reported trouble. */
static void on_wakeup(void *context)
{
    extra_close(&((struct http_claim *)context)->extra);
}

void spares_add(struct http_claim *c)
{
    bool lasts = may_last();
    c->is_spare = true;
    list_prepend(&spares, &c->link);
    extra_add(&c->extra, close_spare, lasts);
    c->wakeup.fire = on_wakeup;
    wakeup_set(&c->wakeup, loop_now_ms() + (lasts ? SPARE_MS : SPARE_MS_SHORT));
}

struct http_claim *spares_take(const struct request *q)
{
    for (struct list *at = spares.next; at != &spares; at = at->next) {
        struct http_claim *c = container_of(at, struct http_claim, link);
        if (c->ttl_ms == q->ttl_ms && c->delay_ms == q->delay_ms &&
            coord_session_safe_ms(c->session) > q->ttl_ms / 2) {
            list_remove(&c->link);
            wakeup_cancel(&c->wakeup);
            extra_remove(&c->extra);
            return c;
        }
    }
    return NULL;
}
