/* network.c - loses, repeats, delays and reorders messages, also by their kind. It never changes
 * their sender or their bytes. */
#include "libcoord/base/hash.h"
#include "tests/sim/byzantine/world.h"

enum { SLOW_US_MAX = 900000 };

uint32_t network_kind(const struct bft_message *m)
{
    return m->kind == BFT_MESSAGE_STATEMENT && m->statement.kind == BFT_COMMIT ? KIND_COMMIT
                                                                               : m->kind;
}

static void deliver(void *object, const struct queue_item *item)
{
    static const char *const names[] = {"garbage",  "ALIVE",   "PROPOSE", "VOTE",    "CERTIFICATE",
                                        "CHANGE",   "NEWVIEW", "FETCH",   "FETCHED", "FORWARD",
                                        "EVIDENCE", "RECORD",  "COMMIT",  "WITNESS"};
    struct node *n = object;
    struct world *w = n->world;

    w->outcome->hash = hash_bytes(w->outcome->hash + (uint64_t)w->now_ns, blob_slice(item->bytes));
    if (w->trace != NULL && n->bft != NULL && item->b != BFT_MESSAGE_ALIVE)
        world_trace(w, "%u%s gets %s from %" PRIu64, n->member, n->twin ? "'" : "", names[item->b],
                    item->a);
    node_step(n, (struct bft_event){.kind = BFT_EVENT_MESSAGE,
                                    .member = (uint32_t)item->a,
                                    .bytes = blob_slice(item->bytes)});
}

static int64_t delay_us(struct world *w)
{
    if (w->plan.weather == WEATHER_TIMED)
        return w->plan.delay_us_max;
    if (w->slow_percent > 0 && often(&w->random, w->slow_percent))
        return between(&w->random, 0, SLOW_US_MAX);
    return between(&w->random, 50, w->plan.delay_us_max);
}

/* Each twin talks to one side of the honest members, and to the other liars' twins there. */
static bool twins_keep_apart(const struct world *w, const struct node *from, const struct node *to)
{
    if (from == NULL || !has(w->plan.lies, LIE_TWINS) || (!from->lies && !to->lies))
        return false;
    return (from->lies ? from->twin : has(w->gang.side, from->member)) !=
           (to->lies ? to->twin : has(w->gang.side, to->member));
}

void network_send(struct world *w, uint32_t from, const struct node *sender, uint32_t members,
                  uint32_t kind, struct blob *bytes, uint32_t late_ms)
{
    for (uint32_t i = 0; i < w->nodes_count; i++) {
        struct node *to = &w->nodes[i];
        struct queue_item item = {.run = deliver, .object = to, .a = from, .b = kind};

        if (!has(members, to->member) || to->member == from || twins_keep_apart(w, sender, to))
            continue;
        if (has(w->blocked[from][to->member], kind) ||
            (w->loss_percent > 0 && often(&w->random, w->loss_percent))) {
            tally(w, TALLY_DROP);
            continue;
        }
        item.bytes = blob_ref(bytes);
        world_after(w, delay_us(w) + (int64_t)late_ms * 1000, item);
        if (w->repeat_percent > 0 && often(&w->random, w->repeat_percent)) {
            tally(w, TALLY_REPEAT);
            item.bytes = blob_ref(bytes);
            world_after(w, between(&w->random, 0, SLOW_US_MAX), item);
        }
    }
}

void network_heal(struct world *w)
{
    memset(w->blocked, 0, sizeof w->blocked);
    w->loss_percent = w->repeat_percent = w->slow_percent = 0;
}

void network_block(struct world *w, uint32_t senders, uint32_t receivers, uint32_t kinds)
{
    for (uint32_t from = 0; from < BFT_MEMBERS; from++)
        for (uint32_t to = 0; to < BFT_MEMBERS; to++)
            if (has(senders, from) && has(receivers, to))
                w->blocked[from][to] |= kinds;
}

void network_change(struct world *w)
{
    /* What tells a member that a block is certified or decided. */
    const uint32_t news = 1u << BFT_MESSAGE_CERTIFICATE | 1u << BFT_MESSAGE_FETCHED |
                          1u << KIND_COMMIT | 1u << BFT_MESSAGE_EVIDENCE;
    struct prng *r = &w->random;
    uint32_t some = between(r, 1, BFT_ALL), one = 1u << between(r, 0, BFT_MEMBERS - 1);

    network_heal(w);
    w->loss_percent = maybe(r, 30, 1, 40);
    w->repeat_percent = maybe(r, 20, 1, 10);
    w->slow_percent = maybe(r, 25, 1, 20);
    switch (between(r, 0, 7)) {
    case 0:
        network_block(w, some, ~some, UINT32_MAX);
        network_block(w, ~some, some, UINT32_MAX);
        break;
    case 1:
        network_block(w, BFT_ALL, one, UINT32_MAX);
        break;
    case 2: {
        uint32_t kinds = (uint32_t)prng_next(r);
        network_block(w, some, between(r, 1, BFT_ALL), kinds);
        break;
    }
    case 3: /* at most one member sees the votes; the next view has only tails to go by */
    case 4:
        network_block(w, BFT_ALL, often(r, 70) ? ~one : BFT_ALL,
                      news | 1u << BFT_MESSAGE_STATEMENT);
        network_block(w, one, BFT_ALL, often(r, 70) ? news | 1u << BFT_MESSAGE_CHANGE : 0);
        network_block(w, some, often(r, 50) ? between(r, 0, BFT_ALL) : 0,
                      1u << BFT_MESSAGE_PROPOSE);
        break;
    case 5:
        network_block(w, BFT_ALL, some, news);
        break;
    default:
        break;
    }
}
