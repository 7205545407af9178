/* test_model.c - checks the invariants of coordd/seats/rule/seat.h: in every reachable world of
 * small models, and along random paths through larger ones. A failure prints its path. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"
#include "libcoord/base/prng.h"
#include "tests/support/runner.h"
#include "tests/unit/seats/model.h"

enum {
    SET_BITS = 21, /* a model may have half as many worlds */
    DEPTH_MAX = 4096,
    ROUNDS_MAX = 60, /* until a world without further faults has settled */
    RANDOM_RUNS = 4000,
    RANDOM_STEPS = 400,
};

/* Holds hashes of 64 bits: with 10^6 worlds, about one search in 10^7 skips a world. */
struct search {
    const struct model *model;
    uint64_t *set; /* owned */
    uint64_t bits, count, settling_count;
};

enum mark { MARK_VISITED = 1, MARK_SETTLES = 2 };

static bool is_full(void)
{
    return getenv("COORD_TEST_FULL") != NULL;
}

/* True if the world had no such mark. */
static bool mark(struct search *s, const struct world *w, enum mark kind)
{
    uint64_t hash = hash_bytes(0, slice_of(w, sizeof *w)), mask = (UINT64_C(1) << s->bits) - 1;
    uint64_t key = hash << 2, at = hash >> (64 - s->bits);

    while (s->set[at] != 0 && (s->set[at] >> 2) << 2 != key)
        at = (at + 1) & mask;
    if ((s->set[at] & kind) != 0)
        return false;
    s->set[at] |= key | kind;
    s->count += kind == MARK_VISITED;
    s->settling_count += kind == MARK_SETTLES;
    CHECK(s->count + s->settling_count < mask);
    return true;
}

/* ST3. A world of an earlier call is known to settle, or the search would have ended. */
static const char *settle(struct search *s, struct world w)
{
    struct world path[ROUNDS_MAX];
    int rounds = 0;

    w.reboots = w.losses = w.recoveries = w.crashes = w.skews = 0;
    for (; !model_is_settled(&w); rounds++) {
        for (int i = 0; i < rounds; i++)
            if (memcmp(&path[i], &w, sizeof w) == 0)
                return "the cell stays down, although no survivor holds it up";
        if (s != NULL && !mark(s, &w, MARK_SETTLES))
            break;
        if (rounds == ROUNDS_MAX)
            return "the cell does not settle";
        path[rounds] = w;
        const char *broken = model_round(&w);

        if (broken != NULL)
            return broken;
    }
    return NULL;
}

struct frame {
    struct world world;
    struct step steps[MODEL_STEPS_MAX];
    uint32_t left;
};

static const char *explore(struct search *s)
{
    struct frame *stack = check_calloc(DEPTH_MAX, sizeof *stack), *top = stack;
    const char *broken = NULL;

    model_begin(s->model, &top->world);
    top->left = model_steps(s->model, &top->world, top->steps);
    while (broken == NULL && (top > stack || top->left > 0)) {
        if (top->left == 0) {
            top--;
            continue;
        }
        struct world next = top->world;

        broken = model_take(s->model, &next, top->steps[--top->left]);
        if (broken != NULL || !mark(s, &next, MARK_VISITED) || (broken = settle(s, next)) != NULL)
            continue;
        CHECK(++top < stack + DEPTH_MAX);
        top->world = next;
        top->left = model_steps(s->model, &next, top->steps);
    }
    for (const struct frame *f = stack; broken != NULL && f <= top; f++)
        model_print(&f->world, f->steps[f->left]);
    free(stack);
    return broken;
}

static void check_all_worlds(struct model m)
{
    struct search s = {.model = &m, .bits = SET_BITS};

    s.set = check_calloc(UINT64_C(1) << s.bits, sizeof *s.set);
    const char *broken = explore(&s);

    printf("%s: %llu worlds%s%s\n", m.name, (unsigned long long)s.count, broken ? ": " : "",
           broken ? broken : "");
    CU_ASSERT_PTR_NULL(broken);
    CU_ASSERT(broken != NULL || s.count > 1000);
    free(s.set);
}

static void test_model__two_would_be_founders_found_one_cell(void)
{
    check_all_worlds((struct model){"2 seats, backups", 2, .slow = 3, .reboots = 2, .losses = 2,
                                    .backups = true});
    check_all_worlds(
        (struct model){"3 seats, backups", 3, .slow = 7, .reboots = 1, .backups = true});
}

static void test_model__a_founder_may_die_at_any_moment(void)
{
    check_all_worlds(
        (struct model){"3 seats, from nothing", 3, .slow = 2, .reboots = 2, .losses = 1});
}

static void test_model__survivors_hold_a_founding_up_until_they_are_recovered(void)
{
    check_all_worlds((struct model){"3 seats, running", 3, .slow = 1, .reboots = 3, .losses = 1,
                                    .recoveries = 1, .running = true});
}

