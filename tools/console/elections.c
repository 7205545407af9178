/* elections.c - see elections.h. */
#define _GNU_SOURCE
#include "tools/console/elections.h"

#include <stdlib.h>

#include "libcoord/base/units.h"
#include "libcoord/clock/lease_clock.h"
#include "tools/common/arrivals.h"
#include "tools/common/claims.h"
#include "tools/common/problem.h"
#include "tools/common/walk.h"

/* A lock that may be an election. */
struct inquiry {
    cJSON *item;               /* borrowed; the callback has it until it notes `answered` */
    struct arrivals *answered; /* borrowed */
    coord_error error;         /* of the question who leads */
    struct problem why;        /* of the error */
    bool has_candidates;
};

static bool has_candidate(const coord_claim *claims, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (claims[i].candidate)
            return true;
    return false;
}

static void on_leader(void *context, const coord_result *result)
{
    struct inquiry *inquiry = context;
    inquiry->error = result->error;
    if (result->error == COORD_OK)
        json_add_content(inquiry->item, "content", result->content, result->length);
    else
        problem_set(&inquiry->why, "%s", result->detail);
    arrivals_note(inquiry->answered);
}

static void ask_who_leads(struct inquiry *inquiry, coord_session *reader, const char *lock_path,
                          int64_t deadline_ms, struct arrivals *answered)
{
    char *path = walk_address(lock_path);
    inquiry->answered = answered;
    coord_error error = coord_leader_async(reader, path, deadline_ms, on_leader, inquiry);
    if (error != COORD_OK)
        on_leader(inquiry, &(coord_result){.error = error, .detail = coord_error_detail()});
    free(path);
}

/* Adds elections of the listing while the page has room. Sets `examined` to the number of locks
 * that it has looked at. */
static coord_error add_listed(cJSON *out, coord_session *reader, const coord_lock_listing *page,
                              int64_t deadline_ms, size_t *examined)
{
    cJSON *array = cJSON_GetObjectItem(out, "locks");
    const size_t room = ELECTIONS_PAGE_COUNT_MAX - (size_t)cJSON_GetArraySize(array);
    struct inquiry inquiries[ELECTIONS_PAGE_COUNT_MAX] = {0};
    size_t count = 0, asked = 0;
    struct arrivals answered;
    arrivals_begin(&answered);
    for (*examined = 0; *examined < page->count && count < room; ++*examined) {
        const coord_lock_info *lock = &page->locks[*examined];
        bool may_have_leader = has_candidate(lock->holders, lock->holders_count);
        bool has_candidates = has_candidate(lock->waiters, lock->waiters_count);
        if (!may_have_leader && !has_candidates)
            continue;
        struct inquiry *inquiry = &inquiries[count++];
        inquiry->has_candidates = has_candidates;
        inquiry->item = claims_add_json(array, claims_count(reader, lock, deadline_ms));
        if (may_have_leader)
            ask_who_leads(inquiry, reader, lock->path, deadline_ms, &answered);
        asked += may_have_leader;
    }
    arrivals_await(&answered, asked);
    for (const struct inquiry *inquiry = inquiries; inquiry < inquiries + count; inquiry++) {
        if (inquiry->error == COORD_ERR_NOT_HELD || inquiry->error == COORD_ERR_NO_NODE) {
            if (!inquiry->has_candidates) /* otherwise only its leader has gone */
                cJSON_Delete(cJSON_DetachItemViaPointer(array, inquiry->item));
        } else if (inquiry->error != COORD_OK) {
            json_add_text(out, "text", inquiry->why.text);
            return inquiry->error;
        }
    }
    return COORD_OK;
}

coord_error elections_add_json(cJSON *out, coord_session *reader, const char *path,
                               const char *after, int64_t deadline_ms)
{
    const int64_t until_ns = lease_clock_ns() + ms_to_ns(ELECTIONS_SEARCH_MS);
    const cJSON *array = cJSON_AddArrayToObject(out, "locks");
    coord_lock_listing *page = NULL;
    coord_error error;
    do {
        coord_lock_listing *next = NULL;
        size_t examined = 0;
        error = coord_locks(reader, path, after, 0, deadline_ms, &next);
        coord_lock_listing_free(page);
        page = next;
        if (error == COORD_OK)
            error = add_listed(out, reader, page, deadline_ms, &examined);
        after = error == COORD_OK && examined > 0 && (page->more || examined < page->count)
                    ? page->locks[examined - 1].path
                    : NULL;
    } while (after != NULL && cJSON_GetArraySize(array) < ELECTIONS_PAGE_COUNT_MAX &&
             lease_clock_ns() < until_ns);
    json_add_text(out, "next", after != NULL ? after : "");
    coord_lock_listing_free(page);
    return error;
}
