/* unary_ask.c - Execute: the answer of any server that has the cell's state, or of the
 * leader, wherever it is. */
#define _GNU_SOURCE
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "libcoord/src/inner.h"
#include "libcoord/src/io/unreached.h"

enum {
    REPEAT_MS = 500, /* so long all are asked again although they failed at once */
    REPEAT_PAUSE_MS = 50,
    SILENT_MS = 250,       /* a round that took this long did not fail at once */
    LEADER_WAIT_MS = 3000, /* for one server */
    LEADER_PAUSE_MS = 50,
};

/* ---- any server's answer ---- */

/* It has lost its state, or has a wrong one, and waits for another's. */
static const char *has_no_state(const Coord__V1__Answer *a)
{
    return client_status_of(a) == ERR_NOT_LEADER ? "the server is waiting for a snapshot" : NULL;
}

static uint64_t cancels_of(struct coord_session *session)
{
    if (session == NULL)
        return 0;
    pthread_mutex_lock(&session->mutex);
    uint64_t count = session->cancels_count;
    pthread_mutex_unlock(&session->mutex);
    return count;
}

static bool has_expired(struct coord_session *session)
{
    if (session == NULL)
        return false;
    return coord_session_state_now(session) == COORD_SESSION_EXPIRED;
}

/* All may stand still for a while, or the way to them: a round that took its time is made
 * again. One that failed at once is, too, at first: it may have joined an attempt to connect
 * that was about to fail. */
static bool may_repeat(int64_t first_ns, int64_t began_ns)
{
    struct timespec pause = {.tv_nsec = REPEAT_PAUSE_MS * NS_PER_MS};
    if (now_ns() - began_ns >= ms_to_ns(SILENT_MS))
        return true;
    if (now_ns() - first_ns >= ms_to_ns(REPEAT_MS))
        return false;
    (void)nanosleep(&pause, NULL);
    return true;
}

coord_error unary_any(struct coord_client *client, struct coord_session *session,
                      const Coord__V1__ExecuteRequest *request, int64_t deadline_ms,
                      call_take *take, void *context)
{
    const struct unary_search search = {
        .deadline_ns = deadline_of(deadline_ms),
        .patience_ms = client_patience_ms(client),
        .first = (uint32_t)((uint64_t)now_ns() % client->endpoints.count),
        .refuses = has_no_state,
    };
    char why[DETAIL_BYTES];
    const char *address;
    Coord__V1__Answer *a;
    int64_t first_ns = now_ns(), began_ns;
    uint64_t cancels = cancels_of(session);
    do {
        if (has_expired(session))
            return fail(COORD_ERR_EXPIRED, "the session expired");
        began_ns = now_ns();
        a = unary_first(client, request, &search, &address, why);
    } while (a == NULL && cancels_of(session) == cancels &&
             unary_wait_ms(search.deadline_ns, 1) > 0 && may_repeat(first_ns, began_ns));
    if (a == NULL && cancels_of(session) != cancels)
        return fail(COORD_ERR_CANCELLED, "cancelled");
    if (a == NULL && unary_wait_ms(search.deadline_ns, 1) <= 0)
        return fail(COORD_ERR_TIMEOUT, "%s", why);
    if (a == NULL)
        return fail(COORD_ERR_UNAVAILABLE, "%s", why);
    coord_error e = (coord_error)client_status_of(a);
    if (e == COORD_OK)
        take(context, a);
    else
        (void)fail(e, "%s", a->message);
    coord__v1__answer__free_unpacked(a, NULL);
    return e;
}

/* ---- the leader's answer ---- */

/* NULL, and why, if the server gave none. To be freed. */
static Coord__V1__Answer *ask_one(struct coord_client *client,
                                  const Coord__V1__ExecuteRequest *request, const char *address,
                                  int64_t wait_ms, char why[DETAIL_BYTES])
{
    struct unary_reply reply = {.address = address};
    unary_all(client, request, &reply, 1, wait_ms);
    Coord__V1__Answer *a = unary_answer(&reply);
    if (a == NULL)
        (void)snprintf(why, DETAIL_BYTES, "%.80s: %.160s", address, reply.why);
    return a;
}

