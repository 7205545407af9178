/* test_checkpoint_lives.c - many lives of one state.db on a harsh disk. Each ends with a power
 * cut, or with a process that died, at any moment, readers or not, with little space or a failing
 * sync. The last checkpoint that was acknowledged is there in the next life, or the one after it,
 * as a whole. */
#include <stdio.h>
#include <string.h>

#include "coordd/storage/reserve.h"
#include "libcoord/base/prng.h"
#include "tests/support/runner.h"
#include "tests/unit/storage/harsh_disk.h"
#include "tests/unit/storage/state_fixture.h"

#define HARSH "harsh"

enum { LIVES = 12, ROUNDS_MAX = 8, WHY_BYTES = 400 };

/* In so many of 16 lives. */
struct harshness {
    uint32_t cuts, kills, full, low, sync_fails;
};

struct lives {
    struct fixture f;
    struct prng prng;
    const struct harshness *harshness;
    uint64_t seed;
    uint32_t acknowledged, unsure; /* checkpoints; 0: there is none */
    char why[WHY_BYTES];
};

static struct harsh_plan *plan;

static bool in_16(struct lives *l, uint32_t lives)
{
    return prng_below(&l->prng, 16) < lives;
}

static bool is_harmed(void)
{
    return plan->dead || plan->failed_sync;
}

static void plan_life(struct lives *l, uint32_t life)
{
    *plan = (struct harsh_plan){
        .seed = l->seed * 1000 + life,
        .free_bytes = HARSH_SPACE,
        .early_one_in = (uint32_t)prng_below(&l->prng, 40),
    };
    if (in_16(l, l->harshness->full))
        plan->free_bytes = prng_chance(&l->prng, 1, 3) ? 0 : (int64_t)prng_below(&l->prng, 400000);
    if (in_16(l, l->harshness->kills))
        plan->kill_at = prng_between(&l->prng, 1, prng_chance(&l->prng, 1, 3) ? 20 : 300);
    if (in_16(l, l->harshness->sync_fails))
        plan->fail_sync_at = prng_between(&l->prng, 1, 200);
}

/* NULL if it did not open, as it may. */
static struct checkpoint *begin(struct lives *l, bool *ok)
{
    enum store_result r;
    struct checkpoint *c = state_open(&l->f, &r);
    uint32_t found;
    bool wrong = false;

    *ok = c != NULL || is_harmed();
    if (c == NULL)
        snprintf(l->why, sizeof l->why, "%s: %s", store_result_text(r), l->f.why);
    if (c == NULL || is_harmed())
        return c;
    found = (uint32_t)(checkpoint_slot(c) / 10);
    r = state_check_hash(c, &wrong);
    *ok = r == STORE_OK && !wrong && (found == l->acknowledged || found == l->unsure);
    if (!*ok)
        snprintf(l->why, sizeof l->why, "found %u (%s%s), acknowledged %u, perhaps %u", found,
                 store_result_text(r), wrong ? ", wrong" : "", l->acknowledged, l->unsure);
    l->acknowledged = l->unsure = found;
    return c;
}

/* A checkpoint, perhaps after one that was given up. */
static enum store_result save(struct lives *l, struct checkpoint *c)
{
    bool whole = prng_chance(&l->prng, 1, 5);
    uint32_t next = l->acknowledged + 1;
    enum store_result r = state_put(c, next, whole);

    if (r == STORE_OK && prng_chance(&l->prng, 1, 20))
        r = state_put_much(c);
    if (r == STORE_OK && prng_chance(&l->prng, 1, 5)) {
        r = checkpoint_abort(c);
        if (r == STORE_OK)
            r = state_put(c, next, whole);
    }
    if (r != STORE_OK)
        return r;
    l->unsure = next;
    r = state_commit(c, next);
    if (r == STORE_OK)
        l->acknowledged = next;
    if (r == STORE_FULL)
        l->unsure = l->acknowledged;
    return r;
}

