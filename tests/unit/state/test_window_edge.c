/* test_window_edge.c - are answers that a client can still ask for always among those that are
 * kept? It asks in the order of its numbers; they are kept in the order in which they were given.
 */
#include <CUnit/CUnit.h>
#include <stdio.h>
#include <string.h>

#include "coordd/state/byzantine/links.h"
#include "libcoord/base/prng.h"
#include "tests/support/runner.h"
#include "tests/unit/state/lab.h"

/* libcoord/src/session/session_internal.h: no write is sent while so many are under way
 * (CLIENT_SENT_MAX - CLIENT_SENT_RESERVE). */
enum { UNDER_WAY_MAX = 1024 - 64, LINES = 100, HEARD_PUTS = 60 };

static const char *lock_path(int i)
{
    static char path[32];

    (void)snprintf(path, sizeof path, "/l%d", i);
    return path;
}

static void lose_two_links(bool byzantine)
{
    struct lab l;
    struct slice answer;
    uint64_t heard, forgotten = 0;

    lab_init(&l);
    if (byzantine)
        state_set_key_set(l.state, slice_of_string("term"));
    uint64_t holder = lab_open(&l, 1), s = lab_open(&l, 2);
    for (int i = 0; i <= LINES; i++) {
        CU_ASSERT_EQUAL(lab_create(&l, 0, lock_path(i), ""), ERR_OK);
        CU_ASSERT_EQUAL(lab_acquire(&l, holder, (uint64_t)i + 1, lock_path(i)), ERR_OK);
    }
    /* 1: waits for a lock all the time, so `lowest` stays 1. 2 to 101: wait for others. */
    l.lowest[s] = 1;
    for (int i = 0; i <= LINES; i++)
        CU_ASSERT_EQUAL(lab_acquire(&l, s, (uint64_t)i + 1, lock_path(i)), LAB_WAITS);
    /* As many puts as may be under way beside them; then the locks are granted. */
    while (l.seq[s] < UNDER_WAY_MAX)
        CU_ASSERT_EQUAL_FATAL(lab_put(&l, s, "/", "x"), ERR_OK);
    for (int i = 1; i <= LINES; i++)
        CU_ASSERT_EQUAL(lab_release_lock(&l, holder, (uint64_t)i + 1, lock_path(i)), ERR_OK);

    /* The link was lost, and nothing of that was heard. All is asked again, in order. */
    for (uint64_t seq = 2; seq <= UNDER_WAY_MAX; seq++)
        CU_ASSERT_EQUAL_FATAL(state_session_seq(l.state, s, seq, &answer), STATE_SEQ_ANSWERED);
    /* Some of these answers arrive, and as many new writes go out; then the link is lost again. */
    heard = 1 + LINES + HEARD_PUTS;
    for (uint64_t i = 1; i < heard; i++)
        CU_ASSERT_EQUAL_FATAL(lab_put(&l, s, "/", "y"), ERR_OK);
    for (uint64_t seq = heard + 1; seq <= l.seq[s]; seq++)
        forgotten += state_session_seq(l.state, s, seq, &answer) != STATE_SEQ_ANSWERED;
    if (forgotten > 0)
        printf("\n%llu writes were applied, never answered, and are refused now\n",
               (unsigned long long)forgotten);
    CU_ASSERT_EQUAL(forgotten, 0);
    lab_release(&l);
}

/* What left the window is no part of the records: older programs make the same state. */
static void test_window__what_left_it_is_in_no_record(void)
{
    struct lab l;
    struct slice answer;

    lab_init(&l);
    uint64_t holder = lab_open(&l, 1), s = lab_open(&l, 2);
    CU_ASSERT_EQUAL(lab_create(&l, 0, "/l", ""), ERR_OK);
    CU_ASSERT_EQUAL(lab_acquire(&l, holder, 1, "/l"), ERR_OK);
    l.lowest[s] = 1;
    CU_ASSERT_EQUAL(lab_acquire(&l, s, 1, "/l"), LAB_WAITS);
    CU_ASSERT_EQUAL(lab_put(&l, s, "/", "x"), ERR_OK);
    CU_ASSERT_EQUAL(lab_release_lock(&l, holder, 1, "/l"), ERR_OK);
    while (l.seq[s] <= LIMIT_SESSION_WINDOW)
        CU_ASSERT_EQUAL(lab_put(&l, s, "/", "y"), ERR_OK);
    CU_ASSERT_EQUAL(state_session_seq(l.state, s, 2, &answer), STATE_SEQ_ANSWERED);
    struct state *loaded = lab_reload(l.state);
    CU_ASSERT_TRUE(lab_same_hash(l.state, loaded));
    CU_ASSERT_EQUAL(state_session_seq(loaded, s, 1, &answer), STATE_SEQ_ANSWERED);
    CU_ASSERT_EQUAL(state_session_seq(loaded, s, 2, &answer), STATE_SEQ_REFUSED);
    state_free(loaded);
    CU_ASSERT_EQUAL(lab_put(&l, s, "/", "z"), ERR_OK); /* a window of later ones, all in all */
    CU_ASSERT_EQUAL(state_session_seq(l.state, s, 2, &answer), STATE_SEQ_REFUSED);
    lab_release(&l);
}

