/* resume.c - carries claims through a restart: saves them, and adopts those of the last gateway.
 *
 * Invariant: a promise is in the state file before it is given, and so is a loss before it is told.
 *
 * The last gateway's promises ended at most a ttl after its own end. So a resumed claim counts as
 * promised for a ttl from now, and claim.c keeps its lock that long, whatever the adoption finds.
 *
 * Invariant: a resumed claim never frees the lock of a later claim early.
 *
 * If its record is outdated, a later claim may have reused its session. So the session ends within
 * that ttl and the delay only if the cell says that it holds no lock, or only the recorded grant.
 */
#define _GNU_SOURCE
#include <stdlib.h>
#include <string.h>

#include "tools/common/text.h"
#include "tools/gateway/claim.h"
#include "tools/gateway/state_file.h"

enum { ADOPTION_STEP_MS = 45000 }; /* as a session's grace period; the claim is then lost */

/* ---- saving ---- */

void claim_save(struct http_claim *c)
{
    if (!state_file_is_kept())
        return;
    struct saved_claim saved;
    memset(&saved, 0, sizeof(saved));
    saved.session = c->session_id;
    saved.ttl_ms = (uint32_t)c->ttl_ms;
    saved.delay_ms = (uint32_t)c->delay_ms;
    saved.is_promised = c->promised_ms != 0;
    saved.is_lost = c->is_lost;
    saved.reason = (uint8_t)c->loss.reason;
    memcpy(saved.secret, c->secret, sizeof(saved.secret));
    memcpy(saved.id, c->id, sizeof(saved.id));
    snprintf(saved.sequencer, sizeof(saved.sequencer), "%s",
             c->resumed_sequencer != NULL ? c->resumed_sequencer : coord_lock_sequencer(c->lock));
    state_file_write(&c->slot, &saved);
}

void claim_forget(struct http_claim *c)
{
    state_file_erase(c->slot);
    coord_node_close(c->node);
    free(c->resumed_sequencer);
}

/* ---- verifying ---- */

static struct http_claim *claim_of(struct cell_call *call)
{
    return container_of(call, struct http_claim, verification);
}

static void conclude(struct http_claim *c, bool may_release)
{
    c->is_verifying = false;
    if (may_release)
        c->doubted_until_ms = 0;
    else
        c->release_ms = c->doubted_until_ms;
    wakeup_set(&c->wakeup, 0);
}

static coord_error list_lock(struct cell_call *call, coord_session *session, int64_t deadline_ms)
{
    coord_sequencer grant = {.size = sizeof(grant)};
    coord_error error = coord_sequencer_parse(claim_of(call)->resumed_sequencer, &grant);
    if (error != COORD_OK)
        return error;
    return coord_locks_async(session, grant.path, NULL, 1, deadline_ms, calls_done, call);
}

static bool has_recorded_grant(const struct http_claim *c, const coord_lock_info *lock)
{
    coord_sequencer grant = {.size = sizeof(grant)};
    CHECK(coord_sequencer_parse(c->resumed_sequencer, &grant) == COORD_OK);
    for (size_t i = 0; i < lock->holders_count; i++)
        if (lock->holders[i].session == c->session_id)
            return lock->holders[i].generation == grant.generation &&
                   strcmp(lock->path, grant.path) == 0;
    return false;
}

static void on_lock_listed(struct cell_call *call, const coord_result *r)
{
    struct http_claim *c = claim_of(call);
    conclude(c, r->error == COORD_OK && r->locks->count == 1 &&
                    has_recorded_grant(c, &r->locks->locks[0]));
}

static coord_error list_session(struct cell_call *call, coord_session *session, int64_t deadline_ms)
{
    return coord_sessions_async(session, claim_of(call)->session_id - 1, 1, deadline_ms, calls_done,
                                call);
}

static void submit(struct http_claim *c, struct cell_call call)
{
    c->verification = call;
    c->verification.kind = CALL_RECOVERY;
    calls_submit_within(&c->verification, c->doubted_until_ms - loop_now_ms());
}

static void on_session_listed(struct cell_call *call, const coord_result *r)
{
    struct http_claim *c = claim_of(call);
    int64_t count = leftovers_locks_count(c->session_id, r);
    if (count == 1)
        submit(c, (struct cell_call){.start = list_lock, .done = on_lock_listed});
    else /* a session that is not listed has ended, or belongs to another principal */
        conclude(c, r->error == COORD_OK && count < 1);
}

