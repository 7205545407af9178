/* trace.c - see trace.h. */
#include "tests/unit/golden/trace.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "coordd/replica/peer_codec.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "tests/unit/golden/words.h"

enum { SAY_MAX = 256, WHO_WIDTH = 18 };

/* ---- the lines of one step ---- */

static struct trace_line *line_add(struct trace_step *s, enum trace_party party)
{
    struct trace_line *line = &s->lines[s->lines_count];

    CHECK(s->lines_count < TRACE_LINES_MAX);
    s->lines_count++;
    line->party = party;
    line->peers = 0;
    line->client = 0;
    buffer_clear(&line->text);
    return line;
}

static bool same_text(const struct trace_line *a, const struct trace_line *b)
{
    return slice_equal(buffer_slice(&a->text), buffer_slice(&b->text));
}

/* The last line went to a peer. If others were told the same, and this peer nothing since,
 * it joins them. */
static void join_peers(struct trace_step *s)
{
    struct trace_line *last = &s->lines[s->lines_count - 1];

    for (struct trace_line *at = last - 1; at >= s->lines; at--) {
        if (at->party != TRACE_PEERS)
            continue;
        if (at->peers & last->peers)
            return;
        if (same_text(at, last)) {
            at->peers |= last->peers;
            s->lines_count--;
            return;
        }
    }
}

/* Whether this peer was told the same the last time, but for the round. */
static bool is_news(struct trace *t, uint32_t from, uint32_t to, const struct message *m)
{
    struct message plain = *m;
    struct buffer *said, now = BUFFER_INIT;
    bool same;

    if (m->kind != MESSAGE_ACCEPT && m->kind != MESSAGE_ACCEPTED)
        return true;
    plain.round = 0;
    plain.entries_count = 0; /* else it is news, but what follows may not be */
    words_of_message(&now, &plain);
    said = &t->said[m->kind == MESSAGE_ACCEPT][from][to];
    same = slice_equal(buffer_slice(said), buffer_slice(&now));
    buffer_release(said);
    *said = now;
    return !same || m->entries_count > 0;
}

/* Else each trace would change with the number of heartbeats before it. */
static void count_rounds_from_here(struct trace *t, struct message *m)
{
    if (t->first_ballot == 0 && m->kind == MESSAGE_ACCEPT) {
        t->first_ballot = m->ballot;
        t->rounds_before = m->round - 1;
    }
    if (m->ballot == t->first_ballot)
        m->round -= m->round < t->rounds_before ? m->round : t->rounds_before;
}

static void on_peer(struct trace *t, struct trace_step *s, const struct effect *e)
{
    struct arena arena;
    struct peer_envelope envelope;
    struct message m;
    struct trace_line *line;

    arena_init(&arena, MIB);
    CHECK(peer_decode(&t->cell->config, &arena, blob_slice(e->bytes), &envelope, &m));
    count_rounds_from_here(t, &m);
    if (m.kind != MESSAGE_POSITIONS && (is_news(t, envelope.from, e->peer, &m) || t->beats)) {
        line = line_add(s, TRACE_PEERS);
        line->peers = 1u << e->peer;
        words_of_message(&line->text, &m);
        join_peers(s);
    }
    message_release(&m);
    arena_release(&arena);
}

static const ProtobufCMessageDescriptor *type_of(const struct trace *t, uint64_t stream, bool reply)
{
    switch (t->kinds[stream]) {
    case REPLICA_STREAM_SESSION:
        return reply ? &coord__v1__session_reply__descriptor
                     : &coord__v1__session_request__descriptor;
    case REPLICA_STREAM_KEEPALIVE:
        return reply ? &coord__v1__keep_alive_reply__descriptor
                     : &coord__v1__keep_alive_request__descriptor;
    default:
        return reply ? &coord__v1__answer__descriptor : &coord__v1__execute_request__descriptor;
    }
}

static void on_client(struct trace *t, struct trace_step *s, uint64_t stream, bool reply,
                      struct slice bytes)
{
    ProtobufCMessage *m =
        protobuf_c_message_unpack(type_of(t, stream, reply), NULL, bytes.length, bytes.data);
    struct trace_line *line = line_add(s, reply ? TRACE_TO_CLIENT : TRACE_FROM_CLIENT);

    CHECK(m != NULL);
    if (t->clients[stream] == 0)
        t->clients[stream] = (char)('A' + t->clients_count++);
    line->client = t->clients[stream];
    words_of_fields(&line->text, m);
    protobuf_c_message_free_unpacked(m, NULL);
}

static void on_event(struct trace *t, struct trace_step *s, const struct replica_event *e)
{
    if (e->kind == REPLICA_EVENT_STREAM_OPENED)
        t->kinds[e->stream] = e->stream_kind;
    else if (e->kind == REPLICA_EVENT_STREAM_MESSAGE)
        on_client(t, s, e->stream, false, e->bytes);
    else if (e->kind == REPLICA_EVENT_PERSISTED)
        words(&line_add(s, TRACE_DISK)->text, "all of that is durable");
    else if (e->kind == REPLICA_EVENT_CHECKPOINTED)
        words(&line_add(s, TRACE_DISK)->text, "the checkpoint is durable");
}

static void on_effect(struct trace *t, struct trace_step *s, const struct effect *e)
{
    if (e->kind == EFFECT_SEND_PEER) {
        on_peer(t, s, e);
    } else if (e->kind == EFFECT_SEND_STREAM) {
        on_client(t, s, e->stream, true, blob_slice(e->bytes));
    } else if (e->kind == EFFECT_NOTE && e->note == NOTE_SERVING) {
        words(&line_add(s, TRACE_SELF)->text, "serves clients");
    } else if (e->kind == EFFECT_HALT) {
        words(&line_add(s, TRACE_SELF)->text, "halts: %s", e->text);
    } else if (!words_of_disk(&line_add(s, TRACE_DISK)->text, e)) {
        s->lines_count--;
    }
}