/* ---- a client that loses its link again and again ---- */

enum { WINDOW = 32, STEPS = 4000, LOCKS = 400, HEARD_AT_ONCE = 6, ON_THE_WAY_MAX = 4 * STEPS };

struct client {
    struct lab l;
    struct prng prng;
    uint64_t holder, session;
    uint64_t unheard[WINDOW];
    uint32_t unheard_count;
    uint64_t on_the_way[ON_THE_WAY_MAX]; /* numbers answered, in order */
    uint32_t heard, told;
    uint32_t waits_count; /* it asked for so many locks, one after the other */
    bool granted[LOCKS];
};

/* What the last command answered to the session leaves on its link. */
static void answers_leave(struct client *c)
{
    for (uint32_t i = 0; i < c->l.out.answers_count; i++)
        if (c->l.out.answers[i].session == c->session)
            c->on_the_way[c->told++] = c->l.out.answers[i].seq;
}

static void write_more(struct client *c)
{
    struct lab *l = &c->l;

    if (c->unheard_count == WINDOW)
        return;
    c->unheard[c->unheard_count++] = l->seq[c->session] + 1;
    l->lowest[c->session] = c->unheard[0];
    if (prng_chance(&c->prng, 1, 6) && c->waits_count < LOCKS)
        CU_ASSERT_EQUAL_FATAL(
            lab_acquire(l, c->session, c->waits_count + 1, lock_path((int)c->waits_count)),
            LAB_WAITS)
    else
        CU_ASSERT_EQUAL_FATAL(lab_put(l, c->session, "/", "x"), ERR_OK);
    c->waits_count += l->answer == NULL;
    answers_leave(c);
}

/* One of those that it waits for is let go; the first is not. */
static void grant(struct client *c)
{
    uint32_t i = 1 + (uint32_t)prng_below(&c->prng, LOCKS);

    for (i %= c->waits_count + 1; i < c->waits_count && c->granted[i];)
        i++;
    if (i == 0 || i >= c->waits_count)
        return;
    c->granted[i] = true;
    CU_ASSERT_EQUAL_FATAL(lab_release_lock(&c->l, c->holder, i + 1, lock_path((int)i)), ERR_OK);
    answers_leave(c);
}

static void hear(struct client *c)
{
    for (uint64_t n = prng_below(&c->prng, HEARD_AT_ONCE); n > 0 && c->heard < c->told; n--) {
        uint64_t seq = c->on_the_way[c->heard++];
        uint32_t at = 0;

        while (at < c->unheard_count && c->unheard[at] != seq)
            at++;
        if (at == c->unheard_count)
            continue; /* told twice */
        memmove(&c->unheard[at], &c->unheard[at + 1],
                (--c->unheard_count - at) * sizeof c->unheard[0]);
    }
}

/* All that was not heard is asked again, in order, and each answer is still known. */
static void lose_link(struct client *c)
{
    struct slice answer;

    c->heard = c->told = 0;
    for (uint32_t i = 0; i < c->unheard_count; i++) {
        enum state_seq known = state_session_seq(c->l.state, c->session, c->unheard[i], &answer);

        CU_ASSERT_NOT_EQUAL_FATAL(known, STATE_SEQ_REFUSED);
        if (known == STATE_SEQ_ANSWERED)
            c->on_the_way[c->told++] = c->unheard[i];
    }
}

static void test_window__however_often_the_link_is_lost_nothing_unheard_is_forgotten(void)
{
    static struct client c;

    for (uint64_t seed = 1; seed <= 3; seed++) {
        memset(&c, 0, sizeof c);
        lab_init(&c.l);
        lab_limit_window(c.l.state, WINDOW);
        prng_init(&c.prng, seed);
        c.holder = lab_open(&c.l, 1);
        c.session = lab_open(&c.l, 2);
        for (int i = 0; i < LOCKS; i++) {
            CU_ASSERT_EQUAL_FATAL(lab_create(&c.l, 0, lock_path(i), ""), ERR_OK);
            CU_ASSERT_EQUAL_FATAL(lab_acquire(&c.l, c.holder, (uint64_t)i + 1, lock_path(i)),
                                  ERR_OK);
        }
        for (int i = 0; i < STEPS; i++) {
            uint64_t what = prng_below(&c.prng, 100);

            if (what < 55)
                write_more(&c);
            else if (what < 85)
                grant(&c);
            else if (what < 97)
                hear(&c);
            else
                lose_link(&c);
        }
        lab_release(&c.l);
    }
}

