/* leftovers.c - ends the last gateway's sessions whose records have no promise, such as those of
 * its waiters.
 *
 * Invariant: a leftover session is closed only if the cell says that it holds no lock.
 *
 * Its record may be outdated, so a client may believe in a lock that it holds. Such a session is
 * left to expire. A lock that a session gets after the cell's answer was promised to nobody,
 * because the last gateway has ended. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <string.h>

#include "tools/gateway/state_file.h"

struct leftover {
    struct cell_call call;
    uint64_t session;
    uint8_t secret[COORD_SECRET_BYTES];
    uint32_t ttl_ms, slot;
};

static size_t leftovers_count;

static void forget(void *context, const coord_result *r)
{
    (void)r;
    struct leftover *l = context;
    state_file_erase(l->slot);
    leftovers_count--;
    free(l);
}

static void on_attached(void *context, const coord_result *r)
{
    struct leftover *l = context;
    if (r->error != COORD_OK ||
        coord_session_close_async(r->session, l->ttl_ms, forget, l) != COORD_OK)
        forget(l, r);
}

int64_t leftovers_locks_count(uint64_t session, const coord_result *r)
{
    bool is_listed = r->error == COORD_OK && r->sessions->count == 1 &&
                     r->sessions->sessions[0].session == session;
    return is_listed ? (int64_t)r->sessions->sessions[0].locks_count : -1;
}

static void on_listed(struct cell_call *call, const coord_result *r)
{
    struct leftover *l = container_of(call, struct leftover, call);
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    options.deadline_ms = l->ttl_ms;
    if (leftovers_locks_count(l->session, r) != 0 ||
        coord_session_attach_async(gateway.client, &options, l->session, l->secret, on_attached,
                                   l) != COORD_OK)
        forget(l, r);
}

static coord_error list_session(struct cell_call *call, coord_session *session, int64_t deadline_ms)
{
    const struct leftover *l = container_of(call, struct leftover, call);
    return coord_sessions_async(session, l->session - 1, 1, deadline_ms, calls_done, call);
}

void leftovers_add(const struct saved_claim *saved, uint32_t slot)
{
    struct leftover *l = check_malloc(sizeof(*l));
    *l =
        (struct leftover){.call = {.start = list_session, .done = on_listed, .kind = CALL_RECOVERY},
                          .session = saved->session,
                          .ttl_ms = saved->ttl_ms,
                          .slot = slot};
    memcpy(l->secret, saved->secret, sizeof(l->secret));
    leftovers_count++;
    calls_submit_within(&l->call, l->ttl_ms);
}

bool leftovers_are_pending(void)
{
    return leftovers_count > 0;
}
