/* leader_watch.c - see leader_watch.h. */
#include "tests/sim/leader_watch.h"

#include <inttypes.h>

#include "coordd/paxos/ballot.h"
#include "tests/sim/scratch.h"
#include "tests/sim/sim.h"

enum { AGAIN_MS = 500 };

static void ask(struct client *c)
{
    struct sim *s = c->sim;
    struct sim_leader_watch *l = &c->lookout;
    Coord__V1__AwaitLeader await = COORD__V1__AWAIT_LEADER__INIT;
    Coord__V1__KeepAliveRequest m = COORD__V1__KEEP_ALIVE_REQUEST__INIT;
    uint8_t packed[32];
    uint32_t server = (c->index + l->turn++) % s->servers_count;
    l->again_ns = s->now_ns + ms_to_ns(AGAIN_MS);
    l->channel = channel_open(s, c->host->index, server, REPLICA_STREAM_KEEPALIVE,
                              LEADER_WATCH_OWNER + c->index);
    await.after_term = client_session_term(c->session);
    m.await_leader = &await;
    channel_send_to_server(s, l->channel,
                           slice_of(packed, coord__v1__keep_alive_request__pack(&m, packed)));
}

void leader_watch_want(struct client *c, bool wanted)
{
    struct sim_leader_watch *l = &c->lookout;
    if (wanted && l->channel == 0 && l->again_ns <= c->sim->now_ns && c->sim->variant == NULL)
        ask(c);
    if (!wanted && l->channel != 0) {
        channel_drop(c->sim, l->channel);
        l->channel = 0;
    }
}

static void announce_leader(struct client *c, const Coord__V1__Redirect *r)
{
    struct journal *j = &c->sim->journal;
    uint64_t link = c->link;
    journal_trace(j, "c%" PRIu32 " hears that %" PRIu32 " leads term %" PRIu64, c->index, r->leader,
                  r->term);
    if (r->leader != ballot_member(r->term))
        journal_fail(j, VERDICT_SAFETY,
                     "client %" PRIu32 " hears of a term that is not member %" PRIu32 "'s",
                     c->index, r->leader);
    client_step(c, &(struct client_event){
                       .kind = CLIENT_EVENT_TIME, .term = r->term, .address = r->address});
    j->counts[COUNT_LEADERS_FOLLOWED] += c->link != link;
}

void leader_watch_input(struct client *c, const struct host_input *input)
{
    if (input->channel != c->lookout.channel || input->kind == HOST_CHANNEL_UP)
        return;
    if (input->kind == HOST_CHANNEL_DOWN) {
        c->lookout.channel = 0;
        return;
    }
    struct scratch scratch;
    scratch_init(&scratch);
    const Coord__V1__KeepAliveReply *reply = coord__v1__keep_alive_reply__unpack(
        scratch_allocator(&scratch), input->bytes->length, input->bytes->data);
    if (reply != NULL && reply->redirect != NULL && reply->redirect->term != 0)
        announce_leader(c, reply->redirect);
    scratch_release(&scratch);
}
