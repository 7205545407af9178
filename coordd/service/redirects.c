/* redirects.c - clients that come while nobody leads.
 *
 * Sent away at once they would ask one member after the other, with pauses that grow, and
 * hear of the next leader a while after everybody else. So they wait here until this member
 * knows one, but not as long as they are patient. If this member becomes the leader, it serves the
 * messages that it has kept. Whoever is redirected says all of it again. */
#include "coordd/service/inner.h"
#include "coordd/service/status_paxos.h"
#include "libcoord/base/units.h"

/* Whom we follow leads no longer, or we shall hear so, if our link to it is down. */
static bool knows_leader(const struct service *sv)
{
    uint32_t leader = status_leader(sv);

    return leader != status_self(sv) && status_linked(sv, leader);
}

bool redirects_holds(struct service *sv, struct client_stream *s)
{
    if (!list_empty(&s->redirects))
        return true; /* it says more */
    if (sv->leading || s->begun || knows_leader(sv))
        return false;
    s->redirect_until_ns = sv->now_ns + ms_to_ns(REDIRECT_WAIT_MS);
    list_append(&sv->redirects, &s->redirects);
    return true;
}

/* They wait among what is deferred, which only a leader serves. Its lease or its term_round
 * confirms it. */
void redirects_keep(struct service *sv, struct client_stream *s, struct slice bytes)
{
    s->begun = true;
    s->lacks_messages |= !deferred_may_message(sv, s, bytes.length);
    if (s->lacks_messages)
        deferred_drop_all(sv, s);
    else
        deferred_add(sv, s, DEFERRED_MESSAGE, 0, 0, bytes);
}

void redirects_tick(struct service *sv)
{
    struct list *first;

    while ((first = list_first(&sv->redirects)) != NULL) {
        struct client_stream *s = container_of(first, struct client_stream, redirects);

        if (sv->leading && !s->lacks_messages) {
            list_remove(first);
            continue;
        }
        if (!sv->leading && !knows_leader(sv) && s->redirect_until_ns > sv->now_ns)
            return;
        if (!budget_left(&sv->budget))
            return;
        list_remove(first);
        streams_redirect(sv, s);
    }
}

int64_t redirects_wake_at(const struct service *sv)
{
    const struct list *first = list_first(&sv->redirects);

    return first == NULL ? NEVER_NS
                         : container_of(first, struct client_stream, redirects)->redirect_until_ns;
}
