/* model.c - see model.h. */
#include "tests/memory/model.h"

#include <stdio.h>
#include <string.h>

#include "coordd/replica/member_policy.h"
#include "libcoord/base/check.h"

enum { BACKUP_UNKNOWN = 2 };
enum stage { STAGE_ASKING, STAGE_FOUNDING, STAGE_REQUESTED, STAGE_ACCEPTED };

static const struct replica_member seats[MODEL_SEATS_MAX] = {
    {1, "a:1"}, {2, "b:1"}, {3, "c:1"}, {4, "d:1"}, {5, "e:1"}};

/* ---- cells ---- */

static int cell_index(const struct world *w, uint8_t epoch)
{
    for (int i = 0; i < MODEL_CELLS_MAX; i++)
        if (w->cells[i].epoch == epoch)
            return i;
    return -1;
}

static bool runs(const struct world *w, const struct model_cell *c, int seat, uint8_t boot)
{
    return w->machines[seat].own.epoch == c->epoch && w->machines[seat].own.boot == boot;
}

/* Whether a majority of the voters run, and have at least this phase. */
static bool has_majority(const struct world *w, const struct model_cell *c, enum seat_phase phase)
{
    int voters = 0, running = 0;

    for (int i = 0; i < w->count; i++) {
        voters += c->role[i] == MEMBER_VOTER;
        running += c->role[i] == MEMBER_VOTER && runs(w, c, i, c->holder[i]) &&
                   w->machines[i].own.phase >= phase;
    }
    return 2 * running > voters;
}

/* The index of the cell, or -1 unless it has a leader. */
static int led_cell(const struct world *w, uint8_t epoch)
{
    int c = epoch == 0 ? -1 : cell_index(w, epoch);

    return c >= 0 && has_majority(w, &w->cells[c], SEAT_VOTER) ? c : -1;
}

static bool leads(const struct world *w, int seat)
{
    const struct model_report *own = &w->machines[seat].own;

    for (int i = 0; i < seat; i++)
        if (w->machines[i].own.phase == SEAT_VOTER && w->machines[i].own.epoch == own->epoch)
            return false;
    return own->phase == SEAT_VOTER && led_cell(w, own->epoch) >= 0;
}

static void expand(const struct world *w, const struct model_cell *c, struct cell_config *list,
                   struct member_survey *s)
{
    *list = (struct cell_config){.memory = true, .level = LEVEL_BOUNDS, .next_id = 100};
    *s = (struct member_survey){.list = list};
    for (uint32_t place = 0; place < 2u * w->count; place++) {
        uint32_t i = place / 2;
        bool holds = place % 2 == 0;
        struct cell_member *m = &list->members[place];

        if (!holds && c->successor[i] == 0)
            continue;
        m->id = 10 + place;
        m->seat = seats[i].id;
        m->role = holds ? c->role[i] : MEMBER_LEARNER;
        m->pending = holds && m->role != MEMBER_VOTER ? PENDING_PROMOTE : PENDING_NONE;
        m->replaces = holds ? 0 : m->id - 1;
        m->incarnation = holds ? c->holder[i] : c->successor[i];
        if (!runs(w, c, (int)i, (uint8_t)m->incarnation))
            continue;
        s->alive |= 1u << place;
        s->ready |= (uint32_t)w->machines[i].has_state << place;
    }
}

static void compress(const struct cell_config *list, struct model_cell *c)
{
    memset(c->successor, 0, sizeof c->successor);
    for (const struct cell_member *m = list->members; m < list->members + CELL_MEMBERS_MAX; m++) {
        uint32_t i = member_seat(m) - 1;

        if (m->id == 0 || m->role == MEMBER_LEAVING)
            continue;
        if (m->replaces != 0) {
            c->successor[i] = (uint8_t)m->incarnation;
        } else {
            c->holder[i] = (uint8_t)m->incarnation;
            c->role[i] = (uint8_t)m->role;
        }
    }
}

/* *ret_accepted is set if the leader answers with a list. */
static const char *rejoin(struct world *w, uint8_t epoch, int seat, uint8_t boot, bool deaf,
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
    q.seat = seats[seat].id;
    q.incarnation = boot;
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
    if (cell_mask(&edit.list, MEMBER_VOTER) != cell_mask(&list, MEMBER_VOTER))
        return "a rejoin has changed the voters";
    compress(&edit.list, &w->cells[c]);
    *ret_accepted = true;
    return NULL;
}

