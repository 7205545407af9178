/* relay.c - each client machine runs a relay with one stream. When that ends, so do its
 * connections, and no frame is sent again. */
#include "libcoord/base/check.h"
#include "tests/sim/scratch.h"
#include "tests/sim/zookeeper/world.h"

static void put_message(struct buffer *out, const ProtobufCMessage *m)
{
    protobuf_c_message_pack(m, buffer_extend(out, protobuf_c_message_get_packed_size(m)));
}

static void dial(struct sim *s, uint32_t host)
{
    struct zk_relay_model *relay = &s->zookeeper->relays[host];
    Coord__V1__ZooKeeperRequest m = COORD__V1__ZOO_KEEPER_REQUEST__INIT;
    char root[] = ZK_ROOT;
    if (relay->server == NET_NOBODY)
        relay->server = server_draw_member(s, &s->zookeeper->random)->index;
    relay->channel =
        channel_open(s, host, relay->server, REPLICA_STREAM_ZOOKEEPER, ZOOKEEPER_OWNER);
    relay->server = NET_NOBODY;
    relay->tree_was_seen = s->zookeeper->acknowledged != 0;
    m.root = root;
    m.probe = 1;
    put_message(&relay->out, &m.base);
}

void zk_relay_send(struct zk_client *c, Coord__V1__ZooKeeperUp *item)
{
    struct zk_relay_model *relay = &c->sim->zookeeper->relays[c->host];
    if (relay->channel == 0)
        dial(c->sim, c->host);
    item->connection = c->connection;
    frames_put_item(&relay->out, item);
}

void zk_relay_transmit(struct sim *s, uint32_t host)
{
    struct zk_relay_model *relay = &s->zookeeper->relays[host];
    if (relay->out.length > 0)
        channel_send_to_server(s, relay->channel, buffer_slice(&relay->out));
    buffer_clear(&relay->out);
}

void zk_execute(struct sim *s, const Coord__V1__ExecuteRequest *request)
{
    struct buffer bytes = BUFFER_INIT;
    uint32_t server = s->leader != 0 ? s->leader - 1 : 0;
    put_message(&bytes, &request->base);
    channel_send_to_server(s, channel_open(s, 0, server, REPLICA_STREAM_EXECUTE, ZOOKEEPER_OWNER),
                           buffer_slice(&bytes));
    buffer_release(&bytes);
}

static void take_item(struct zk_client *c, const Coord__V1__ZooKeeperDown *item)
{
    Coord__V1__ZooKeeperUp credit = COORD__V1__ZOO_KEEPER_UP__INIT;
    struct reader frames = reader_of(slice_of(item->frames.data, item->frames.len));
    while (frames.left > 0 && c->connection == item->connection)
        zk_client_frame(c, zk_take_bytes(&frames));
    if (c->connection != item->connection)
        return;
    if (item->close) {
        journal_trace(&c->sim->journal, "z%" PRIu32 " is closed: %s", c->index, item->reason);
        zk_client_closed(c);
        return;
    }
    credit.credit = (uint32_t)item->frames.len;
    zk_relay_send(c, &credit);
}

static void lose_stream(struct sim *s, uint32_t host)
{
    struct zk_world *w = s->zookeeper;
    channel_drop(s, w->relays[host].channel);
    w->relays[host].channel = 0;
    buffer_clear(&w->relays[host].out);
    for (uint32_t i = 0; i < s->swarm.zookeeper_clients; i++)
        if (w->clients[i].connection != 0 && w->clients[i].host == host)
            zk_client_closed(&w->clients[i]);
}

static void take_reply(struct sim *s, uint32_t host, const Coord__V1__ZooKeeperReply *m)
{
    struct zk_world *w = s->zookeeper;
    /* Until somebody has seen the tree, the leader may not know that it is chosen. */
    if (m->begun != NULL && m->begun->status != COORD__V1__STATUS__OK &&
        w->relays[host].tree_was_seen)
        journal_fail(&s->journal, VERDICT_SAFETY, "a relay is refused: %s", m->begun->message);
    for (size_t i = 0; i < m->n_items; i++)
        for (uint32_t k = 0; k < s->swarm.zookeeper_clients; k++)
            if (w->clients[k].connection == m->items[i]->connection)
                take_item(&w->clients[k], m->items[i]);
    if (m->redirect != NULL) {
        s->journal.counts[COUNT_REDIRECTS]++;
        lose_stream(s, host);
        w->relays[host].server = server_at(s, server_parse_port(m->redirect->address));
    }
}

void zookeeper_input(struct host *h, const struct host_input *input)
{
    struct sim *s = h->sim;
    struct scratch scratch;
    if (input->channel != s->zookeeper->relays[h->index].channel)
        return;
    if (input->kind == HOST_CHANNEL_DOWN)
        lose_stream(s, h->index);
    if (input->kind != HOST_CHANNEL_MESSAGE)
        return;
    scratch_init(&scratch);
    const Coord__V1__ZooKeeperReply *m = coord__v1__zoo_keeper_reply__unpack(
        scratch_allocator(&scratch), input->bytes->length, input->bytes->data);
    CHECK(m != NULL);
    take_reply(s, h->index, m);
    scratch_release(&scratch);
    zk_relay_transmit(s, h->index);
}
