/* apply.c - see apply.h. */
#include "tools/coordctl/commands/data/apply.h"

#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/commits.h"
#include "tools/coordctl/commands/data/fetch.h"
#include "tools/coordctl/commands/data/mend.h"
#include "tools/coordctl/commands/node/ensure.h"

enum {
    WHOLE_BYTES_MAX = 2 << 20,   /* the content of a transaction (N13); more takes several */
    BATCH_BYTES_MAX = 128 << 10, /* of each of those, so that a slow link keeps up */
};

/* The nodes whose changes form one transaction. */
struct batch {
    size_t first, end; /* in the plan */
    size_t count, deletes_count;
    size_t content_bytes, path_bytes;
};

struct writer {
    struct cell *cell;
    struct plan *plan;
    const char *command; /* borrowed; its name in messages */
    size_t next;         /* in the plan */
    size_t batch_bytes_max;
    struct commits commits;
    struct progress progress;
};

static coord_error add_change(coord_txn *txn, const struct plan *p, size_t index)
{
    const struct item *item = &p->nodes.items[index];
    coord_write_options options = COORD_WRITE_OPTIONS_INIT;
    options.if_content_generation = item->generation;
    bool may_lack_parent = index == 0 || p->has_transient_parent;
    options.flags = may_lack_parent && item->generation == 0 ? COORD_PARENTS : 0;
    char *path = walk_address(item->path);
    coord_error error = p->actions[index] == PLAN_DELETE
                            ? coord_txn_delete(txn, path, &options)
                            : (item->generation == 0 ? coord_txn_create : coord_txn_set)(
                                  txn, path, item->value, item->length, &options);
    free(path);
    return error;
}

/* Returns the longest batch from `first` on. Only a batch of one change may exceed bytes_max. */
static struct batch batch_at(const struct plan *p, size_t first, size_t bytes_max)
{
    struct batch b = {.first = first, .end = first};
    for (; b.end < p->nodes.count; b.end++) {
        if (p->actions[b.end] > PLAN_DELETE)
            continue;
        size_t length = p->nodes.items[b.end].length;
        if (b.count == COORD_TXN_PARTS_MAX || (b.count > 0 && b.content_bytes + length > bytes_max))
            break;
        b.count++;
        b.deletes_count += p->actions[b.end] == PLAN_DELETE;
        b.content_bytes += length;
        b.path_bytes += strlen(p->nodes.items[b.end].path);
    }
    return b;
}

static coord_error add_batch(struct writer *w, struct batch b)
{
    coord_txn *txn = NULL;
    coord_error error = coord_txn_new(w->cell->session, &txn);
    for (size_t i = b.first; error == COORD_OK && i < b.end; i++)
        if (w->plan->actions[i] <= PLAN_DELETE)
            error = add_change(txn, w->plan, i);
    if (error == COORD_OK)
        commits_add(&w->commits, txn, b.count, b.content_bytes + b.path_bytes);
    else
        coord_txn_free(txn);
    return error;
}

/* Returns the node of a batch's part, which counts from 1. Part 0 gives SIZE_MAX. */
static size_t index_of(const struct plan *p, struct batch b, size_t part)
{
    for (size_t i = b.first; part > 0 && i < b.end; i++)
        if (p->actions[i] <= PLAN_DELETE && --part == 0)
            return i;
    return SIZE_MAX;
}

static void tick_off(struct plan *p, struct batch b)
{
    for (size_t i = b.first; i < b.end; i++)
        if (p->actions[i] <= PLAN_DELETE)
            p->actions[i] = PLAN_UNCHANGED;
}

/* Returns EXIT_DONE if the batch is to be sent again. It then has one change less, so the
 * repetitions end. */
