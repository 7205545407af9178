/* force.c - unlock, resign, session kill, step-down: what only an operator does.
 *
 * None of it goes behind the holder's back: the cell passes on what was taken only
 * when the holder's library has let go or its lease has run out. So all of these
 * first say what they take, and then wait until it is done. */
#define _GNU_SOURCE
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/common/units.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/commands/lock/keep.h"
#include "tools/coordctl/commands/lock/locks.h"

enum { LOOK_AGAIN_MS = 50, NS_PER_MS = 1000000 };

static void pause_a_moment(void)
{
    const struct timespec pause = {.tv_nsec = LOOK_AGAIN_MS * NS_PER_MS};
    nanosleep(&pause, NULL);
}

/* Whether the time of --wait, which began at start_ms, is over. */
static bool is_late(const struct arguments *a, int64_t start_ms)
{
    return a->wait_ms >= 0 && signals_now_ms() - start_ms >= a->wait_ms;
}

/* ---- unlock, resign ---- */

/* The lock of this very node is the first of its page, if it is held or waited for.
 * *ret is NULL if it is not. */
static coord_error look_at_lock(struct cell *cell, const char *path, coord_lock_listing **ret)
{
    coord_lock_listing *page;
    *ret = NULL;
    coord_error error = coord_locks(cell->session, path, NULL, 1, cell->deadline_ms, &page);
    if (error != COORD_OK)
        return error;
    if (page->count > 0 && strcmp(page->locks[0].path, units_path_inside(path)) == 0) {
        *ret = page;
        return COORD_OK;
    }
    coord_lock_listing_free(page);
    /* A listing also leaves out a lock that the caller may not read. */
    coord_stat stat;
    error = coord_stat_get(cell->session, path, cell->deadline_ms, &stat);
    return error == COORD_ERR_NO_NODE ? COORD_OK : error;
}

/* One that holds it still, though it was taken from it; NULL: none does. Not by who was seen
 * before: it may have passed on in between. */
static const coord_claim *one_that_stays(const coord_lock_listing *now)
{
    const coord_lock_info *lock = now != NULL ? &now->locks[0] : NULL;
    for (size_t i = 0; lock != NULL && i < lock->holders_count; i++)
        if (lock->holders[i].revoking)
            return &lock->holders[i];
    return NULL;
}

static void say_holders(const char *path, const char *how, const coord_lock_listing *page)
{
    const coord_lock_info *lock = page != NULL ? &page->locks[0] : NULL;
    for (size_t i = 0; lock != NULL && i < lock->holders_count; i++)
        locks_print_holder(path, how, &lock->holders[i]);
    (void)output_flush();
}

static coord_lock_info nobody;

static void say_what_became(const struct arguments *a, const char *path,
                            const coord_lock_listing *before, const coord_lock_listing *now,
                            bool passed)
{
    const coord_lock_info *is = now != NULL ? &now->locks[0] : &nobody;
    if (a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_text(object, "path", path);
        locks_claims_json(object, "taken_from", before->locks[0].holders,
                          before->locks[0].holders_count);
        json_add_bool(object, "passed_on", passed);
        json_add_u64(object, "delay_left_ms", is->delay_left_ms);
        locks_claims_json(object, "holders", is->holders, is->holders_count);
        json_finish(object, false, stdout);
    } else if (passed && is->holders_count > 0) {
        say_holders(path, "now held by ", now);
    } else if (passed && is->delay_left_ms > 0) {
        text_line("%s  now released; the lock delay ends in %" PRIu64 "ms", path,
                  is->delay_left_ms);
    } else if (passed) {
        text_line("%s  now free", path);
    }
}

