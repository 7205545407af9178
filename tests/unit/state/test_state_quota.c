/* test_state_quota.c - quotas in the state machine. The lab recounts all usage after each command.
 */
#include <stdio.h>
#include <string.h>

#include "coordd/state/epoch.h"
#include "coordd/state/quota.h"
#include "coordd/state/who.h"
#include "tests/support/runner.h"
#include "tests/unit/state/script.h"

static struct lab lab, *const l = &lab;

static int set(const char *name, uint32_t kind, uint64_t value)
{
    return lab_set_quota(l, name, kind, value);
}

static uint64_t used(const char *path, enum quota_kind kind)
{
    return quota_find(l->state, QUOTA_PATH, slice_of_string(path))->used[kind];
}

#define TAKEN(call)   CU_ASSERT_EQUAL(call, ERR_OK)
#define REFUSED(call) CU_ASSERT_EQUAL(call, ERR_QUOTA)

static void test_quota__every_quota_above_a_node_counts_it_and_its_parents(void)
{
    lab_init(l);
    uint64_t session = lab_open(l, 1);
    TAKEN(set("/a", QUOTA_NODES, 4));
    TAKEN(set("/a/b", QUOTA_NODES, 2));
    REFUSED(lab_create_parents(l, 0, "/a/b/c/d"));
    CU_ASSERT_STRING_EQUAL(l->answer->message,
                           "the quota of /a/b is nodes=2 (0 used, this needs 3 more)");
    CU_ASSERT_EQUAL(state_nodes_count(l->state), 1);
    TAKEN(lab_create_parents(l, 0, "/a/b/c"));
    TAKEN(lab_create_ephemeral(l, session, "/a/bb"));
    TAKEN(lab_delete(l, 0, "/a/b/c"));
    TAKEN(lab_create(l, 0, "/a/x", ""));
    REFUSED(lab_create_ephemeral(l, session, "/a/b/c"));
    TAKEN(lab_end(l, session));
    TAKEN(lab_create(l, 0, "/a/b/c", ""));
    lab_release(l);
}

static void test_quota__above_a_lowered_limit_only_growth_is_refused(void)
{
    lab_init(l);
    TAKEN(lab_create(l, 0, "/a", "12345"));
    TAKEN(set("/", QUOTA_BYTES, 2));
    TAKEN(set("/", QUOTA_NODES, 0));
    REFUSED(lab_put(l, 0, "/a", "123456"));
    TAKEN(lab_put(l, 0, "/a", "54321"));
    TAKEN(lab_put(l, 0, "/a", "123"));
    TAKEN(lab_delete(l, 0, "/a"));
    lab_release(l);
}

static void test_quota__a_waiting_campaign_reserves_its_value(void)
{
    lab_init(l);
    uint64_t a = lab_open(l, 1), b = lab_open(l, 2);
    TAKEN(lab_create(l, 0, "/e", "12345678"));
    TAKEN(set("/e", QUOTA_BYTES, 8));
    TAKEN(lab_campaign(l, a, 1, "/e", "123"));
    REFUSED(lab_campaign(l, b, 1, "/e", "123456"));
    CU_ASSERT_EQUAL(lab_campaign(l, b, 1, "/e", "12345"), LAB_WAITS);
    REFUSED(lab_put(l, 0, "/e", "1234"));
    TAKEN(set("/e", QUOTA_BYTES, 0));
    TAKEN(lab_release_lock(l, a, 1, "/e"));
    TAKEN(lab_answered(l, b, l->seq[b]));
    CU_ASSERT_EQUAL(used("/e", QUOTA_BYTES), 5);
    lab_release(l);
}

static void test_quota__the_best_pattern_limits_sessions_and_none_limits_operators(void)
{
    static const char *const rising[] = {"anyone", "known", "s*", "some*", "somebody"};
    lab_init(l);
    TAKEN(set("somebody-else", QUOTA_SESSIONS, 0));
    for (uint64_t n = 1; n <= 5; n++) {
        TAKEN(set(rising[n - 1], QUOTA_SESSIONS, n));
        CU_ASSERT_EQUAL(lab_open(l, n), n);
        CU_ASSERT_EQUAL(lab_open(l, n), n); /* a retry */
        CU_ASSERT_EQUAL(lab_open(l, 99), 0);
    }
    TAKEN(lab_end(l, 1));
    CU_ASSERT_EQUAL(lab_open(l, 99), 6);
    CU_ASSERT_PTR_NULL(quota_of_principal(l->state, slice_of_string("member:2")));
    CU_ASSERT_PTR_NOT_NULL(quota_of_principal(l->state, slice_of_string("member://2")));
    CU_ASSERT_EQUAL(who_rank(slice_of_string("a*"), slice_of_string("anonymous")), 0);
    lab_release(l);
}

