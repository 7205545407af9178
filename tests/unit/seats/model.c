/* model.c - see model.h. */
#include "tests/unit/seats/model.h"

#include <stdio.h>
#include <string.h>

#include "coordd/seats/rule/epoch.h"
#include "libcoord/base/check.h"
#include "tests/unit/seats/model_cell.h"

enum { BACKUP_UNKNOWN = 3 }; /* backups 1 and 2 have the same revision */
enum clock { CLOCK_RIGHT, CLOCK_FAST, CLOCK_WRONG, CLOCK_UNSET };

/* ---- machines ---- */

static void become(struct machine *m, enum seat_phase phase, uint8_t epoch)
{
    *m = (struct machine){.own = {.phase = (uint8_t)phase,
                                  .boot = m->own.boot,
                                  .epoch = epoch,
                                  .backup = m->own.backup,
                                  .clock = m->own.clock,
                                  .listed = m->own.listed},
                          .boots = m->boots,
                          .has_state = phase == SEAT_VOTER};
}

static void become_empty(struct machine *m)
{
    CHECK(m->boots < UINT8_MAX);
    m->own.boot = ++m->boots;
    become(m, SEAT_EMPTY, 0);
}

static void begin_epoch(struct world *w, int seat, bool invites)
{
    struct machine *m = &w->machines[seat];
    struct cell_config list = {.memory = !w->on_disk,
                               .members = {{.role = MEMBER_VOTER, .incarnation = m->own.boot}}};
    struct model_cell *c = &w->cells[cell_index(w, 0)];

    member_open_seats(&list, seats, invites ? m->own.listed : 0, seats[seat].id);
    c->epoch = ++w->epoch;
    take_list(&list, c);
    become(m, SEAT_VOTER, c->epoch);
}

static void answer(struct world *w, struct machine *m, int other)
{
    m->asked |= 1u << other;
    if (!is_up(&w->machines[other]))
        return;
    m->pass[other] = w->machines[other].own;
    m->pass[other].leads = leads(w, other);
    if (m->pass[other].phase >= SEAT_LEARNER)
        m->pass[other].backup = 0;
}

static struct seat_report report_of(struct model_report r, const struct machine *asker)
{
    static const int64_t ahead_ms[] = {0, 20000, 3600000, -1000000000000};

    return (struct seat_report){
        .phase = r.phase,
        .leads = r.leads,
        .incarnation = r.boot,
        .epoch = r.epoch,
        .differs = r.phase != SEAT_SILENT && r.listed != asker->own.listed,
        .clock_unset = r.clock == CLOCK_UNSET,
        .clock_ahead_ms = ahead_ms[r.clock] - ahead_ms[asker->own.clock],
        .backup = {r.backup == BACKUP_UNKNOWN ? SEAT_BACKUP_UNREAD : r.backup != 0, r.backup}};
}

static void leave(const struct world *w, struct machine *m)
{
    if (w->on_disk)
        m->stage = STAGE_RETIRED;
    else
        become_empty(m);
}

/* ST4 and ST5, by the pass that the founder has seen. */
static const char *check_founder(const struct world *w, const struct machine *m)
{
    int near = 0, right = 0;
    bool has_better = false;

    for (const struct model_report *r = m->pass; r < m->pass + m->own.listed; r++) {
        if (r->backup > m->own.backup || r->backup == BACKUP_UNKNOWN)
            return "the founder may lack the newest backup";
        near += r->clock == m->own.clock || (r->clock <= CLOCK_FAST && m->own.clock <= CLOCK_FAST);
        right += r->clock == CLOCK_RIGHT;
        has_better |=
            r->clock == CLOCK_RIGHT && m->own.clock != CLOCK_RIGHT && r->backup == m->own.backup;
    }
    if (m->own.clock == CLOCK_UNSET || 2 * near <= m->own.listed ||
        (has_better && 2 * right > m->own.listed))
        return "the founder has a bad clock";
    if (w->founding == FOUNDING_NEVER || (w->founding == FOUNDING_BACKUP && m->own.backup == 0))
        return "a cell is founded against the setting";
    return NULL;
}

static const char *give_up(struct world *w, int seat)
{
    struct machine *m = &w->machines[seat];
    int c = cell_index(w, m->own.epoch);

    if (c >= 0 && w->cells[c].served && has_majority(w, &w->cells[c], SEAT_LEARNER))
        return "a member gives up although its cell has a majority";
    if (m->own.phase == SEAT_VOTER && m->own.epoch == w->epoch)
        return "a survivor gives up the newest data";
    leave(w, m);
    return NULL;
}

