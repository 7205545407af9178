/* leader.c - a model of a leader. It sends through the shipped turns and
 * outboxes, as coordd/rpc/stream_turns.c does. */
#include <inttypes.h>

#include "coordd/contract/event.h"
#include "libcoord/base/check.h"
#include "tests/sim/lines/world.h"

void line_leader_report(const struct turn *turn, struct turn_report *ret)
{
    const struct subscriber *s =
        container_of((struct turn *)(uintptr_t)turn, struct subscriber, turn);
    const struct line_plan *p = &s->world->plan;

    *ret =
        (struct turn_report){.at_ns = s->world->now_ns,
                             .round_trip_ns = p->route_has_grown ? 0 : ms_to_ns(p->round_trip_ms),
                             .delivered_bytes = s->flow.acked_bytes,
                             .in_flight_bytes = s->flow.sent_bytes - s->flow.acked_bytes,
                             .is_done = s->flow.acked_bytes >= s->turn_end_bytes};
}

void line_leader_ask(struct turn *turn)
{
    struct subscriber *s = container_of(turn, struct subscriber, turn);

    line_write(&s->flow, slice_of(NULL, 0), false);
    s->world->tallies[LINE_TALLY_ASKED]++;
}

static void send_item(struct subscriber *s, Coord__V1__Item *item)
{
    Coord__V1__SessionReply reply = COORD__V1__SESSION_REPLY__INIT;

    reply.items = &item;
    reply.n_items = 1;
    struct blob *bytes = blob_new(coord__v1__session_reply__get_packed_size(&reply));

    coord__v1__session_reply__pack(&reply, bytes->data);
    if (outbox_wants(&s->outbox, bytes)) {
        outbox_put(&s->world->outboxes, &s->outbox, bytes);
    } else {
        line_write(&s->flow, blob_slice(bytes), false);
    }
    blob_unref(bytes);
}

/* It waits for the next heartbeat, whose packets may stall like those to a client. A repetition
 * while it waits gets no answer of its own. */
static void hold_renewal(struct subscriber *s, bool is_apart, const Coord__V1__Beat *beat)
{
    enum { HEARTBEAT_MS = 100, STALL_MS = 300, STALLS_ONE_IN = 4 };
    struct line_world *w = s->world;
    int64_t wait_ns = ms_to_ns(HEARTBEAT_MS) - w->now_ns % ms_to_ns(HEARTBEAT_MS);

    if (w->plan.stall_ppm != 0 && w->turns.running_count > 0 && s->flow.stalled_until_ns == 0 &&
        prng_chance(&w->random, 1, STALLS_ONE_IN)) {
        wait_ns += ms_to_ns(STALL_MS);
        s->flow.stalled_until_ns = w->now_ns; /* it counts as this client's one stall */
    }
    if (s->renewals[is_apart].due_ns == 0)
        s->renewals[is_apart] = (struct line_renewal){beat->stamp, w->now_ns + wait_ns};
}

/* On the KeepAlive stream, the answer is the bare stamp. */
static void answer_renewal(struct subscriber *s, bool is_apart)
{
    Coord__V1__BeatAnswer renewal = COORD__V1__BEAT_ANSWER__INIT;
    Coord__V1__Item item = COORD__V1__ITEM__INIT;

    s->renewals[is_apart].due_ns = 0;
    renewal.session = s->index + 1;
    renewal.stamp = s->renewals[is_apart].stamp;
    item.beat = &renewal;
    item.kind_case = COORD__V1__ITEM__KIND_BEAT;
    if (is_apart)
        line_write(&s->flow, slice_of(&renewal.stamp, sizeof renewal.stamp), true);
    else
        send_item(s, &item);
}

static void send_begun(struct subscriber *s)
{
    uint8_t secret[16] = {0};
    Coord__V1__SessionOpened session = COORD__V1__SESSION_OPENED__INIT;
    Coord__V1__Answer begun = COORD__V1__ANSWER__INIT;
    Coord__V1__Item item = COORD__V1__ITEM__INIT;

    session.session = s->index + 1;
    session.secret = (ProtobufCBinaryData){sizeof secret, secret};
    begun.opened = &session;
    begun.body_case = COORD__V1__ANSWER__BODY_OPENED;
    item.begun = &begun;
    item.kind_case = COORD__V1__ITEM__KIND_BEGUN;
    send_item(s, &item);
}

