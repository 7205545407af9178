/* held.c - the locks and leaderships that the shell holds between commands. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <string.h>

#include "libcoord/src/api/cause.h"
#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/common/text.h"
#include "tools/coordctl/commands/lock/hold.h"
#include "tools/coordctl/commands/lock/options.h"
#include "tools/coordctl/shell/inner.h"

struct held {
    struct held *next;
    struct cell *cell; /* borrowed */
    char *path;        /* owned, like the handles */
    char *inside;      /* the path without a cell's name */
    coord_lock *lock;
    coord_election *election; /* instead of the lock */
};

/* coord_lock_lost only reads the lock, but its parameter is not const. */
static coord_lock *lock_of(const struct held *h)
{
    return h->lock != NULL ? h->lock : (coord_lock *)(uintptr_t)coord_election_lock(h->election);
}

static struct held **find(struct shell *sh, const char *path)
{
    struct held **at = &sh->held;
    const struct cell *cell = others_known(sh, path);
    while (*at != NULL && ((*at)->cell != cell || strcmp((*at)->inside, paths_inside(path)) != 0))
        at = &(*at)->next;
    return at;
}

bool held_has(struct shell *sh, const char *path)
{
    return *find(sh, path) != NULL;
}

static coord_error acquire(const struct arguments *a, int64_t wait_ms, struct held *h)
{
    coord_lock_options options = hold_options(a);
    if (option_text(a, &option_value) != NULL)
        return coord_campaign_with(h->cell->session, a->operands[0], option_text(a, &option_value),
                                   strlen(option_text(a, &option_value)), &options, wait_ms,
                                   &h->election);
    return coord_lock_acquire_all(h->cell->session, (const char *const *)a->operands, 1, &options,
                                  wait_ms, &h->lock);
}

int held_acquire(struct shell *sh, struct cell *cell, const struct arguments *a)
{
    const char *path = a->operands[0];
    struct held h = {.next = sh->held, .cell = cell};
    int code = hold_check_cell(cell, a);
    if (code != EXIT_DONE)
        return code;
    int64_t wait_ms = option_is_set(a, &option_try) ? 0 : option_ms(a, &option_wait);
    coord_error error = acquire(a, sh->interactive ? 0 : wait_ms, &h);
    if (error == COORD_ERR_LOCK_HELD && wait_ms != 0) {
        hold_say_who_holds(cell, path);
        error = acquire(a, wait_ms, &h);
    }
    if (error != COORD_OK)
        return hold_not_acquired(cell, path, error, coord_error_detail(), detail_cause());
    h.inside = memory_join(paths_inside(path), "", "");
    h.path = memory_join(cell == &sh->cell ? h.inside : path, "", "");
    sh->held = memory_resize(NULL, 1, sizeof(h));
    *sh->held = h;
    sh->held_count++;
    hold_print(a, path, lock_of(&h));
    return EXIT_DONE;
}

/* After the deadline, the release continues in the background. */
static coord_error let_go(const struct held *h, int64_t deadline_ms)
{
    return h->lock != NULL ? coord_unlock(h->lock, deadline_ms)
                           : coord_resign(h->election, deadline_ms);
}

static void forget(struct shell *sh, struct held **at)
{
    struct held *h = *at;
    *at = h->next;
    sh->held_count--;
    free(h->inside);
    free(h->path);
    free(h);
}

int held_release(struct shell *sh, const char *path)
{
    if (path == NULL && sh->held_count != 1)
        return text_fail(EXIT_USAGE, "unlock: PATH is missing; this shell holds %zu locks",
                         sh->held_count);
    struct held **at = path != NULL ? find(sh, path) : &sh->held;
    if (*at == NULL)
        return text_fail(EXIT_REFUSED,
                         "%s: this shell does not hold the lock; give the sequencer of a kept "
                         "lock ('locks --json' shows it), or use --force",
                         path);
    coord_error error = let_go(*at, sh->cell.deadline_ms);
    int code = error == COORD_OK ? EXIT_DONE : cell_refused((*at)->cell, (*at)->path, error);
    forget(sh, at);
    return error == COORD_ERR_NOT_HELD ? EXIT_LOST : code;
}

static bool is_safe(const struct held *h)
{
    return coord_session_state_now(h->cell->session) == COORD_SESSION_SAFE;
}

bool held_are_safe(const struct shell *sh)
{
    const struct cell *checked = NULL;
    for (const struct held *h = sh->held; h != NULL; h = h->next) {
        if (h->cell != checked && !is_safe(h))
            return false;
        checked = h->cell;
    }
    return true;
}

void held_report_losses(struct shell *sh, const struct cell *cell, bool expired)
{
    for (struct held **at = &sh->held, *h; (h = *at) != NULL;) {
        if (h->cell != cell || (!expired && !coord_lock_lost(lock_of(h)))) {
            at = &h->next;
            continue;
        }
        shell_alarm(sh, h->path,
                    is_safe(h) ? "lock lost: it was taken by force"
                               : "lock lost: the session expired");
        shell_fail(sh, EXIT_LOST);
        (void)let_go(h, 0);
        forget(sh, at);
    }
}

void held_release_all(struct shell *sh)
{
    while (sh->held != NULL) {
        if (sh->interactive)
            text_message("%s: releasing the lock", sh->held->path);
        (void)let_go(sh->held, 0);
        forget(sh, &sh->held);
    }
}
