/* crowd.c - see crowd.h. */
#include "tests/sim/crowd.h"

#include <stdlib.h>
#include <string.h>

#include "coordd/contract/cell_config.h"
#include "coordd/service/budget.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum {
    WORK_NS = 100,
    ROUND_NS = 10 * 1000,  /* without any work */
    DELAY_NS = 200 * 1000, /* of the network and of the disk */
    ROUND_CLIENTS = 64,    /* inputs of clients in a round of a full cell */
    WAVE_CLIENTS = 8000,
    SETTLE_MS = 100,
    PATIENCE_MS = 10 * 1000,
    TTL_MS = 60 * 1000,
};

/* ---- posts ---- */

static void post(struct crowd_posts *q, struct replica_event event, struct blob *bytes)
{
    if (q->count == q->capacity) {
        q->capacity = q->capacity == 0 ? 64 : 2 * q->capacity;
        q->list = check_realloc(q->list, q->capacity * sizeof *q->list);
    }
    q->list[q->count++] = (struct crowd_post){event, bytes};
}

static int64_t next_post_ns(const struct crowd_posts *q)
{
    return q->first == q->count ? NEVER_NS : q->list[q->first].event.now_ns;
}

static struct crowd_post take_post(struct crowd_posts *q)
{
    struct crowd_post p = q->list[q->first++];

    if (q->first == q->count)
        q->first = q->count = 0;
    return p;
}

static void release_posts(struct crowd_posts *q)
{
    while (q->first < q->count)
        blob_unref(take_post(q).bytes);
    free(q->list);
}

/* ---- what clients hear ---- */

static void hear_event(struct crowd *c, struct crowd_client *k, const Coord__V1__Event *event,
                       uint64_t revision_before)
{
    if (event->kind == COORD__V1__EVENT__KIND__PROGRESS)
        return;
    k->events++;
    k->resyncs += event->kind == COORD__V1__EVENT__KIND__RESYNC;
    k->event_revision = event->revision;
    if (event->kind == COORD__V1__EVENT__KIND__REVOKED)
        return;
    c->late_events += event->revision <= k->answer_revision;
    c->torn_events += event->revision == revision_before;
}

static void hear_answer(struct crowd_client *k, const Coord__V1__Answered *answered)
{
    k->answers++;
    k->refusals += answered->answer->status != COORD__V1__STATUS__OK;
    k->cached = answered->cached;
    if (answered->answer->revision > k->answer_revision)
        k->answer_revision = answered->answer->revision;
}

static void hear(struct crowd *c, struct crowd_client *k, const struct blob *bytes)
{
    Coord__V1__SessionReply *m = coord__v1__session_reply__unpack(NULL, bytes->length, bytes->data);
    uint64_t revision_before = k->event_revision;

    CHECK(m != NULL);
    for (size_t i = 0; i < m->n_items; i++) {
        const Coord__V1__Item *item = m->items[i];

        if (item->kind_case == COORD__V1__ITEM__KIND_BEGUN) {
            CHECK(item->begun->status == COORD__V1__STATUS__OK);
            k->session = item->begun->opened->session;
        } else if (item->kind_case == COORD__V1__ITEM__KIND_EVENT) {
            hear_event(c, k, item->event, revision_before);
        } else if (item->kind_case == COORD__V1__ITEM__KIND_ANSWERED) {
            hear_answer(k, item->answered);
        } else if (item->kind_case == COORD__V1__ITEM__KIND_INVALIDATE) {
            k->invalidates++;
            k->invalidated = item->invalidate->number;
        }
        k->redirected |= item->kind_case == COORD__V1__ITEM__KIND_REDIRECT;
    }
    coord__v1__session_reply__free_unpacked(m, NULL);
}

/* ---- members ---- */

