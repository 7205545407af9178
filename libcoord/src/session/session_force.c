/* session_force.c - what an operator takes away: a lock, or the whole session.
 *
 * The servers hold the lease back until the session has released or acknowledged the lock. The
 * application may be in the middle of a step that was called safe, so only the caller releases a
 * revoked lock. A killed session agrees to its end only if the caller holds no lock; otherwise its
 * lease runs out. */
#include "libcoord/base/check.h"
#include "libcoord/src/session/session_internal.h"

uint64_t client_let_go_handle(const Coord__V1__Write *write)
{
    return write->op_case == COORD__V1__WRITE__OP_RELEASE ? write->release->handle
                                                          : write->acknowledge_revoked->handle;
}

static bool is_let_go_in(const struct list *calls, const Coord__V1__Write *write)
{
    bool releases = write->op_case == COORD__V1__WRITE__OP_RELEASE;
    for (const struct list *at = calls->next; at != calls; at = at->next) {
        const struct client_call *c = container_of(at, const struct client_call, link);
        if (c->revoked == client_let_go_handle(write) && !(releases && c->acknowledges))
            return true;
    }
    return false;
}

/* It is told again after each Attach, until the Release was applied. */
bool client_is_let_go(const struct client_session *s, const Coord__V1__Write *write)
{
    return is_let_go_in(&s->urgent, write) || is_let_go_in(&s->sent, write);
}

void client_revoked(struct client_session *s, const Coord__V1__Event *event)
{
    if (!client_over(s) && event->handle != 0)
        client_effect_add(s, CLIENT_EFFECT_REVOKED)->event = event;
}

void client_killed(struct client_session *s)
{
    if (s->closing)
        return; /* its end is on its way already */
    s->parting = s->link == CLIENT_LINK_ATTACHED && !s->holds_locks;
    s->withholds_end = s->holds_locks;
    client_finish(s, CLIENT_SESSION_EXPIRED, ERR_EXPIRED, NULL);
    if (!s->parting)
        return; /* its lease runs out, for it is not renewed */
    s->parting_until_ns = s->now_ns + ms_to_ns(CLIENT_SESSION_BEAT_TIMEOUT_MS);
    Coord__V1__EndSession end = COORD__V1__END_SESSION__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    write.op_case = COORD__V1__WRITE__OP_END_SESSION;
    write.end_session = &end;
    struct client_call *c = client_call_new(CLIENT_FIELD_WRITE, &write.base);
    c->kind = CLIENT_CALL_END;
    client_call_submit(s, c, &s->urgent);
}

bool client_session_is_parting(const struct client_session *s)
{
    return s->parting;
}

bool client_session_withholds_end(const struct client_session *s)
{
    return s->withholds_end;
}

void client_part_over(struct client_session *s)
{
    s->parting = false;
    client_link_drop(s);
    client_calls_finish(s);
}

void client_part_tick(struct client_session *s)
{
    if (s->link != CLIENT_LINK_ATTACHED || s->parting_until_ns <= s->now_ns)
        client_part_over(s);
    else
        client_calls_send(s);
}