/* After it was taken: until nobody from whom it was has it. */
static int await_passing(struct cell *cell, const struct arguments *a, const char *path,
                         const coord_lock_listing *before)
{
    int64_t start_ms = signals_now_ms();
    coord_lock_listing *now = NULL;
    coord_error error;
    const coord_claim *stays;
    for (;;) {
        coord_lock_listing_free(now);
        error = look_at_lock(cell, path, &now);
        stays = error == COORD_OK ? one_that_stays(now) : NULL;
        if (stays == NULL || is_late(a, start_ms))
            break;
        pause_a_moment();
    }
    int code = error == COORD_OK ? EXIT_DONE : cell_refused(cell, path, error);
    if (error == COORD_OK)
        say_what_became(a, path, before, now, stays == NULL);
    if (stays != NULL) {
        text_message("%s: revoked, but session %" PRIu64
                     " has not released it yet; its lease will not be renewed",
                     path, stays->session);
        code = EXIT_REFUSED;
    }
    coord_lock_listing_free(now);
    return code;
}

static int refuse_free(struct cell *cell, const char *path)
{
    coord_stat stat;
    coord_error error = coord_stat_get(cell->session, path, cell->deadline_ms, &stat);
    if (error != COORD_OK)
        return cell_refused(cell, path, error);
    return cell_refused_with(cell, path, COORD_ERR_NOT_HELD, "nobody holds the lock");
}

static int refuse_other(struct cell *cell, const char *path)
{
    return cell_refused_with(cell, path, COORD_ERR_STALE_SEQUENCER,
                             "the election has a different leader");
}

/* From the grant that the sequencer names, or if it is NULL from whoever holds it. A leader that
 * is older than we are cannot tell them apart: then it is as it was with a shell of its age, and
 * who is granted the lock in between may lose it. */
static coord_error force(struct cell *cell, const struct arguments *a, const char *path,
                         const char *sequencer)
{
    if (sequencer != NULL) {
        coord_error error = coord_unlock_force_only(cell->session, sequencer, a->deadline_ms);
        if (error != COORD_ERR_UNSUPPORTED)
            return error;
        error = coord_check_sequencer(cell->session, sequencer, a->deadline_ms);
        if (error != COORD_OK)
            return error;
    }
    return coord_unlock_force(cell->session, path, a->deadline_ms);
}

/* If nobody is seen to hold it, that is the answer, also if somebody is granted it in the next
 * moment. */
static int take(struct cell *cell, const struct arguments *a, const char *path,
                const char *sequencer)
{
    coord_lock_listing *before;
    coord_error error = look_at_lock(cell, path, &before);
    if (error == COORD_OK && (before == NULL || before->locks[0].holders_count == 0)) {
        coord_lock_listing_free(before);
        return refuse_free(cell, path);
    }
    if (error == COORD_OK)
        error = force(cell, a, path, sequencer);
    int code = EXIT_DONE;
    if (error == COORD_ERR_STALE_SEQUENCER) {
        code = refuse_other(cell, path);
    } else if (error != COORD_OK) {
        code = cell_refused(cell, path, error);
    } else {
        if (a->format != OUTPUT_JSON)
            say_holders(path, "was held by", before);
        code = await_passing(cell, a, path, before);
    }
    coord_lock_listing_free(before);
    return code;
}

int force_unlock(struct cell *cell, const struct arguments *a)
{
    if (!a->force)
        return keep_release(cell, a);
    int code = cell_need_session_or_none(cell);
    return code == EXIT_DONE ? take(cell, a, a->operands[0], NULL) : code;
}

int force_resign(struct cell *cell, const struct arguments *a)
{
    const char *path = a->operands_count > 0 ? a->operands[0] : getenv("COORD_LOCK_PATH");
    const char *sequencer = a->if_sequencer;
    if (path == NULL || path[0] == '\0') {
        text_message("resign: PATH is missing, and COORD_LOCK_PATH is not set");
        return EXIT_USAGE;
    }
    if (a->operands_count == 0 && sequencer == NULL)
        sequencer = getenv("COORD_LOCK_SEQUENCER");
    int code = cell_need_session_or_none(cell);
    if (code != EXIT_DONE)
        return code;
    void *value;
    size_t length;
    char *leading;
    coord_error error =
        coord_leader(cell->session, path, a->deadline_ms, &value, &length, &leading);
    if (error != COORD_OK)
        return cell_refused(cell, path, error);
    bool is_meant = sequencer == NULL || strcmp(sequencer, leading) == 0;
    coord_free(value);
    coord_free(leading);
    return is_meant ? take(cell, a, path, sequencer) : refuse_other(cell, path);
}

