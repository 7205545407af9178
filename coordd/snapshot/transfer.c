/* transfer.c - see transfer.h. */
#include "coordd/snapshot/transfer.h"

#include <string.h>

#include "coordd/contract/chunk.h"
#include "coordd/snapshot/snapshots.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum {
    /* For a chunk that did not come. Over a link that stands it may be on its way, and the first
     * release sends it as often as it is asked: so the time doubles, up to this. */
    ASK_AGAIN_MS = 500,
    ASK_AGAIN_MS_MAX = 8000,
    /* Then another member is asked, from the beginning. The first chunk is small: who does not
     * send it soon is not there. */
    REPEATS_MAX_FIRST = 2,
    REPEATS_MAX = 4,
    FULL_PAUSE_MS = 5000,   /* when there was no space for it */
    NEXT_TRY_MS = 200,      /* between two members */
    NO_SOURCE_MS = 50,      /* before it looks again for a linked member */
    JOIN_REFUSALS_MAX = 10, /* that a joining member takes from one source */
    HOLD_MS = 30000,        /* a transfer that is not asked on for is given up */
    CHUNK_SENT_BYTES = 512 * 1024,
    CHUNK_SENT_BYTES_FIRST = 16 * 1024,
    SENT_BYTES_PER_MS = 128, /* so slow a link may be before a chunk is sent on it again */
};

/* ---- sending messages ---- */

/* The bytes are the effect's. */
static struct blob *say(struct snapshots *s, uint32_t to, const struct transfer_message *m)
{
    struct effect *e = effects_add(s->out, EFFECT_SEND_PEER);

    e->peer = to;
    e->bytes = s->encode(s->config, m);
    return e->bytes;
}

/* ---- the one that asks ---- */

static void forget(struct transfer_in *in)
{
    state_free(in->state);
    buffer_release(&in->about);
    *in = (struct transfer_in){.source = in->source, .number = in->number};
}

/* A Byzantine cell's requests have no field for it. */
static uint32_t chunks_ahead(const struct snapshots *s)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < TRANSFER_FLIGHT_MAX - 1 && !s->distrusts_peers; i++) {
        int64_t at_ns = s->transfers.in.arrived_ns[i];

        count +=
            at_ns != 0 && at_ns != s->now_ns && s->now_ns - at_ns < ms_to_ns(TRANSFER_QUEUE_MS);
    }
    return count;
}

static void ask(struct snapshots *s, const struct transfer_view *v)
{
    struct transfer_in *in = &s->transfers.in;
    struct transfer_message m = {.number = in->number, .chunk = in->next_chunk};

    m.slot = v->needs;
    m.ahead = chunks_ahead(s);
    if (m.chunk + m.ahead > in->allowed_chunk)
        in->allowed_chunk = m.chunk + m.ahead;
    in->ask_again_ns = s->now_ns + ms_to_ns(in->wait_ms);
    (void)say(s, in->source, &m);
}

static bool is_among(const struct transfer_view *v, uint32_t mask, uint32_t id)
{
    int place = cell_place(v->members, id);

    return place >= 0 && (mask >> place & 1) != 0;
}

static bool can_supply(const struct snapshots *s, const struct transfer_view *v, uint32_t id)
{
    return id != s->config->self && is_among(v, v->linked & v->trusted, id);
}

/* The next member behind `id` in the list that can be asked for its state, or 0. */
static uint32_t member_after(const struct snapshots *s, const struct transfer_view *v, uint32_t id)
{
    const struct cell_config *list = v->members;
    int at = cell_place(list, id);

    for (int i = 1; i <= CELL_MEMBERS_MAX; i++) {
        uint32_t next = list->members[(at + i) % CELL_MEMBERS_MAX].id;

        if (can_supply(s, v, next))
            return next;
    }
    return 0;
}

void transfer_give_up(struct snapshots *s, const struct transfer_view *v, const char *why)
{
    struct transfer_in *in = &s->transfers.in;
    bool begun = in->next_chunk > 0;

    effects_note(s->out, NOTE_PEER, in->source, why);
    forget(in);
    in->source = member_after(s, v, in->source);
    in->ask_again_ns = s->now_ns + ms_to_ns(NEXT_TRY_MS);
    if (begun) {
        effects_add(s->out, EFFECT_CHECKPOINT_ABORT);
        checkpoint_forget(s);
    }
}

