/* future.c - see future.h. */
#define _GNU_SOURCE
#include "tests/unit/libcoord/future.h"

#include <pthread.h>
#include <stdio.h>
#include <time.h>

#include "libcoord/base/check.h"

enum { PATIENCE_S = 90 };

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;

static size_t count_of(const coord_result *r)
{
    return r->listing != NULL    ? r->listing->count
           : r->children != NULL ? r->children->count
           : r->locks != NULL    ? r->locks->count
           : r->sessions != NULL ? r->sessions->count
           : r->status != NULL   ? r->status->members_count
           : r->txn != NULL      ? r->txn->count
                                 : 0;
}

void future_done(void *context, const coord_result *result)
{
    struct future *f = context;
    const char *text = result->content != NULL ? result->content : result->path;
    CHECK((result->error == COORD_OK) == (result->detail[0] == '\0'));
    pthread_mutex_lock(&mutex);
    f->result = *result;
    f->count = count_of(result);
    (void)snprintf(f->text, sizeof f->text, "%s", text != NULL ? text : "");
    CHECK(!atomic_exchange(&f->done, true));
    pthread_cond_broadcast(&changed);
    pthread_mutex_unlock(&mutex);
}

coord_error future_wait(struct future *f, coord_error started)
{
    if (started != COORD_OK)
        return started;
    const struct timespec until = {.tv_sec = time(NULL) + PATIENCE_S};
    pthread_mutex_lock(&mutex);
    while (!atomic_exchange(&f->done, false))
        CHECK(pthread_cond_timedwait(&changed, &mutex, &until) == 0);
    pthread_mutex_unlock(&mutex);
    return f->result.error;
}

static struct future paused, resumed;

static void block(void *context, const coord_result *result)
{
    future_done(context, result);
    (void)future_wait(&resumed, COORD_OK);
}

void callbacks_pause(coord_session *session)
{
    CHECK(future_wait(&paused, coord_get_async(session, "/", COORD_FOREVER, block, &paused)) ==
          COORD_OK);
}

void callbacks_resume(void)
{
    future_done(&resumed, &(coord_result){.detail = ""});
}