/* Here every epoch counts as an operator's that has served. epoch_model.c has the other kinds. */
static bool is_superseded(const struct world *w, const struct machine *m)
{
    struct epoch_report reports[1 + MODEL_SEATS_MAX] = {{m->own.epoch, .served = true}};
    struct epoch_view v = {reports, 1, true, true};

    for (int i = 0; m->own.epoch != 0 && i < w->count; i++)
        if (m->pass[i].epoch != 0)
            reports[v.count++] = (struct epoch_report){m->pass[i].epoch, .served = true};
    return epoch_decide(&v).move == EPOCH_EXIT;
}

static const char *decide(struct world *w, int seat)
{
    struct machine *m = &w->machines[seat];
    struct seat s = {.count = m->own.listed,
                     .founding = w->founding,
                     .on_disk = w->on_disk,
                     .self = (uint32_t)seat,
                     .own = report_of(m->own, m)};
    struct seat_report pass[MODEL_SEATS_MAX];

    for (int i = 0; i < w->count; i++) {
        if (i == seat || (m->asked >> i & 1) == 0)
            answer(w, m, i);
        pass[i] = report_of(m->pass[i], m);
        s.seen[i] = m->seen[i];
    }
    struct seat_decision d = seat_decide(&s, pass);
    const char *broken = d.move == SEAT_FOUND ? check_founder(w, m) : NULL;

    if (is_superseded(w, m))
        d.move = SEAT_RETIRE;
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
    if (d.move == SEAT_READ_BACKUPS)
        m->own.backup = (uint8_t)(seat % BACKUP_UNKNOWN);
    if (d.move == SEAT_GIVE_UP && w->on_disk)
        return "a directory on disk is deleted";
    return d.move == SEAT_GIVE_UP || d.move == SEAT_RETIRE ? give_up(w, seat) : broken;
}