static void start(struct snapshots *s, const struct transfer_view *v)
{
    struct transfer_in *in = &s->transfers.in;

    if (s->now_ns < in->ask_again_ns || s->checkpoint.phase == CHECKPOINT_COMMITTING)
        return;
    if (!can_supply(s, v, in->source))
        in->source = can_supply(s, v, v->ahead) ? v->ahead : member_after(s, v, s->config->self);
    if (in->source == 0) {
        in->ask_again_ns = s->now_ns + ms_to_ns(NO_SOURCE_MS);
        return;
    }
    in->phase = TRANSFER_ASKING;
    in->number = (uint64_t)s->now_ns > in->number ? (uint64_t)s->now_ns : in->number + 1;
    in->next_chunk = in->repeats = 0;
    in->wait_ms = ASK_AGAIN_MS;
    ask(s, v);
}

static void ask_again(struct snapshots *s, const struct transfer_view *v)
{
    struct transfer_in *in = &s->transfers.in;

    if (++in->repeats > (in->next_chunk == 0 ? REPEATS_MAX_FIRST : REPEATS_MAX)) {
        transfer_give_up(s, v, "this peer does not answer the request for a snapshot");
        return;
    }
    if (!is_among(v, v->linked, in->source))
        in->wait_ms = ASK_AGAIN_MS;
    else if (in->wait_ms < ASK_AGAIN_MS_MAX)
        in->wait_ms *= 2;
    ask(s, v);
}

/* The first chunk: from here on a checkpoint of our own is under way. */
static void take_over(struct snapshots *s, const struct transfer_message *m)
{
    struct transfer_in *in = &s->transfers.in;

    checkpoint_abandon(s);
    s->checkpoint.phase = CHECKPOINT_TAKEN_OVER;
    effects_add(s->out, EFFECT_CHECKPOINT_BEGIN)->whole = true;
    in->slot = m->slot;
    in->state = state_new(s->config->cell);
    buffer_put(&in->about, m->about->data, m->about->length);
}

static bool load(struct transfer_in *in, struct slice records)
{
    struct reader reader = reader_of(records);
    struct chunk_record record;

    while (chunk_next(&reader, &record))
        if (record.removed || state_load_record(in->state, record.key, record.value) != ERR_OK)
            return false;
    return reader_done(&reader);
}

static bool is_whole(const struct snapshots *s)
{
    const struct transfer_in *in = &s->transfers.in;
    struct checkpoint_about about;

    return state_loaded(in->state) == ERR_OK &&
           checkpoint_read_about(buffer_slice(&in->about), &about) && about.slot == in->slot &&
           about.wrong_at == 0 && checkpoint_is_of(s, &about, in->state);
}

/* No checkpoint lists a member that has just joined. Its request makes the source take one. */
static void refused(struct snapshots *s, const struct transfer_view *v)
{
    struct transfer_in *in = &s->transfers.in;
    bool joining = v->applied == 0 && cell_find(v->members, s->config->self)->joined_slot != 0;

    if (!joining || in->next_chunk > 0 || ++in->refusals > JOIN_REFUSALS_MAX) {
        transfer_give_up(s, v, "this peer has no usable snapshot");
        return;
    }
    in->phase = TRANSFER_NONE;
    in->ask_again_ns = s->now_ns + ms_to_ns((int64_t)in->refusals * NO_SOURCE_MS);
}

static void take_chunk(struct snapshots *s, const struct transfer_view *v,
                       const struct transfer_message *m)
{
    struct transfer_in *in = &s->transfers.in;
    struct effect *e;

    if (m->slot == 0 || m->about == NULL || m->records == NULL ||
        (in->next_chunk == 0 && m->slot < v->needs)) {
        refused(s, v);
        return;
    }
    if (in->next_chunk == 0)
        take_over(s, m);
    else /* the first chunk is small, and says nothing about the link */
        in->arrived_ns[in->next_chunk % (TRANSFER_FLIGHT_MAX - 1)] = s->now_ns;
    in->next_chunk++;
    in->repeats = 0;
    if (m->slot != in->slot || !load(in, blob_slice(m->records))) {
        transfer_give_up(s, v, "this peer sent a malformed snapshot");
        return;
    }
    e = effects_add(s->out, EFFECT_CHECKPOINT_PUT);
    e->bytes = blob_ref(m->records);
    s->checkpoint.puts++;
    if (!m->done) {
        in->owed = s->checkpoint.puts >= CHECKPOINT_PUTS_MAX;
        if (!in->owed)
            ask(s, v);
        return;
    }
    if (!is_whole(s)) {
        transfer_give_up(s, v, "this peer sent a snapshot that fails verification");
        return;
    }
    checkpoint_complete(s, in->slot, checkpoint_about_copy(s, buffer_slice(&in->about)));
    in->phase = TRANSFER_SAVING;
}