/* ---- session kill ---- */

/* *ret is NULL if there is none. */
static coord_error look_at_session(struct cell *cell, uint64_t id, coord_session_listing **ret)
{
    coord_session_listing *page;
    *ret = NULL;
    coord_error error = coord_sessions(cell->session, id - 1, 1, cell->deadline_ms, &page);
    if (error != COORD_OK)
        return error;
    if (page->count > 0 && page->sessions[0].session == id)
        *ret = page;
    else
        coord_session_listing_free(page);
    return COORD_OK;
}

static void say_ended(const struct arguments *a, uint64_t id, const coord_session_info *was,
                      bool ended)
{
    if (a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_u64(object, "session", id);
        json_add_text(object, "host", was->host);
        json_add_u64(object, "pid", was->pid);
        json_add_bool(object, "ended", ended);
        json_finish(object, false, stdout);
    } else if (ended) {
        text_line("session %" PRIu64 " (%s, pid %" PRIu32 ") has ended", id, was->host, was->pid);
    }
}

/* Not by a listing, which hides the session if the caller loses its right meanwhile. */
static coord_error await_end(struct cell *cell, const struct arguments *a, uint64_t id,
                             int64_t start_ms, bool *ret_ended)
{
    coord_error error;
    while ((error = coord_session_exists(cell->session, id, cell->deadline_ms)) == COORD_OK &&
           !is_late(a, start_ms))
        pause_a_moment();
    *ret_ended = error == COORD_ERR_NO_NODE;
    return *ret_ended ? COORD_OK : error;
}

static int kill_session(struct cell *cell, const struct arguments *a, uint64_t id,
                        const char *subject)
{
    int64_t start_ms = signals_now_ms();
    coord_session_listing *was, *is = NULL;
    coord_error error = look_at_session(cell, id, &was);
    if (error == COORD_OK && was == NULL) {
        /* The listing hides the sessions of others. An id that no session has tests the right. */
        if (coord_session_kill(cell->session, UINT64_MAX, a->deadline_ms) == COORD_ERR_PERMISSION)
            return cell_refused(cell, subject, COORD_ERR_PERMISSION);
        text_message("%s: no such session", subject);
        return EXIT_REFUSED;
    }
    if (error == COORD_OK)
        error = coord_session_kill(cell->session, id, a->deadline_ms);
    bool ended = false;
    if (error == COORD_OK)
        error = await_end(cell, a, id, start_ms, &ended);
    if (error == COORD_OK && !ended)
        error = look_at_session(cell, id, &is);
    int code = error == COORD_OK ? EXIT_DONE : cell_refused(cell, subject, error);
    if (error == COORD_OK)
        say_ended(a, id, &was->sessions[0], ended);
    if (error == COORD_OK && !ended) {
        text_message(
            "%s: killed, but it has not ended yet; it ends in %" PRIu64 "ms at the latest", subject,
            is != NULL ? is->sessions[0].lease_left_ms : (uint64_t)was->sessions[0].ttl_ms);
        code = EXIT_REFUSED;
    }
    coord_session_listing_free(is);
    coord_session_listing_free(was);
    return code;
}

