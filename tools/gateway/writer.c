/* writer.c - the session for writes. The cell answers a read only after the earlier writes of its
 * session, so in one session each caller's read would wait for all other callers' writes.
 *
 * A read still sees every write that was answered before it began, because reads are linearizable
 * across sessions. A write opens the session, and a pause of the writes closes it. It is an extra
 * one (extras.h), and without it writes use the main session. */
#include <string.h>

#include "tools/gateway/extras.h"
#include "tools/gateway/state_file.h"

enum {
    TTL_MS = 12000,
    IDLE_MS = 5000,   /* without a write; then other processes get its part of the quota */
    REOPEN_MS = 1000, /* after a failure to open the session */
    /* Writes wait at most this part of the deadline for the session to open or close. */
    PATIENCE_DIVISOR = 4,
};

static enum { ABSENT, OPENING, OPEN, CLOSING } state;
static struct extra extra;     /* registered unless the state is ABSENT */
static coord_session *session; /* owned while the state is OPEN */
static uint32_t slot;          /* in the state file */
static int64_t reopen_ms;
static struct wakeup patience; /* it is set while writes wait for a change of the state */
static struct wakeup idle;     /* it is set while the open session has nothing to do */

static bool is_recalled(void)
{
    return extra.closing_number != 0;
}

/* The turn that fires this wakeup also starts the writes that have waited. */
static void on_patience(void *context)
{
    (void)context;
}

static void hold_writes(void)
{
    patience.fire = on_patience;
    wakeup_set(&patience, loop_now_ms() + gateway.deadline_ms / PATIENCE_DIVISOR);
}

static void on_idle(void *context)
{
    (void)context;
    CHECK(state == OPEN);
    extra_close(&extra);
}

static void on_closed(void *context, const coord_result *r)
{
    (void)context, (void)r;
    state = ABSENT;
    state_file_erase(slot);
    slot = 0;
    wakeup_cancel(&patience);
    extra_remove(&extra);
}

/* writer_settle closes the session when its writes have ended. */
static void recall(struct extra *e)
{
    (void)e;
    hold_writes();
}

/* After a crash, the next gateway closes the session as a leftover. */
static void save(void)
{
    struct saved_claim saved;
    memset(&saved, 0, sizeof(saved));
    saved.session = coord_session_id(session);
    saved.ttl_ms = TTL_MS;
    coord_session_secret(session, saved.secret);
    state_file_write(&slot, &saved);
}

static void on_opened(void *context, const coord_result *r)
{
    if (r->error != COORD_OK) {
        reopen_ms = loop_now_ms() + REOPEN_MS;
        on_closed(context, r);
        if (r->error == COORD_ERR_QUOTA)
            extras_give_back();
        return;
    }
    state = OPEN;
    session = r->session;
    save();
}

static void open_session(void)
{
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    options.ttl_ms = TTL_MS;
    state = OPENING;
    extra_add(&extra, recall, true);
    hold_writes();
    coord_error error = coord_session_open_async(gateway.client, &options, on_opened, NULL);
    if (error != COORD_OK)
        on_opened(NULL, &(coord_result){.error = error});
}

coord_session *writer_session(coord_session *main_session)
{
    if (state == ABSENT && loop_now_ms() >= reopen_ms && extras_have_room())
        open_session();
    wakeup_cancel(&idle);
    if (state == OPEN && !is_recalled())
        return coord_session_safe_ms(session) > 0 ? session : NULL;
    /* A recalled session closes only when no write is in flight. */
    return state == OPEN || patience.number != 0 ? NULL : main_session;
}

void writer_settle(bool has_writes_in_flight)
{
    if (state != OPEN)
        return;
    if (coord_session_state_now(session) == COORD_SESSION_EXPIRED)
        extra_close(&extra);
    if (has_writes_in_flight)
        return;
    if (!is_recalled()) {
        idle.fire = on_idle;
        if (idle.number == 0)
            wakeup_set(&idle, loop_now_ms() + IDLE_MS);
        return;
    }
    wakeup_cancel(&idle);
    state = CLOSING;
    if (coord_session_close_async(session, gateway.deadline_ms, on_closed, NULL) != COORD_OK)
        on_closed(NULL, NULL);
}