void transfer_room(struct snapshots *s, const struct transfer_view *v)
{
    struct transfer_in *in = &s->transfers.in;

    if (in->phase == TRANSFER_ASKING && in->owed && s->checkpoint.puts < CHECKPOINT_PUTS_MAX) {
        in->owed = false;
        ask(s, v);
    }
}

bool transfer_saved(struct snapshots *s, uint64_t slot)
{
    struct transfer_in *in = &s->transfers.in;

    if (in->phase != TRANSFER_SAVING || slot != in->slot)
        return false;
    in->phase = TRANSFER_ARRIVED;
    return true;
}

void transfer_lost(struct snapshots *s)
{
    struct transfer_in *in = &s->transfers.in;

    if (s->checkpoint.phase != CHECKPOINT_TAKEN_OVER)
        return;
    forget(in);
    in->ask_again_ns = s->now_ns + ms_to_ns(FULL_PAUSE_MS); /* the sender has its part of it too */
}

struct state *transfer_install(struct snapshots *s, struct checkpoint_about *ret_about)
{
    struct transfer_in *in = &s->transfers.in;

    CHECK(checkpoint_read_about(buffer_slice(&in->about), ret_about)); /* is_whole() said so */
    s->state = in->state;
    in->state = NULL;
    checkpoint_loaded(s, ret_about);
    return s->state;
}

void transfer_end(struct snapshots *s)
{
    struct transfer_in *in = &s->transfers.in;

    /* What is saved and not installed is a checkpoint like any other, but it is not what the
     * present state's changes count from. */
    if (in->state != NULL) {
        s->checkpoint.slot = in->slot;
        checkpoint_forget(s);
    }
    forget(in);
    in->source = 0;
}

/* ---- the one that is asked ---- */

static void drop_sent(struct transfer_out *t)
{
    for (uint32_t i = 0; i < TRANSFER_FLIGHT_MAX; i++)
        blob_unref(t->sent[i]);
}

static void end(struct snapshots *s, struct transfer_out *t)
{
    struct effect *e = effects_add(s->out, EFFECT_READ_CHECKPOINT);

    e->token = t->token; /* bytes_max 0: it is read no more */
    drop_sent(t);
    *t = (struct transfer_out){0};
}

static void read_on(struct snapshots *s, struct transfer_out *t)
{
    struct effect *e;

    if (t->reading || t->done || t->next_chunk > t->allowed_chunk)
        return;
    e = effects_add(s->out, EFFECT_READ_CHECKPOINT);
    e->token = t->token;
    e->bytes_max = t->next_chunk == 0 ? CHUNK_SENT_BYTES_FIRST : CHUNK_SENT_BYTES;
    t->reading = true;
}

static struct transfer_out *out_to(struct snapshots *s, uint32_t peer)
{
    struct transfer_out *free_one = NULL;

    for (uint32_t i = 0; i < CHECKPOINT_READERS_MAX; i++) {
        struct transfer_out *t = &s->transfers.out[i];

        if (t->peer == peer)
            return t;
        if (t->peer == 0)
            free_one = t;
    }
    return free_one;
}

/* A finished transfer is kept only in case its last chunk was lost. It yields to a new one. */
static struct transfer_out *end_finished(struct snapshots *s)
{
    for (uint32_t i = 0; i < CHECKPOINT_READERS_MAX; i++) {
        struct transfer_out *t = &s->transfers.out[i];

        if (t->done && s->now_ns >= t->again_ns) {
            end(s, t);
            return t;
        }
    }
    return NULL;
}

