/* link.c - the session in the shell's own cell. It is opened in the background, so the prompt
 * never waits. */
#define _GNU_SOURCE
#include <string.h>

#include "tools/common/text.h"
#include "tools/coordctl/cli/expiry.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/shell/inner.h"

enum {
    RETRY_MS = 1000,
    NAME_DEADLINE_MS = 2000,
    REASON_MS = 100, /* after a deadline, for the library to say why it passed */
};

static void on_state(void *context, coord_session *session, coord_session_state state)
{
    if (state == COORD_SESSION_JEOPARDY && jobs_on_jeopardy(context))
        coord_session_interrupt(session);
    signals_wake();
}

static void on_loss(void *context, coord_session *session, const coord_loss *loss)
{
    (void)loss;
    const struct shell *sh = context;
    if (!sh->interactive)
        coord_session_interrupt(session);
    signals_wake();
}

static void on_opened(void *context, const coord_result *result)
{
    struct shell_link *l = context;
    pthread_mutex_lock(&l->mutex);
    l->news.opening = false;
    l->news.opened = result->session;
    l->news.error = result->error;
    snprintf(l->news.detail, sizeof(l->news.detail), "%s", result->detail);
    pthread_mutex_unlock(&l->mutex);
    signals_wake();
}

static void on_status(void *context, const coord_result *result)
{
    struct shell_link *l = context;
    pthread_mutex_lock(&l->mutex);
    l->news.naming = false;
    if (result->error == COORD_OK && result->status->cell_name != NULL)
        snprintf(l->news.cell_name, sizeof(l->news.cell_name), "%s", result->status->cell_name);
    pthread_mutex_unlock(&l->mutex);
    signals_wake();
}

struct link_news link_news(struct shell *sh)
{
    pthread_mutex_lock(&sh->link.mutex);
    struct link_news news = sh->link.news;
    pthread_mutex_unlock(&sh->link.mutex);
    return news;
}

/* Sets the flag of a call. False if it is running, or a new session has not been taken yet. */
static bool begin_call(struct shell_link *l, bool *running)
{
    pthread_mutex_lock(&l->mutex);
    bool begins = !*running && l->news.opened == NULL;
    *running |= begins;
    pthread_mutex_unlock(&l->mutex);
    l->retry_ms = signals_now_ms() + RETRY_MS;
    return begins;
}

coord_session_options link_session_options(struct shell *sh, int64_t deadline_ms)
{
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    options.ttl_ms = (uint32_t)sh->defaults.ttl_ms;
    options.deadline_ms = deadline_ms;
    options.callback = on_state;
    options.on_loss = on_loss;
    options.context = sh;
    return options;
}

static bool start_opening(struct shell *sh, int64_t deadline_ms)
{
    if (!begin_call(&sh->link, &sh->link.news.opening))
        return false;
    coord_session_options options = link_session_options(sh, deadline_ms);
    coord_error error = coord_session_open_async(sh->cell.client, &options, on_opened, &sh->link);
    if (error != COORD_OK)
        on_opened(&sh->link, &(coord_result){.error = error, .detail = coord_error_detail()});
    return true;
}

static void start_naming(struct shell *sh)
{
    if (!begin_call(&sh->link, &sh->link.news.naming))
        return;
    coord_error error =
        coord_status_get_async(sh->cell.client, NAME_DEADLINE_MS, on_status, &sh->link);
    if (error != COORD_OK)
        on_status(&sh->link, &(coord_result){.error = error});
}

static void take_session(struct shell *sh)
{
    struct shell_link *l = &sh->link;
    pthread_mutex_lock(&l->mutex);
    sh->cell.session = l->news.opened;
    l->news.opened = NULL;
    pthread_mutex_unlock(&l->mutex);
    if (sh->cell.session == NULL)
        return;
    process_guard(sh->cell.session);
    l->retry_ms = 0;
    if (l->has_expired) {
        editor_hide(sh->editor);
        text_message("a new session has started");
    }
    l->has_expired = l->said_failure = l->said_jeopardy = false;
}

