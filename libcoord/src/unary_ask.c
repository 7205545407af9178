/* unary_ask.c - Execute: the answer of any server that has the cell's state, or of the
 * leader, wherever it is. */
#define _GNU_SOURCE
#include <stdio.h>
#include <time.h>

#include "libcoord/src/inner.h"
#include "libcoord/src/unreached.h"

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

/* The next one to ask: whom the answer names, or the next in the list. */
static void next_address(const struct coord_client *client, const char *named, uint32_t *at,
                         char address[CLIENT_SESSION_ADDRESS_BYTES_MAX + 1])
{
    const char *next = named;
    if (named[0] == '\0') {
        *at = (*at + 1) % client->endpoints.count;
        next = client->endpoints.list[*at];
        static const struct timespec pause = {.tv_nsec = LEADER_PAUSE_MS * NS_PER_MS};
        (void)nanosleep(&pause, NULL);
    }
    (void)snprintf(address, CLIENT_SESSION_ADDRESS_BYTES_MAX + 1, "%s", next);
}

coord_error unary_leader(struct coord_client *client, const Coord__V1__ExecuteRequest *request,
                         int64_t deadline_ms)
{
    int64_t deadline_ns = deadline_of(deadline_ms);
    char why[DETAIL_BYTES] = "", detail[DETAIL_BYTES];
    char address[CLIENT_SESSION_ADDRESS_BYTES_MAX + 1];
    uint32_t at = 0;
    (void)snprintf(address, sizeof address, "%s", client->endpoints.list[0]);
    while (true) {
        int64_t wait_ms = unary_wait_ms(deadline_ns, LEADER_WAIT_MS);
        if (wait_ms <= 0) {
            unreached_explain(client, why, detail);
            return fail(COORD_ERR_TIMEOUT, "%s", detail);
        }
        Coord__V1__Answer *a = ask_one(client, request, address, wait_ms, why);
        enum err e = a != NULL ? client_status_of(a) : ERR_NOT_LEADER;
        if (e == ERR_NOT_LEADER && a != NULL)
            unreached_note_leader(client, a->message);
        if (e == ERR_NOT_LEADER)
            next_address(client, a != NULL ? a->message : "", &at, address);
        else if (e != ERR_OK)
            (void)fail((coord_error)e, "%s", a->message);
        coord__v1__answer__free_unpacked(a, NULL);
        if (e != ERR_NOT_LEADER)
            return (coord_error)e;
    }
}