static void carry_out(struct crowd *c, uint32_t at, const struct effect *e)
{
    struct crowd_member *m = &c->members[at];
    struct replica_event event = {.now_ns = m->free_at_ns + DELAY_NS};

    if (e->kind <= EFFECT_PERSIST_FLOOR || e->kind == EFFECT_PERSIST_RECORD) {
        event.kind = REPLICA_EVENT_PERSISTED;
        event.sequence = e->sequence;
        post(&m->from_members, event, NULL);
    } else if (e->kind == EFFECT_SEND_PEER) {
        struct crowd_member *to = &c->members[e->peer - 1];

        event.kind = REPLICA_EVENT_PEER_MESSAGE;
        event.peer = at + 1;
        if (!m->cut && !to->cut && !to->dead)
            post(&to->from_members, event, blob_ref(e->bytes));
    } else if (e->kind == EFFECT_SEND_STREAM) {
        hear(c, &c->clients[e->stream - 1], e->bytes);
    } else if (e->kind == EFFECT_NOTE && e->note == NOTE_SERVING) {
        c->leader = at;
        c->terms++;
    } else {
        CHECK(e->kind != EFFECT_HALT && e->kind != EFFECT_READ_LOG);
    }
}

static void step(struct crowd *c, uint32_t at, struct crowd_post p)
{
    struct crowd_member *m = &c->members[at];
    struct effects out;

    effects_init(&out);
    p.event.now_ns = m->free_at_ns;
    p.event.wall_ms = m->free_at_ns / NS_PER_MS;
    if (p.bytes != NULL)
        p.event.bytes = blob_slice(p.bytes);
    replica_step(m->replica, &p.event, &out);
    m->free_at_ns += (int64_t)(out.work * WORK_NS * c->scale);
    m->wake_at_ns = out.wake_at_ns;
    if (at == c->leader)
        c->leader_work += out.work;
    for (uint32_t i = 0; i < out.count; i++)
        carry_out(c, at, &out.list[i]);
    effects_release(&out);
    blob_unref(p.bytes);
}

static void round_of(struct crowd *c, uint32_t at)
{
    struct crowd_member *m = &c->members[at];

    m->free_at_ns = c->now_ns + ROUND_NS;
    while (next_post_ns(&m->from_members) <= c->now_ns)
        step(c, at, take_post(&m->from_members));
    for (uint32_t i = 0;
         i <= ROUND_CLIENTS / c->scale && next_post_ns(&m->from_clients) <= c->now_ns; i++)
        step(c, at, take_post(&m->from_clients));
    if (m->wake_at_ns <= m->free_at_ns)
        step(c, at, (struct crowd_post){.event.kind = REPLICA_EVENT_TIME});
    c->longest_round_ns = ns_max(c->longest_round_ns, m->free_at_ns - c->now_ns);
}

static int64_t next_round_ns(const struct crowd_member *m)
{
    int64_t post_ns = ns_min(next_post_ns(&m->from_members), next_post_ns(&m->from_clients));

    return m->dead || m->stopped ? NEVER_NS : ns_max(m->free_at_ns, ns_min(m->wake_at_ns, post_ns));
}

void crowd_run(struct crowd *c, int64_t ms)
{
    int64_t until_ns = c->now_ns + ms_to_ns(ms);

    for (;;) {
        uint32_t first = 0;

        for (uint32_t i = 1; i < CROWD_MEMBERS; i++)
            if (next_round_ns(&c->members[i]) < next_round_ns(&c->members[first]))
                first = i;
        c->now_ns = ns_max(c->now_ns, ns_min(until_ns, next_round_ns(&c->members[first])));
        if (c->now_ns == until_ns)
            return;
        round_of(c, first);
    }
}

void crowd_settle(struct crowd *c)
{
    uint64_t work;

    do {
        work = c->leader_work;
        crowd_run(c, SETTLE_MS);
    } while (c->leader_work != work || c->members[c->leader].free_at_ns > c->now_ns + ROUND_NS ||
             next_post_ns(&c->members[c->leader].from_clients) != NEVER_NS);
}

void crowd_pace(struct crowd *c, uint32_t index)
{
    if (index % WAVE_CLIENTS == WAVE_CLIENTS - 1)
        crowd_settle(c);
}

void crowd_measure(struct crowd *c)
{
    c->longest_round_ns = 0;
    c->leader_work = 0;
    c->terms = 0;
}

const struct state *crowd_state(const struct crowd *c)
{
    return replica_state(c->members[c->leader].replica);
}

static void start(struct crowd *c, struct replica_config config, uint32_t at)
{
    struct crowd_member *m = &c->members[at];
    struct replica_durable durable = {0};
    const char *why = NULL;

    config.self = at + 1;
    config.incarnation = config.seed = at + 7;
    CHECK(replica_new(&config, &durable, &m->replica, &why) == ERR_OK);
    replica_loaded(m->replica, c->now_ns);
    for (uint32_t peer = 1; peer <= CROWD_MEMBERS; peer++) {
        struct replica_event up = {
            .kind = REPLICA_EVENT_PEER_LINK, .peer = peer, .link = REPLICA_LINK_UP};

        if (peer != config.self)
            post(&m->from_members, up, NULL);
    }
}