static bool check_session(struct shell *sh, struct cell *cell)
{
    bool expired = coord_session_state_now(cell->session) >= COORD_SESSION_EXPIRED;
    size_t held_count = sh->held_count;
    held_report_losses(sh, cell, expired);
    bool is_safe = held_are_safe(sh), doubts = !is_safe && !sh->link.said_jeopardy;
    if (doubts)
        shell_alarm(sh, "the session is in jeopardy", "its locks may be lost");
    if (doubts || sh->held_count < held_count)
        jobs_warn(sh);
    sh->link.said_jeopardy = !is_safe;
    if (!expired)
        return false;
    shell_alarm(sh, "the session expired", "its locks and ephemeral nodes are gone");
    shell_fail(sh, EXIT_LOST);
    if (cell == &sh->cell)
        jobs_suspend(sh);
    process_guard(cell == &sh->cell ? NULL : sh->cell.session);
    atomic_store(&cell->session_lost, true);
    cell_end_session(cell);
    return true;
}

void link_update(struct shell *sh)
{
    for (size_t i = 0; i < sh->others_count; i++)
        if (sh->others[i]->session != NULL)
            (void)check_session(sh, sh->others[i]);
    if (sh->cell.session == NULL)
        take_session(sh);
    else if (check_session(sh, &sh->cell))
        sh->link.has_expired = true;
    if (!sh->interactive || signals_now_ms() < sh->link.retry_ms)
        return;
    struct link_news news = link_news(sh);
    if (news.error != COORD_OK && !sh->link.said_failure) {
        shell_alarm(sh, "no session yet, still trying", news.detail);
        sh->link.said_failure = true;
    }
    if (sh->cell.session == NULL)
        start_opening(sh, sh->defaults.deadline_ms);
    else if (news.cell_name[0] == '\0')
        start_naming(sh);
}

int link_need_session(struct shell *sh, int64_t deadline_ms)
{
    int64_t end_ms = signals_now_ms() + deadline_ms + REASON_MS;
    bool started = false;
    while (sh->cell.session == NULL && !shell_is_cancelled(sh)) {
        struct link_news news = link_news(sh);
        int64_t left_ms = end_ms - signals_now_ms();
        if (left_ms <= 0 || (started && !news.opening && news.error != COORD_OK))
            return cell_refused_with(&sh->cell, "",
                                     news.error != COORD_OK ? news.error : COORD_ERR_UNAVAILABLE,
                                     news.detail);
        started = started || start_opening(sh, deadline_ms);
        shell_wait(sh, -1, left_ms, false);
    }
    return shell_is_cancelled(sh) ? EXIT_REFUSED : EXIT_DONE;
}

bool link_is_safe(const struct shell *sh)
{
    return sh->cell.session != NULL &&
           coord_session_state_now(sh->cell.session) == COORD_SESSION_SAFE;
}

const char *link_state(const struct shell *sh)
{
    if (sh->cell.session == NULL)
        return sh->link.has_expired ? "expired" : "connecting";
    return link_is_safe(sh) && held_are_safe(sh) ? "safe" : "jeopardy";
}

int link_open(struct shell *sh)
{
    coord_client_options options = COORD_CLIENT_OPTIONS_INIT;
    options.flags = COORD_CLIENT_NO_WAIT;
    cell_init(&sh->cell, &sh->defaults);
    options.cell = sh->cell.name;
    sh->cell.in_shell = true;
    coord_error error = coord_client_open(sh->cell.endpoints, &options, &sh->cell.client);
    if (error != COORD_OK)
        return cell_refused(&sh->cell, "", error);
    expiry_warn_of_own();
    return EXIT_DONE;
}

void link_close(struct shell *sh)
{
    if (sh->cell.session == NULL)
        take_session(sh);
    held_release_all(sh);
    process_guard(NULL);
    others_close(sh);
    cell_release(&sh->cell);
}