static void test_window__what_was_not_heard_is_kept_over_two_lost_links(void)
{
    lose_two_links(false);
}

static void test_window__a_byzantine_cell_keeps_it_in_its_records(void)
{
    lose_two_links(true);
}

static void ask_for_a_late_answer(bool byzantine)
{
    enum { SMALL_WINDOW = 2, WAITS = 4, PUT = WAITS + 1 };
    struct lab l;
    struct slice answer;

    lab_init(&l);
    if (byzantine)
        state_set_key_set(l.state, slice_of_string("term"));
    lab_limit_window(l.state, SMALL_WINDOW);
    uint64_t holder = lab_open(&l, 1), s = lab_open(&l, 2);
    for (int i = 1; i <= WAITS; i++) {
        CU_ASSERT_EQUAL(lab_create(&l, 0, lock_path(i), ""), ERR_OK);
        CU_ASSERT_EQUAL(lab_acquire(&l, holder, (uint64_t)i, lock_path(i)), ERR_OK);
        CU_ASSERT_EQUAL(lab_acquire(&l, s, (uint64_t)i, lock_path(i)), LAB_WAITS);
    }
    CU_ASSERT_EQUAL(lab_put(&l, s, "/", "x"), ERR_OK);
    for (int i = 1; i <= WAITS; i++)
        CU_ASSERT_EQUAL(lab_release_lock(&l, holder, (uint64_t)i, lock_path(i)), ERR_OK);
    CU_ASSERT_EQUAL(state_session_seq(l.state, s, PUT, &answer) == STATE_SEQ_ANSWERED, !byzantine);
    l.lowest[s] = PUT;
    CU_ASSERT_EQUAL(lab_put(&l, s, "/", "y"), ERR_OK);
    CU_ASSERT_EQUAL(state_session_seq(l.state, s, PUT, &answer) == STATE_SEQ_ANSWERED, !byzantine);
    lab_release(&l);
}

static void test_window__only_later_writes_and_the_clients_word_end_an_answer_that_left_it(void)
{
    ask_for_a_late_answer(false);
}

/* All its servers must answer alike, also one that has just loaded its state. */
static void test_window__a_byzantine_cell_keeps_no_answer_outside_its_records(void)
{
    ask_for_a_late_answer(true);
}

static void test_window__an_answer_that_left_it_is_forgotten_when_the_client_has_heard_it(void)
{
    enum { WAITS = 2, PUT = WAITS + 1 };
    struct lab l;
    struct slice answer;

    lab_init(&l);
    lab_limit_window(l.state, WAITS);
    uint64_t holder = lab_open(&l, 1), s = lab_open(&l, 2);
    for (int i = 1; i <= WAITS; i++) {
        CU_ASSERT_EQUAL(lab_create(&l, 0, lock_path(i), ""), ERR_OK);
        CU_ASSERT_EQUAL(lab_acquire(&l, holder, (uint64_t)i, lock_path(i)), ERR_OK);
        CU_ASSERT_EQUAL(lab_acquire(&l, s, (uint64_t)i, lock_path(i)), LAB_WAITS);
    }
    CU_ASSERT_EQUAL(lab_put(&l, s, "/", "x"), ERR_OK);
    CU_ASSERT_EQUAL(lab_end(&l, holder), ERR_OK);
    CU_ASSERT_EQUAL(state_session_seq(l.state, s, PUT, &answer), STATE_SEQ_ANSWERED);
    l.lowest[s] = PUT + 1;
    CU_ASSERT_EQUAL(lab_put(&l, s, "/", "y"), ERR_OK);
    CU_ASSERT_EQUAL(state_session_seq(l.state, s, PUT, &answer), STATE_SEQ_REFUSED);
    lab_release(&l);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_window__what_was_not_heard_is_kept_over_two_lost_links),
        TEST(test_window__a_byzantine_cell_keeps_it_in_its_records),
        TEST(test_window__what_left_it_is_in_no_record),
        TEST(test_window__however_often_the_link_is_lost_nothing_unheard_is_forgotten),
        TEST(test_window__only_later_writes_and_the_clients_word_end_an_answer_that_left_it),
        TEST(test_window__a_byzantine_cell_keeps_no_answer_outside_its_records),
        TEST(test_window__an_answer_that_left_it_is_forgotten_when_the_client_has_heard_it),
    };

    return run_suite("window_edge", cases, sizeof cases / sizeof cases[0], argc, argv);
}
