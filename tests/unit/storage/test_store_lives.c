/* test_store_lives.c - many lives of one log on a harsh disk. Each ends with a power cut, or
 * with a process that died, and most in the middle of a commit, at a frame of any kind. What was
 * acknowledged, and what an opening has told, is there in the next life; and there is one. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/storage/internal.h"
#include "coordd/storage/joined_writes.h"
#include "libcoord/base/check.h"
#include "tests/support/runner.h"
#include "tests/unit/storage/fixture.h"
#include "tests/unit/storage/harsh_disk.h"
#include "tests/unit/storage/log_model.h"

#define HARSH  "harsh"
#define JOINED "harsh-joined"

enum {
    LIVES = 20,
    FEW = 12,
    COMMITS_MAX = 100,
    WAL_STEP_BYTES = 48 * 1024,
    SECTOR_BYTES = 512,
    FLIPS_MAX = 200,
    REPAIR_KILLS_MAX = 4,
    WHY_BYTES = 400
};

/* Where in the -wal the process dies. */
enum frame_kind {
    FRAME_ANY,
    FRAME_FIRST,       /* the header of a new generation, too */
    FRAME_SPLIT_SIZE,  /* a sector ends in its header: before the salts, */
    FRAME_SPLIT_SALTS, /* or behind them */
    FRAME_ACROSS_END,  /* it takes in the end of the file */
    FRAME_KINDS,
};

/* In so many of 16 lives. */
struct harshness {
    uint32_t cuts, kills, full, sync_fails, flips;
    bool keeps_cache; /* in all lives; see harsh_disk.h */
};

struct lives {
    struct fixture f;
    struct log_model model;
    struct prng prng;
    const struct harshness *harshness;
    uint64_t seed;
    bool damaged; /* bits were flipped since the last repair */
    bool refused; /* the damage is beyond repair, and was reported */
    char why[WHY_BYTES];
};

static struct harsh_plan *plan;
static uint32_t repairs;

static bool in_16(struct lives *l, uint32_t lives)
{
    return prng_below(&l->prng, 16) < lives;
}

/* The frame that the next commit begins with. */
static bool is_next(const struct lives *l, const struct store *s, enum frame_kind kind)
{
    uint32_t frames = s->database.moved ? 0 : s->database.wal_frames;
    uint64_t at = wal_bytes_of(frames), size = fixture_size(&l->f, "log.db-wal");

    switch (kind) {
    case FRAME_FIRST:
        return frames == 0;
    case FRAME_SPLIT_SIZE:
        return at % SECTOR_BYTES == SECTOR_BYTES - 8;
    case FRAME_SPLIT_SALTS:
        return at % SECTOR_BYTES == SECTOR_BYTES - 16;
    case FRAME_ACROSS_END:
        return at <= size && at + WAL_FRAME_BYTES > size;
    default:
        return true;
    }
}

/* None, some, or what the longer -wal takes and nothing more: it cannot be moved then. */
static int64_t draw_space(struct lives *l)
{
    uint64_t size = fixture_size(&l->f, "log.db-wal"), bytes = l->f.options.wal_bytes;

    switch (prng_below(&l->prng, 3)) {
    case 0:
        return 0;
    case 1:
        return bytes > size ? (int64_t)(bytes - size) : 0;
    default:
        return (int64_t)prng_below(&l->prng, 200000);
    }
}

static void plan_life(struct lives *l, uint32_t life)
{
    bool kills = in_16(l, l->harshness->kills);

    *plan = (struct harsh_plan){
        .seed = l->seed * 1000 + life,
        .free_bytes = HARSH_SPACE,
        .early_one_in = (uint32_t)prng_below(&l->prng, 8),
        .keeps_cache = l->harshness->keeps_cache,
        .full_kills = kills && prng_chance(&l->prng, 1, 2),
    };
    /* It gets longer from life to life: so its end is often near. */
    l->f.options.wal_bytes = 1 + life * prng_below(&l->prng, WAL_STEP_BYTES);
    l->f.options.checkpoint_frames = (uint32_t)prng_between(&l->prng, 10, 200);
    if (in_16(l, l->harshness->full))
        plan->free_bytes = draw_space(l);
    if (in_16(l, l->harshness->sync_fails))
        plan->fail_sync_at = prng_between(&l->prng, 1, 150);
    if (kills && prng_chance(&l->prng, 1, 4))
        plan->kill_at = prng_between(&l->prng, 1, 12); /* while it starts */
}

static bool is_harmed(void)
{
    return plan->dead || plan->failed_sync;
}

