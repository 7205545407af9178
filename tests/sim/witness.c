/* witness.c - see witness.h. */
#include "tests/sim/witness.h"

#include <inttypes.h>
#include <string.h>

#include "coord/v1/coord.pb-c.h"
#include "tests/sim/check_access.h"
#include "tests/sim/sim.h"

enum { REPORTS = 6, FIRST_REPORT_MS_MAX = 1500, NEXT_REPORT_MS_MAX = 200 };

static int64_t up_to_ms(struct sim *s, uint64_t ms)
{
    return (int64_t)prng_below(&s->fault_random, ms * NS_PER_MS);
}

/* a: client, b: reports left */
static void on_report(void *object, const struct queue_item *item)
{
    struct sim *s = object;
    const struct client *c = &s->clients[item->a];
    uint32_t server = s->leader != 0 && prng_chance(&s->fault_random, 3, 4)
                          ? s->leader - 1
                          : server_draw_member(s, &s->fault_random)->index;
    uint64_t channel =
        channel_open(s, c->host->index, server, REPLICA_STREAM_EXECUTE, WITNESS_OWNER);

    journal_trace(&s->journal, "the witness of c%" PRIu32 " reports to %" PRIu32, c->index,
                  server + 1);
    s->journal.counts[COUNT_DEATHS_REPORTED]++;
    channel_find(s, channel)->principal = access_principal(s, c->index);
    channel_send_to_server(s, channel, blob_slice(item->bytes));
    if (item->b > 1)
        sim_after(s, up_to_ms(s, NEXT_REPORT_MS_MAX), on_report, s, item->a, item->b - 1, 0,
                  blob_ref(item->bytes));
}

void witness_sees_death(const struct client *c)
{
    Coord__V1__ExecuteRequest request = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__ReportDeath death = COORD__V1__REPORT_DEATH__INIT;
    uint8_t secret[sizeof c->left_secret];

    memcpy(secret, client_session_secret(c->session), sizeof secret);
    death.session = c->id;
    death.secret = (ProtobufCBinaryData){sizeof secret, secret};
    request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_DEATH;
    request.death = &death;
    struct blob *bytes = blob_new(coord__v1__execute_request__get_packed_size(&request));
    coord__v1__execute_request__pack(&request, bytes->data);
    sim_after(c->sim, up_to_ms(c->sim, FIRST_REPORT_MS_MAX), on_report, c->sim, c->index, REPORTS,
              0, bytes);
}
