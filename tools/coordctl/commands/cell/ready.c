/* ready.c - ready: waits until the cell tolerates as many failures as its size allows. */
#include <inttypes.h>
#include <stdio.h>

#include "tools/common/roster.h"
#include "tools/common/standing.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/cli/signals.h"

enum {
    PAUSE_MS = 100,
    LOOK_MS_MAX = 5000, /* a silent server holds up one look for so long */
    STEADY_MARGIN_MS = 300,
};

static const struct option_row option_voters = {.name = "voters",
                                                .kind = OPTION_NUMBER,
                                                .argument = "N",
                                                .help = "also wait until the cell has N voters"};

#define objection(why, ...) ((void)snprintf(why, STANDING_BYTES, __VA_ARGS__), true)

static bool lacks_voter(const coord_status *s, char why[STANDING_BYTES])
{
    for (const coord_member *m = s->members; m < s->members + s->members_count; m++) {
        const coord_member_info *listed = roster_find(s->list, m->id);
        if (m->pid == 0 || listed == NULL)
            return objection(why, "member %" PRIu32 " at %s does not answer%s%s", m->id, m->address,
                             m->unreached[0] != '\0' ? ": " : "", m->unreached);
        if (listed->has_certificate && listed->certificate_days < 0)
            return objection(why, "the certificate of member %" PRIu32 " has expired", m->id);
        if (listed->unfit != NULL || !listed->alive)
            return objection(why, "member %" PRIu32 " at %s does not count towards the quorum: %s",
                             m->id, m->address,
                             listed->unfit != NULL ? listed->unfit : "the leader does not hear it");
    }
    return false;
}

static bool is_unready(const coord_status *s, uint64_t voters_count, char why[STANDING_BYTES])
{
    if (!standing_serves(s)) {
        standing_text(s, why);
        return true;
    }
    if (lacks_voter(s, why))
        return true;
    if (s->list->epoch_wait_ms != 0)
        return objection(why, "it waits for the leases of an earlier epoch");
    if (voters_count != 0 && s->members_count != voters_count)
        return objection(why, "it has %zu voters, not %" PRIu64, s->members_count, voters_count);
    int tolerated = standing_failures_tolerated(s, 0);
    if (tolerated < (int)s->members_count - (int)standing_quorum(s))
        return objection(why, "it tolerates only %d failures; 'coordctl doctor' says why",
                         tolerated);
    return false;
}

/* A server that has just restarted has no leader yet, but the leader takes it to be alive for two
 * more leases. So one good look proves nothing. */
static int64_t steady_ms(const coord_status *s)
{
    const coord_member_info *leader = roster_find(s->list, s->leader);
    return 2 * (int64_t)(leader != NULL ? leader->lease_ms : 0) + STEADY_MARGIN_MS;
}

static void report(const struct arguments *a, const coord_status *s)
{
    if (a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_u64(object, "voters_count", s->members_count);
        json_add_u64(object, "failures_tolerated", (uint64_t)standing_failures_tolerated(s, 0));
        json_finish(object, false, stdout);
    } else {
        text_line("%zu of %zu voters are ready", s->members_count, s->members_count);
    }
}

static int wait_until_ready(struct cell *cell, const struct arguments *a)
{
    const int64_t end_ms = signals_now_ms() + a->deadline_ms;
    const int64_t look_ms = a->deadline_ms < LOOK_MS_MAX ? a->deadline_ms : LOOK_MS_MAX;
    int64_t since_ms = -1; /* of the first of the good looks in a row */
    int code = cell_need_client(cell);
    for (; code == EXIT_DONE; signals_sleep(PAUSE_MS)) {
        const int64_t began_ms = signals_now_ms();
        char why[STANDING_BYTES];
        coord_status *s = NULL;
        coord_error error = coord_status_get(cell->client, look_ms, &s);
        if (error != COORD_OK || is_unready(s, option_number(a, &option_voters), why))
            since_ms = -1;
        else if (since_ms < 0)
            since_ms = signals_now_ms();
        bool is_ready = since_ms >= 0 && began_ms >= since_ms + steady_ms(s);
        if (is_ready)
            report(a, s);
        else if (since_ms < 0 && signals_now_ms() >= end_ms)
            code = error != COORD_OK ? cell_refused(cell, "ready", error)
                                     : text_fail(EXIT_REFUSED, "the cell is not ready: %s", why);
        coord_status_free(s);
        if (is_ready)
            break;
    }
    return code;
}

static const struct command rows[] = {
    {.name = "ready",
     .summary = "wait until the next server may be restarted",
     .details =
         "Returns when every voter has answered and counted towards the quorum for two\n"
         "leases of the leader, which is about a second. If that has not begun by\n"
         "--deadline, it names the cause and exits with 1, or with 69 if no server answers.\n",
     .example = "ready --deadline 5m",
     .form = {.operands = "", .options = {&option_voters}},
     .run = wait_until_ready},
};

const struct topic topic_ready = TOPIC("Cell", rows);
