/* loan.c - lends a keeper's session to threads, and tells them to stop. */
#define _GNU_SOURCE
#include <errno.h>
#include <string.h>
#include <time.h>

#include "libcoord/base/check.h"
#include "libcoord/clock/lease_clock.h"
#include "libcoord/src/io/uncancellable.h"
#include "libcoord/src/keeper/keeper.h"

enum {
    NOTICE_MS = 2000,  /* a waiting thread reports this often that its cell is not found */
    FAREWELL_MS = 400, /* the base of keeper_farewell_ms, which adds 3 round trips */
};

int64_t keeper_farewell_ms(const coord_keeper *k)
{
    return FAREWELL_MS + 3 * (int64_t)k->client->round_trip_ms;
}

/* ---- stopping ---- */

/* The flag is set before the interrupt. A call reads the count of interrupts before the flag, so it
 * sees at least one of the two. */
void keeper_stop_session(coord_session *s)
{
    if (s != NULL)
        atomic_store(&s->calls.stopped, true);
    coord_session_interrupt(s);
}

/* Carries out a requested stop, once. This runs before a thread is told of the stop, so that its
 * interrupt cannot come after that thread's coord_session_resume. The mutex is held. */
static void carry_out_stop(coord_keeper *k)
{
    if (!k->stopped && atomic_load(&k->stop_wanted)) {
        k->stopped = true;
        keeper_stop_session(k->current);
        pthread_cond_broadcast(&k->changed);
    }
}

void keeper_settle_stop(coord_keeper *k)
{
    if (!atomic_load(&k->stop_wanted))
        return;
    pthread_mutex_lock(&k->mutex);
    carry_out_stop(k);
    pthread_mutex_unlock(&k->mutex);
}

static coord_error refusal(coord_keeper *k)
{
    carry_out_stop(k);
    if (k->closed || atomic_load(&k->client->closing))
        return fail(COORD_ERR_CANCELLED, "the keeper or its client is closed");
    return k->stopped ? fail(COORD_ERR_CANCELLED, "the keeper was stopped") : COORD_OK;
}

coord_error keeper_refusal(coord_keeper *k)
{
    pthread_mutex_lock(&k->mutex);
    coord_error e = refusal(k);
    pthread_mutex_unlock(&k->mutex);
    return e;
}

bool keeper_is_stopped(coord_keeper *k)
{
    pthread_mutex_lock(&k->mutex);
    bool is_stopped = atomic_load(&k->stop_wanted) || k->closed || atomic_load(&k->client->closing);
    pthread_mutex_unlock(&k->mutex);
    return is_stopped;
}

static void on_stop(struct task *task)
{
    coord_keeper *k = container_of(task, struct coord_keeper, stop);
    (void)keeper_refusal(k);
    keeper_unref(k);
}

/* This takes no lock, because a signal handler may call it. It takes its reference before the stop
 * shows, because another thread may then close the keeper. */
void coord_keeper_stop(coord_keeper *keeper)
{
    if (keeper == NULL || client_is_inherited(keeper->client))
        return;
    int saved_errno = errno;
    struct coord_client *client = keeper->client;
    atomic_fetch_add(&client->interrupters_count, 1);
    bool posts = !atomic_load(&client->closing) && !atomic_exchange(&keeper->stop_posted, true);
    if (posts)
        keeper_ref(keeper)->stop.run = on_stop;
    atomic_store(&keeper->stop_wanted, true);
    if (posts)
        poller_post_from_signal(&client->engine->poller, &keeper->stop);
    atomic_fetch_sub(&client->interrupters_count, 1);
    errno = saved_errno;
}

/* ---- waiting ---- */

coord_error keeper_check(const coord_keeper *k)
{
    coord_error e = check_process(k->client);
    if (e == COORD_OK && k->client->loop)
        return fail(COORD_ERR_UNSUPPORTED, "a client of coord_client_open_loop cannot block");
    return e;
}

static void await_change(coord_keeper *k, int64_t until_ns)
{
    UNCANCELLABLE;
    int64_t at_ns = kernel_clock_ns(CLOCK_MONOTONIC) + ns_max(until_ns - now_ns(), 0);
    const struct timespec at = {.tv_sec = at_ns / NS_PER_S, .tv_nsec = at_ns % NS_PER_S};
    (void)pthread_cond_timedwait(&k->changed, &k->mutex, &at);
}

void keeper_pause(coord_keeper *k, int64_t until_ns)
{
    pthread_mutex_lock(&k->mutex);
    while (refusal(k) == COORD_OK && now_ns() < until_ns)
        await_change(k, until_ns);
    pthread_mutex_unlock(&k->mutex);
}

/* Until the cell is found, the reason comes from discovery, which may know it long before the
 * keeper's first attempt times out. */
coord_error keeper_no_session(coord_keeper *k)
{
    char why[DETAIL_BYTES] = "the session has expired and is not replaced yet";
    if (!client_has_cell(k->client))
        (void)discover_explain(k->client, why);
    else if (k->error != COORD_OK)
        memcpy(why, k->detail, sizeof why);
    return fail(COORD_ERR_UNAVAILABLE, "%s", why);
}

static coord_error await_session(coord_keeper *k, int64_t deadline_ns)
{
    for (int64_t notice_ns = deadline_of(NOTICE_MS);;) {
        coord_error e = refusal(k);
        if (e != COORD_OK || coord_session_state_now(k->current) < COORD_SESSION_EXPIRED)
            return e;
        if (now_ns() >= deadline_ns)
            return keeper_no_session(k);
        if (now_ns() >= notice_ns) {
            char why[DETAIL_BYTES];
            (void)discover_explain(k->client, why);
            if (!client_has_cell(k->client))
                keeper_report(k, COORD_ERR_UNAVAILABLE, why);
            notice_ns = deadline_of(NOTICE_MS);
        }
        await_change(k, ns_min(deadline_ns, notice_ns));
    }
}

/* ---- loans ---- */

coord_error keeper_borrow(coord_keeper *k, int64_t deadline_ns, coord_session **ret_session)
{
    keeper_enter(k)->reports.are_wanted = true;
    coord_error e = await_session(k, deadline_ns);
    if (e == COORD_OK) {
        atomic_fetch_add(&keeper_ref(k)->loans_count, 1);
        *ret_session = session_ref(k->current);
        detail_clear();
    }
    keeper_leave(k);
    return e;
}

coord_error coord_keeper_borrow(coord_keeper *keeper, int64_t deadline_ms,
                                coord_session **ret_session)
{
    if (keeper == NULL || ret_session == NULL)
        return fail_null(keeper == NULL ? "keeper" : "ret_session");
    coord_error e = keeper_check(keeper);
    if (e == COORD_OK)
        e = check_deadline(deadline_ms);
    return e != COORD_OK ? e : keeper_borrow(keeper, deadline_of(deadline_ms), ret_session);
}

void coord_keeper_return(coord_session *session)
{
    if (!session_is_usable(session) || session->keeper == NULL)
        return;
    coord_keeper *k = session->keeper;
    pthread_mutex_lock(&k->mutex);
    CHECK(atomic_load(&k->loans_count) > 0);
    if (atomic_fetch_sub(&k->loans_count, 1) == 1 && k->ending != NULL)
        keeper_loans_ended(k);
    keeper_leave(k);
    session_unref(session);
}
