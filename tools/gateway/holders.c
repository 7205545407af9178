/* holders.c - who holds a lock and who waits: the answer to a GET, and a part of each refusal.
 *
 * The permits of a semaphore are locks of their own, below its path. They count as its holders. */
#define _GNU_SOURCE
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/permit.h"
#include "tools/common/json_forms.h"
#include "tools/common/paths.h"
#include "tools/gateway/gateway.h"

enum {
    REFUSAL_WAIT_MS = 1000,   /* for the listing; the refusal then names nobody */
    REFUSAL_HOLDERS_MAX = 16, /* a GET lists the others */
};

struct inquiry {
    struct cell_call call;
    struct exchange *x;
    char *refusal; /* owned; the text of a 409, or NULL for a GET */
};

static bool is_part_of(const coord_lock_info *lock, const char *given)
{
    const char *path = paths_inside(given), *name = strrchr(lock->path, '/') + 1;
    size_t length = strcmp(path, "/") == 0 ? 0 : strlen(path);
    return strcmp(lock->path, path) == 0 ||
           (strncmp(lock->path, path, length) == 0 && name == lock->path + length + 1 &&
            permit_of_name(slice_of_string(name)).limit != 0);
}

static void add_party(cJSON *array, const coord_claim *claim, const coord_kept *kept)
{
    cJSON *object = json_append_object(array);
    json_add_text(object, "host", claim->host);
    json_add_u64(object, "pid", claim->pid);
    json_add_u64(object, "session", claim->session);
    json_add_text(object, "mode", mode_word(claim));
    json_add_u64(object, "since_ms", claim->since_ms);
    json_add_u64(object, "token", claim->generation);
    json_add_bool(object, "kept", kept != NULL);
    if (kept == NULL)
        return;
    json_add_text(object, "principal", kept->principal);
    json_add_text(object, "note", kept->note);
    json_add_u64(object, "until_ms", kept->until_ms);
    json_add_text(object, "sequencer", kept->sequencer);
}

static void answer_listing(struct exchange *x, const coord_lock_listing *listing)
{
    cJSON *object = cJSON_CreateObject();
    cJSON *holders = cJSON_AddArrayToObject(object, "holders");
    cJSON *waiters = cJSON_AddArrayToObject(object, "waiters");
    for (size_t i = 0; i < listing->count; i++) {
        const coord_lock_info *lock = &listing->locks[i];
        if (!is_part_of(lock, x->request.path))
            continue;
        for (size_t k = 0; k < lock->holders_count; k++)
            add_party(holders, &lock->holders[k], coord_lock_info_kept(lock, k));
        for (size_t k = 0; k < lock->waiters_count; k++)
            add_party(waiters, &lock->waiters[k], NULL);
    }
    answer_large_json(x, object);
}

static void name_holder(struct problem *text, const char *refusal, const coord_claim *claim,
                        const coord_kept *kept)
{
    if (kept == NULL)
        problem_set(text, "%s; the holder is pid %" PRIu32 " on %s", refusal, claim->pid,
                    claim->host);
    else
        problem_set(text, "%s; it is kept by %s%s%s", refusal, kept->principal,
                    kept->note[0] != '\0' ? ": " : "", kept->note);
}

/* `listing` may be NULL. */
static void answer_held(struct exchange *x, const char *refusal, const coord_lock_listing *listing)
{
    struct problem text;
    cJSON *holders = cJSON_CreateArray();
    size_t count = 0;
    problem_set(&text, "%s", refusal);
    for (size_t i = 0; listing != NULL && i < listing->count; i++) {
        const coord_lock_info *lock = &listing->locks[i];
        if (!is_part_of(lock, x->request.path))
            continue;
        for (size_t k = 0; k < lock->holders_count && count < REFUSAL_HOLDERS_MAX; k++) {
            if (count++ == 0)
                name_holder(&text, refusal, &lock->holders[k], coord_lock_info_kept(lock, k));
            add_party(holders, &lock->holders[k], coord_lock_info_kept(lock, k));
        }
    }
    cJSON *object = refusal_json(COORD_ERR_LOCK_HELD, text.text);
    cJSON_AddItemToObject(object, "holders", holders);
    answer_json(x, MHD_HTTP_CONFLICT, object);
}

static coord_error start(struct cell_call *call, coord_session *session, int64_t deadline_ms)
{
    const struct inquiry *n = container_of(call, struct inquiry, call);
    const struct request *q = &n->x->request;
    bool is_one_lock = n->refusal != NULL && q->limit == 0;
    return coord_locks_async(session, q->path, NULL, is_one_lock ? 1 : 0, deadline_ms, calls_done,
                             call);
}

static void done(struct cell_call *call, const coord_result *r)
{
    struct inquiry *n = container_of(call, struct inquiry, call);
    if (n->refusal != NULL)
        answer_held(n->x, n->refusal, r->error == COORD_OK ? r->locks : NULL);
    else if (r->error != COORD_OK)
        answer_error(n->x, r->error, r->detail);
    else
        answer_listing(n->x, r->locks);
    gateway.calls_count--;
    free(n->refusal);
    free(n);
}

static void inquire(struct exchange *x, const char *refusal, int64_t deadline_ms)
{
    struct inquiry *n = check_malloc(sizeof(*n));
    *n = (struct inquiry){.call = {.start = start, .done = done},
                          .x = x,
                          .refusal = refusal != NULL ? check_strdup(refusal) : NULL};
    gateway.calls_count++;
    calls_submit_within(&n->call, deadline_ms);
}

void holders_serve(struct exchange *x)
{
    inquire(x, NULL, gateway.deadline_ms);
}

void holders_refuse(struct exchange *x, coord_error error, const char *text)
{
    if (error != COORD_ERR_LOCK_HELD)
        answer_error(x, error == COORD_ERR_MAYBE_APPLIED ? COORD_ERR_UNAVAILABLE : error, text);
    else if (x->lacks_place)
        answer_error(
            x, COORD_ERR_THROTTLED,
            "the lock is held, and the gateway has no room for a waiter; see --max-claims");
    else if (gateway.is_stopping || gateway.calls_count >= CALLS_MAX)
        answer_held(x, text, NULL);
    else
        inquire(x, text, ms_min(gateway.deadline_ms, REFUSAL_WAIT_MS));
}