static void plan(struct world *w, uint8_t epoch)
{
    struct cell_config list;
    struct member_survey survey;
    struct member_edit edit;
    int c = led_cell(w, epoch);

    if (c < 0)
        return;
    expand(w, &w->cells[c], &list, &survey);
    if (member_plan(&survey, &edit) != PLAN_NOTHING)
        compress(&edit.list, &w->cells[c]);
}

static bool is_founding(const struct world *w, const struct model_cell *c)
{
    for (int i = 0; i < w->count; i++)
        if (c->role[i] != MEMBER_VOTER)
            return true;
    return false;
}

/* Forgets the cells without members, and notes which have served. */
static const char *review_cells(struct world *w)
{
    int led = 0;

    for (struct model_cell *c = w->cells; c < w->cells + MODEL_CELLS_MAX; c++) {
        bool used = false;

        for (int i = 0; c->epoch != 0 && i < w->count; i++)
            used |= w->machines[i].own.epoch == c->epoch;
        if (!used) {
            memset(c, 0, sizeof *c);
        } else if (has_majority(w, c, SEAT_VOTER)) {
            c->served |= !is_founding(w, c);
            led++;
        }
    }
    return led > 1 ? "two cells have a leader" : NULL;
}

/* ---- machines ---- */

static void become(struct machine *m, enum seat_phase phase, uint8_t epoch)
{
    *m = (struct machine){
        .own = {.phase = phase, .boot = m->own.boot, .epoch = epoch, .backup = m->own.backup},
        .has_state = phase == SEAT_VOTER};
}

static void become_empty(struct machine *m)
{
    CHECK(m->own.boot < UINT8_MAX);
    m->own.boot++;
    become(m, SEAT_EMPTY, 0);
}

static void begin_epoch(struct world *w, int seat)
{
    struct machine *m = &w->machines[seat];
    struct cell_config list = {.members = {{.role = MEMBER_VOTER, .incarnation = m->own.boot}}};
    struct model_cell *c = &w->cells[cell_index(w, 0)];

    member_open_seats(&list, seats, w->count, seats[seat].id);
    c->epoch = ++w->epoch;
    compress(&list, c);
    become(m, SEAT_VOTER, c->epoch);
}

static void answer(struct world *w, struct machine *m, int other)
{
    m->asked |= 1u << other;
    m->pass[other] = w->machines[other].own;
    m->pass[other].leads = leads(w, other);
    if (m->pass[other].phase >= SEAT_LEARNER)
        m->pass[other].backup = 0;
}

static struct seat_report report_of(struct model_report r)
{
    return (struct seat_report){.phase = r.phase,
                                .leads = r.leads,
                                .incarnation = r.boot,
                                .epoch = r.epoch,
                                .backup = r.backup};
}

static const char *give_up(struct world *w, int seat)
{
    struct machine *m = &w->machines[seat];
    int c = cell_index(w, m->own.epoch);

    if (c >= 0 && w->cells[c].served && has_majority(w, &w->cells[c], SEAT_LEARNER))
        return "a member gives up although its cell has a majority";
    if (m->own.phase == SEAT_VOTER && m->own.epoch == w->epoch)
        return "a survivor gives up the newest data";
    become_empty(m);
    return NULL;
}

static const char *decide(struct world *w, int seat)
{
    struct machine *m = &w->machines[seat];
    struct seat s = {.count = w->count, .self = (uint32_t)seat, .own = report_of(m->own)};
    struct seat_report pass[MODEL_SEATS_MAX];

    for (int i = 0; i < w->count; i++) {
        if (i == seat || (m->asked >> i & 1) == 0)
            answer(w, m, i);
        pass[i] = report_of(m->pass[i]);
        s.seen[i] = m->seen[i];
    }
    struct seat_decision d = seat_decide(&s, pass);

    m->asked = 0;
    m->own.phase = (uint8_t)s.own.phase;
    memset(m->pass, 0, sizeof m->pass);
    for (int i = 0; i < w->count; i++)
        m->seen[i] = (uint8_t)s.seen[i];
    if (d.move == SEAT_REJOIN) {
        m->stage = STAGE_REQUESTED;
        m->target = (uint8_t)pass[d.leader].epoch;
    }
    if (d.move == SEAT_FOUND)
        m->stage = STAGE_FOUNDING;
    if (d.move == SEAT_TAKEN)
        return "a server takes its own seat for taken";
    return d.move == SEAT_GIVE_UP ? give_up(w, seat) : NULL;
}

/* A server claims the newest backup until it has looked, and looks only when it would found. */
static const char *found(struct world *w, int seat)
{
    if (w->machines[seat].own.backup == BACKUP_UNKNOWN) {
        w->machines[seat].own.backup = seat % 2 == 1;
        become(&w->machines[seat], SEAT_EMPTY, 0);
        return NULL;
    }
    for (int i = 0; i < w->count; i++) {
        if (w->machines[i].has_state)
            return "a cell is founded although a server has the state";
        if (i != seat && w->machines[i].stage == STAGE_FOUNDING)
            return "two servers found a cell";
    }
    begin_epoch(w, seat);
    return NULL;
}