struct leader_search {
    struct coord_client *client;
    int64_t deadline_ns;
    uint32_t turn; /* in the client's endpoints */
    char address[CLIENT_SESSION_ADDRESS_BYTES_MAX + 1];
    char why[DETAIL_BYTES];
};

static const char *leader_named_by(const Coord__V1__MemberStatus *m)
{
    for (size_t i = 0; i < m->n_members; i++)
        if (m->members[i]->id == m->leader && m->leader != m->id)
            return m->members[i]->address;
    return "";
}

/* The id of the member at s->address if it leads. Otherwise 0, and s->address is the next to ask.
 */
static uint32_t probe(struct leader_search *s, int64_t wait_ms)
{
    Coord__V1__Answer *a = ask_one(s->client, unary_status_request(), s->address, wait_ms, s->why);
    bool is_member = a != NULL && a->body_case == COORD__V1__ANSWER__BODY_MEMBER;
    uint32_t leader = is_member && strcmp(a->member->role, "leader") == 0 ? a->member->id : 0;
    if (leader == 0) {
        const char *next = is_member ? leader_named_by(a->member) : "";
        if (is_member)
            unreached_note_leader(s->client, next);
        if (next[0] == '\0')
            next = s->client->endpoints.list[++s->turn % s->client->endpoints.count];
        (void)snprintf(s->address, sizeof s->address, "%s", next);
    }
    coord__v1__answer__free_unpacked(a, NULL);
    return leader;
}

/* A hand-over is not idempotent, so it is sent to one leader only. If that one
 * gives no verdict and a wanted member leads afterwards, the request is fulfilled. */
coord_error unary_step_down(struct coord_client *client, const Coord__V1__ExecuteRequest *request,
                            int64_t deadline_ms)
{
    static const struct timespec pause = {.tv_nsec = LEADER_PAUSE_MS * NS_PER_MS};
    struct leader_search s = {.client = client, .deadline_ns = deadline_of(deadline_ms)};
    uint32_t asked = 0; /* the member that may have acted on it */
    int64_t wait_ms;
    (void)snprintf(s.address, sizeof s.address, "%s", client->endpoints.list[0]);
    for (uint32_t tries = 0; (wait_ms = unary_wait_ms(s.deadline_ns, LEADER_WAIT_MS)) > 0;
         tries++) {
        if (tries > 1) /* the first member mostly names the leader */
            (void)nanosleep(&pause, NULL);
        uint32_t leader = probe(&s, wait_ms);
        if (leader == 0)
            continue;
        if (asked != 0 && leader != asked) {
            if (request->step_down->to == 0 || request->step_down->to == leader)
                return COORD_OK;
            return fail(COORD_ERR_MAYBE_APPLIED,
                        "member %u did not confirm, and member %u leads now", asked, leader);
        }
        Coord__V1__Answer *a = ask_one(client, request, s.address,
                                       unary_wait_ms(s.deadline_ns, LEADER_WAIT_MS), s.why);
        enum err e = a != NULL ? client_status_of(a) : ERR_NOT_LEADER;
        bool unknown = e == ERR_NOT_LEADER || (asked != 0 && e == ERR_UNAVAILABLE);
        if (!unknown && e != ERR_OK)
            (void)fail((coord_error)e, "%s", a->message);
        coord__v1__answer__free_unpacked(a, NULL);
        if (!unknown)
            return (coord_error)e;
        asked = leader;
    }
    char detail[DETAIL_BYTES];
    unreached_explain(client, s.why, detail);
    return fail(asked != 0 ? COORD_ERR_MAYBE_APPLIED : COORD_ERR_TIMEOUT, "%s", detail);
}
