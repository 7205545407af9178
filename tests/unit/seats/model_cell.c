/* model_cell.c - see model_cell.h. */
#include "tests/unit/seats/model_cell.h"

#include <string.h>

const struct replica_member seats[MODEL_SEATS_MAX] = {
    {1, "a:1"}, {2, "b:1"}, {3, "c:1"}, {4, "d:1"}, {5, "e:1"}};

int cell_index(const struct world *w, uint8_t epoch)
{
    for (int i = 0; i < MODEL_CELLS_MAX; i++)
        if (w->cells[i].epoch == epoch)
            return i;
    return -1;
}

bool is_up(const struct machine *m)
{
    return m->stage != STAGE_DOWN && m->stage != STAGE_RETIRED;
}

bool runs(const struct world *w, const struct model_cell *c, int seat, uint8_t boot)
{
    return w->machines[seat].own.epoch == c->epoch && w->machines[seat].own.boot == boot;
}

bool has_majority(const struct world *w, const struct model_cell *c, enum seat_phase phase)
{
    int voters = 0, running = 0;

    for (int i = 0; i < w->count; i++) {
        voters += c->role[i] == MEMBER_VOTER;
        running += c->role[i] == MEMBER_VOTER && runs(w, c, i, c->holder[i]) &&
                   w->machines[i].own.phase >= phase &&
                   (phase != SEAT_VOTER || is_up(&w->machines[i]));
    }
    return 2 * running > voters;
}

int led_cell(const struct world *w, uint8_t epoch)
{
    int c = epoch == 0 ? -1 : cell_index(w, epoch);

    return c >= 0 && has_majority(w, &w->cells[c], SEAT_VOTER) ? c : -1;
}

/* The seat of the epoch's leader, or -1. */
static int leader_of(const struct world *w, uint8_t epoch)
{
    int c = led_cell(w, epoch);

    for (int i = 0; c >= 0 && i < w->count; i++)
        if (w->machines[i].own.phase == SEAT_VOTER && is_up(&w->machines[i]) &&
            runs(w, &w->cells[c], i, w->cells[c].holder[i]))
            return i;
    return -1;
}

bool leads(const struct world *w, int seat)
{
    return w->machines[seat].own.phase == SEAT_VOTER &&
           leader_of(w, w->machines[seat].own.epoch) == seat;
}

static void expand(const struct world *w, const struct model_cell *c, struct cell_config *list,
                   struct member_survey *s)
{
    *list = (struct cell_config){.memory = !w->on_disk, .level = LEVEL_BOUNDS, .next_id = 100};
    *s = (struct member_survey){.list = list};
    for (int i = 0; w->on_disk && i < w->machines[leader_of(w, c->epoch)].own.listed; i++) {
        s->seats.addresses[i] = seats[i].address;
        s->seats.numbers[s->seats.count++] = seats[i].id;
    }
    for (uint32_t place = 0; place < 2u * w->count; place++) {
        uint32_t i = place / 2;
        bool holds = place % 2 == 0;
        struct cell_member *m = &list->members[place];

        if (holds ? c->role[i] == MEMBER_NONE : c->successor[i] == 0)
            continue;
        m->id = 10 + place;
        m->seat = seats[i].id;
        m->role = holds ? c->role[i] : MEMBER_LEARNER;
        m->pending = holds && (c->awaited >> i & 1) != 0 ? PENDING_PROMOTE : PENDING_NONE;
        m->invited_until_ms = w->on_disk && m->pending != PENDING_NONE ? INVITED_BY_FOUNDING : 0;
        m->replaces = holds ? 0 : m->id - 1;
        m->incarnation = holds ? c->holder[i] : c->successor[i];
        if (!runs(w, c, (int)i, (uint8_t)m->incarnation) || !is_up(&w->machines[i]))
            continue;
        s->alive |= 1u << place;
        s->ready |= (uint32_t)w->machines[i].has_state << place;
    }
}