/* Notes that a chunk was sent. A repeated request gets it again only after the time that it needs
 * to arrive. */
static void sent(const struct snapshots *s, struct transfer_out *t)
{
    const struct blob *last = t->sent[(t->next_chunk - 1) % TRANSFER_FLIGHT_MAX];

    t->again_ns = s->now_ns + ms_to_ns((int64_t)(last->length / SENT_BYTES_PER_MS));
}

static void send_again(struct snapshots *s, struct transfer_out *t)
{
    if (!s->distrusts_peers || ++t->repeats <= REPEATS_MAX)
        t->until_ns = s->now_ns + ms_to_ns(HOLD_MS);
    if (s->now_ns < t->again_ns)
        return;
    for (uint32_t chunk = t->asked_chunk; chunk < t->next_chunk; chunk++) {
        struct effect *e = effects_add(s->out, EFFECT_SEND_PEER);

        e->peer = t->peer;
        e->bytes = blob_ref(t->sent[chunk % TRANSFER_FLIGHT_MAX]);
    }
    sent(s, t);
}

static void refuse(struct snapshots *s, uint32_t to, const struct transfer_message *asked)
{
    struct transfer_message m = {
        .answer = true, .number = asked->number, .chunk = asked->chunk, .done = true};

    m.records = blob_new(0);
    m.about = blob_new(0);
    (void)say(s, to, &m);
    blob_unref(m.records);
    blob_unref(m.about);
}

static void asked(struct snapshots *s, const struct transfer_view *v, uint32_t from,
                  const struct transfer_message *m)
{
    struct transfer_out *t = out_to(s, from);

    if (m->chunk == 0 && (s->checkpoint.slot < m->slot || v->withheld)) {
        checkpoint_want(s, m->slot, v->applied);
        refuse(s, from, m);
        return;
    }
    if (t == NULL && m->chunk == 0)
        t = end_finished(s);
    if (t == NULL)
        return; /* it asks again, or asks another */
    if (t->peer != 0 && t->number == m->number && m->chunk == t->asked_chunk &&
        m->chunk < t->next_chunk) {
        send_again(s, t);
        return;
    }
    if (m->chunk == 0 && (t->peer == 0 || t->number != m->number || t->next_chunk > 0)) {
        if (t->peer != 0)
            end(s, t);
        t->peer = from;
        t->number = m->number;
        t->begun_ns = s->now_ns;
        t->token = ++s->transfers.last_token;
    }
    if (t->peer == 0 || t->number != m->number || m->chunk < t->asked_chunk ||
        m->chunk > t->next_chunk || (m->chunk == t->next_chunk && (t->reading || t->done)))
        return;
    for (; t->asked_chunk < m->chunk; t->asked_chunk++) {
        blob_unref(t->sent[t->asked_chunk % TRANSFER_FLIGHT_MAX]);
        t->sent[t->asked_chunk % TRANSFER_FLIGHT_MAX] = NULL;
    }
    t->allowed_chunk =
        m->chunk + (m->ahead < TRANSFER_FLIGHT_MAX ? m->ahead : TRANSFER_FLIGHT_MAX - 1);
    t->until_ns = s->now_ns + ms_to_ns(HOLD_MS);
    read_on(s, t);
}

void transfer_read(struct snapshots *s, const struct replica_event *e)
{
    for (uint32_t i = 0; i < CHECKPOINT_READERS_MAX; i++) {
        struct transfer_out *t = &s->transfers.out[i];
        struct transfer_message m = {.answer = true, .number = t->number};

        if (t->peer == 0 || t->token != e->token || !t->reading)
            continue;
        m.chunk = t->next_chunk;
        m.slot = e->slot;
        m.done = e->last;
        m.records = blob_copy(e->bytes);
        m.about = blob_copy(e->about);
        t->reading = false;
        t->slot = e->slot;
        t->done = e->last;
        t->next_chunk++;
        t->repeats = 0;
        blob_unref(t->sent[m.chunk % TRANSFER_FLIGHT_MAX]);
        t->sent[m.chunk % TRANSFER_FLIGHT_MAX] = blob_ref(say(s, t->peer, &m));
        sent(s, t);
        blob_unref(m.records);
        blob_unref(m.about);
        if (e->slot == 0)
            end(s, t);
        else
            read_on(s, t);
        return;
    }
}

