/* commits.c - see commits.h. */
#include "tools/coordctl/cli/commits.h"

#include "tools/coordctl/cli/signals.h"

void commits_init(struct commits *c, int64_t deadline_ms)
{
    *c = (struct commits){.window = 1, .deadline_ms = deadline_ms};
    sem_init(&c->answered, 0, 0);
}

void commits_release(struct commits *c)
{
    sem_destroy(&c->answered);
}

static void on_commit(void *context, const coord_result *result)
{
    struct commit *one = context;
    one->error = result->error;
    sem_post(one->answered);
}

bool commits_send(struct commits *c, coord_txn *txn)
{
    if (c->count == 0)
        c->began_ms = signals_now_ms();
    struct commit *one = &c->list[c->count++];
    one->answered = &c->answered;
    coord_error error = coord_txn_commit_async(txn, c->deadline_ms, on_commit, one);
    if (error != COORD_OK)
        on_commit(one, &(coord_result){.error = error});
    coord_txn_free(txn);
    return error == COORD_OK && c->count < c->window;
}

size_t commits_await(struct commits *c)
{
    size_t count = c->count;
    while (c->count > 0)
        c->count -= sem_wait(&c->answered) == 0;
    bool has_failed = false;
    for (size_t i = 0; i < count; i++)
        has_failed |= c->list[i].error != COORD_OK;
    if (has_failed)
        c->window = 1;
    else if (count == c->window && count < COMMITS_MAX &&
             signals_now_ms() - c->began_ms < c->deadline_ms / 4)
        c->window *= 2;
    return count;
}