static void test_quota__bad_quotas_are_refused(void)
{
    static const char *const names[] = {"", "a*b", "a\n", "member:1", "/a"};
    char path[16];
    lab_init(l);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        CU_ASSERT_EQUAL(set(names[i], QUOTA_RATE, 1), ERR_INVALID);
    CU_ASSERT_EQUAL(set("a", QUOTA_RATE, 0), ERR_INVALID);
    CU_ASSERT_EQUAL(set("a", 77, 1), ERR_INVALID);
    CU_ASSERT_EQUAL(set("/a/", QUOTA_NODES, 1), ERR_INVALID);
    CU_ASSERT_EQUAL(set("/a", QUOTA_NODES, QUOTA_NONE), ERR_NO_NODE);
    for (int i = 0; i <= QUOTAS_MAX; i++) {
        snprintf(path, sizeof path, "/%d", i);
        CU_ASSERT_EQUAL(set(path, QUOTA_NODES, 1), i < QUOTAS_MAX ? ERR_OK : ERR_QUOTA);
    }
    TAKEN(set("/0", QUOTA_NODES, 2));
    lab_release(l);
}

static const char *const tops[] = {"/", "/a", "/a-", "/a/b", "/b/a/a"};
enum { TOPS = sizeof tops / sizeof tops[0] };

static void draw_quota(struct prng *prng)
{
    uint32_t kind = (uint32_t)prng_below(prng, QUOTA_SESSIONS + 1);
    const char *name = kind == QUOTA_SESSIONS ? "test*" : tops[prng_below(prng, TOPS)];
    uint64_t limit = prng_below(prng, kind == QUOTA_BYTES ? 300 : 30);
    (void)set(name, kind, prng_chance(prng, 1, 2) ? QUOTA_NONE : limit);
}

static void apply_random_batch(struct script *script)
{
    uint64_t before[TOPS][QUOTA_BYTES + 1];
    struct buffer batch = script_next(script, l->state);
    for (size_t i = 0; i < TOPS; i++)
        quota_count(l->state, slice_of_string(tops[i]), before[i]);
    state_apply(l->state, buffer_slice(&batch), &l->out);
    script_learn(script, &l->out);
    buffer_release(&batch);
    CU_ASSERT_PTR_NULL_FATAL(state_check(l->state));
    for (size_t i = 0; i < TOPS; i++) {
        const struct quota *q = quota_find(l->state, QUOTA_PATH, slice_of_string(tops[i]));
        for (int kind = 0; q != NULL && kind <= QUOTA_BYTES; kind++)
            CU_ASSERT_FATAL(q->used[kind] <= q->limits[kind] || q->used[kind] <= before[i][kind]);
    }
}

static void test_quota__random_commands_and_reloads_keep_usage_exact_and_within_limits(void)
{
    static struct script script;
    for (uint64_t seed = 1; seed <= 10; seed++) {
        lab_init(l);
        script_init(&script, seed);
        script.locks_make_nodes = seed % 2 == 1;
        script.uses_level_7 = seed % 4 < 2;
        for (int i = 0; i < 600; i++) {
            if (i % 5 == 0)
                draw_quota(&script.prng);
            apply_random_batch(&script);
            if (i % 50 == 0) {
                struct state *loaded = lab_reload(l->state);
                CU_ASSERT(lab_same_hash(loaded, l->state));
                state_free(l->state);
                l->state = loaded;
            }
        }
        CU_ASSERT(script.seen[ERR_QUOTA] > 0);
        (void)state_begin_epoch(l->state, &(struct epoch_terms){.cell = lab_cell, .epoch = 2});
        CU_ASSERT_PTR_NULL(state_check(l->state));
        script_release(&script);
        lab_release(l);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_quota__every_quota_above_a_node_counts_it_and_its_parents),
        TEST(test_quota__above_a_lowered_limit_only_growth_is_refused),
        TEST(test_quota__a_waiting_campaign_reserves_its_value),
        TEST(test_quota__the_best_pattern_limits_sessions_and_none_limits_operators),
        TEST(test_quota__bad_quotas_are_refused),
        TEST(test_quota__random_commands_and_reloads_keep_usage_exact_and_within_limits),
    };
    return run_suite("state quota", cases, sizeof cases / sizeof cases[0], argc, argv);
}