static void on_view(struct trace *t, struct trace_step *s, int i)
{
    struct replica_view view;

    cell_view(t->cell, i, &view);
    if (t->roles[i] == NULL || strcmp(view.role, t->roles[i]) != 0)
        words(&line_add(s, TRACE_SELF)->text, "is %s", view.role);
    t->roles[i] = view.role;
    if (view.applied > t->applied[i])
        words(&line_add(s, TRACE_SELF)->text, "has applied all to slot %llu",
              (unsigned long long)view.applied);
    t->applied[i] = view.applied;
}

/* ---- the steps of one millisecond ---- */

static bool same_lines(const struct trace_step *a, const struct trace_step *b)
{
    if (a->lines_count != b->lines_count)
        return false;
    for (int i = 0; i < a->lines_count; i++) {
        const struct trace_line *x = &a->lines[i], *y = &b->lines[i];

        if (x->party != y->party || x->peers != y->peers || x->client != y->client ||
            !same_text(x, y))
            return false;
    }
    return true;
}

/* The last step joins one with the same lines, if its member did nothing since. */
static void join_steps(struct trace *t)
{
    struct trace_step *last = &t->steps[t->steps_count - 1];

    for (struct trace_step *at = last - 1; at >= t->steps && !(at->members & last->members); at--) {
        if (same_lines(at, last)) {
            at->members |= last->members;
            t->steps_count--;
            return;
        }
    }
}

static void say_members(struct buffer *to, uint32_t mask)
{
    const char *between = "";

    for (unsigned id = 1; id <= CELL_MEMBERS; id++) {
        if (mask & 1u << id) {
            words(to, "%s%u", between, id);
            between = ",";
        }
    }
}

static void say_who(struct buffer *to, uint32_t members, const struct trace_line *line)
{
    if (line->party == TRACE_FROM_CLIENT)
        words(to, "%c -> ", line->client);
    say_members(to, members);
    if (line->party == TRACE_TO_CLIENT)
        words(to, " -> %c", line->client);
    else if (line->party == TRACE_DISK)
        words(to, " disk");
    else if (line->party == TRACE_PEERS)
        words(to, " -> ");
    say_members(to, line->peers);
}

static void flush(struct trace *t)
{
    struct buffer who = BUFFER_INIT;

    for (int i = 0; i < t->steps_count; i++) {
        const struct trace_step *s = &t->steps[i];

        for (int k = 0; k < s->lines_count; k++) {
            const struct trace_line *line = &s->lines[k];

            buffer_clear(&who);
            say_who(&who, s->members, line);
            words(&t->text, "%5lld ms  %-*.*s", (long long)((t->now_ns - t->zero_ns) / NS_PER_MS),
                  WHO_WIDTH, (int)who.length, (const char *)who.data);
            buffer_put(&t->text, line->text.data, line->text.length);
            buffer_put(&t->text, "\n", 1);
        }
    }
    t->steps_count = 0;
    buffer_release(&who);
}

static void on_step(void *listener, int i, const struct replica_event *e, const struct effects *out)
{
    struct trace *t = listener;
    struct trace_step *s;

    if (t->now_ns != e->now_ns)
        flush(t);
    t->now_ns = e->now_ns;
    CHECK(t->steps_count < TRACE_STEPS_MAX);
    s = &t->steps[t->steps_count++];
    s->members = 1u << (i + 1);
    s->lines_count = 0;
    on_event(t, s, e);
    on_view(t, s, i);
    for (uint32_t k = 0; k < out->count;) {
        if (out->list[k].kind == EFFECT_PERSIST_ENTRY)
            k += words_of_rows(&line_add(s, TRACE_DISK)->text, &out->list[k], out->count - k);
        else
            on_effect(t, s, &out->list[k++]);
    }
    if (s->lines_count == 0)
        t->steps_count--;
    else
        join_steps(t);
}

/* ---- for scenarios ---- */

void trace_init(struct trace *t, struct cell *c)
{
    memset(t, 0, sizeof *t);
    t->cell = c;
    c->listen = on_step;
    c->listener = t;
    trace_begin(t);
}

void trace_release(struct trace *t)
{
    for (int i = 0; i < TRACE_STEPS_MAX; i++)
        for (int k = 0; k < TRACE_LINES_MAX; k++)
            buffer_release(&t->steps[i].lines[k].text);
    for (int i = 0; i <= CELL_MEMBERS; i++) {
        for (int k = 0; k <= CELL_MEMBERS; k++) {
            buffer_release(&t->said[0][i][k]);
            buffer_release(&t->said[1][i][k]);
        }
    }
    buffer_release(&t->text);
}

void trace_begin(struct trace *t)
{
    t->steps_count = 0;
    buffer_clear(&t->text);
    memset(t->clients, 0, sizeof t->clients);
    t->clients_count = 0;
    t->first_ballot = t->rounds_before = 0;
    t->zero_ns = t->now_ns = t->cell->now_ns;
}

void trace_say(struct trace *t, const char *format, ...)
{
    char text[SAY_MAX];
    va_list arguments;

    flush(t);
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    words(&t->text, "%s# %s\n", t->text.length > 0 ? "\n" : "", text);
}

struct slice trace_text(struct trace *t)
{
    flush(t);
    return buffer_slice(&t->text);
}