void claim_verify(struct http_claim *c)
{
    c->is_verifying = true;
    submit(c, (struct cell_call){.start = list_session, .done = on_session_listed});
}

/* ---- closing ---- */

static void on_attached_to_close(void *context, const coord_result *r)
{
    struct http_claim *c = context;
    c->session = r->session;
    claim_close(c);
}

/* Without COORD_RESUME_LOCKS the library releases a revoked lock, and ends a killed session. */
void claim_close_unattached(struct http_claim *c)
{
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    CHECK(c->promised_ms <= loop_now_ms());
    options.deadline_ms = c->ttl_ms;
    if (coord_session_attach_async(gateway.client, &options, c->session_id, c->secret,
                                   on_attached_to_close, c) != COORD_OK)
        claim_close(c);
}

/* ---- adopting ---- */

static void finish(struct http_claim *c, coord_error error)
{
    c->is_resuming = false;
    if (error == COORD_ERR_NOT_HELD)
        claim_lose(c, LOSS_REVOKED, c->promised_ms);
    else if (error != COORD_OK)
        claim_lose(c, LOSS_SESSION_ENDED, c->promised_ms + c->delay_ms);
    wakeup_set(&c->wakeup, 0);
}

static void on_adopted(void *context, const coord_result *r)
{
    struct http_claim *c = context;
    c->lock = r->lock;
    if (r->error == COORD_OK && strcmp(coord_lock_sequencer(c->lock), c->resumed_sequencer) != 0)
        claim_lose(c, LOSS_UNKNOWN, c->promised_ms + c->delay_ms); /* it is a later claim's */
    else if (r->error == COORD_OK)
        c->doubted_until_ms = 0;
    finish(c, r->error);
}

static void on_node(void *context, const coord_result *r)
{
    struct http_claim *c = context;
    coord_error error = r->error;
    c->node = r->node;
    if (error == COORD_OK)
        error = coord_lock_adopt_async(c->node, 0, ADOPTION_STEP_MS, on_adopted, c);
    if (error != COORD_OK)
        finish(c, error);
}

static void on_attached(void *context, const coord_result *r)
{
    struct http_claim *c = context;
    coord_error error = r->error;
    c->session = r->session;
    if (error == COORD_OK)
        error = coord_open_async(c->session, c->path, 0, ADOPTION_STEP_MS, on_node, c);
    if (error != COORD_OK)
        finish(c, error);
}

static void attach(struct http_claim *c)
{
    coord_session_options options = claim_session_options(c);
    options.flags = COORD_RESUME_LOCKS;
    options.deadline_ms = ADOPTION_STEP_MS;
    c->is_resuming = true;
    coord_error error = coord_session_attach_async(gateway.client, &options, c->session_id,
                                                   c->secret, on_attached, c);
    if (error != COORD_OK) {
        c->is_resuming = false;
        c->is_lost = true;
    }
}

static void take(const struct saved_claim *saved, uint32_t slot)
{
    if (!saved->is_promised) {
        leftovers_add(saved, slot);
        return;
    }
    coord_sequencer parsed = {.size = sizeof(parsed)};
    bool is_held = !saved->is_lost && coord_sequencer_parse(saved->sequencer, &parsed) == COORD_OK;
    int64_t end_ms = loop_now_ms() + saved->ttl_ms;
    struct http_claim *c = check_malloc(sizeof(*c));
    *c = (struct http_claim){.ttl_ms = saved->ttl_ms,
                             .delay_ms = saved->delay_ms,
                             .slot = slot,
                             .session_id = saved->session,
                             .expiry_ms = end_ms,
                             .promised_ms = end_ms,
                             .release_ms = end_ms + saved->delay_ms,
                             .doubted_until_ms = end_ms + saved->delay_ms,
                             .loss.reason = saved->reason,
                             .is_lost = !is_held};
    memcpy(c->id, saved->id, sizeof(c->id));
    memcpy(c->secret, saved->secret, sizeof(c->secret));
    if (!claim_add(c)) {
        free(c);
        return;
    }
    c->path = is_held ? check_strdup(parsed.path) : NULL;
    c->resumed_sequencer = check_strdup(saved->sequencer);
    if (is_held)
        attach(c);
    wakeup_set(&c->wakeup, 0);
}

void claims_resume(void)
{
    state_file_read(take);
    if (gateway.claims_count > 0)
        text_message("gateway: resuming %zu claims", gateway.claims_count);
}