/* NULL if it did not open, as it may. */
static struct store *begin(struct lives *l, bool *ok)
{
    bool had_space = plan->free_bytes >= 100000;
    enum store_result r;
    struct store *s = fixture_open(&l->f, &r);

    *ok = true;
    if (s == NULL && !is_harmed() && (r != STORE_FULL || had_space)) {
        snprintf(l->why, sizeof l->why, "%s: %s", store_result_text(r), l->f.why);
        *ok = false;
    }
    if (s != NULL && !is_harmed())
        *ok = log_model_check(&l->model, s, l->why, sizeof l->why);
    return s;
}

/* Of what is written there, the power cut may leave all but one sector. */
static void kill_here(struct lives *l, enum frame_kind kind)
{
    plan->kill_at = plan->operations + prng_between(&l->prng, 1, kind == FRAME_FIRST ? 4 : 2);
    if (prng_chance(&l->prng, 1, 2))
        plan->loss = HARSH_LOSES_ONE;
}

static void work(struct lives *l, struct store *s)
{
    enum frame_kind kind = (enum frame_kind)prng_below(&l->prng, FRAME_KINDS);
    uint64_t commits = prng_below(&l->prng, prng_chance(&l->prng, 1, 2) ? FEW : COMMITS_MAX);
    bool dies = in_16(l, l->harshness->kills), promises = prng_chance(&l->prng, 1, 2);
    enum store_result r = STORE_OK;

    for (uint64_t done = 0; r == STORE_OK || r == STORE_FULL; done++) {
        struct effect effects[LOG_MODEL_EFFECTS_MAX];
        uint32_t count = log_model_draw(&l->model, &l->prng, promises, effects);

        if (done >= commits && dies && plan->kill_at == 0 && is_next(l, s, kind))
            kill_here(l, kind);
        r = store_commit(s, effects, count);
        log_model_note(&l->model, effects, count, r);
        if (r == STORE_OK || r == STORE_FULL)
            r = store_maintain(s);
        if (done >= commits + (dies ? COMMITS_MAX : 0))
            break;
    }
}

/* ---- damage between two lives ---- */

static void flip_bits(struct lives *l)
{
    uint64_t at = prng_below(&l->prng, fixture_size(&l->f, "log.db") - FLIPS_MAX);
    uint32_t count = prng_chance(&l->prng, 1, 3) ? FLIPS_MAX : 1;

    harsh_forget();
    for (uint32_t i = 0; i < count; i++)
        fixture_flip(&l->f, "log.db", at + i, (unsigned)prng_below(&l->prng, 8));
    l->damaged = true;
}

/* Opens the log and reads all of it, as a server does when it starts. */
static enum store_result try_start(struct lives *l)
{
    enum store_result r;
    struct store *s;
    uint64_t last;

    *plan = (struct harsh_plan){.seed = plan->seed + 1, .free_bytes = HARSH_SPACE};
    s = fixture_open(&l->f, &r);
    if (s != NULL)
        r = fixture_read(s, fixture_durable(s).floor + 1, &last);
    store_close(s);
    return r;
}

/* The repair is killed a few times, with or without a power cut. */
static enum store_result repair(struct lives *l)
{
    enum store_result r = STORE_CORRUPT;

    for (uint32_t kills = 0; r == STORE_CORRUPT; kills++) {
        if (kills < REPAIR_KILLS_MAX && prng_chance(&l->prng, 2, 3))
            plan->kill_at = plan->operations + prng_between(&l->prng, 1, 60);
        r = store_repair(l->f.directory, &l->f.options, l->why, sizeof l->why);
        if (!plan->dead)
            break;
        if (prng_chance(&l->prng, 1, 2))
            harsh_power_cut();
        r = try_start(l);
    }
    plan->kill_at = 0;
    return r;
}

/* A repaired log claims no less than was acknowledged. Then another member's state arrives. */
static bool rejoin(struct lives *l)
{
    struct log_model *m = &l->model;
    struct store *s = fixture_open(&l->f, NULL);

    CU_ASSERT_PTR_NOT_NULL_FATAL(s);
    struct replica_durable d = fixture_durable(s);
    struct effect floor = {.kind = EFFECT_PERSIST_FLOOR, .last_slot = d.last_slot + 1};
    bool ok = d.promised >= m->promised && d.longest_lease_ms >= m->lease && d.floor >= m->floor &&
              d.last_slot >= m->last && (d.log_damaged || d.last_slot == d.floor);

    if (!ok)
        snprintf(l->why, sizeof l->why, "the repaired log claims less than was acknowledged");
    CU_ASSERT_EQUAL(store_commit(s, &floor, 1), STORE_OK);
    store_close(s);
    log_model_release(m);
    m->promised = d.promised;
    m->lease = d.longest_lease_ms;
    m->floor = m->last = floor.last_slot;
    l->damaged = false;
    repairs++;
    return ok;
}

