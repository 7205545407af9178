/* test_mix.c - all calls of the library at once, from many threads, in rounds; see mix.h.
 *
 *   test_mix                    some rounds, of seeds that nobody has tried
 *   COORD_MIX_SECONDS=600       for so long
 *   COORD_TEST_SEED=N           what is drawn; how threads meet cannot be repeated */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/support/runner.h"
#include "tests/unit/mix/mix.h"

enum {
    SECONDS = 20,
    ROUNDS_MIN = 3, /* one of each kind */
    COMPLAINTS_MAX = 20,
    TRY_MS = 5000,
    LATE_MS = 5000, /* so much later than its deadline may a call end on a busy machine */
    SHORT_ONE_IN = 3,
};

static struct mix mix;
static atomic_int complaints;

void wrong(struct mix *m, const char *format, ...)
{
    char text[512];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (atomic_fetch_add(&complaints, 1) < COMPLAINTS_MAX)
        printf("\n   round %u (trouble %u): %s", m->round, m->trouble, text);
}

int64_t some_ms(struct worker *w)
{
    static const int64_t few[] = {0, 1, 3, 10, 50, 250};
    return prng_chance(&w->prng, 1, SHORT_ONE_IN)
               ? few[prng_below(&w->prng, sizeof few / sizeof few[0])]
               : 5000;
}

struct timed timed(const char *what, int64_t deadline_ms)
{
    if (deadline_ms == 0) /* what tries once waits for the answer to that */
        deadline_ms = TRY_MS;
    int64_t at_ms = now_ms();
    return (struct timed){what, at_ms, at_ms + deadline_ms};
}

void in_time(struct mix *m, const struct timed *t)
{
    int64_t at_ms = now_ms(), late_ms = at_ms - t->until_ms;
    if (at_ms - t->begun_ms >= LONG_MS)
        atomic_store(&m->waited, true);
    if (late_ms > LATE_MS)
        wrong(m, "%s ended %" PRId64 " ms after its deadline", t->what, late_ms);
}

void sane(struct mix *m, const char *what, coord_error error)
{
    if (error == COORD_ERR_INVALID || error == COORD_ERR_INTERNAL)
        wrong(m, "%s is %s: %s", what, coord_error_name(error), coord_error_detail());
}

void path_of(const struct mix *m, const char *name, int number, char ret[PATH_BYTES])
{
    (void)snprintf(ret, PATH_BYTES, "%s/%s%d", m->folder, name, number);
}

static void *work(void *argument)
{
    struct worker *w = argument;
    registers_watch(w);
    while (!atomic_load(&w->mix->over)) {
        uint64_t what = prng_below(&w->prng, 100);
        if (what < 40)
            locks_act(w);
        else if (what < 55)
            registers_write(w);
        else if (what < 90)
            registers_read(w);
        else if (what < 98)
            elections_act(w);
        else
            children_act(w);
    }
    locks_close(w);
    coord_watch_close(w->watch);
    return NULL;
}

/* Told of the sessions of workers: the context is its place in `ended`. */
static atomic_bool came_back[SESSIONS];

static void on_state(void *context, coord_session *session, coord_session_state state)
{
    size_t i = (size_t)((atomic_bool *)context - mix.ended);
    (void)session;
    if (state == COORD_SESSION_SAFE)
        atomic_store(&came_back[i], true);
    if (state != COORD_SESSION_EXPIRED || atomic_load(&mix.ended[i]))
        return;
    if ((mix.trouble & TROUBLE_CUT) == 0)
        wrong(&mix, "session %zu has expired, and nobody ended it", i);
    else if (atomic_load(&came_back[i]))
        wrong(&mix, "session %zu had come back, and has expired then", i);
    atomic_store(&mix.ended[i], true);
}

static void open_sessions(struct mix *m)
{
    for (int i = 0; i < 2; i++)
        CU_ASSERT_EQUAL_FATAL(coord_client_open(m->cell.endpoints, NULL, &m->clients[i]), COORD_OK);
    for (int i = 0; i < SESSIONS; i++) {
        coord_session_options o = COORD_SESSION_OPTIONS_INIT;
        atomic_store(&m->ended[i], false);
        atomic_store(&came_back[i], false);
        o.callback = on_state;
        o.context = &m->ended[i];
        o.deadline_ms = CALL_MS;
        if ((m->trouble & TROUBLE_CUT) != 0)
            o.ttl_ms = SHORT_LEASE_MS;
        CU_ASSERT_EQUAL_FATAL(coord_session_open(m->clients[i % 2], &o, &m->sessions[i]), COORD_OK);
    }
}

