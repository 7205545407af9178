/* world.c - see world.h. */
#include "tests/sim/byzantine/world.h"

#include <stdarg.h>
#include <stdlib.h>

static void add_node(struct world *w, uint32_t member, bool twin)
{
    struct node *n = &w->nodes[w->nodes_count++];

    n->world = w;
    n->member = member;
    n->lies = has(w->plan.liars, member);
    n->twin = twin;
    n->skew_ms = (int64_t)between(&w->random, 0, 2 * w->plan.skew_ms) - w->plan.skew_ms;
    if (twin)
        tally(w, LIE_TWINS);
}

struct world *world_new(const struct plan *plan, uint64_t seed, FILE *trace,
                        struct outcome *outcome)
{
    struct world *w = check_calloc(1, sizeof *w);

    w->plan = *plan;
    w->outcome = outcome;
    w->trace = trace;
    w->healed_ns = NEVER_NS;
    w->known = check_malloc(KNOWN_MAX * sizeof *w->known);
    prng_init(&w->random, seed);
    queue_init(&w->queue);
    arena_init(&w->scratch, BFT_ARENA_BYTES_MAX);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        keys_init(&w->keys[m], m);
        if (plan->witnessed)
            w->keys[m].key_set.functions.valid = witnessed_is_valid;
        add_node(w, m, false);
    }
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (has(plan->liars, m) && has(plan->lies, LIE_TWINS))
            add_node(w, m, true);
    w->gang.side = between(&w->random, 0, BFT_ALL);
    for (uint32_t i = 0; i < w->nodes_count; i++)
        if (!has(plan->absent, w->nodes[i].member))
            node_start(&w->nodes[i]);
    return w;
}

void world_free(struct world *w)
{
    for (uint32_t i = 0; i < w->nodes_count; i++)
        node_release(&w->nodes[i]);
    liar_release(w);
    queue_release(&w->queue);
    bft_effects_release(&w->effects);
    arena_release(&w->scratch);
    free(w->known);
    free(w);
}

void world_run(struct world *w, uint32_t ms)
{
    int64_t until_ns = w->now_ns + ms_to_ns(ms);
    struct queue_item item;

    while (!w->over && w->queue.count > 0 && w->queue.heap[0].at_ns <= until_ns) {
        CHECK(queue_take(&w->queue, &item));
        w->now_ns = item.at_ns;
        item.run(item.object, &item);
        blob_unref(item.bytes);
    }
    if (!w->over)
        w->now_ns = until_ns;
}

void world_after(struct world *w, int64_t delay_us, struct queue_item item)
{
    item.at_ns = w->now_ns + delay_us * 1000;
    queue_add(&w->queue, item);
}

void world_fail(struct world *w, enum verdict verdict, const char *format, ...)
{
    va_list arguments;

    if (w->over)
        return;
    w->over = true;
    w->outcome->verdict = verdict;
    va_start(arguments, format);
    vsnprintf(w->outcome->what, sizeof w->outcome->what, format, arguments);
    va_end(arguments);
}

void world_trace(struct world *w, const char *format, ...)
{
    va_list arguments;

    if (w->trace == NULL)
        return;
    fprintf(w->trace, "%10.6f  ", (double)w->now_ns / 1e9);
    va_start(arguments, format);
    vfprintf(w->trace, format, arguments);
    va_end(arguments);
    fputc('\n', w->trace);
}

int64_t world_wall_ms(const struct world *w)
{
    return INT64_C(1700000000000) + w->now_ns / NS_PER_MS;
}

bool world_decode(struct world *w, const struct blob *bytes, struct bft_message *ret)
{
    return bft_decode(&w->keys[0].key_set, &w->scratch, blob_slice(bytes), ret);
}
