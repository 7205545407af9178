/* activity.c - see activity.h. */
#include "coordd/service/activity.h"

#include <stdlib.h>
#include <string.h>

#include "coordd/service/inner.h"
#include "coordd/service/wire.h"
#include "coordd/state/zookeeper/zookeeper.h"
#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"

enum {
    HALF_LIFE_MS = 2000,
    /* The stride doubles after this many samples, to keep sampling cheap under load. It halves
     * when the samples fade. */
    STRIDE_SAMPLES = 128,
    STRIDE_MAX = 1 << 12,
};

/* ---- the busiest sessions and paths ---- */

static void vote(struct busy *slot, uint64_t key, uint32_t weight, const char *text)
{
    if (slot->key == key) {
        slot->votes += weight;
        slot->count += weight;
    } else if (slot->votes >= weight) {
        slot->votes -= weight;
    } else {
        slot->key = key;
        slot->votes = weight - slot->votes;
        slot->count = weight;
        buffer_clear(&slot->text);
        buffer_put(&slot->text, text, strlen(text) + 1);
    }
}

/* A transaction counts for the path of its first change. */
static const char *path_of(const ProtobufCMessage *request, unsigned op_case)
{
    struct operation op = wire_operation(request, op_case);

    if (op.arguments->descriptor == &coord__v1__transaction__descriptor) {
        const Coord__V1__Transaction *t = (const void *)op.arguments;

        if (t->n_changes > 0)
            op = wire_operation(&t->changes[0]->base, t->changes[0]->op_case);
    }
    return wire_operation_path(op);
}

/* Chooses a random distance to the next sample. A fixed stride could always hit the same step of a
 * client's loop. */
static void schedule_sample(struct activity *a)
{
    if (++a->samples_count == STRIDE_SAMPLES) {
        a->samples_count = 0;
        a->stride = a->stride < STRIDE_MAX ? 2 * a->stride : a->stride;
    }
    a->random = a->random * 1664525 + 1013904223;
    a->weight = a->countdown = 1 + (a->random >> 16) % (2 * a->stride - 1);
}

void activity_sample_path(struct service *sv, uint64_t session, const char *principal,
                          const char *path)
{
    struct activity *a = &sv->activity;

    if (sv->now_ns > a->sampled_until_ns)
        return;
    size_t length = strlen(path);

    if (session != 0)
        vote(&a->sessions[session % (ACTIVITY_SLOTS - 1)], session, a->weight, principal);
    if (length > 0 && length <= LIMIT_PATH_BYTES) {
        uint64_t key = hash_bytes(0, slice_of(path, length));

        vote(&a->paths[key % ACTIVITY_SLOTS], key, a->weight, path);
    }
    schedule_sample(a);
}

void activity_sample(struct service *sv, const struct client_stream *s,
                     const ProtobufCMessage *request, unsigned op_case)
{
    activity_sample_path(sv, s->session, s->principal, path_of(request, op_case));
}

static void shrink(struct busy *slots, bool to_nothing)
{
    for (struct busy *slot = slots; slot < slots + ACTIVITY_SLOTS; slot++) {
        slot->votes = to_nothing ? 0 : slot->votes / 2;
        slot->count = to_nothing ? 0 : slot->count / 2;
    }
}

void activity_keep_sampling(struct service *sv)
{
    struct activity *a = &sv->activity;
    bool begins = a->sessions == NULL || sv->now_ns > a->sampled_until_ns;

    if (a->sessions == NULL) {
        a->sessions = check_calloc(ACTIVITY_SLOTS, sizeof *a->sessions);
        a->paths = check_calloc(ACTIVITY_SLOTS, sizeof *a->paths);
    }
    a->sampled_until_ns = sv->now_ns + ms_to_ns(ACTIVITY_SAMPLING_MS);
    if (!begins && sv->now_ns - a->halved_ns < ms_to_ns(HALF_LIFE_MS))
        return;
    shrink(a->sessions, begins);
    shrink(a->paths, begins);
    a->halved_ns = sv->now_ns;
    a->sampled_since_ns = sv->now_ns - (begins ? 0 : (sv->now_ns - a->sampled_since_ns) / 2);
    a->stride = begins || a->stride == 1 ? 1 : a->stride / 2;
    a->samples_count = 0;
    if (begins)
        schedule_sample(a);
}

/* ---- latencies ---- */

static uint32_t bucket_of(uint64_t us)
{
    if (us < 4)
        return (uint32_t)us;
    uint32_t shift = 61 - (uint32_t)__builtin_clzll(us);
    uint32_t index = 4 * shift + (uint32_t)(us >> shift);

    return index < ACTIVITY_BUCKETS ? index : ACTIVITY_BUCKETS - 1;
}