static void test_model__a_slow_seat_does_not_found_during_a_rolling_reboot(void)
{
    check_all_worlds((struct model){"5 seats, rolling", 5, .slow = 1, .reboots = 5, .running = true,
                                    .rolling = true});
}

static void test_model__only_a_good_clock_founds_and_one_wrong_clock_blocks_nothing(void)
{
    check_all_worlds((struct model){"3 seats, clocks", 3, .skews = 2});
}

static void test_model__the_setting_founding_is_obeyed(void)
{
    check_all_worlds((struct model){"3 seats, only backups", 3, .reboots = 2, .backups = true,
                                    .on_disk = true, .founding = FOUNDING_BACKUP});
    check_all_worlds((struct model){"3 seats, never", 3, .reboots = 3, .running = true,
                                    .on_disk = true, .founding = FOUNDING_NEVER});
}

static void test_model__kept_directories_return_and_are_never_deleted(void)
{
    check_all_worlds(
        (struct model){"3 seats, on disk", 3, .crashes = 2, .recoveries = 1, .on_disk = true});
}

static void test_model__added_seats_vote_together(void)
{
    check_all_worlds((struct model){"3 to 5 seats", 5, .added = 2, .reboots = 1, .running = true,
                                    .on_disk = true});
    check_all_worlds((struct model){"3 to 4 seats", 4, .added = 1, .crashes = 1, .running = true,
                                    .on_disk = true});
}

/* Each run has its own speeds, so that some machines and kinds of steps lag far behind. */
static struct step pick(struct prng *p, const uint32_t seat_weights[],
                        const uint32_t kind_weights[], const struct step steps[], uint32_t count)
{
    struct step picked = steps[0];
    uint64_t total = 0;

    for (uint32_t i = 0; i < count; i++) {
        uint64_t weight = (uint64_t)seat_weights[steps[i].seat] * kind_weights[steps[i].kind];

        total += weight;
        if (prng_below(p, total) < weight)
            picked = steps[i];
    }
    return picked;
}

static const char *run_randomly(uint64_t seed, bool prints, struct world *w)
{
    uint32_t seat_weights[MODEL_SEATS_MAX], kind_weights[STEP_RECOVER + 1];
    struct model m = {.slow = UINT8_MAX, .reboots = 12, .losses = 20, .backups = true};
    const char *broken = NULL;
    struct prng p;

    prng_init(&p, seed);
    m.count = (uint8_t)prng_between(&p, 1, MODEL_SEATS_MAX);
    m.running = prng_chance(&p, 1, 2);
    m.recoveries = (uint8_t)prng_below(&p, 3);
    m.skews = (uint8_t)prng_below(&p, 3);
    m.on_disk = prng_chance(&p, 1, 2);
    m.crashes = m.on_disk ? 4 : 0;
    m.added = m.on_disk ? (uint8_t)prng_below(&p, m.count) : 0;
    for (int i = 0; i < MODEL_SEATS_MAX; i++)
        seat_weights[i] = 1u << prng_below(&p, 5);
    for (int kind = 0; kind <= STEP_RECOVER; kind++)
        kind_weights[kind] = (kind < STEP_LATE ? 32u : 1u) << prng_below(&p, 4);
    model_begin(&m, w);
    for (int i = 0; broken == NULL && i < RANDOM_STEPS; i++) {
        struct step steps[MODEL_STEPS_MAX];
        struct step step = pick(&p, seat_weights, kind_weights, steps, model_steps(&m, w, steps));

        if (prints)
            model_print(w, step);
        broken = model_take(&m, w, step);
        if (broken == NULL && i % 50 == 49)
            broken = settle(NULL, *w);
    }
    return broken;
}

static void test_model__random_paths_with_many_faults_keep_the_invariants(void)
{
    uint64_t runs = is_full() ? 5 * RANDOM_RUNS : RANDOM_RUNS / RUNNER_FEWER, refounded = 0;
    struct world w;

    for (uint64_t seed = 1; seed <= runs; seed++) {
        if (run_randomly(seed, false, &w) != NULL) {
            printf("seed %llu: %s\n", (unsigned long long)seed, run_randomly(seed, true, &w));
            CU_FAIL_FATAL("an invariant is broken");
        }
        refounded += w.count >= 3 && w.epoch > 1;
    }
    CU_ASSERT(refounded > runs / 10);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_model__two_would_be_founders_found_one_cell),
        TEST(test_model__a_founder_may_die_at_any_moment),
        TEST(test_model__survivors_hold_a_founding_up_until_they_are_recovered),
        TEST(test_model__a_slow_seat_does_not_found_during_a_rolling_reboot),
        TEST(test_model__only_a_good_clock_founds_and_one_wrong_clock_blocks_nothing),
        TEST(test_model__the_setting_founding_is_obeyed),
        TEST(test_model__kept_directories_return_and_are_never_deleted),
        TEST(test_model__added_seats_vote_together),
        TEST(test_model__random_paths_with_many_faults_keep_the_invariants),
    };
    return run_suite("model", cases, sizeof cases / sizeof cases[0], argc, argv);
}
