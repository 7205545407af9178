/* epoch_model.c - see epoch_model.h. */
#include "tests/unit/seats/epoch_model.h"

#include <stdio.h>
#include <string.h>

#include "coordd/contract/cell_config.h"
#include "libcoord/base/prng.h"

enum { SERVERS_MAX = 5, EPOCHS = 3, STEPS = 300, CALM_ROUNDS = 10 };

struct server {
    uint32_t epoch;        /* index */
    uint32_t knows, asked; /* masks of servers */
    enum epoch_stance stance;
    bool is_up, has_exited, served, was_led, has_rival;
    struct epoch_report heard[SERVERS_MAX]; /* number 0: nothing */
};

struct world {
    struct epoch_faults faults;
    struct epoch_tally *tally; /* borrowed */
    uint32_t count, side;      /* the mask of one side of a partition */
    bool has_seats, is_protected;
    struct {
        uint32_t voters, led; /* masks */
        bool founded;
    } epochs[EPOCHS];
    struct server servers[SERVERS_MAX];
    const char *broken;
};

static bool has(uint32_t mask, uint32_t i)
{
    return (mask >> i & 1) != 0;
}

static bool reaches(const struct world *w, uint32_t a, uint32_t b)
{
    return w->servers[b].is_up && has(w->side, a) == has(w->side, b);
}

static bool is_majority(const struct world *w, uint32_t epoch, uint32_t mask)
{
    return 2 * mask_count(mask & w->epochs[epoch].voters) > mask_count(w->epochs[epoch].voters);
}

/* The last two epochs began in the same second. */
static struct epoch_report report_of(const struct world *w, uint32_t i)
{
    const struct server *s = &w->servers[i];

    return (struct epoch_report){.number = s->epoch == 0 ? 1 : 2,
                                 .id = s->epoch,
                                 .stance = s->stance,
                                 .voters_count = mask_count(w->epochs[s->epoch].voters),
                                 .is_voter = has(w->epochs[s->epoch].voters, i),
                                 .founded = w->epochs[s->epoch].founded,
                                 .served = s->served,
                                 .led = has(w->epochs[s->epoch].led, i),
                                 .was_led = s->was_led};
}

/* ---- steps ---- */

static void unfollow(struct world *w, uint32_t i)
{
    uint32_t epoch = w->servers[i].epoch, rest = w->epochs[epoch].led & ~(1u << i);

    w->epochs[epoch].led = is_majority(w, epoch, rest) ? rest : 0;
}

static void stop(struct world *w, uint32_t i)
{
    struct server *s = &w->servers[i];

    unfollow(w, i);
    s->is_up = s->was_led = s->has_rival = false;
    s->asked = 0;
    s->stance = STANCE_CLAIMS;
    memset(s->heard, 0, sizeof s->heard);
}

/* For an address that it does not know, only the last report expires. */
static void ask(struct world *w, uint32_t i, uint32_t k)
{
    struct server *s = &w->servers[i];
    const struct epoch_report answer = report_of(w, k);

    s->asked |= 1u << k;
    if (i == k || !reaches(w, i, k)) {
        s->heard[k].number = 0;
    } else if (has(s->knows, k)) {
        s->heard[k] = answer;
        w->servers[k].heard[i] = report_of(w, i);
    }
}

static void join(struct world *w, uint32_t i, const struct epoch_report *winner)
{
    struct server *s = &w->servers[i];

    if (s->served)
        w->broken = "data that has served is set aside";
    w->tally->joins++;
    stop(w, i);
    s->epoch = (uint32_t)winner->id;
    s->served = winner->served;
    s->knows = UINT32_MAX;
    s->has_exited = has(w->epochs[s->epoch].voters, i); /* model.c has the replacement of a voter */
}

