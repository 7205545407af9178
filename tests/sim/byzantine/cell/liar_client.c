/* liar_client.c - what liars tell clients. All liars change a report alike, so that they agree. */
#include "libcoord/base/check.h"
#include "libcoord/base/unpack.h"
#include "tests/sim/byzantine/cell/cell.h"

static struct blob *packed(const ProtobufCMessage *m)
{
    struct blob *bytes = blob_new(protobuf_c_message_get_packed_size(m));

    protobuf_c_message_pack(m, bytes->data);
    return bytes;
}

/* ---- Beats ---- */

void liar_hears_client(struct server *n, const struct replica_event *event)
{
    struct cell *c = cell_of(n->sim);
    const struct channel *channel = channel_find(n->sim, event->stream);
    Coord__V1__KeepAliveReply reply = COORD__V1__KEEP_ALIVE_REPLY__INIT;
    Coord__V1__BeatAnswer answer = COORD__V1__BEAT_ANSWER__INIT, *answers[] = {&answer};
    const Coord__V1__KeepAliveRequest *m;

    if (channel == NULL || channel->kind != REPLICA_STREAM_KEEPALIVE)
        return;
    if (c->succession.is_on)
        c->gang.mood |= 1u << c->succession.lie;
    if (tells(c, CELL_BEAT_OK))
        answer.status = COORD__V1__STATUS__OK;
    else if (tells(c, CELL_BEAT_EXPIRED))
        answer.status = COORD__V1__STATUS__EXPIRED;
    else
        return;
    arena_reset(&c->scratch);
    m = unpack_message(&c->scratch, &coord__v1__keep_alive_request__descriptor, event->bytes);
    reply.answers = answers;
    reply.n_answers = 1;
    for (size_t i = 0; i < m->n_beats; i++) {
        struct blob *bytes;

        answer.session = m->beats[i]->session;
        answer.stamp = m->beats[i]->stamp + c->succession.ahead_ns;
        c->tallies[CELL_UNSENT_STAMPS] += c->succession.ahead_ns != 0;
        bytes = packed(&reply.base);
        channel_send_to_host(n->sim, n->index, event->stream, bytes);
        blob_unref(bytes);
    }
}

/* ---- reports ---- */

/* A refusal becomes a success and the reverse, and events are lost. */
static void falsify(struct cell *c, Coord__V1__Report *report)
{
    Coord__V1__SessionReply *m = unpack_message(&c->scratch, &coord__v1__session_reply__descriptor,
                                                slice_of(report->reply.data, report->reply.len));
    size_t kept = 0;

    for (size_t i = 0; i < m->n_items; i++) {
        Coord__V1__Item *item = m->items[i];

        if (item->kind_case == COORD__V1__ITEM__KIND_ANSWERED) {
            Coord__V1__Answer *a = item->answered->answer;

            a->status = a->status == COORD__V1__STATUS__OK ? COORD__V1__STATUS__NO_NODE
                                                           : COORD__V1__STATUS__OK;
        }
        if (item->kind_case != COORD__V1__ITEM__KIND_EVENT)
            m->items[kept++] = item;
    }
    m->n_items = kept;
    report->reply.len = coord__v1__session_reply__get_packed_size(m);
    report->reply.data = arena_take(&c->scratch, report->reply.len + 1);
    coord__v1__session_reply__pack(m, report->reply.data);
}

bool liar_to_client(struct server *n, struct effect *e)
{
    struct cell *c = cell_of(n->sim);
    const struct channel *channel = channel_find(n->sim, e->stream);
    Coord__V1__SessionReply *m;

    if (channel == NULL || channel->kind == REPLICA_STREAM_EXECUTE)
        return true;
    if (channel->kind == REPLICA_STREAM_KEEPALIVE)
        return !tells(c, CELL_NO_BEAT);
    if (tells(c, CELL_NO_REPORT))
        return false;
    if (often(&c->random, 20) && tells(c, CELL_HANG_UP)) {
        channel_close_by_server(n->sim, n->index, e->stream);
        return false;
    }
    if (often(&c->random, 20) && tells(c, CELL_SURPLUS_REPORT))
        channel_send_to_host(n->sim, n->index, e->stream, e->bytes);
    if (!tells(c, CELL_FALSE_REPORT))
        return true;
    arena_reset(&c->scratch);
    m = unpack_message(&c->scratch, &coord__v1__session_reply__descriptor, blob_slice(e->bytes));
    for (size_t i = 0; i < m->n_reports; i++)
        falsify(c, m->reports[i]);
    blob_unref(e->bytes);
    e->bytes = packed(&m->base);
    return true;
}

void liar_echo(struct cell *c, const struct channel *honest, struct blob *bytes)
{
    const struct juror *j = &c->jurors[honest->owner];

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (is_liar(c, m) && j->channels[honest->server] == honest->id && j->channels[m] != 0 &&
            tells(c, CELL_ECHO))
            channel_send_to_host(&c->sim, m, j->channels[m], bytes);
}
