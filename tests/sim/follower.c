/* follower.c - see follower.h. */
#include "tests/sim/follower.h"

#include <inttypes.h>
#include <stdio.h>

#include "libcoord/base/hash.h"
#include "libcoord/src/search/reader.h"
#include "tests/sim/check_access.h"
#include "tests/sim/scratch.h"
#include "tests/sim/sim.h"

enum { PATIENCE_MS = FETCH_BEHIND_MS + READER_SILENCE_MS };

uint32_t follower_bytes_max(const struct client *c)
{
    return c->sim->swarm.follows != 0 && c->sim->variant == NULL ? FOLLOWER_INLINE_BYTES_MAX : 0;
}

static void check_value(struct client *c, const char *path, uint64_t revision,
                        ProtobufCBinaryData data)
{
    const struct model *m = &c->sim->model;
    uint32_t found = model_find(m, path);
    const struct model_version *v = found == UINT32_MAX ? NULL : model_at(m, found, revision);
    if (v == NULL || !v->alive || v->content_length != data.len ||
        (data.len > 0 && v->content_hash != hash_bytes(0, slice_of(data.data, data.len))))
        journal_fail(&c->sim->journal, VERDICT_SAFETY,
                     "client %" PRIu32 " has a copy of revision %" PRIu64
                     " with a value of %s that was not there",
                     c->index, revision, path);
}

static struct follower_fetch *fetch_on(struct client *c, uint64_t channel)
{
    for (size_t i = 0; i < FOLLOWER_FETCHES_MAX; i++)
        if (c->follower.fetches[i].channel == channel)
            return &c->follower.fetches[i];
    return NULL;
}

static void end(struct client *c, struct follower_fetch *f, enum count outcome)
{
    c->sim->journal.counts[outcome]++;
    channel_drop(c->sim, f->channel);
    f->channel = 0;
}

/* a: channel */
static void on_silence(void *object, const struct queue_item *item)
{
    struct follower_fetch *f = fetch_on(object, item->a);
    if (f != NULL)
        end(object, f, COUNT_FETCHES_UNANSWERED);
}

/* a: channel */
static void on_ask(void *object, const struct queue_item *item)
{
    struct client *c = object;
    struct follower_fetch *f = fetch_on(c, item->a);
    if (f == NULL)
        return;
    Coord__V1__Get get = COORD__V1__GET__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__StaleRead asked = COORD__V1__STALE_READ__INIT, *all = &asked;
    Coord__V1__StaleRequest request = COORD__V1__STALE_REQUEST__INIT;
    uint8_t bytes[2 * MODEL_PATH_BYTES];
    get.path = f->path;
    get.only_generation = f->wanted.generation;
    read.freshness = COORD__V1__FRESHNESS__STALE;
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &get;
    asked.read = &read;
    request.reads = &all;
    request.n_reads = 1;
    channel_send_to_server(c->sim, f->channel,
                           slice_of(bytes, coord__v1__stale_request__pack(&request, bytes)));
}

void follower_fetch(struct client *c, const char *path, const Coord__V1__Stat *stat,
                    uint64_t revision)
{
    struct sim *s = c->sim;
    struct follower_fetch *f = fetch_on(c, 0);
    if (f == NULL)
        return;
    uint32_t server = (uint32_t)prng_below(&s->work_random, s->servers_count);
    *f = (struct follower_fetch){
        .channel = channel_open(s, c->host->index, server, REPLICA_STREAM_STALE, c->index),
        .wanted = {stat->content_generation, stat->content_bytes},
        .revision = revision,
        .began_ns = s->now_ns};
    (void)snprintf(f->path, sizeof f->path, "%s", path);
    journal_trace(&s->journal, "c%" PRIu32 " fetches generation %" PRIu64 " of %s from %" PRIu32,
                  c->index, f->wanted.generation, path, server + 1);
    sim_after(s, 0, on_ask, c, f->channel, 0, 0, NULL);
    sim_after(s, ms_to_ns(PATIENCE_MS), on_silence, c, f->channel, 0, 0, NULL);
}

void follower_listed(struct client *c, const Coord__V1__Answer *answer)
{
    const Coord__V1__Listing *listing = answer->listing;
    for (size_t i = 0; i < listing->n_contents; i++) {
        const Coord__V1__Stat *stat = listing->children[i];
        if (listing->contents[i].len == 0 && stat->content_bytes > follower_bytes_max(c))
            follower_fetch(c, stat->path, stat, answer->revision);
        else
            check_value(c, stat->path, answer->revision, listing->contents[i]);
    }
}

static void answered(struct client *c, struct follower_fetch *f, const Coord__V1__Answer *a)
{
    struct sim *s = c->sim;
    struct fetch_value got = {0};
    int64_t waited_ns = s->now_ns - f->began_ns;
    enum fetch_verdict verdict = FETCH_FROM_LEADER;
    if (a->body_case == COORD__V1__ANSWER__BODY_CONTENT) {
        got = (struct fetch_value){a->content->stat->content_generation, a->content->data.len};
        check_access_shown(s, c->index, "a fetched value", f->path, a->revision);
    }
    if (a->status == COORD__V1__STATUS__OK || a->status == COORD__V1__STATUS__NO_NODE)
        verdict = fetch_judge(f->wanted, got, a->revision, waited_ns);
    if (verdict == FETCH_AGAIN) {
        s->journal.counts[COUNT_FETCHES_BEHIND]++;
        sim_after(s, ms_to_ns(fetch_pause_ms(waited_ns)), on_ask, c, f->channel, 0, 0, NULL);
        return;
    }
    if (verdict == FETCH_TAKE)
        check_value(c, f->path, f->revision,
                    got.generation != 0 ? a->content->data : (ProtobufCBinaryData){0});
    end(c, f, verdict == FETCH_TAKE ? COUNT_FETCHES_TAKEN : COUNT_FETCHES_REFUSED);
}

void follower_input(struct client *c, const struct host_input *input)
{
    struct follower_fetch *f = fetch_on(c, input->channel);
    if (f != NULL && input->kind == HOST_CHANNEL_DOWN)
        end(c, f, COUNT_FETCHES_UNANSWERED);
    if (f == NULL || input->kind != HOST_CHANNEL_MESSAGE)
        return;
    struct scratch scratch;
    scratch_init(&scratch);
    const Coord__V1__StaleReply *reply = coord__v1__stale_reply__unpack(
        scratch_allocator(&scratch), input->bytes->length, input->bytes->data);
    if (reply == NULL)
        journal_fail(&c->sim->journal, VERDICT_SAFETY, "a StaleReply that nobody can read");
    else if (reply->n_items > 0)
        answered(c, f, reply->items[0]->answered->answer);
    scratch_release(&scratch);
}