void take_list(const struct cell_config *list, struct model_cell *c)
{
    memset(c->successor, 0, sizeof c->successor);
    c->awaited = 0;
    for (const struct cell_member *m = list->members; m < list->members + CELL_MEMBERS_MAX; m++) {
        uint32_t i = member_seat(m) - 1;

        if (m->id == 0 || m->role == MEMBER_LEAVING)
            continue;
        if (m->replaces != 0) {
            c->successor[i] = (uint8_t)m->incarnation;
        } else {
            c->holder[i] = (uint8_t)m->incarnation;
            c->role[i] = (uint8_t)m->role;
            c->awaited |=
                (uint8_t)(member_in(cell_awaited_seats(list), (int)(m - list->members)) << i);
        }
    }
}

const char *rejoin(struct world *w, uint8_t epoch, int seat, uint8_t boot, bool deaf,
                   bool *ret_accepted)
{
    Coord__V1__MemberRejoin q = COORD__V1__MEMBER_REJOIN__INIT;
    Coord__V1__Admin request = COORD__V1__ADMIN__INIT;
    struct cell_config list;
    struct member_survey survey;
    struct member_edit edit;
    int c = led_cell(w, epoch);

    if (c < 0)
        return NULL;
    expand(w, &w->cells[c], &list, &survey);
    if (deaf)
        survey.alive = 0;
    survey.seats.answering[seat] = boot; /* what the leader has heard may be stale too */
    q.seat = seats[seat].id;
    q.incarnation = boot;
    q.on_disk = w->on_disk;
    q.address = (char *)(uintptr_t)seats[seat].address;
    request.op_case = COORD__V1__ADMIN__OP_REJOIN;
    request.rejoin = &q;
    if (member_request(&survey, &request, &edit) != ERR_OK)
        return NULL;
    for (const struct cell_member *m = list.members; m < list.members + CELL_MEMBERS_MAX; m++) {
        const struct cell_member *after = cell_find(&edit.list, m->id);

        if (after != NULL && m->incarnation != 0 && after->incarnation != m->incarnation)
            return "a rebooted machine has the id of its earlier self";
    }
    if (seat >= w->machines[leader_of(w, epoch)].own.listed)
        return "a seat joins that the leader does not list";
    if (cell_mask(&edit.list, MEMBER_VOTER) != cell_mask(&list, MEMBER_VOTER))
        return "a rejoin has changed the voters";
    take_list(&edit.list, &w->cells[c]);
    *ret_accepted = true;
    return NULL;
}

const char *plan(struct world *w, uint8_t epoch)
{
    struct cell_config list;
    struct member_survey survey;
    struct member_edit edit;
    int c = led_cell(w, epoch);

    if (c < 0)
        return NULL;
    expand(w, &w->cells[c], &list, &survey);
    if (member_plan_is_idle(&survey) || member_plan(&survey, &edit) == PLAN_NOTHING)
        return NULL;
    uint32_t voters = cell_mask(&edit.list, MEMBER_VOTER), count = mask_count(voters);

    if (w->cells[c].awaited == 0 && count != mask_count(cell_mask(&list, MEMBER_VOTER)) &&
        (count % 2 == 0 || count != survey.seats.count || (voters & ~survey.ready) != 0))
        return "the count of voters changes, but not to an odd one of listed and ready seats";
    if (count != mask_count(cell_mask(&list, MEMBER_VOTER)))
        w->cells[c].served = false; /* until a majority of the new voters know of their votes */
    take_list(&edit.list, &w->cells[c]);
    return NULL;
}

const char *review_cells(struct world *w)
{
    int led = 0;

    for (struct model_cell *c = w->cells; c < w->cells + MODEL_CELLS_MAX; c++) {
        bool used = false;

        for (int i = 0; c->epoch != 0 && i < w->count; i++)
            used |= w->machines[i].own.epoch == c->epoch;
        if (!used) {
            memset(c, 0, sizeof *c);
        } else if (has_majority(w, c, SEAT_VOTER)) {
            c->served |= c->awaited == 0;
            led++;
        }
    }
    return led > 1 ? "two cells have a leader" : NULL;
}