static void decide(struct world *w, uint32_t i)
{
    struct server *s = &w->servers[i];
    struct epoch_report reports[1 + SERVERS_MAX] = {report_of(w, i)};
    struct epoch_view v = {reports, 1, .has_seat = w->has_seats};
    bool has_rival = false;

    for (uint32_t k = 0; k < w->count; k++) {
        if (s->heard[k].number == 0)
            continue;
        reports[v.count++] = s->heard[k];
        has_rival |= s->heard[k].id != s->epoch;
    }
    if (has_rival && !s->has_rival && s->stance == STANCE_VOTES)
        s->asked = 0;
    s->has_rival = has_rival;
    v.is_complete = mask_count(s->asked | 1u << i) == w->count;
    struct epoch_decision d = epoch_decide(&v);

    s->served |= d.served;
    if (d.stance != s->stance && d.stance != STANCE_VOTES) {
        w->tally->yields += d.stance == STANCE_WAITS;
        s->asked = 0;
        unfollow(w, i);
    }
    s->stance = d.stance;
    if (d.move == EPOCH_SET_ASIDE)
        join(w, i, &reports[d.rival]);
    if (d.move == EPOCH_EXIT) {
        w->tally->exits++;
        stop(w, i);
        s->has_exited = true;
    }
}

static void ask_all(struct world *w, uint32_t i)
{
    for (uint32_t k = 0; k < w->count; k++)
        ask(w, i, k);
}

static void elect(struct world *w, uint32_t i)
{
    uint32_t epoch = w->servers[i].epoch, voting = 0;

    for (uint32_t k = 0; k < w->count; k++)
        if (reaches(w, i, k) && w->servers[k].epoch == epoch &&
            w->servers[k].stance == STANCE_VOTES)
            voting |= 1u << k;
    if (!is_majority(w, epoch, voting))
        return;
    w->epochs[epoch].led = voting;
    for (uint32_t k = 0; k < w->count; k++)
        w->servers[k].was_led |= has(voting, k);
}

/* A server that votes before its round is complete gets the answers in time. */
static void finish_round(struct world *w, uint32_t i)
{
    if (w->servers[i].is_up && w->servers[i].stance == STANCE_VOTES &&
        mask_count(w->servers[i].asked | 1u << i) != w->count) {
        ask_all(w, i);
        decide(w, i);
    }
}

static void cut(struct world *w, uint32_t side)
{
    w->side = side;
    for (uint32_t e = 0; e < EPOCHS; e++) {
        uint32_t one = w->epochs[e].led & side, other = w->epochs[e].led & ~side;

        w->epochs[e].led = is_majority(w, e, one) ? one : is_majority(w, e, other) ? other : 0;
    }
}

static void take_step(struct world *w, struct prng *p)
{
    uint32_t i = (uint32_t)prng_below(p, w->count), kind = (uint32_t)prng_below(p, 100);
    struct server *s = &w->servers[i];
    uint32_t led = w->epochs[s->epoch].led;
    bool voted = s->stance == STANCE_VOTES;

    if (!s->is_up) {
        s->is_up = !s->has_exited && kind < 15;
    } else if (kind < 60) {
        ask(w, i, kind % w->count);
    } else if (kind < 80) {
        decide(w, i);
        if (!voted)
            finish_round(w, i);
    } else if (kind < 90) {
        elect(w, i);
    } else if (kind < 93) {
        s->served |= has(led, i);
    } else if (kind < 95) {
        s->was_led = has(led, i);
    } else if (kind < 96 && has(led, i)) {
        w->epochs[s->epoch].voters |= led;
    } else if (kind < 98 && w->faults.crashes) {
        stop(w, i);
    } else if (w->faults.partitions) {
        cut(w, (uint32_t)prng_below(p, 1u << w->count));
    }
}

/* ---- paths ---- */

