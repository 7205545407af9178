/* commits.c - see commits.h. */
#include "tools/coordctl/cli/commits.h"

#include "libcoord/base/check.h"
#include "libcoord/clock/lease_clock.h"
#include "libcoord/src/api/span.h"
#include "tools/common/arrivals.h"

enum { DEADLINE_BYTES = 512 << 10 }; /* so many bytes of one transaction get a further deadline */

struct answer {
    struct arrivals *arrived;
    coord_error error;
};

void commits_init(struct commits *c, int64_t deadline_ms)
{
    *c = (struct commits){.deadline_ms = deadline_ms};
    flight_init(&c->flight, COMMITS_MAX, 0, deadline_ms);
}

bool commits_have_room(const struct commits *c, size_t bytes)
{
    return flight_has_room(&c->flight, bytes) &&
           (c->count == 0 || c->flight.bytes + bytes <= COMMITS_BYTES_MAX);
}

void commits_add(struct commits *c, coord_txn *txn, size_t parts_count, size_t bytes)
{
    CHECK(commits_have_room(c, bytes));
    struct commit *added = &c->round[c->count++];
    *added = (struct commit){.txn = txn, .parts_count = parts_count};
    flight_enter(&c->flight, &added->load, 1, bytes, lease_clock_ns());
}

static void on_answer(void *context, const coord_result *result)
{
    struct answer *a = context;
    a->error = result->error;
    arrivals_note(a->arrived);
}

static void commit_together(const struct commits *c, struct answer *answers)
{
    struct arrivals arrived;
    arrivals_begin(&arrived);
    for (size_t i = 0; i < c->count; i++) {
        answers[i].arrived = &arrived;
        coord_error error =
            coord_txn_commit_async(c->round[i].txn, c->deadline_ms, on_answer, &answers[i]);
        if (error != COORD_OK)
            on_answer(&answers[i], &(coord_result){.error = error});
    }
    arrivals_await(&arrived, c->count);
}

/* Only a blocking call waits through a rate quota or an overload. */
static coord_error commit_alone(struct commits *c, size_t index)
{
    coord_txn_result *result = NULL;
    size_t deadlines_count = 1 + c->round[index].load.bytes / DEADLINE_BYTES;
    int64_t deadline_ms = c->deadline_ms * (int64_t)deadlines_count;
    coord_error error = coord_txn_commit(c->round[index].txn, deadline_ms, &result);
    c->failure.part = result != NULL ? result->failed : 0;
    c->failure.detail = error != COORD_OK ? coord_error_detail() : "";
    coord_txn_result_free(result);
    return error;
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
    coord_error first = COORD_OK;
    c->failure.part = 0;
    c->failure.detail = "";
    span_begin();
    if (c->count > 1)
        commit_together(c, answers);
    for (size_t i = 0; i < c->count; i++) {
        coord_error error = answers[i].error;
        if (first == COORD_OK && (c->count == 1 || is_refusal(error)))
            error = commit_alone(c, i);
        c->round[i].is_done = error == COORD_OK;
        if (error == COORD_OK) {
            c->done_count++;
            c->done_parts_count += c->round[i].parts_count;
        } else if (first == COORD_OK) {
            first = error;
            c->failure.index = i;
        }
        coord_txn_free(c->round[i].txn);
        flight_leave(&c->flight, &c->round[i].load, error == COORD_OK, lease_clock_ns());
    }
    span_end();
    c->count = 0;
    return first;
}
