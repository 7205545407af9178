/* commits.c - see commits.h. */
#include "tools/coordctl/cli/commits.h"

#include <semaphore.h>

#include "libcoord/base/check.h"
#include "tools/coordctl/cli/signals.h"

enum {
    GROWTH = 3,                 /* of the bytes after a quick round; a slow one halves them */
    QUICK_MS = 500,             /* so the next round takes at most 1.5 s */
    QUICK_OF_DEADLINE = 6,      /* and at most half a deadline */
    DEADLINE_BYTES = 512 << 10, /* so many bytes of one transaction get a further deadline */
};

struct answer {
    sem_t *arrived;
    coord_error error;
};

bool commits_have_room(const struct commits *c, size_t bytes)
{
    return c->count == 0 || (c->count < COMMITS_MAX && c->bytes + bytes <= c->bytes_max);
}

void commits_add(struct commits *c, coord_txn *txn, size_t parts_count, size_t bytes)
{
    CHECK(commits_have_room(c, bytes));
    c->round[c->count++] = (struct commit){txn, parts_count, bytes};
    c->bytes += bytes;
}

static void on_answer(void *context, const coord_result *result)
{
    struct answer *a = context;
    a->error = result->error;
    sem_post(a->arrived);
}

static void commit_together(const struct commits *c, struct answer *answers)
{
    sem_t arrived;
    sem_init(&arrived, 0, 0);
    for (size_t i = 0; i < c->count; i++) {
        answers[i].arrived = &arrived;
        coord_error error =
            coord_txn_commit_async(c->round[i].txn, c->deadline_ms, on_answer, &answers[i]);
        if (error != COORD_OK)
            on_answer(&answers[i], &(coord_result){.error = error});
    }
    for (size_t left = c->count; left > 0;)
        left -= sem_wait(&arrived) == 0;
    sem_destroy(&arrived);
}

/* Only a blocking call waits through a rate quota or an overload. */
static coord_error commit_alone(struct commits *c, size_t index)
{
    coord_txn_result *result = NULL;
    int64_t deadline_ms = c->deadline_ms * (int64_t)(1 + c->round[index].bytes / DEADLINE_BYTES);
    coord_error error = coord_txn_commit(c->round[index].txn, deadline_ms, &result);
    c->failure.part = result != NULL ? result->failed : 0;
    c->failure.detail = error != COORD_OK ? coord_error_detail() : "";
    coord_txn_result_free(result);
    return error;
}

static void size_next_round(struct commits *c, int64_t took_ms)
{
    bool is_quick = took_ms < QUICK_MS && took_ms < c->deadline_ms / QUICK_OF_DEADLINE;
    c->bytes_max = is_quick ? GROWTH * c->bytes : c->bytes / 2;
    if (c->bytes_max > COMMITS_BYTES_MAX)
        c->bytes_max = COMMITS_BYTES_MAX;
}

static bool is_refusal(coord_error error)
{
    return error != COORD_OK && error != COORD_ERR_TIMEOUT && error != COORD_ERR_MAYBE_APPLIED;
}

/* Refused transactions are repeated in order, because one may have failed only for lack of an
 * earlier one. */
coord_error commits_run(struct commits *c)
{
    struct answer answers[COMMITS_MAX] = {{0}};
    int64_t began_ms = signals_now_ms();
    coord_error first = COORD_OK;
    c->failure.part = 0;
    c->failure.detail = "";
    if (c->count > 1)
        commit_together(c, answers);
    for (size_t i = 0; i < c->count; i++) {
        coord_error error = answers[i].error;
        if (first == COORD_OK && (c->count == 1 || is_refusal(error)))
            error = commit_alone(c, i);
        if (error == COORD_OK) {
            c->done_count++;
            c->done_parts_count += c->round[i].parts_count;
        } else if (first == COORD_OK) {
            first = error;
            c->failure.index = i;
        }
        coord_txn_free(c->round[i].txn);
    }
    size_next_round(c, signals_now_ms() - began_ms);
    c->count = c->bytes = 0;
    return first;
}