static void begin(struct world *w, struct prng *p)
{
    const bool served[EPOCHS] = {true, prng_chance(p, 1, 2), prng_chance(p, 1, 4)};

    w->count = (uint32_t)prng_between(p, 3, SERVERS_MAX);
    w->has_seats = prng_chance(p, 2, 3);
    w->is_protected = w->faults.serving;
    w->epochs[0].voters = (1u << prng_between(p, 3, w->count)) - 1;
    for (uint32_t e = 1; e < EPOCHS; e++)
        w->epochs[e].founded = w->has_seats && prng_chance(p, 1, 2);
    for (uint32_t i = 0; i < w->count; i++) {
        struct server *s = &w->servers[i];

        s->is_up = w->faults.serving && 2 * i <= w->count;
        s->epoch = s->is_up || prng_chance(p, 1, 4) ? 0 : (uint32_t)prng_below(p, EPOCHS);
        s->stance = s->is_up ? STANCE_VOTES : STANCE_CLAIMS;
        s->served = served[s->epoch];
        s->knows = UINT32_MAX;
        if (s->epoch != 0 && (w->epochs[s->epoch].voters == 0 || prng_chance(p, 1, 2)))
            w->epochs[s->epoch].voters |= 1u << i;
        w->is_protected &= s->epoch == 0 || !s->served || w->epochs[s->epoch].founded;
        for (uint32_t k = 0; w->faults.one_sided && k < i; k++)
            if (w->servers[k].epoch != s->epoch && (s->epoch == 0) != (w->servers[k].epoch == 0))
                w->servers[s->epoch == 0 ? i : k].knows &= ~(1u << (s->epoch == 0 ? k : i));
    }
    elect(w, 0);
}

static uint32_t leaders_count(const struct world *w)
{
    uint32_t count = 0;

    for (uint32_t e = 0; e < EPOCHS; e++)
        count += w->epochs[e].led != 0;
    return count;
}

static bool two_vote(const struct world *w)
{
    uint32_t epochs = 0;

    for (const struct server *s = w->servers; s < w->servers + w->count; s++)
        epochs |= (uint32_t)(s->stance == STANCE_VOTES) << s->epoch;
    return mask_count(epochs) > 1;
}

static void calm_down(struct world *w)
{
    uint32_t up[EPOCHS] = {0};

    w->side = 0;
    for (uint32_t turn = 0; turn < CALM_ROUNDS * w->count; turn++) {
        uint32_t i = turn % w->count;

        if (w->servers[i].has_exited)
            continue;
        w->servers[i].is_up = true;
        ask_all(w, i);
        decide(w, i);
        elect(w, i);
    }
    for (uint32_t i = 0; i < w->count; i++)
        up[w->servers[i].epoch] |= (uint32_t)w->servers[i].is_up << i;
    if (leaders_count(w) > 1)
        w->broken = "two epochs keep their leaders";
    for (uint32_t e = 0; e < EPOCHS && mask_count(up[0] | up[1] | up[2]) == w->count; e++)
        if (leaders_count(w) == 0 && is_majority(w, e, up[e]))
            w->broken = "no epoch gets a leader, and no exit calls the operator";
}

static void print(const struct world *w)
{
    for (uint32_t i = 0; i < w->count; i++) {
        const struct epoch_report r = report_of(w, i);
        const struct server *s = &w->servers[i];

        printf("%u %c%s%s%s%s | ", s->epoch, s->is_up ? "??wcv"[s->stance] : '-',
               r.is_voter ? "" : " spare", r.founded ? " founded" : "", r.served ? " served" : "",
               r.led ? " led" : "");
    }
    printf("side %x\n", w->side);
}

const char *epoch_model_run(struct epoch_faults faults, uint64_t seed, bool prints,
                            struct epoch_tally *tally)
{
    struct world w = {.faults = faults, .tally = tally};
    /* Otherwise two may lead until one side has asked again. */
    bool is_strict = !faults.partitions && !faults.one_sided;
    struct prng p;

    prng_init(&p, seed);
    begin(&w, &p);
    for (int step = 0; w.broken == NULL && step <= STEPS; step++) {
        if (step < STEPS)
            take_step(&w, &p);
        else
            calm_down(&w);
        if (is_strict && (leaders_count(&w) > 1 || two_vote(&w)))
            w.broken = "two epochs vote";
        if (w.is_protected && w.epochs[0].led == 0)
            w.broken = "a serving cell was ended";
        if (prints)
            print(&w);
    }
    return w.broken;
}