static int take_refusal(struct writer *w, struct batch b, coord_error error)
{
    struct plan *p = w->plan;
    size_t index = index_of(p, b, w->commits.failure.part);
    char *detail = memory_join(w->commits.failure.detail, "", "");
    bool is_mended = false;
    int code = index != SIZE_MAX ? mend_plan(p, w->cell, index, error, &is_mended) : EXIT_DONE;
    if (code == EXIT_DONE && !is_mended) {
        progress_end(&w->progress);
        code = cell_refused_with(
            w->cell, index != SIZE_MAX ? p->nodes.items[index].path : w->command, error, detail);
    }
    free(detail);
    return code;
}

/* Deletes follow only other deletes in a round, so nothing is deleted before all earlier writes are
 * confirmed. */
static int write_round(struct writer *w)
{
    struct commits *c = &w->commits;
    struct batch round[COMMITS_MAX] = {{0}};
    for (bool has_writes = false; w->next < w->plan->nodes.count;) {
        struct batch b = batch_at(w->plan, w->next, w->batch_bytes_max);
        if (b.count == 0 || !commits_have_room(c, b.content_bytes + b.path_bytes) ||
            (b.deletes_count > 0 && has_writes))
            break;
        round[c->count] = b;
        coord_error error = add_batch(w, b);
        if (error != COORD_OK && c->count > 0)
            break; /* the next round begins with it */
        if (error != COORD_OK) {
            progress_end(&w->progress);
            return cell_refused(w->cell, w->command, error);
        }
        has_writes |= b.deletes_count < b.count;
        w->next = b.end;
    }
    size_t count = c->count;
    coord_error error = commits_run(c);
    for (size_t i = 0; i < count; i++)
        if (c->round[i].is_done)
            tick_off(w->plan, round[i]);
    if (error == COORD_OK)
        return EXIT_DONE;
    w->next = round[c->failure.index].first;
    if (error == COORD_ERR_TOO_LARGE && w->batch_bytes_max > BATCH_BYTES_MAX) {
        w->batch_bytes_max = BATCH_BYTES_MAX; /* a Byzantine cell takes less */
        return EXIT_DONE;
    }
    return take_refusal(w, round[c->failure.index], error);
}

static int pin_transients(const struct writer *w)
{
    int code = EXIT_DONE;
    for (size_t i = 0; code == EXIT_DONE && i < w->plan->nodes.count; i++) {
        if (!w->plan->nodes.items[i].transient)
            continue;
        coord_stat stat;
        char *path = walk_address(w->plan->nodes.items[i].path);
        code = ensure_node(w->cell, path, NULL, &stat);
        free(path);
    }
    return code;
}

static size_t first_bytes_max(const struct plan *p)
{
    return batch_at(p, 0, WHOLE_BYTES_MAX).count == plan_changes_count(p) ? WHOLE_BYTES_MAX
                                                                          : BATCH_BYTES_MAX;
}

size_t apply_count_transactions(const struct plan *p)
{
    size_t count = 0, bytes_max = first_bytes_max(p);
    for (size_t next = 0; plan_changes_count(p) > 0 && next < p->nodes.count; count++)
        next = batch_at(p, next, bytes_max).end;
    return count;
}

int apply_plan(struct plan *p, struct cell *cell, const char *command, size_t *ret_transactions)
{
    struct writer w = {
        .cell = cell, .plan = p, .command = command, .batch_bytes_max = first_bytes_max(p)};
    int code = EXIT_DONE;
    commits_init(&w.commits, cell->deadline_ms);
    progress_begin(&w.progress, command, PROGRESS_RECORDS);
    while (code == EXIT_DONE && w.commits.done_parts_count < plan_changes_count(p)) {
        code = write_round(&w);
        if (code == EXIT_DONE)
            progress_update(&w.progress, w.commits.done_parts_count, plan_changes_count(p));
    }
    progress_end(&w.progress);
    if (code == EXIT_DONE)
        code = pin_transients(&w);
    *ret_transactions = w.commits.done_count;
    if (code != EXIT_DONE)
        return text_fail(code,
                         "the cell confirmed %zu of %zu writes; the same command continues the %s",
                         w.commits.done_parts_count, plan_changes_count(p), command);
    return EXIT_DONE;
}