static enum store_result work(struct lives *l, struct checkpoint *c)
{
    uint64_t rounds = prng_below(&l->prng, ROUNDS_MAX + 1);
    struct checkpoint_reader *reader = NULL;
    enum store_result r = STORE_OK;
    uint32_t reader_of = 0;

    for (uint64_t i = 0; i < rounds && (r == STORE_OK || r == STORE_FULL); i++) {
        if (reader == NULL && l->acknowledged > 0 && prng_chance(&l->prng, 1, 3)) {
            reader_of = l->acknowledged;
            r = checkpoint_reader_open(c, &reader);
            if (r != STORE_OK)
                break;
        }
        r = save(l, c);
        if (r != STORE_OK && r != STORE_FULL)
            break;
        if (reader != NULL && prng_chance(&l->prng, 1, 2)) {
            if (prng_chance(&l->prng, 1, 2))
                state_check_reader(reader, reader_of, 3000);
            checkpoint_reader_close(reader);
            reader = NULL;
        }
        r = checkpoint_maintain(c);
    }
    checkpoint_reader_close(reader);
    return r;
}

static bool live_once(struct lives *l, uint32_t life)
{
    struct reserve *reserve = NULL;
    struct checkpoint *c;
    bool ok;

    plan_life(l, life);
    c = begin(l, &ok);
    if (c != NULL && ok && !is_harmed()) {
        enum store_result r;

        if (in_16(l, l->harshness->low)) /* more than there can be: it is always low */
            reserve = reserve_open(l->f.directory, UINT64_C(1) << 40);
        checkpoint_use_reserve(c, reserve);
        r = work(l, c);
        ok = r == STORE_OK || r == STORE_FULL || is_harmed();
        if (!ok)
            snprintf(l->why, sizeof l->why, "%s: %s", store_result_text(r), checkpoint_why(c));
    }
    checkpoint_close(c);
    reserve_close(reserve);
    if (in_16(l, l->harshness->cuts))
        harsh_power_cut();
    else if (prng_chance(&l->prng, 1, 4))
        harsh_evict();
    return ok;
}

static bool live(uint64_t seed, const struct harshness *h)
{
    struct lives l = {.harshness = h, .seed = seed};
    uint32_t life = 0;
    bool ok = true;

    prng_init(&l.prng, seed);
    fixture_make(&l.f);
    l.f.options.vfs = HARSH;
    *plan = (struct harsh_plan){.seed = seed, .free_bytes = HARSH_SPACE};
    checkpoint_close(state_open(&l.f, NULL));
    while (ok && life < LIVES)
        ok = live_once(&l, ++life);
    if (!ok)
        fprintf(stderr, "seed %llu, life %u: %s\n", (unsigned long long)seed, life, l.why);
    harsh_forget();
    fixture_remove(&l.f);
    return ok;
}

static void check(const struct harshness *h, uint64_t first, uint64_t seeds)
{
    if (plan == NULL)
        plan = harsh_register(HARSH);
    for (uint64_t seed = first; seed < first + seeds; seed++)
        CU_ASSERT_TRUE_FATAL(live(seed, h));
}

static void test_checkpoint_lives__power_cuts_lose_none(void)
{
    check(&(struct harshness){.cuts = 10, .kills = 12}, 1, 30);
}

static void test_checkpoint_lives__nor_do_full_disks(void)
{
    check(&(struct harshness){.cuts = 8, .kills = 10, .full = 10, .low = 8}, 1001, 30);
}

static void test_checkpoint_lives__nor_do_failing_syncs(void)
{
    check(&(struct harshness){.cuts = 8, .kills = 4, .full = 4, .low = 4, .sync_fails = 8}, 2001,
          30);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_checkpoint_lives__power_cuts_lose_none),
        TEST(test_checkpoint_lives__nor_do_full_disks),
        TEST(test_checkpoint_lives__nor_do_failing_syncs),
    };
    return run_suite("checkpoint_lives", cases, sizeof cases / sizeof cases[0], argc, argv);
}
