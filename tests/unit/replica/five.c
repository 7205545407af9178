/* five.c - see five.h. */
#include "tests/unit/replica/five.h"

#include <stdlib.h>
#include <string.h>

#include "coordd/replica/peer_codec.h"
#include "libcoord/base/check.h"

static void observe(void *five, int i, const struct replica_event *event, const struct effects *out)
{
    struct five *f = five;
    struct five_member *m = &f->members[i];

    (void)event;
    m->quarantined_once = m->quarantined_once || five_view(f, (uint32_t)i + 1).quarantined;
    for (uint32_t k = 0; k < out->count; k++) {
        const struct effect *e = &out->list[k];

        if (e->kind == EFFECT_NOTE)
            m->warnings += strstr(e->text, "too few members reported a hash") != NULL;
        if (e->kind == EFFECT_HALT) {
            memcpy(m->text, e->text, sizeof m->text);
            m->halted = m->text;
        }
    }
}

static bool is_lost(struct cell *c, const struct cell_letter *l)
{
    struct five *f = c->listener;
    struct replica_config config = cell_config(c, l->to);
    struct peer_envelope envelope;
    struct message m;
    struct arena arena;
    bool lost;

    arena_init(&arena, 16 * 1024 * 1024);
    CHECK(peer_decode(&config, &arena, blob_slice(l->bytes), &envelope, &m));
    lost = f->lost != 0 && m.kind == f->lost;
    if (m.kind == MESSAGE_TRANSFERRED) {
        message_release(&f->seen);
        f->seen = m;
    } else {
        message_release(&m);
    }
    arena_release(&arena);
    return lost;
}

void five_run(struct five *f, int ms)
{
    for (int t = 0; t < ms; t++) {
        cell_run(f->cell, 1);
        for (int i = 0; i < FIVE; i++)
            if (f->members[i].halted != NULL && f->cell->members[i].replica != NULL)
                cell_crash(f->cell, i);
    }
}

void five_down(struct five *f, uint32_t id)
{
    cell_crash(f->cell, (int)id - 1);
}

void five_up(struct five *f, uint32_t id)
{
    f->members[id - 1].halted = NULL;
    f->cell->members[id - 1].durable.used = 1;
    cell_start(f->cell, (int)id - 1);
}

struct five *five_new(void)
{
    struct five *f = check_calloc(1, sizeof *f);
    struct cell *c = cell_new();

    f->cell = c;
    c->config.checkpoint_slots = 10;
    c->config.log_keep_slots = 5;
    c->config.log_unapplied_entries = FIVE_UNAPPLIED_MAX;
    c->intercept = is_lost;
    c->listen = observe;
    c->listener = f;
    cell_start_all(c);
    (void)cell_leader(c);
    return f;
}

void five_free(struct five *f)
{
    cell_free(f->cell);
    message_release(&f->seen);
    free(f);
}

struct replica_view five_view(const struct five *f, uint32_t id)
{
    struct replica_view view = {.role = "down"};

    if (f->cell->members[id - 1].replica != NULL)
        cell_view(f->cell, (int)id - 1, &view);
    return view;
}

uint32_t five_leader(const struct five *f)
{
    for (uint32_t id = 1; id <= FIVE; id++)
        if (five_view(f, id).serving)
            return id;
    return 0;
}

void five_put(struct five *f, const char *content)
{
    (void)cell_put(f->cell, cell_leader(f->cell), "/a", content);
    five_run(f, 100);
}

int five_stale(struct five *f, uint32_t id)
{
    Coord__V1__ExecuteRequest request = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Get get = COORD__V1__GET__INIT;
    uint64_t stream = cell_open(f->cell, (int)id - 1, REPLICA_STREAM_EXECUTE);
    int status;

    get.path = (char *)"/a";
    read.freshness = COORD__V1__FRESHNESS__STALE;
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &get;
    request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
    request.read = &read;
    cell_send(f->cell, stream, &request.base);
    status = cell_put_answer(f->cell, stream);
    return status == COORD__V1__STATUS__NOT_LEADER ? -1 : status;
}

void five_say(struct five *f, uint32_t from, uint32_t to, const struct message *m)
{
    struct replica_config config = cell_config(f->cell, (int)from - 1);
    struct blob *bytes = peer_encode(&config, m);
    struct replica_event e = {
        .kind = REPLICA_EVENT_PEER_MESSAGE, .peer = from, .bytes = blob_slice(bytes)};

    cell_step(f->cell, (int)to - 1, &e);
    blob_unref(bytes);
}