static const char *found(struct world *w, int seat)
{
    for (int i = 0; i < w->count; i++) {
        if (w->machines[i].has_state)
            return "a cell is founded although a server has the state";
        if (i != seat && w->machines[i].stage == STAGE_FOUNDING)
            return "two servers found a cell";
    }
    begin_epoch(w, seat, true);
    if (mask_count(w->cells[cell_index(w, w->epoch)].awaited) + 1 != w->machines[seat].own.listed)
        return "a founder serves clients before the other seats vote";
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
    case STAGE_DOWN:
        stop_asking(m);
        break;
    case STAGE_RETIRED: /* an operator empties it */
        become_empty(m);
        break;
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
    int index = m->own.phase >= SEAT_LEARNER && is_up(m) ? cell_index(w, m->own.epoch) : -1;
    bool has_source = false;

    if (index < 0)
        return;
    const struct model_cell *c = &w->cells[index];

    for (int i = 0; i < w->count; i++)
        has_source |= i != seat && w->machines[i].has_state && w->machines[i].own.epoch == c->epoch;
    if (c->holder[seat] != m->own.boot && c->successor[seat] != m->own.boot) {
        if (has_source)
            leave(w, m);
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

static void forget_pass(struct machine *m)
{
    m->asked = 0;
    memset(m->pass, 0, sizeof m->pass);
    memset(m->seen, 0, sizeof m->seen);
}

static void crash(struct world *w, uint8_t seat, bool unmounts)
{
    struct machine *m = &w->machines[seat];

    if (unmounts) {
        w->aside = m->own;
        w->aside_seat = seat;
        become_empty(m);
    }
    forget_pass(m);
    m->stage = STAGE_DOWN;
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
        broken = plan(w, m->own.epoch);
        break;
    case STEP_LIST:
        if (m->own.listed < w->count && m->own.phase != SEAT_CLAIMING) {
            m->own.listed = w->count;
            forget_pass(m);
        }
        break;
    case STEP_CRASH:
        w->crashes--;
        crash(w, step.seat, step.other);
        break;
    case STEP_REMOUNT:
        m->own.boot = w->aside.boot;
        become(m, SEAT_VOTER, w->aside.epoch);
        memset(&w->aside, 0, sizeof w->aside);
        break;
    case STEP_SKEW:
        w->skews--;
        m->own.clock = step.other;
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
        m->own.boot = ++m->boots;
        begin_epoch(w, step.seat, !w->on_disk);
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

static uint32_t machine_steps(const struct world *w, uint8_t seat, struct step ret[])
{
    const struct model_report *own = &w->machines[seat].own;
    uint32_t count = 0;

    if (own->listed < w->count)
        ret[count++] = (struct step){STEP_LIST, seat, 0};
    if (w->crashes > 0 && own->phase >= SEAT_LEARNER)
        ret[count++] = (struct step){STEP_CRASH, seat, 0};
    if (w->crashes > 0 && own->phase == SEAT_VOTER)
        ret[count++] = (struct step){STEP_CRASH, seat, 1};
    /* No rule can know of a directory that is away while a later epoch begins. */
    if (seat == w->aside_seat && led_cell(w, w->aside.epoch) >= 0)
        ret[count++] = (struct step){STEP_REMOUNT, seat, 0};
    for (uint8_t clock = CLOCK_FAST; w->skews > 0 && clock <= CLOCK_UNSET; clock++)
        ret[count++] = (struct step){STEP_SKEW, seat, clock};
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
        count += machine_steps(w, i, ret + count);
        if (machine->own.phase == SEAT_LEARNER || (w->on_disk && machine->own.phase == SEAT_VOTER))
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

/* A minority of wrong clocks stays, unless they have backups. */
static void set_clocks(struct world *w)
{
    int wrong = 0;

    for (struct machine *m = w->machines; m < w->machines + w->count; m++)
        if (m->own.clock != CLOCK_RIGHT && (m->own.backup != 0 || 2 * ++wrong >= w->count))
            m->own.clock = CLOCK_RIGHT;
}

const char *model_round(struct world *w)
{
    const char *broken = NULL;

    set_clocks(w);
    for (uint8_t i = 0; i < w->count; i++)
        for (uint8_t kind = STEP_PROCEED; broken == NULL && kind <= STEP_LIST; kind++)
            if (kind != STEP_PLAN || leads(w, i))
                broken = take(w, (struct step){kind, i, 0});
    return broken;
}

static bool stays_spare(const struct world *w, const struct model_cell *c, int seat)
{
    return w->count % 2 == 0 && c->awaited == 0 && c->role[seat] == MEMBER_LEARNER;
}

static bool may_not_found(const struct world *w)
{
    for (const struct machine *m = w->machines; m < w->machines + w->count; m++)
        if (m->own.phase != SEAT_EMPTY || (w->founding == FOUNDING_BACKUP && m->own.backup != 0))
            return false;
    return w->founding != FOUNDING_EMPTY;
}

bool model_all_vote(const struct world *w)
{
    int c = led_cell(w, w->epoch);

    for (int i = 0; c >= 0 && i < w->count; i++)
        if ((w->machines[i].own.phase != SEAT_VOTER && !stays_spare(w, &w->cells[c], i)) ||
            w->cells[c].successor[i] != 0 || !runs(w, &w->cells[c], i, w->cells[c].holder[i]))
            return false;
    return c >= 0;
}

bool model_is_settled(const struct world *w)
{
    for (int i = 0; i < w->count; i++)
        if (is_survivor(w, i))
            return true;
    return model_all_vote(w) || may_not_found(w);
}

void model_begin(const struct model *m, struct world *w)
{
    memset(w, 0, sizeof *w);
    w->count = m->count - m->added;
    w->on_disk = m->on_disk;
    for (int i = 0; i < m->count; i++) {
        w->machines[i].own.listed = i < w->count ? w->count : m->count;
        become_empty(&w->machines[i]);
    }
    for (int round = 0; m->running && !model_all_vote(w); round++)
        CHECK(model_round(w) == NULL && round < 100);
    w->count = m->count;
    w->founding = m->founding;
    w->crashes = m->crashes;
    w->skews = m->skews;
    w->reboots = m->reboots;
    w->losses = m->losses;
    w->recoveries = m->recoveries;
}

void model_print(const struct world *w, struct step next)
{
    static const char *const phases[] = {"silent", "empty", "claiming", "learner", "voter"};
    static const char *const kinds[] = {
        "hears", "proceeds", "learns",  "plans",        "lists all seats", "is asked late",
        "loses", "reboots",  "crashes", "is remounted", "gets clock",      "is recovered"};

    for (const struct machine *m = w->machines; m < w->machines + w->count; m++)
        printf("%8s boot %u epoch %u | ", phases[m->own.phase], m->own.boot, m->own.epoch);
    printf("%u %s %u\n", next.seat, kinds[next.kind], next.other);
}