void transfer_link(struct snapshots *s, uint32_t peer)
{
    struct transfer_in *in = &s->transfers.in;

    for (uint32_t i = 0; i < CHECKPOINT_READERS_MAX; i++)
        if (s->transfers.out[i].peer == peer)
            s->transfers.out[i].again_ns = 0;
    if (in->phase == TRANSFER_ASKING && in->source == peer && !in->owed)
        in->ask_again_ns = ns_min(in->ask_again_ns, s->now_ns + ms_to_ns(ASK_AGAIN_MS));
}

void transfer_withdraw(struct snapshots *s, const struct transfer_view *v)
{
    if (s->transfers.in.phase == TRANSFER_ASKING)
        transfer_give_up(s, v,
                         "snapshot transfer from this peer abandoned: a newer snapshot is needed");
    for (uint32_t i = 0; i < CHECKPOINT_READERS_MAX; i++)
        if (s->transfers.out[i].peer != 0)
            end(s, &s->transfers.out[i]);
}

uint64_t transfer_holds(const struct snapshots *s)
{
    uint64_t slot = UINT64_MAX;

    for (uint32_t i = 0; i < CHECKPOINT_READERS_MAX; i++) {
        const struct transfer_out *t = &s->transfers.out[i];

        if (t->peer != 0 && t->slot != 0 && t->slot < slot)
            slot = t->slot;
    }
    return slot;
}

/* ---- both ---- */

bool transfer_awaits(const struct snapshots *s, uint32_t from, const struct transfer_message *m)
{
    const struct transfer_in *in = &s->transfers.in;

    return in->phase == TRANSFER_ASKING && from == in->source && m->number == in->number &&
           m->chunk == in->next_chunk && m->chunk <= in->allowed_chunk;
}

void transfer_receive(struct snapshots *s, const struct transfer_view *v, uint32_t from,
                      const struct transfer_message *m)
{
    if (!m->answer)
        asked(s, v, from, m);
    else if (transfer_awaits(s, from, m))
        take_chunk(s, v, m);
}

void transfer_fetch(struct snapshots *s, const struct transfer_view *v)
{
    const struct transfer_in *in = &s->transfers.in;

    if (in->phase == TRANSFER_NONE)
        start(s, v);
    else if (in->phase == TRANSFER_ASKING && !in->owed && s->now_ns >= in->ask_again_ns)
        ask_again(s, v);
}

/* A liar can draw a transfer out for days, and the log and the -wal grow meanwhile. */
static bool fills_the_disk(const struct snapshots *s, const struct transfer_out *t)
{
    return s->distrusts_peers && s->checkpoint.low && t->slot < s->checkpoint.slot &&
           s->now_ns - t->begun_ns >= ms_to_ns(HOLD_MS);
}

void transfer_expire(struct snapshots *s)
{
    for (uint32_t i = 0; i < CHECKPOINT_READERS_MAX; i++) {
        struct transfer_out *t = &s->transfers.out[i];

        if (t->peer != 0 && (s->now_ns >= t->until_ns || fills_the_disk(s, t)))
            end(s, t);
    }
}

int64_t transfer_wake_at(const struct snapshots *s, bool behind)
{
    const struct transfer_in *in = &s->transfers.in;
    int64_t at = NEVER_NS;

    if (in->phase == TRANSFER_ASKING && !in->owed)
        at = in->ask_again_ns;
    else if (in->phase == TRANSFER_NONE && behind)
        at = ns_max(in->ask_again_ns, s->now_ns + ms_to_ns(1));
    for (uint32_t i = 0; i < CHECKPOINT_READERS_MAX; i++)
        if (s->transfers.out[i].peer != 0)
            at = ns_min(at, s->transfers.out[i].until_ns);
    return at;
}

uint64_t transfer_received_bytes(const struct snapshots *s)
{
    return s->transfers.in.state == NULL ? 0 : state_bytes(s->transfers.in.state);
}

void transfer_release(struct snapshots *s)
{
    forget(&s->transfers.in);
    for (uint32_t i = 0; i < CHECKPOINT_READERS_MAX; i++)
        drop_sent(&s->transfers.out[i]);
}