static void close_sessions(struct mix *m)
{
    for (int i = 0; i < SESSIONS; i++) {
        coord_error e = coord_session_close(m->sessions[i], CALL_MS);
        if (e != COORD_OK && !atomic_load(&m->ended[i]))
            wrong(m, "session %d cannot be closed: %s", i, coord_error_name(e));
    }
    coord_client_close(m->clients[0]);
    coord_client_close(m->clients[1]);
}

static void play(struct mix *m)
{
    static struct worker workers[WORKERS];
    (void)snprintf(m->folder, sizeof m->folder, "/mix%u", m->round);
    CU_ASSERT_EQUAL_FATAL(coord_create(m->judge, m->folder, NULL, 0, NULL, CALL_MS, NULL),
                          COORD_OK);
    open_sessions(m);
    registers_begin(m);
    elections_begin(m);
    children_begin(m);
    atomic_store(&m->over, false);
    atomic_store(&m->waited, false);
    trouble_begin(m);
    for (int i = 0; i < WORKERS; i++) {
        struct worker *w = &workers[i];
        memset(w, 0, sizeof *w);
        w->mix = m;
        w->number = i;
        w->session = m->sessions[i % SESSIONS];
        prng_init(&w->prng, m->seed + ((uint64_t)m->round << 32) + (uint64_t)i);
        CU_ASSERT_EQUAL_FATAL(pthread_create(&w->thread, NULL, work, w), 0);
    }
    trouble_lasts(m);
    for (int i = 0; i < WORKERS; i++)
        (void)pthread_join(workers[i].thread, NULL);
    elections_judge(m);
    locks_judge(m);
    children_judge(m);
    if ((m->trouble & TROUBLE_CUT) != 0)
        sleep_ms(SHORT_LEASE_MS + LONG_MS); /* a session that is lost is lost by then */
    close_sessions(m);
}

static uint64_t number_of(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);
    return text != NULL ? strtoull(text, NULL, 10) : otherwise;
}

static void test_mix__whatever_comes_between_calls_keep_their_promises(void)
{
    static const unsigned troubles[] = {TROUBLE_CANCELS | TROUBLE_BREAKS, TROUBLE_FORCE,
                                        TROUBLE_CUT, TROUBLE_CANCELS,
                                        TROUBLE_FORCE | TROUBLE_BREAKS};
    struct mix *m = &mix;
    int64_t end_ms = now_ms() + 1000 * (int64_t)number_of("COORD_MIX_SECONDS", SECONDS);
    m->seed = number_of("COORD_TEST_SEED", 1);
    printf(" seed %" PRIu64, m->seed);
    for (m->round = 1; m->round <= ROUNDS_MIN || now_ms() < end_ms; m->round++) {
        m->trouble = troubles[(m->round - 1) % (sizeof troubles / sizeof troubles[0])];
        play(m);
    }
    printf(", %u rounds ", m->round - 1);
    CU_ASSERT_EQUAL(atomic_load(&complaints), 0);
}

static bool open_clients(struct mix *m)
{
    return coord_client_open(m->cell.endpoints, NULL, &m->judging) == COORD_OK &&
           coord_client_open(m->cell.endpoints, NULL, &m->slow) == COORD_OK &&
           coord_session_open(m->judging, NULL, &m->judge) == COORD_OK &&
           coord_session_open(m->slow, NULL, &m->slow_session) == COORD_OK;
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_mix__whatever_comes_between_calls_keep_their_promises),
    };
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (!cell_start(&mix.cell))
        return EXIT_FAILURE;
    int result = EXIT_FAILURE;
    if (open_clients(&mix))
        result = run_suite("mix", cases, sizeof cases / sizeof cases[0], argc, argv);
    (void)coord_session_close(mix.slow_session, CALL_MS);
    (void)coord_session_close(mix.judge, CALL_MS);
    coord_client_close(mix.slow);
    coord_client_close(mix.judging);
    cell_stop(&mix.cell);
    return result;
}