void line_leader_request(struct subscriber *s, struct slice bytes)
{
    Coord__V1__SessionRequest *m =
        coord__v1__session_request__unpack(NULL, bytes.length, bytes.data);

    CHECK(m != NULL);
    if (m->begin_case == COORD__V1__SESSION_REQUEST__BEGIN_OPEN)
        send_begun(s);
    for (size_t i = 0; i < m->n_beats; i++)
        hold_renewal(s, false, m->beats[i]);
    coord__v1__session_request__free_unpacked(m, NULL);
}

void line_leader_beat(struct subscriber *s, struct slice bytes)
{
    Coord__V1__KeepAliveRequest *m =
        coord__v1__keep_alive_request__unpack(NULL, bytes.length, bytes.data);

    CHECK(m != NULL && m->n_beats == 1);
    hold_renewal(s, true, m->beats[0]);
    s->world->tallies[LINE_TALLY_LATE_BEATS]++;
    coord__v1__keep_alive_request__free_unpacked(m, NULL);
}

/* Each message is different, because it names the client's own watch. */
void line_leader_change(struct line_world *w, uint32_t number)
{
    Coord__V1__Event event = COORD__V1__EVENT__INIT;
    Coord__V1__Item item = COORD__V1__ITEM__INIT;

    w->value.data[0] = (uint8_t)number;
    event.kind = COORD__V1__EVENT__KIND__CONTENT;
    event.revision = number;
    event.value = (ProtobufCBinaryData){w->value.length, w->value.data};
    item.event = &event;
    item.kind_case = COORD__V1__ITEM__KIND_EVENT;
    for (uint32_t i = 0; i < w->plan.clients_count; i++) {
        event.watch = 1 + (uint64_t)i * i;
        send_item(&w->subscribers[i], &item);
    }
    w->tallies[LINE_TALLY_SHARED_VALUES] += w->outboxes.values.count;
    /* A value that happens to begin like a message leaves a small part of itself unshared. */
    uint64_t most = OUTBOXES_UNSHARED_BYTES + (number + 1) * (uint64_t)w->value.length +
                    (uint64_t)w->plan.clients_count * (KIB + STREAM_LARGE_BYTES);

    if (w->outboxes.stored_bytes > most)
        journal_fail(&w->journal, VERDICT_SAFETY, "the outboxes store %" PRIu64 " bytes (OB3)",
                     w->outboxes.stored_bytes);
}

void line_leader_tick(struct line_world *w)
{
    for (struct subscriber *s = w->subscribers; s < w->subscribers + w->plan.clients_count; s++) {
        for (int is_apart = 0; is_apart < 2; is_apart++)
            if (s->renewals[is_apart].due_ns != 0 && s->renewals[is_apart].due_ns <= w->now_ns)
                answer_renewal(s, is_apart);
        if (s->outbox.bytes > 0 && s->flow.sent_bytes >= s->turn_end_bytes)
            turns_wait(&w->turns, &s->turn);
    }
    for (struct turn *turn; (turn = turns_next(&w->turns, w->now_ns)) != NULL;) {
        struct subscriber *s = container_of(turn, struct subscriber, turn);
        struct buffer bytes = BUFFER_INIT;

        turns_begin(&w->turns, turn, outbox_take(&w->outboxes, &s->outbox, 1, &bytes));
        journal_trace(&w->journal, "c%" PRIu32 " has its turn, as one of %" PRIu32, s->index,
                      w->turns.running_count);
        line_write(&s->flow, buffer_slice(&bytes), false);
        buffer_release(&bytes);
        s->turn_end_bytes = s->flow.written_bytes;
        w->tallies[LINE_TALLY_TURNS]++;
    }
    turns_check(&w->turns);
}
