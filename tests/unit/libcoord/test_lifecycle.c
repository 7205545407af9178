/* test_lifecycle.c - the guardian's decisions, against a model of a job that resists its end. */
#define _GNU_SOURCE
#include <signal.h>
#include <stdio.h>

#include "libcoord/base/units.h"
#include "libcoord/src/guard/child.h"
#include "libcoord/src/guard/lifecycle.h"
#include "tests/support/runner.h"

enum { SEEDS = 4000, TTL_MS = 12000, RENEWALS_MS_MAX = 40000, TURNS_MAX = 20000 };

static struct guard_order order_at(int64_t now_ns)
{
    int64_t until_ns = now_ns + ms_to_ns(TTL_MS);
    return (struct guard_order){.term_ns = until_ns - ms_to_ns(TTL_MS / 6),
                                .kill_ns = until_ns - ms_to_ns(TTL_MS / 20),
                                .end_ns = until_ns - ms_to_ns(TTL_MS / 40)};
}

/* ---- random histories ---- */

struct world {
    uint64_t random;
    struct lifecycle life;
    int64_t now_ns;
    int64_t renews_until_ns; /* the holder is then stopped, cut off or dead */
    int64_t passes_on_ns;    /* the cell may then grant the lock to another */
    bool command_runs, rest_lives;
    bool is_deaf;     /* the job ignores all but KILL */
    bool is_slow;     /* the probe never answers */
    int death_signal; /* of a command that is not reaped yet */
};

static unsigned below(struct world *w, unsigned bound)
{
    w->random = w->random * 6364136223846793005U + 1442695040888963407U;
    return (unsigned)(w->random >> 33) % bound;
}

static void deliver(struct world *w, int number, bool to_all)
{
    if (w->is_deaf && number != SIGKILL)
        return;
    if (w->command_runs && w->death_signal == 0)
        w->death_signal = number;
    w->rest_lives &= !to_all;
}

static void step(struct world *w, struct lifecycle_event event)
{
    const struct lifecycle before = w->life;
    event.now_ns = w->now_ns;
    unsigned effects = lifecycle_step(&w->life, &event);
    CU_ASSERT_FATAL(w->life.phase >= before.phase);
    CU_ASSERT_FATAL(w->life.is_lost >= before.is_lost && w->life.is_closed >= before.is_closed);
    CU_ASSERT_FATAL(!before.is_lost || w->life.order.kill_ns == before.order.kill_ns);
    if (event.kind == LIFECYCLE_LOOK && w->life.is_lost && w->life.phase != PHASE_OVER)
        CU_ASSERT_FATAL(w->life.is_closed);
    if (effects & EFFECT_FORWARD)
        deliver(w, event.signal_number, false);
    if (effects & (EFFECT_TERM | EFFECT_KILL))
        deliver(w, effects & EFFECT_KILL ? SIGKILL : SIGTERM, true);
}

static void end_command(struct world *w, int code, int number)
{
    w->command_runs = false;
    step(w, (struct lifecycle_event){LIFECYCLE_EXIT, .code = code, .signal_number = number,
                                     .was_signalled = number != 0});
}

static void let_something_happen(struct world *w)
{
    static const int signals[] = {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGKILL};
    static const int codes[] = {0, 0, 0, 1, 124, 130};
    unsigned what = below(w, 200);
    if (what < 40 && w->now_ns < w->renews_until_ns) {
        w->passes_on_ns = w->now_ns + ms_to_ns(TTL_MS);
        step(w, (struct lifecycle_event){LIFECYCLE_ORDER, .order = order_at(w->now_ns)});
    } else if (what == 40) {
        step(w, (struct lifecycle_event){LIFECYCLE_SIGNAL, .signal_number = signals[below(w, 6)]});
    } else if (what == 41 && below(w, 4) == 0) {
        step(w, (struct lifecycle_event){below(w, 2) ? LIFECYCLE_CTRL_C : LIFECYCLE_HOLDER_GONE,
                                         .code = 0});
    } else if (what == 42 && !w->command_runs) {
        step(w, (struct lifecycle_event){LIFECYCLE_STEP_KILLED, .code = 137});
    } else if (what == 43 && below(w, 2) == 0) {
        w->rest_lives = false;
    } else if (what > 195 && w->command_runs) {
        end_command(w, codes[below(w, 6)], 0);
    }
}

/* One turn of the loop of guardian.c. */
static void turn(struct world *w)
{
    if (w->command_runs && w->death_signal != 0)
        end_command(w, 128 + w->death_signal, w->death_signal);
    if (lifecycle_plan(&w->life, w->now_ns).looks)
        step(w,
             (struct lifecycle_event){LIFECYCLE_LOOK, .is_dead = !w->command_runs && !w->rest_lives,
                                      .has_work = w->rest_lives && below(w, 8) != 0,
                                      .has_group = w->rest_lives, .is_probing = w->is_slow});
    if (w->life.phase == PHASE_OVER)
        return;
    struct lifecycle_plan plan = lifecycle_plan(&w->life, w->now_ns);
    int64_t wake_ns = w->now_ns + ms_to_ns(plan.wait_ms);
    if (w->life.phase != PHASE_KILLING)
        wake_ns = ns_max(w->now_ns, ns_min(wake_ns, plan.alarm_ns));
    w->now_ns = below(w, 2) ? wake_ns : w->now_ns + (wake_ns - w->now_ns) / (1 + below(w, 9));
    let_something_happen(w);
}

