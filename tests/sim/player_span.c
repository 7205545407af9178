/* player_span.c - commands of several reads that share one confirmation of the leader (CF2).
 *
 * A command's reads are spread among the client's other calls, with and without its session, so it
 * lasts through changes of leader. Its floor is what anybody had been shown when it began, and then
 * what it has seen itself. check_read.c holds each answer against that. */
#include "tests/sim/player_internal.h"
#include "tests/sim/sim.h"

enum { READS_MAX = 8 };

void player_span_ask(struct client *c, struct call *call, Coord__V1__Read *read,
                     Coord__V1__Confirmation *room)
{
    struct sim *s = c->sim;
    struct player_span *span = &c->player.span;
    if (s->swarm.spans == 0 || s->variant != NULL || !confirmation_covers(read))
        return;
    if (span->reads_left == 0) {
        span->number++;
        span->floor = s->acknowledged_revision;
        span->reads_left = 1 + (uint32_t)prng_below(&s->work_random, READS_MAX);
        span->term = 0;
    }
    span->reads_left--;
    call->span = span->number;
    call->floor = span->floor;
    *room = confirmation_ask(&span->confirmation, span->number);
    read->confirmation = room;
    s->journal.counts[COUNT_SPAN_READS] += room->term != 0;
}

void player_span_note(struct client *c, const struct call *call, const Coord__V1__Answer *a)
{
    struct player_span *span = &c->player.span;
    if (call->span == 0 || a == NULL || a->status == COORD__V1__STATUS__NOT_LEADER)
        return;
    confirmation_note(&span->confirmation, call->span, a->confirmed_term, a->revision);
    if (call->span != span->number || a->confirmed_term == 0)
        return;
    c->sim->journal.counts[COUNT_SPAN_LEADER_CHANGES] +=
        span->term != 0 && span->term != a->confirmed_term;
    span->term = a->confirmed_term;
    if (a->revision > span->floor)
        span->floor = a->revision;
}