static void stop_asking(struct machine *m)
{
    m->stage = STAGE_ASKING;
    m->target = 0;
}

static const char *proceed(struct world *w, int seat)
{
    struct machine *m = &w->machines[seat];
    const char *broken = NULL;
    bool accepted = false;

    switch ((enum stage)m->stage) {
    case STAGE_ASKING:
        return decide(w, seat);
    case STAGE_FOUNDING:
        return found(w, seat);
    case STAGE_REQUESTED:
        broken = rejoin(w, m->target, seat, m->own.boot, false, &accepted);
        m->stage = STAGE_ACCEPTED;
        if (!accepted)
            stop_asking(m);
        break;
    case STAGE_ACCEPTED:
        become(m, SEAT_LEARNER, m->target);
    }
    return broken;
}

/* The news of a vote may arrive after its sender has gone; a snapshot needs a running member. */
static void learn(struct world *w, int seat)
{
    struct machine *m = &w->machines[seat];
    int index = m->own.phase == SEAT_LEARNER ? cell_index(w, m->own.epoch) : -1;
    bool has_source = false;

    if (index < 0)
        return;
    const struct model_cell *c = &w->cells[index];

    for (int i = 0; i < w->count; i++)
        has_source |= i != seat && w->machines[i].has_state && w->machines[i].own.epoch == c->epoch;
    if (c->holder[seat] != m->own.boot && c->successor[seat] != m->own.boot) {
        if (has_source)
            become_empty(m);
    } else if (!m->has_state) {
        m->has_state = has_source;
    } else if (c->holder[seat] == m->own.boot && c->role[seat] == MEMBER_VOTER) {
        become(m, SEAT_VOTER, c->epoch);
    }
}

static void reboot(struct world *w, int seat, uint8_t backup)
{
    struct machine *m = &w->machines[seat];

    if (m->stage == STAGE_REQUESTED) {
        w->late.epoch = m->target;
        w->late.seat = (uint8_t)seat;
        w->late.boot = m->own.boot;
    }
    m->own.backup = backup ? BACKUP_UNKNOWN : 0;
    become_empty(m);
}

static bool is_survivor(const struct world *w, int seat)
{
    const struct model_report *own = &w->machines[seat].own;

    for (int i = 0; i < w->count; i++)
        if (w->machines[i].own.epoch > own->epoch)
            return false;
    return own->phase == SEAT_VOTER &&
           !has_majority(w, &w->cells[cell_index(w, own->epoch)], SEAT_LEARNER);
}

/* ---- steps ---- */

static const char *take(struct world *w, struct step step)
{
    struct machine *m = &w->machines[step.seat];
    const char *broken = NULL;
    bool accepted;

    switch ((enum step_kind)step.kind) {
    case STEP_ANSWER:
        answer(w, m, step.other);
        break;
    case STEP_PROCEED:
        broken = proceed(w, step.seat);
        break;
    case STEP_LEARN:
        learn(w, step.seat);
        break;
    case STEP_PLAN:
        plan(w, m->own.epoch);
        break;
    case STEP_LATE:
        broken = rejoin(w, w->late.epoch, w->late.seat, w->late.boot, step.other, &accepted);
        memset(&w->late, 0, sizeof w->late);
        break;
    case STEP_LOSE:
        w->losses--;
        if (m->stage == STAGE_ASKING)
            m->asked |= 1u << step.other;
        stop_asking(m);
        break;
    case STEP_REBOOT:
        w->reboots--;
        reboot(w, step.seat, step.other);
        break;
    case STEP_RECOVER:
        w->recoveries--;
        m->own.boot++;
        begin_epoch(w, step.seat);
    }
    return broken != NULL ? broken : review_cells(w);
}

/* In a rolling reboot, the seats that are not slow come back in one step. */
const char *model_take(const struct model *m, struct world *w, struct step step)
{
    static const uint8_t comeback[] = {STEP_PROCEED, STEP_PROCEED, STEP_PROCEED,
                                       STEP_LEARN,   STEP_PLAN,    STEP_LEARN};
    const char *broken = NULL;

    if (!m->rolling || (m->slow >> step.seat & 1) != 0 || step.kind != STEP_PROCEED)
        return take(w, step);
    for (size_t i = 0; broken == NULL && i < sizeof comeback; i++)
        broken = take(w, (struct step){comeback[i], step.seat, 0});
    return broken;
}