/* Damage that a start does not notice is judged by the next life. */
static bool recover(struct lives *l)
{
    enum store_result r = try_start(l);

    if (r == STORE_OK)
        return true;
    snprintf(l->why, sizeof l->why, "%s: %s", store_result_text(r), l->f.why);
    if (r == STORE_CORRUPT)
        r = repair(l);
    l->refused = r == STORE_CORRUPT || r == STORE_FOREIGN || r == STORE_OTHER_FORMAT;
    return r == STORE_OK ? rejoin(l) : l->refused;
}

/* ---- lives ---- */

/* So many lives it had until one was wrong; 0: none was. */
static uint32_t live(uint64_t seed, const struct harshness *h)
{
    struct lives *l = check_calloc(1, sizeof *l);
    uint32_t life = 0;
    bool ok = true;

    l->harshness = h;
    l->seed = seed;
    prng_init(&l->prng, seed);
    fixture_make(&l->f);
    l->f.options.vfs = JOINED;
    *plan = (struct harsh_plan){.seed = seed, .free_bytes = HARSH_SPACE};
    CU_ASSERT_EQUAL_FATAL(fixture_initialise(&l->f), STORE_OK);
    while (ok && !l->refused && life < LIVES) {
        struct store *s;

        plan_life(l, ++life);
        s = begin(l, &ok);
        if (s != NULL && ok && !is_harmed())
            work(l, s);
        store_close(s);
        if (in_16(l, h->cuts))
            harsh_power_cut();
        else if (prng_chance(&l->prng, 1, 4))
            harsh_evict();
        if (h->flips > 0 && in_16(l, h->flips))
            flip_bits(l);
        if (ok && l->damaged)
            ok = recover(l);
    }
    if (!ok)
        fprintf(stderr, "seed %llu, life %u: %s\n", (unsigned long long)seed, life, l->why);
    log_model_release(&l->model);
    harsh_forget();
    fixture_remove(&l->f);
    free(l);
    return ok ? 0 : life;
}

static void check(const struct harshness *h, uint64_t first, uint64_t seeds)
{
    uint64_t lives = 0;

    if (plan == NULL) {
        plan = harsh_register(HARSH);
        CU_ASSERT_EQUAL_FATAL(joined_writes_register(JOINED, HARSH), SQLITE_OK);
    }
    for (uint64_t seed = first; seed < first + seeds; seed++) {
        uint32_t wrong = live(seed, h);

        lives += wrong == 0 ? LIVES : wrong;
        if (wrong == 0)
            continue;
        printf("wrong after %llu lives ", (unsigned long long)lives);
        CU_FAIL("something was lost");
        return;
    }
}

static void test_store_lives__power_cuts_lose_nothing(void)
{
    check(&(struct harshness){.cuts = 14, .kills = 14}, 1, 50);
}

static void test_store_lives__nor_do_full_disks(void)
{
    check(&(struct harshness){.cuts = 12, .kills = 14, .full = 14}, 1001, 50);
}

static void test_store_lives__nor_do_failing_syncs(void)
{
    check(&(struct harshness){.cuts = 8, .kills = 4, .full = 6, .sync_fails = 6}, 2001, 50);
}

static void test_store_lives__nor_does_a_cache_that_cannot_be_dropped(void)
{
    check(
        &(struct harshness){.cuts = 8, .kills = 4, .full = 6, .sync_fails = 6, .keeps_cache = true},
        2001, 50);
}

static void test_store_lives__damage_is_repaired_or_reported(void)
{
    check(&(struct harshness){.cuts = 4, .kills = 4, .flips = 5}, 3001, 15);
    CU_ASSERT_TRUE(repairs > 0);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_store_lives__power_cuts_lose_nothing),
        TEST(test_store_lives__nor_do_full_disks),
        TEST(test_store_lives__nor_do_failing_syncs),
        TEST(test_store_lives__nor_does_a_cache_that_cannot_be_dropped),
        TEST(test_store_lives__damage_is_repaired_or_reported),
    };
    return run_suite("store_lives", cases, sizeof cases / sizeof cases[0], argc, argv);
}
