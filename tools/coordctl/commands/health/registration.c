/* registration.c - see registration.h. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/health/registration.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/expiry.h"
#include "tools/coordctl/cli/notice.h"
#include "tools/coordctl/cli/signals.h"

enum {
    LOOK_MS = 250,      /* between two looks whether reported trouble is over */
    WITHDRAW_MS = 2000, /* covers a change of the cell's leader; then the lease ends the node */
};

struct trouble {
    coord_error error; /* COORD_OK: none */
    char detail[256];
};

struct registration {
    const struct cell *cell;  /* borrowed */
    const char *path, *value; /* borrowed */
    bool witnessed;
    coord_client *client; /* owned; lives as long as the keeper */
    coord_keeper *keeper; /* owned; NULL once it is withdrawn */
    coord_task *task;     /* owned; NULL while the node is not wanted */
    bool was_wanted;
    coord_error printed;      /* the trouble that is not over yet, or COORD_OK */
    bool has_printed_refusal; /* during that trouble */

    pthread_mutex_t mutex;
    struct trouble news; /* from the library's thread; under the mutex */
};

static void on_retry(void *context, coord_error error, const char *detail)
{
    struct registration *r = context;
    pthread_mutex_lock(&r->mutex);
    r->news.error = error;
    snprintf(r->news.detail, sizeof(r->news.detail), "%s", detail);
    pthread_mutex_unlock(&r->mutex);
    signals_wake();
}

static void on_state(void *context, coord_session *session, coord_session_state state)
{
    (void)session;
    if (state == COORD_SESSION_JEOPARDY)
        on_retry(context, COORD_ERR_JEOPARDY, "the cell has not renewed the lease in time");
    if (state == COORD_SESSION_EXPIRED)
        on_retry(context, COORD_ERR_EXPIRED, "the session has expired");
}

static void start_nothing(void *context, coord_session *session)
{
    (void)context, (void)session;
}

static coord_error connect_keeper(struct registration *r)
{
    coord_client_options client = COORD_CLIENT_OPTIONS_INIT;
    client.cell = r->cell->name;
    client.flags = COORD_CLIENT_NO_WAIT;
    coord_session_options session = COORD_SESSION_OPTIONS_INIT;
    session.ttl_ms = (uint32_t)r->cell->ttl_ms;
    session.deadline_ms = r->cell->deadline_ms;
    /* A cell that returns still has the session. If every instance had given its own up, all their
     * nodes would then go at the same moment, and the list of the service would be empty. */
    session.grace_ms = UINT32_MAX;
    session.callback = on_state;
    session.context = r;
    session.flags = r->witnessed ? COORD_WITNESS | COORD_IGNORE_SUBPROCESSES : 0;
    coord_error error =
        r->client != NULL ? COORD_OK : coord_client_open(r->cell->endpoints, &client, &r->client);
    if (error == COORD_OK)
        error = coord_keeper_open(r->client, &session, start_nothing, NULL, &r->keeper);
    coord_keeper_on_retry(r->keeper, on_retry, r);
    return error;
}

static void ignore_leader(void *context, const coord_leadership *leadership)
{
    (void)context, (void)leadership;
}

/* The first pass of the check may come long after the start, which is too late for a usage error.
 * Any task checks its path, and this one writes nothing. */
static coord_error check_path(const struct registration *r)
{
    coord_task *task = NULL;
    coord_error error =
        coord_keeper_observe(r->keeper, paths_inside(r->path), ignore_leader, NULL, &task);
    coord_task_close(task);
    return error;
}

int registration_open(const struct cell *cell, const char *path, const char *value,
                      struct registration **ret)
{
    struct registration *r = memory_resize(NULL, 1, sizeof(*r));
    *r = (struct registration){.cell = cell, .path = path, .value = value, .witnessed = true};
    pthread_mutex_init(&r->mutex, NULL);
    coord_error error = connect_keeper(r);
    if (error == COORD_OK)
        error = check_path(r);
    if (error != COORD_OK) {
        int code = cell_refused(cell, r->keeper != NULL ? path : "", error);
        registration_close(r);
        return code;
    }
    expiry_warn_of_own();
    *ret = r;
    return EXIT_DONE;
}

static void close_keeper(struct registration *r, int64_t deadline_ms)
{
    (void)coord_keeper_close(r->keeper, deadline_ms);
    coord_task_close(r->task);
    coord_client_close(r->client);
    r->client = NULL;
    r->keeper = NULL;
    r->task = NULL;
}

static struct trouble take_news(struct registration *r)
{
    pthread_mutex_lock(&r->mutex);
    struct trouble news = r->news;
    r->news.error = COORD_OK;
    pthread_mutex_unlock(&r->mutex);
    return news;
}

static void print_trouble(struct registration *r, const struct trouble *t)
{
    if (t->error == COORD_OK || t->error == r->printed)
        return;
    r->printed = t->error;
    if (t->error == COORD_ERR_NODE_EXISTS)
        notice("%s: %s; waiting until it has gone", r->path, t->detail);
    else
        notice("%s: %s (%s); retrying", r->path, coord_error_text(t->error), t->detail);
}

/* The session never gives up, so no call fails if the servers refuse it, as another cell does. */
static void print_refusal(struct registration *r)
{
    if (r->has_printed_refusal || r->client == NULL ||
        coord_client_connect_error(r->client) == COORD_OK)
        return;
    r->has_printed_refusal = true;
    notice("%s: not registered: %s", r->path, coord_error_detail());
}

int64_t registration_update(struct registration *r, bool is_wanted)
{
    struct trouble news = take_news(r);
    coord_error error = COORD_OK;
    /* Without a pidfd, /proc or a further process there is no witness, and the lease decides. */
    if (r->witnessed && (news.error == COORD_ERR_UNSUPPORTED ||
                         coord_keeper_error(r->keeper) == COORD_ERR_UNSUPPORTED)) {
        close_keeper(r, 0);
        r->witnessed = false;
        news.error = COORD_OK;
    }
    if (r->keeper == NULL)
        error = connect_keeper(r);
    if (error == COORD_OK && is_wanted && r->task == NULL)
        error = coord_keeper_register(r->keeper, r->path, r->value, strlen(r->value), &r->task);
    if (error != COORD_OK) {
        news.error = error;
        snprintf(news.detail, sizeof(news.detail), "%s", coord_error_detail());
    }
    if (!is_wanted) {
        coord_task_close(r->task);
        r->task = NULL;
    }
    r->was_wanted |= is_wanted;
    print_trouble(r, &news);
    if (r->printed != COORD_OK && r->task != NULL && coord_task_error(r->task) == COORD_OK) {
        notice("%s: registered", r->path);
        r->printed = COORD_OK;
        r->has_printed_refusal = false;
    }
    if (r->printed != COORD_OK)
        print_refusal(r);
    return r->printed != COORD_OK && is_wanted ? LOOK_MS : -1;
}

bool registration_withdraw(struct registration *r)
{
    close_keeper(r, WITHDRAW_MS);
    return r->was_wanted;
}

void registration_close(struct registration *r)
{
    close_keeper(r, WITHDRAW_MS);
    pthread_mutex_destroy(&r->mutex);
    free(r);
}