int force_session_kill(struct cell *cell, const struct arguments *a)
{
    uint64_t id;
    if (!units_parse_u64(a->operands[0], &id) || id == 0) {
        text_message("session kill: ID '%.64s' is not a positive integer", a->operands[0]);
        return EXIT_USAGE;
    }
    int code = cell_need_session_or_none(cell);
    if (code != EXIT_DONE)
        return code;
    if (id == coord_session_id(cell->session)) {
        text_message("session kill: cannot kill this command's own session");
        return EXIT_REFUSED;
    }
    char *subject = memory_join("session ", a->operands[0], "");
    code = kill_session(cell, a, id, subject);
    free(subject);
    return code;
}

/* ---- step-down ---- */

enum { STEP_DOWN_TRIES_MAX = 3, STEP_DOWN_AGAIN_MS = 1000 };

/* 0: nobody leads. */
static coord_error leader_now(struct cell *cell, uint32_t *ret)
{
    coord_status *status;
    coord_error error = coord_status_get(cell->client, cell->deadline_ms, &status);
    if (error != COORD_OK)
        return error;
    *ret = status->leader;
    coord_status_free(status);
    return COORD_OK;
}

/* Waits until `before` no longer leads, or until it has led again for STEP_DOWN_AGAIN_MS. */
static coord_error await_successor(struct cell *cell, uint32_t before, int64_t end_ms,
                                   uint32_t *ret_now)
{
    for (int64_t since_ms = signals_now_ms();; pause_a_moment()) {
        coord_error error = leader_now(cell, ret_now);
        int64_t now_ms = signals_now_ms();
        if (*ret_now == 0)
            since_ms = now_ms;
        if (error != COORD_OK || (*ret_now != 0 && *ret_now != before) || now_ms >= end_ms ||
            now_ms - since_ms >= STEP_DOWN_AGAIN_MS)
            return error;
    }
}

static coord_error hand_over(struct cell *cell, const struct arguments *a, uint32_t *ret_before,
                             uint32_t *ret_now)
{
    int64_t end_ms = signals_now_ms() + a->deadline_ms;
    coord_error error = leader_now(cell, ret_before);
    while (error == COORD_OK && *ret_before == 0 && signals_now_ms() < end_ms) {
        pause_a_moment();
        error = leader_now(cell, ret_before);
    }
    *ret_now = *ret_before;
    if (error != COORD_OK || (a->to != 0 && a->to == *ret_before))
        return error;
    /* If the successor is slow to stand, the old leader can be elected again. */
    int tries = a->to == 0 ? STEP_DOWN_TRIES_MAX : 1;
    int64_t left_ms = a->deadline_ms;
    do {
        if (tries-- > 0)
            error = coord_step_down(cell->client, (uint32_t)a->to, left_ms);
        if (error == COORD_OK)
            error = await_successor(cell, *ret_before, end_ms, ret_now);
        left_ms = end_ms - signals_now_ms();
    } while (error == COORD_OK && *ret_now == *ret_before && left_ms > 0);
    return error;
}

int force_step_down(struct cell *cell, const struct arguments *a)
{
    uint32_t before = 0, now = 0;
    if (a->to > UINT32_MAX) {
        text_message("step-down: --to: there is no such member");
        return EXIT_USAGE;
    }
    int code = cell_need_client(cell);
    if (code != EXIT_DONE)
        return code;
    coord_error error = hand_over(cell, a, &before, &now);
    if (error != COORD_OK)
        return cell_refused(cell, "step-down", error);
    bool wanted = now != 0 && (a->to != 0 ? now == a->to : now != before);
    if (a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_u64(object, "before", before);
        json_add_u64(object, "leader", now);
        json_finish(object, false, stdout);
    } else if (now != 0) {
        printf("leader  %" PRIu32 ", before %" PRIu32 "\n", now, before);
    }
    if (!wanted)
        fputs(
            now == 0
                ? "coordctl: step-down: the leader stepped down, but no new leader is elected yet\n"
                : "coordctl: step-down: the leadership did not move as requested\n",
            stderr);
    return wanted ? EXIT_DONE : EXIT_REFUSED;
}
