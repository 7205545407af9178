/* subscriber.c - one client: the shipped session, and the checks of what it receives. */
#include <inttypes.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tests/sim/lines/world.h"

static void step(struct subscriber *s, struct client_event event)
{
    struct line_world *w = s->world;
    bool connects = false;

    event.now_ns = w->now_ns;
    client_session_step(s->session, &event, &w->effects);
    s->wake_at_ns = w->effects.wake_at_ns;
    for (const struct client_effect *e = w->effects.list; e < w->effects.list + w->effects.count;
         e++) {
        if (e->kind == CLIENT_EFFECT_SEND)
            line_leader_request(s, buffer_slice(&e->bytes));
        else if (e->kind == CLIENT_EFFECT_KEEPALIVE)
            line_leader_beat(s, buffer_slice(&e->bytes));
        else if (e->kind == CLIENT_EFFECT_STATE && e->state != CLIENT_SESSION_SAFE)
            journal_fail(&w->journal, VERDICT_LIVENESS, "c%" PRIu32 " has lost its lease",
                         s->index);
        else if (e->kind == CLIENT_EFFECT_CONNECT || e->kind == CLIENT_EFFECT_DISCONNECT)
            connects = true;
    }
    if (connects && s->links_count++ > 0)
        journal_fail(&w->journal, VERDICT_LIVENESS,
                     "c%" PRIu32 " has left the leader, so its value would be sent again",
                     s->index);
    else if (connects)
        step(s, (struct client_event){.kind = CLIENT_EVENT_LINK_UP, .alone = s->index % 4 != 0});
}

void subscriber_init(struct subscriber *s, struct line_world *w, uint32_t index)
{
    static const char *const endpoints[] = {"leader:7400"};

    *s = (struct subscriber){.world = w, .index = index, .is_healthy = true};
    s->flow.limit_bytes = UINT64_MAX;
    list_init(&s->flow.messages);
    outbox_init(&s->outbox);
    turn_init(&s->turn, &s->counted_bytes);
    s->session = client_session_new(&(struct client_session_config){
        .grace_ms = CLIENT_SESSION_GRACE_MS_DEFAULT,
        .round_trip_ms = w->plan.round_trip_ms,
        .endpoints = endpoints,
        .endpoints_count = 1,
    });
}

void subscriber_release(struct subscriber *s)
{
    turns_leave(&s->world->turns, &s->turn);
    outbox_clear(&s->world->outboxes, &s->outbox);
    line_clear(&s->flow);
    client_session_free(s->session);
}

/* Asserts OB1. */
static void check_event(struct subscriber *s, const Coord__V1__Event *e)
{
    const struct buffer *value = &s->world->value;

    s->changes_count++;
    if (e->watch != 1 + (uint64_t)s->index * s->index || e->revision != s->changes_count ||
        e->value.len != value->length || e->value.data[0] != s->changes_count ||
        memcmp(e->value.data + 1, value->data + 1, value->length - 1) != 0)
        journal_fail(&s->world->journal, VERDICT_SAFETY,
                     "c%" PRIu32 " has got something else than change %" PRIu32, s->index,
                     s->changes_count);
    journal_trace(&s->world->journal, "c%" PRIu32 " has change %" PRIu32, s->index,
                  s->changes_count);
}

void subscriber_receive(struct subscriber *s, const struct line_message *m)
{
    struct client_event event = {.kind = CLIENT_EVENT_KEEPALIVE};

    if (m->is_beat) {
        memcpy(&event.stamp, m->bytes.data, sizeof event.stamp);
        step(s, event);
        return;
    }
    Coord__V1__SessionReply *reply =
        coord__v1__session_reply__unpack(NULL, m->bytes.length, m->bytes.data);

    CHECK(reply != NULL);
    for (size_t i = 0; i < reply->n_items; i++)
        if (reply->items[i]->kind_case == COORD__V1__ITEM__KIND_EVENT)
            check_event(s, reply->items[i]->event);
    coord__v1__session_reply__free_unpacked(reply, NULL);
    step(s, (struct client_event){.kind = CLIENT_EVENT_MESSAGE, .bytes = buffer_slice(&m->bytes)});
}

void subscriber_tick(struct subscriber *s)
{
    int64_t transfer_ns = s->world->plan.has_old_clients ? 0 : s->transfer_ns;

    if (s->is_healthy && s->wake_at_ns <= s->world->now_ns)
        step(s, (struct client_event){.kind = CLIENT_EVENT_TIME, .own_transfer_ns = transfer_ns});
}