static bool may_reboot(const struct model *m, const struct world *w, int seat)
{
    if (!m->rolling || w->reboots == 0)
        return w->reboots > 0;
    for (int i = 0; i < w->count; i++)
        if ((m->slow >> i & 1) == 0 && w->machines[i].own.phase != SEAT_VOTER)
            return false;
    return (m->slow >> seat & 1) == (w->reboots == m->reboots);
}

static uint32_t asking_steps(const struct model *m, const struct world *w, uint8_t seat,
                             struct step ret[])
{
    const struct machine *machine = &w->machines[seat];
    bool slow = (m->slow >> seat & 1) != 0, complete = true;
    uint32_t count = 0;

    /* A voter decides by single answers, so their order makes no difference to it. */
    for (uint8_t i = 0; slow && machine->own.phase != SEAT_VOTER && i < w->count; i++) {
        if (i == seat || (machine->asked >> i & 1) != 0)
            continue;
        complete = false;
        ret[count++] = (struct step){STEP_ANSWER, seat, i};
        if (w->losses > 0)
            ret[count++] = (struct step){STEP_LOSE, seat, i};
    }
    if (complete)
        ret[count++] = (struct step){STEP_PROCEED, seat, 0};
    return count;
}

uint32_t model_steps(const struct model *m, const struct world *w, struct step ret[])
{
    uint32_t count = 0;

    for (uint8_t i = 0; i < w->count; i++) {
        const struct machine *machine = &w->machines[i];

        if (machine->stage == STAGE_ASKING)
            count += asking_steps(m, w, i, ret + count);
        else
            ret[count++] = (struct step){STEP_PROCEED, i, 0};
        if (machine->stage >= STAGE_REQUESTED && w->losses > 0)
            ret[count++] = (struct step){STEP_LOSE, i, 0};
        if (machine->own.phase == SEAT_LEARNER)
            ret[count++] = (struct step){STEP_LEARN, i, 0};
        if (leads(w, i))
            ret[count++] = (struct step){STEP_PLAN, i, 0};
        for (uint8_t backup = 0; backup <= m->backups && may_reboot(m, w, i); backup++)
            ret[count++] = (struct step){STEP_REBOOT, i, backup};
        if (w->recoveries > 0 && is_survivor(w, i))
            ret[count++] = (struct step){STEP_RECOVER, i, 0};
    }
    for (uint8_t deaf = 0; deaf <= 1 && w->late.epoch != 0; deaf++)
        ret[count++] = (struct step){STEP_LATE, 0, deaf};
    CHECK(count <= MODEL_STEPS_MAX);
    return count;
}

const char *model_round(struct world *w)
{
    const char *broken = NULL;

    for (uint8_t i = 0; i < w->count; i++)
        for (uint8_t kind = STEP_PROCEED; broken == NULL && kind <= STEP_PLAN; kind++)
            if (kind != STEP_PLAN || leads(w, i))
                broken = take(w, (struct step){kind, i, 0});
    return broken;
}

bool model_all_vote(const struct world *w)
{
    int c = led_cell(w, w->epoch);

    for (int i = 0; c >= 0 && i < w->count; i++)
        if (w->machines[i].own.phase != SEAT_VOTER || w->cells[c].successor[i] != 0 ||
            !runs(w, &w->cells[c], i, w->cells[c].holder[i]))
            return false;
    return c >= 0;
}

bool model_is_settled(const struct world *w)
{
    for (int i = 0; i < w->count; i++)
        if (is_survivor(w, i))
            return true;
    return model_all_vote(w);
}

void model_begin(const struct model *m, struct world *w)
{
    memset(w, 0, sizeof *w);
    w->count = m->count;
    for (int i = 0; i < w->count; i++)
        become_empty(&w->machines[i]);
    for (int round = 0; m->running && !model_all_vote(w); round++)
        CHECK(model_round(w) == NULL && round < 100);
    w->reboots = m->reboots;
    w->losses = m->losses;
    w->recoveries = m->recoveries;
}

void model_print(const struct world *w, struct step next)
{
    static const char *const phases[] = {"silent", "empty", "claiming", "learner", "voter"};
    static const char *const kinds[] = {"hears",         "proceeds", "learns",  "plans",
                                        "is asked late", "loses",    "reboots", "is recovered"};

    for (const struct machine *m = w->machines; m < w->machines + w->count; m++)
        printf("%8s boot %u epoch %u | ", phases[m->own.phase], m->own.boot, m->own.epoch);
    printf("%u %s %u\n", next.seat, kinds[next.kind], next.other);
}