struct crowd *crowd_new(uint32_t scale)
{
    struct crowd *c = check_calloc(1, sizeof *c);
    struct replica_config config = {.members_count = CROWD_MEMBERS,
                                    .level = LEVEL_LATEST,
                                    .turn_work = WORK_TURN / scale,
                                    .log_keep_entries = 1000 * 1000,
                                    .checkpoint_slots = UINT32_MAX,
                                    .checkpoint_bytes = UINT64_MAX};

    c->scale = scale;
    c->now_ns = NS_PER_S;
    memset(config.cell, 0xce, sizeof config.cell);
    for (uint32_t i = 0; i < CROWD_MEMBERS; i++) {
        config.members[i].id = i + 1;
        memcpy(config.members[i].address, "sim:1", sizeof "sim:1");
        config.members[i].address[4] = (char)('1' + i);
    }
    for (uint32_t i = 0; i < CROWD_MEMBERS; i++)
        start(c, config, i);
    for (int ms = 0; ms < PATIENCE_MS && c->terms == 0; ms += SETTLE_MS)
        crowd_run(c, SETTLE_MS);
    CHECK(c->terms == 1);
    return c;
}

void crowd_free(struct crowd *c)
{
    for (uint32_t i = 0; i < CROWD_MEMBERS; i++) {
        replica_free(c->members[i].replica);
        release_posts(&c->members[i].from_members);
        release_posts(&c->members[i].from_clients);
    }
    free(c->clients);
    free(c);
}

/* ---- what clients say ---- */

void crowd_send(struct crowd *c, uint32_t client, const Coord__V1__SessionRequest *m)
{
    struct replica_event event = {
        .kind = REPLICA_EVENT_STREAM_MESSAGE, .now_ns = c->now_ns, .stream = client + 1};
    struct blob *bytes = blob_new(coord__v1__session_request__get_packed_size(m));

    coord__v1__session_request__pack(m, bytes->data);
    post(&c->members[c->clients[client].member].from_clients, event, bytes);
}

void crowd_request(struct crowd *c, uint32_t client, Coord__V1__Request request, uint32_t times)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request *requests = check_calloc(times, sizeof *requests);

    m.requests = check_calloc(times, sizeof(Coord__V1__Request *));
    m.lowest = c->clients[client].answers == c->clients[client].seq ? c->clients[client].seq : 0;
    for (; m.n_requests < times; m.n_requests++) {
        request.seq = ++c->clients[client].seq;
        requests[m.n_requests] = request;
        m.requests[m.n_requests] = &requests[m.n_requests];
    }
    crowd_send(c, client, &m);
    free(m.requests);
    free(requests);
}

static void open_one(struct crowd *c, const char *principal)
{
    uint32_t client = c->clients_count++;
    struct replica_event opened = {.kind = REPLICA_EVENT_STREAM_OPENED,
                                   .now_ns = c->now_ns,
                                   .stream = client + 1,
                                   .stream_kind = REPLICA_STREAM_SESSION,
                                   .principal = principal};
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Open open = COORD__V1__OPEN__INIT;
    uint8_t nonce[16] = {1};

    c->clients[client] = (struct crowd_client){.member = c->leader};
    post(&c->members[c->leader].from_clients, opened, NULL);
    memcpy(nonce + 1, &client, sizeof client);
    open.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
    open.ttl_ms = TTL_MS;
    m.begin_case = COORD__V1__SESSION_REQUEST__BEGIN_OPEN;
    m.open = &open;
    crowd_send(c, client, &m);
}

uint32_t crowd_open(struct crowd *c, uint32_t count, const char *principal)
{
    uint32_t first = c->clients_count;

    c->clients = check_realloc(c->clients, (first + count) * sizeof *c->clients);
    for (uint32_t i = 0; i < count; i++) {
        open_one(c, principal);
        crowd_pace(c, i);
    }
    crowd_settle(c);
    for (uint32_t i = first; i < c->clients_count; i++)
        CHECK(c->clients[i].session != 0);
    return first;
}
