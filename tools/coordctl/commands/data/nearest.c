/* nearest.c - see nearest.h. */
#include "tools/coordctl/commands/data/nearest.h"

#include <stdlib.h>

#include "tools/common/arrivals.h"
#include "tools/common/memory.h"
#include "tools/common/walk.h"
#include "tools/coordctl/cli/command.h"

struct request {
    struct nearest *n;
    struct arrivals *arrived;
};

const char *nearest_path(const coord_acl_listing *l)
{
    return l->count > 0 ? l->lists[0].path : l->by_list;
}

struct nearest *nearest_new(size_t count)
{
    struct nearest *all = memory_resize(NULL, count, sizeof(*all));
    for (size_t i = 0; i < count; i++)
        all[i] = (struct nearest){.error = COORD_ERR_TIMEOUT};
    return all;
}

void nearest_free(struct nearest *all, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        free(all[i].path);
        free(all[i].detail);
        free(all[i].who);
        free(all[i].by_list);
        free(all[i].list);
    }
    free(all);
}

static char *copy(const char *text)
{
    return text != NULL ? memory_join(text, "", "") : NULL;
}

static void on_answer(void *context, const coord_result *result)
{
    const struct request *q = context;
    struct nearest *n = q->n;
    free(n->detail);
    n->error = result->error;
    n->detail = copy(result->detail);
    if (result->error == COORD_OK) {
        const coord_acl_listing *l = result->acls;
        n->who = copy(l->who);
        n->by_list = copy(l->by_list);
        n->list = copy(nearest_path(l));
        n->is_readable = l->count > 0;
        n->right = l->right;
    }
    arrivals_note(q->arrived);
}

static bool is_open(const struct nearest *n)
{
    return n->path != NULL && (n->error == COORD_ERR_TIMEOUT || n->error == COORD_ERR_THROTTLED);
}

/* Asks the first open questions. Returns whether one of them got an answer. */
static bool ask_some(struct cell *cell, struct nearest *all, size_t count)
{
    struct request requests[WALK_REQUESTS_MAX];
    size_t asked = 0;
    bool has_progress = false;
    struct arrivals arrived;
    arrivals_begin(&arrived);
    for (struct nearest *n = all; n < all + count && asked < WALK_REQUESTS_MAX; n++) {
        if (!is_open(n))
            continue;
        struct request *q = &requests[asked++];
        char *address = walk_address(n->path);
        *q = (struct request){n, &arrived};
        coord_error error = coord_acl_get_async(cell->session, address, n->asked_of,
                                                cell->deadline_ms, on_answer, q);
        if (error != COORD_OK)
            on_answer(q, &(coord_result){.error = error, .detail = coord_error_detail()});
        free(address);
    }
    arrivals_await(&arrived, asked);
    for (size_t i = 0; i < asked; i++)
        has_progress |= !is_open(requests[i].n);
    return has_progress;
}

/* Under a rate quota, some questions use up their deadline behind the others. */
void nearest_ask(struct cell *cell, struct nearest *all, size_t count)
{
    for (bool goes_on = true; goes_on;)
        goes_on = ask_some(cell, all, count);
}

int nearest_check(const struct cell *cell, const struct nearest *n)
{
    return n->error == COORD_OK
               ? EXIT_DONE
               : cell_refused_with(cell, n->path, n->error, n->detail != NULL ? n->detail : "");
}