uint64_t activity_bucket_us(uint32_t index)
{
    return index < 4 ? index + 1 : (uint64_t)(index % 4 + 5) << (index / 4 - 1);
}

static void slow_write_release(struct slow_write *w)
{
    free(w->path);
    free(w->principal);
    *w = (struct slow_write){0};
}

/* Forgets old writes, updates the bar for new ones, and returns the fastest entry that is left. */
static struct slow_write *lower_bar(struct activity *a, int64_t now_ns)
{
    struct slow_write *fastest = a->slowest;

    a->slow_bar_until_ns = NEVER_NS;
    for (struct slow_write *w = a->slowest; w < a->slowest + ACTIVITY_SHOWN_MAX; w++) {
        int64_t end_ns = w->done_ns + ms_to_ns(ACTIVITY_SLOW_MS);

        if (end_ns <= now_ns)
            slow_write_release(w);
        else
            a->slow_bar_until_ns = ns_min(a->slow_bar_until_ns, end_ns);
        if (w->total_ns < fastest->total_ns)
            fastest = w;
    }
    a->slow_bar_ns = fastest->total_ns;
    return fastest;
}

/* Returns the path that a write is reported under. The caller frees it. */
static char *path_of_write(const Coord__V1__Command *c)
{
    const Coord__V1__ZooKeeperWrite *w = c->zookeeper_write;
    char room[ZK_PATH_BYTES];
    struct slice path;

    if (c->op_case != COORD__V1__COMMAND__OP_ZOOKEEPER_WRITE)
        return check_strdup(path_of(&c->base, c->op_case));
    bool has_path =
        w->n_parts > 0 && zk_path_join(slice_of_string(w->root), slice_of_string(w->parts[0]->path),
                                       room, &path) == ERR_OK;

    return check_strdup(has_path ? room : w->root);
}

/* Records the batch's oldest write if it is among the slowest. It skips the leader's own commands,
 * which have no principal. */
static void note_slow(struct service *sv, const struct batch *b, int64_t total_ns)
{
    struct activity *a = &sv->activity;
    struct slow_write *w = lower_bar(a, sv->now_ns);

    if (total_ns <= w->total_ns)
        return;
    Coord__V1__Command *c = batch_command(b, b->oldest);

    if (c->principal[0] != '\0') {
        slow_write_release(w);
        *w = (struct slow_write){.done_ns = sv->now_ns,
                                 .total_ns = total_ns,
                                 .caches_ns = b->oldest_held_ns,
                                 .queue_ns = b->taken_ns - b->oldest_entered_ns,
                                 .commit_ns = a->applied_ns - b->taken_ns,
                                 .session = c->op_case == COORD__V1__COMMAND__OP_ZOOKEEPER_WRITE
                                                ? c->zookeeper_write->session
                                                : c->session,
                                 .batch_count = b->commands_count,
                                 .op = wire_operation(&c->base, c->op_case).name,
                                 .path = path_of_write(c),
                                 .principal = check_strdup(c->principal)};
        (void)lower_bar(a, sv->now_ns);
    }
    coord__v1__command__free_unpacked(c, NULL);
}

/* All writes of a batch are counted with the latency of its first. Only the oldest write gets its
 * own latency, if it was blocked (blocked.c). */
void activity_delivered(struct service *sv, const struct batch *b)
{
    struct activity *a = &sv->activity;
    int64_t oldest_ns = sv->now_ns - b->oldest_entered_ns + b->oldest_held_ns;
    uint32_t held_count = b->oldest_held_ns != 0;

    a->latencies[bucket_of((uint64_t)(sv->now_ns - b->since_ns) / 1000)] +=
        b->commands_count - held_count;
    a->latencies_us += ((uint64_t)(sv->now_ns - b->since_ns) * (b->commands_count - held_count) +
                        (uint64_t)oldest_ns * held_count) /
                       1000;
    if (held_count != 0)
        a->latencies[bucket_of((uint64_t)oldest_ns / 1000)]++;
    if (oldest_ns > a->slow_bar_ns || sv->now_ns >= a->slow_bar_until_ns)
        note_slow(sv, b, oldest_ns);
}

void activity_release(struct activity *a)
{
    for (uint32_t i = 0; i < ACTIVITY_SHOWN_MAX; i++)
        slow_write_release(&a->slowest[i]);
    for (uint32_t i = 0; a->sessions != NULL && i < ACTIVITY_SLOTS; i++) {
        buffer_release(&a->sessions[i].text);
        buffer_release(&a->paths[i].text);
    }
    free(a->sessions);
    free(a->paths);
}
