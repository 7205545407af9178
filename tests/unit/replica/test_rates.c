/* test_rates.c - clients allow for clocks that differ by 0.5 %. With a higher rate_ppm, the
 * leader's timers make up the rest. */
#include <CUnit/CUnit.h>

#include "coordd/replica/inner.h"
#include "coordd/service/inner.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/admin_cell.h"

enum {
    WIDE_PPM = 100000,
    STRETCHED_PERCENT = 121, /* (1.1 / 0.9) / (1.005 / 0.995) */
    LATE_MS = 20,
};

static struct cell *cell_with(uint32_t rate_ppm)
{
    struct cell *c = cell_new();

    c->config.rate_ppm = rate_ppm;
    cell_start_all(c);
    return c;
}

static const struct service *leading(struct cell *c)
{
    return &c->members[cell_leader(c)].replica->service;
}

/* Of a session that sends no KeepAlive. */
static int64_t lifetime_ms(uint32_t rate_ppm, bool hands_over)
{
    struct cell *c = cell_with(rate_ppm);
    int first = cell_leader(c);
    int64_t began_ns = c->now_ns, lived_ms;
    struct cell_session s = cell_session(c, first, 1);

    cell_run(c, CELL_SESSION_TTL_MS / 2);
    if (hands_over)
        cell_hand_over(c, first, (first + 1) % CELL_MEMBERS);
    for (int ms = 0; ms < 2 * CELL_SESSION_TTL_MS && leases_find(leading(c), s.session); ms++)
        cell_run(c, 1);
    lived_ms = (c->now_ns - began_ns) / NS_PER_MS;
    cell_free(c);
    return lived_ms;
}

static void assert_about(int64_t ms, int64_t least_ms)
{
    CU_ASSERT_TRUE(ms >= least_ms);
    CU_ASSERT_TRUE(ms <= least_ms + LATE_MS);
}

static void test_rates__a_higher_bound_stretches_sessions_also_across_a_hand_over(void)
{
    for (int hands_over = 0; hands_over <= 1; hands_over++)
        assert_about(lifetime_ms(WIDE_PPM, hands_over),
                     (CELL_SESSION_TTL_MS + LEASE_SLACK_MS) * STRETCHED_PERCENT / 100);
}

static void test_rates__a_lower_bound_shortens_no_session(void)
{
    assert_about(lifetime_ms(0, false), CELL_SESSION_TTL_MS + LEASE_SLACK_MS);
    assert_about(lifetime_ms(100, false), CELL_SESSION_TTL_MS + LEASE_SLACK_MS);
}

static void test_rates__a_higher_bound_stretches_cache_leases(void)
{
    struct cell *c = cell_with(WIDE_PPM);
    int first = cell_leader(c);
    struct cell_session s = cell_session(c, first, 1);
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__CacheRequest cache = COORD__V1__CACHE_REQUEST__INIT;

    cache.stamp = 1;
    m.cache = &cache;
    cell_send(c, s.stream, &m.base);
    cell_run(c, CELL_BEAT_MS + LATE_MS);
    cell_crash(c, first);
    int next = cell_leader(c);
    int64_t began_ns = c->now_ns;
    uint64_t put = cell_put(c, next, "/a", "");
    for (int ms = 0; ms < 2 * CACHE_LEASE_MS && c->streams[put].out.length == 0; ms++)
        cell_run(c, 1);
    CU_ASSERT_EQUAL(cell_put_answer(c, put), COORD__V1__STATUS__OK);
    assert_about((c->now_ns - began_ns) / NS_PER_MS, CACHE_LEASE_MS * STRETCHED_PERCENT / 100 - 1);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_rates__a_higher_bound_stretches_sessions_also_across_a_hand_over),
        TEST(test_rates__a_lower_bound_shortens_no_session),
        TEST(test_rates__a_higher_bound_stretches_cache_leases),
    };
    return run_suite("rates", cases, sizeof cases / sizeof cases[0], argc, argv);
}
