/* juror.c - the real jury between a client's session and the five servers: the part that
 * libcoord/src/io plays. Results are taken in an event of their own, because the session's step
 * must not be entered twice. */
#include "tests/sim/byzantine/cell/cell.h"

static struct juror *juror_of(struct client *k)
{
    return &cell_of(k->sim)->jurors[k->index];
}

static void drop_stream(struct client *k, uint32_t server)
{
    struct juror *j = juror_of(k);

    if (j->channels[server] != 0)
        channel_drop(k->sim, j->channels[server]);
    j->channels[server] = 0;
}

static void drop_streams(struct client *k)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        drop_stream(k, m);
    juror_of(k)->comes_up = false;
}

static bool send_next(struct client *k)
{
    struct juror *j = juror_of(k);
    struct slice bytes;

    if (j->jury == NULL || !jury_outgoing(j->jury, host_now_ns(k->host), &bytes))
        return false;
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (j->channels[m] != 0 && !distance_cuts_off(cell_of(k->sim), k->index, m))
            channel_send_to_server(k->sim, j->channels[m], bytes);
    return true;
}

static bool take_next(struct client *k)
{
    struct juror *j = juror_of(k);
    struct jury_result result;

    if (j->jury == NULL || !jury_next(j->jury, host_now_ns(k->host), &result))
        return false;
    if (result.kind == JURY_REPLY) {
        struct blob *bytes =
            blob_copy(result.bytes); /* the session may end, and the jury with it */

        client_step(
            k, &(struct client_event){.kind = CLIENT_EVENT_MESSAGE, .bytes = blob_slice(bytes)});
        blob_unref(bytes);
    } else if (result.kind == JURY_DROP) {
        drop_stream(k, result.stream);
    } else {
        journal_trace(&k->sim->journal, "c%u's link is down: %s", k->index, result.why);
        drop_streams(k);
        client_step(k, &(struct client_event){.kind = CLIENT_EVENT_LINK_DOWN});
    }
    return true;
}

/* a: the wake number, or 0 */
static void on_due(void *object, const struct queue_item *item)
{
    struct client *k = object;
    struct juror *j = juror_of(k);
    int64_t at_ns;

    j->is_due &= item->a != 0;
    if (j->jury == NULL || k->host->paused || (item->a != 0 && item->a != j->wake_number))
        return;
    j->is_due = true;
    if (j->comes_up) {
        j->comes_up = false;
        client_step(k, &(struct client_event){.kind = CLIENT_EVENT_LINK_UP, .of_jury = true});
    }
    while (take_next(k) || send_next(k))
        continue;
    if (j->jury != NULL && host_now_ns(k->host) >= jury_wake_at(j->jury)) {
        jury_time(j->jury, host_now_ns(k->host));
        while (take_next(k) || send_next(k))
            continue;
    }
    j->is_due = false;
    if (j->comes_up)
        juror_stepped(k);
    at_ns = j->jury == NULL ? NEVER_NS : clock_true(&k->host->clock, jury_wake_at(j->jury));
    j->wake_number++;
    if (at_ns != NEVER_NS)
        sim_after(k->sim, ns_max(at_ns - k->sim->now_ns, NS_PER_US), on_due, k, j->wake_number, 0,
                  0, NULL);
}

void juror_stepped(struct client *k)
{
    struct juror *j = juror_of(k);

    if (!j->is_due)
        sim_after(k->sim, 0, on_due, k, 0, 0, 0, NULL);
    j->is_due = true;
}

static void begin_link(struct client *k, uint64_t number)
{
    struct juror *j = juror_of(k);
    uint8_t tag[JURY_TAG_BYTES];

    journal_trace(&k->sim->journal, "c%u begins a link", k->index);
    drop_streams(k);
    if (j->jury == NULL)
        j->jury = jury_new(0);
    prng_fill(&k->sim->work_random, tag, sizeof tag);
    jury_open(j->jury, tag, BFT_MEMBERS);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        j->channels[m] = channel_open(k->sim, k->host->index, m, REPLICA_STREAM_SESSION, k->index);
    k->link = number;
    j->comes_up = true;
}

void juror_effect(struct client *k, const struct client_effect *e)
{
    struct juror *j = juror_of(k);

    if (e == NULL) {
        drop_streams(k);
        jury_free(j->jury);
        j->jury = NULL;
    } else if (e->kind == CLIENT_EFFECT_CONNECT) {
        begin_link(k, e->link);
    } else if (e->kind == CLIENT_EFFECT_KEEPALIVE) {
        jury_send_beat(j->jury, buffer_slice(&e->bytes));
        for (uint32_t m = 0; m < BFT_MEMBERS; m++)
            if (!distance_cuts_off(cell_of(k->sim), k->index, m))
                host_keepalive(k->host, m, buffer_slice(&e->bytes));
    } else if (j->jury != NULL && e->kind == CLIENT_EFFECT_SEND) {
        jury_request(j->jury, buffer_slice(&e->bytes));
    } else if (j->jury != NULL) {
        while (send_next(k))
            continue;
        jury_close(j->jury);
        drop_streams(k);
    }
}

static void check_outvoted(struct client *k)
{
    struct cell *c = cell_of(k->sim);

    for (struct jury_speaker who; jury_outvoted(juror_of(k)->jury, &who);) {
        if ((c->faulty[who.member - 1] >> (who.key - 1) & 1) != 0)
            c->tallies[CELL_OUTVOTED]++;
        else if (bft_count(c->gang.members) < 3)
            journal_fail(&k->sim->journal, VERDICT_SAFETY, "client %u names the honest member %u",
                         k->index, who.member);
    }
}

void juror_input(struct client *k, const struct host_input *input)
{
    struct juror *j = juror_of(k);

    if (j->channels[input->server] != input->channel || input->kind == HOST_CHANNEL_UP)
        return;
    if (input->kind == HOST_CHANNEL_MESSAGE) {
        jury_hear(j->jury, input->server, member_speaker(cell_of(k->sim), input),
                  blob_slice(input->bytes));
        check_outvoted(k);
    } else {
        j->channels[input->server] = 0;
        jury_lose(j->jury, input->server);
    }
    juror_stepped(k);
}

void juror_beat(struct client *k, const struct host_input *input, enum err status, uint64_t stamp)
{
    const struct jury_speaker from = member_speaker(cell_of(k->sim), input);
    const struct model_session *known = model_session(&k->sim->model, k->id);
    struct juror *j = juror_of(k);

    if (j->jury == NULL || (stamp = jury_beat(j->jury, from, status, stamp)) == 0)
        return;
    if (status == ERR_EXPIRED && known != NULL && known->alive)
        journal_fail(&k->sim->journal, VERDICT_SAFETY,
                     "client %u is told that its session has expired, but it is open", k->index);
    client_step(k, &(struct client_event){
                       .kind = CLIENT_EVENT_KEEPALIVE, .status = status, .stamp = stamp});
}

void juror_beats_ended(struct client *k, uint32_t server)
{
    if (juror_of(k)->jury != NULL)
        jury_lose_beats(juror_of(k)->jury, server + 1);
}
