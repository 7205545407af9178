/* member_wait.c - see member_wait.h. The request is in the replicated list, so the change does
 * not depend on this process. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/member/member_wait.h"

#include <inttypes.h>
#include <time.h>

#include "libcoord/progress/progress.h"
#include "tools/common/roster.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/signals.h"

enum {
    POLL_MS_MIN = 10,
    POLL_MS_MAX = 320,
    SURVEY_MS = 500,    /* a lost machine delays each progress update by this */
    QUIET_MS = 3000,    /* then the members that delay the change are named */
    IN_FLIGHT_MS = 100, /* a lost machine's last answer may arrive this late */
    NS_PER_MS = 1000000,
};

static enum change_state role_state(const coord_member_info *m, coord_member_role wanted,
                                    coord_member_pending pending)
{
    if (m != NULL && m->role == wanted)
        return CHANGE_DONE;
    return m != NULL && m->pending == pending ? CHANGE_PENDING : CHANGE_WITHDRAWN;
}

/* For one of the members that the request names. */
static enum change_state member_state(const struct change *c, const coord_member_info *m)
{
    const coord_member_info *newcomer = roster_find(c->list, c->newcomer);
    switch (c->request.kind) {
    case COORD_MEMBER_PROMOTE:
        return role_state(m, COORD_ROLE_VOTER, COORD_PENDING_PROMOTE);
    case COORD_MEMBER_DEMOTE:
        return role_state(m, COORD_ROLE_LEARNER, COORD_PENDING_DEMOTE);
    case COORD_MEMBER_REMOVE:
        if (m == NULL)
            return CHANGE_DONE;
        return m->role == COORD_ROLE_LEAVING || m->pending == COORD_PENDING_REMOVE
                   ? CHANGE_PENDING
                   : CHANGE_WITHDRAWN;
    case COORD_MEMBER_REPLACE:
        if (m == NULL)
            return CHANGE_DONE;
        return m->role == COORD_ROLE_LEAVING || (newcomer != NULL && newcomer->replaces == m->id)
                   ? CHANGE_PENDING
                   : CHANGE_WITHDRAWN;
    default:
        return CHANGE_DONE;
    }
}

enum change_state change_state(const struct change *c)
{
    enum change_state state = CHANGE_DONE;
    if (c->request.kind == COORD_LEVEL_RAISE)
        return c->list->level < roster_level_offered(c->list) ? CHANGE_PENDING : CHANGE_DONE;
    if (c->newcomer != 0) {
        const coord_member_info *m = roster_find(c->list, c->newcomer);
        if (m == NULL)
            return CHANGE_WITHDRAWN;
        if (!m->ready && m->role != COORD_ROLE_VOTER)
            state = CHANGE_PENDING;
    }
    for (size_t i = 0; i < c->request.ids_count; i++) {
        enum change_state one = member_state(c, roster_find(c->list, c->request.ids[i]));
        state = one > state ? one : state;
    }
    return state;
}

static bool is_joining(const struct change *c, const coord_member_info *m)
{
    return m->role == COORD_ROLE_LEARNER && !m->ready &&
           (m->id == c->newcomer || m->pending == COORD_PENDING_PROMOTE);
}

/* Only the receiver of a snapshot knows how much has arrived. */
static void show_transfer(struct cell *cell, const struct change *c, struct progress *progress)
{
    coord_status *status = NULL;
    uint64_t done = 0, total = 0;
    for (size_t i = 0; i < c->list->count; i++) {
        if (!is_joining(c, c->list->members[i]))
            continue;
        if (status == NULL && coord_status_get(cell->client, SURVEY_MS, &status) != COORD_OK)
            return;
        const coord_member_info *m = roster_find(status->list, c->list->members[i]->id);
        if (m != NULL && m->transfer_bytes != 0) {
            done += m->transfer_bytes;
            total += status->state_bytes;
        }
    }
    coord_status_free(status);
    if (total != 0)
        progress_update(progress, done < total ? done : total, total);
}

static void name_delays(const struct change *c)
{
    const coord_member_info *newcomer = roster_find(c->list, c->newcomer);
    if (newcomer != NULL && newcomer->role == COORD_ROLE_INVITED) {
        text_message("waiting for %" PRIu32 " to join; Ctrl-C keeps the invitation", newcomer->id);
        return;
    }
    for (size_t i = 0; i < c->list->count; i++) {
        const coord_member_info *m = c->list->members[i];
        if (!m->ready && (newcomer == NULL || newcomer->replaces != m->id))
            text_message("still waiting; member %" PRIu32 " %s", m->id,
                         m->role == COORD_ROLE_INVITED ? "has not joined"
                         : m->alive                    ? "is catching up"
                                                       : "does not answer");
    }
}

static coord_error refresh(struct cell *cell, struct change *c)
{
    coord_member_list *list;
    coord_error error = coord_members_get(cell->client, cell->deadline_ms, &list);
    if (error != COORD_OK)
        return error;
    if (list->epoch == c->list->epoch && list->version < c->list->version) {
        coord_member_list_free(list); /* from a deposed leader */
    } else {
        coord_member_list_free(c->list);
        c->list = list;
    }
    return COORD_OK;
}

static int conclude(struct cell *cell, const struct change *c, coord_error error)
{
    int code = error != COORD_OK ? cell_refused(cell, c->name, error) : EXIT_REFUSED;
    if (change_state(c) == CHANGE_DONE)
        return EXIT_DONE;
    text_message("%s: %s", c->name,
                 change_state(c) == CHANGE_WITHDRAWN
                     ? "the change was cancelled or superseded, or its invitation expired"
                     : "the change is accepted but not done yet; see 'coordctl member ls'");
    return code;
}

void member_wait_for_liveness(struct cell *cell, uint32_t id)
{
    const int64_t start_ms = signals_now_ms();
    for (int64_t waited_ms = 0; waited_ms < cell->deadline_ms;
         waited_ms = signals_now_ms() - start_ms) {
        coord_member_list *list;
        if (coord_members_get(cell->client, cell->deadline_ms - waited_ms, &list) != COORD_OK)
            return;
        const coord_member_info *m = roster_find(list, id);
        bool known = m == NULL || !m->alive || (int64_t)m->silent_ms + IN_FLIGHT_MS < waited_ms;
        coord_member_list_free(list);
        if (known)
            return;
        nanosleep(&(struct timespec){.tv_nsec = (long)POLL_MS_MIN * NS_PER_MS}, NULL);
    }
}

int change_wait(struct cell *cell, struct change *c, int64_t wait_ms)
{
    const int64_t start_ms = signals_now_ms();
    coord_error error = COORD_OK;
    bool named = false;
    long pause_ms = POLL_MS_MIN;
    struct progress progress;
    progress_begin(&progress, "transfer", PROGRESS_BYTES);
    while (error == COORD_OK && change_state(c) == CHANGE_PENDING) {
        int64_t waited_ms = signals_now_ms() - start_ms;
        if (wait_ms >= 0 && waited_ms >= wait_ms)
            break;
        show_transfer(cell, c, &progress);
        if (!named && !progress.shown && waited_ms >= QUIET_MS) {
            name_delays(c);
            named = true;
        }
        nanosleep(&(struct timespec){.tv_nsec = pause_ms * NS_PER_MS}, NULL);
        pause_ms = pause_ms < POLL_MS_MAX ? 2 * pause_ms : POLL_MS_MAX;
        error = refresh(cell, c);
    }
    if (progress.shown && change_state(c) == CHANGE_DONE)
        progress_update(&progress, progress.total, progress.total);
    progress_end(&progress);
    return conclude(cell, c, error);
}