static bool job_is_dead(const struct world *w)
{
    return (!w->command_runs || w->death_signal != 0) && !w->rest_lives;
}

/* The lock passes on when the job is reported over, or when the lease ends. The kernel kills the
 * guardian just before that, which must not be needed. */
static void test_lifecycle__the_job_is_dead_before_its_lock_can_pass_on(void)
{
    unsigned reached = 0, lost_count = 0;
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        struct world w = {.random = seed, .now_ns = NS_PER_S, .command_runs = true};
        w.life = (struct lifecycle){.order = order_at(w.now_ns), .kind = below(&w, 3)};
        w.life.has_terminal = below(&w, 2);
        w.life.is_closed = w.life.kind != JOB_AWAITED;
        w.rest_lives = below(&w, 4) != 0;
        w.is_deaf = below(&w, 2);
        w.is_slow = below(&w, 4) == 0;
        w.passes_on_ns = w.now_ns + ms_to_ns(TTL_MS);
        w.renews_until_ns = w.now_ns + ms_to_ns(below(&w, RENEWALS_MS_MAX));
        step(&w, (struct lifecycle_event){.kind = LIFECYCLE_START});
        bool is_safe = true;
        for (int turns = 0; is_safe && w.life.phase != PHASE_OVER; turns++) {
            turn(&w);
            reached |= 1U << w.life.phase;
            bool may_pass = w.life.phase == PHASE_OVER || w.now_ns >= w.passes_on_ns ||
                            w.now_ns >= w.life.order.end_ns;
            is_safe = turns < TURNS_MAX && (!may_pass || job_is_dead(&w));
        }
        if (!is_safe)
            fprintf(stderr, "seed %u, phase %d\n", seed, w.life.phase);
        CU_ASSERT_FATAL(is_safe);
        lost_count += w.life.is_lost;
    }
    CU_ASSERT_EQUAL(reached, (2U << PHASE_OVER) - 1);
    CU_ASSERT(lost_count > SEEDS / 10 && lost_count < SEEDS * 9 / 10);
}

/* ---- single rules ---- */

static struct lifecycle life_of(enum job_kind kind)
{
    return (struct lifecycle){.order = {NEVER_NS, NEVER_NS, NEVER_NS, 0}, .kind = kind};
}

static unsigned at(struct lifecycle *l, int64_t now_ms, struct lifecycle_event event)
{
    event.now_ns = ms_to_ns(now_ms);
    return lifecycle_step(l, &event);
}

static const struct lifecycle_event success = {LIFECYCLE_EXIT, .code = 0};
static const struct lifecycle_event work = {LIFECYCLE_LOOK, .has_work = true, .has_group = true};

static void test_lifecycle__only_an_awaited_job_outlasts_its_command(void)
{
    for (enum job_kind kind = JOB_AWAITED; kind <= JOB_SERVICE; kind++) {
        struct lifecycle l = life_of(kind);
        (void)at(&l, 0, success);
        CU_ASSERT_EQUAL(at(&l, 60000, work), kind == JOB_AWAITED ? EFFECT_NAME : EFFECT_TERM);
    }
}

static void test_lifecycle__a_stopping_service_gets_no_second_signal(void)
{
    struct lifecycle l = life_of(JOB_SERVICE);
    (void)at(&l, 0, (struct lifecycle_event){LIFECYCLE_SIGNAL, .signal_number = SIGTERM});
    (void)at(&l, 1,
             (struct lifecycle_event){LIFECYCLE_EXIT, .code = 143, .signal_number = SIGTERM,
                                      .was_signalled = true});
    CU_ASSERT_EQUAL(at(&l, 600000, work), 0);
    const struct lifecycle_event helper = {LIFECYCLE_LOOK, .has_work = true};
    CU_ASSERT_EQUAL(at(&l, 600001, helper), EFFECT_TERM);
    CU_ASSERT_EQUAL(at(&l, 600000 + CHILD_SERVICE_REST_MS, helper), 0);
    CU_ASSERT_EQUAL(at(&l, 600001 + CHILD_SERVICE_REST_MS, helper), EFFECT_KILL);
}

static void test_lifecycle__no_command_starts_once_its_time_is_low(void)
{
    struct lifecycle l = {.order = order_at(0)};
    CU_ASSERT_EQUAL(at(&l, TTL_MS - TTL_MS / 6, (struct lifecycle_event){.kind = LIFECYCLE_START}),
                    0);
    CU_ASSERT(l.is_lost && l.phase == PHASE_KILLING);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_lifecycle__the_job_is_dead_before_its_lock_can_pass_on),
        TEST(test_lifecycle__only_an_awaited_job_outlasts_its_command),
        TEST(test_lifecycle__a_stopping_service_gets_no_second_signal),
        TEST(test_lifecycle__no_command_starts_once_its_time_is_low),
    };
    return run_suite("lifecycle", cases, sizeof cases / sizeof cases[0], argc, argv);
}
