/* test_keeper.c - the blocking calls of a keeper, against real servers. */
#define _GNU_SOURCE
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "libcoord/src/keeper/keeper.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"
#include "tests/unit/libcoord/future.h"

enum { MS = 30000, SHORT_TTL_MS = 4000, LONG_TTL_MS = 60000 };

static struct cell cell;
static struct future f;
static coord_keeper *keeper;
static coord_client *client;
static coord_session *rival;
static int throttles_count;
static atomic_int acquires_count;
static bool stops_after_borrow;

coord_error __real_lock_acquire(struct call *c, const struct lock_wish *wish);
coord_error __wrap_lock_acquire(struct call *c, const struct lock_wish *wish);
coord_error __wrap_lock_acquire(struct call *c, const struct lock_wish *wish)
{
    acquires_count++;
    if (throttles_count == 0)
        return __real_lock_acquire(c, wish);
    throttles_count--;
    return fail(COORD_ERR_THROTTLED, "too many calls");
}

/* Plays another thread, which is told of a stop and resumes the session in order to write. */
coord_error __real_keeper_borrow(coord_keeper *k, int64_t deadline_ns, coord_session **ret_session);
coord_error __wrap_keeper_borrow(coord_keeper *k, int64_t deadline_ns, coord_session **ret_session);
coord_error __wrap_keeper_borrow(coord_keeper *k, int64_t deadline_ns, coord_session **ret_session)
{
    coord_error e = __real_keeper_borrow(k, deadline_ns, ret_session);
    if (e == COORD_OK && stops_after_borrow) {
        coord_keeper_stop(k);
        CU_ASSERT_EQUAL(keeper_refusal(k), COORD_ERR_CANCELLED);
        coord_session_resume(*ret_session);
    }
    return e;
}

static void connect_with(uint32_t ttl_ms)
{
    coord_session_options o = COORD_SESSION_OPTIONS_INIT;
    o.ttl_ms = ttl_ms;
    OK(coord_keeper_connect(cell.endpoints, NULL, &o, &keeper));
}

static coord_lock *take(const char *path)
{
    coord_lock *lock = NULL;
    OK(coord_keeper_lock(keeper, path, NULL, MS, &lock));
    return lock;
}

static bool rival_gets(const char *path, int64_t timeout_ms)
{
    coord_lock *lock = NULL;
    return coord_lock_path(rival, path, NULL, timeout_ms, &lock) == COORD_OK &&
           coord_unlock(lock, MS) == COORD_OK;
}

static coord_error lose_yield_and_fail(void *context, coord_lock *lock)
{
    int *terms_count = context;
    if (++*terms_count == 1) {
        OK(coord_session_kill_async(rival, coord_session_id(coord_lock_session(lock)), MS,
                                    future_done, &f));
        CU_ASSERT_EQUAL(coord_lock_sleep(lock, MS), COORD_ERR_NOT_HELD);
        OK(future_wait(&f, COORD_OK));
        return COORD_OK;
    }
    coord_stat stat;
    const coord_error losses[] = {COORD_ERR_JEOPARDY, COORD_ERR_EXPIRED, COORD_ERR_STALE_SEQUENCER};
    return *terms_count <= 4 ? losses[*terms_count - 2]
                             : coord_stat_get(coord_lock_session(lock), "/missing", MS, &stat);
}

static void test_keeper__a_leader_campaigns_until_its_work_returns_without_a_loss(void)
{
    int terms_count = 0;
    connect_with(SHORT_TTL_MS);
    throttles_count = 3;
    CU_ASSERT_EQUAL(coord_lead(keeper, "/terms", "a", 1, NULL, lose_yield_and_fail, &terms_count),
                    COORD_ERR_NO_NODE);
    CU_ASSERT(terms_count >= 5 && throttles_count == 0);
    CU_ASSERT(rival_gets("/terms", MS));
    OK(AWAIT(&f, coord_get_async, rival, "/terms", MS));
    CU_ASSERT_STRING_EQUAL(f.text, "");
    OK(AWAIT(&f, coord_keeper_close_async, keeper, MS));
}

static coord_error outlast_force_and_stop(void *context, coord_lock *lock)
{
    int *terms_count = context;
    if (++*terms_count == 1) {
        OK(coord_unlock_force_async(rival, "/late", MS, future_done, &f));
        CU_ASSERT_EQUAL(coord_lock_sleep(lock, MS), COORD_ERR_NOT_HELD);
    } else {
        coord_keeper_stop(keeper);
        CU_ASSERT_EQUAL(coord_lock_sleep(lock, MS), COORD_ERR_CANCELLED);
        coord_session_resume(coord_lock_session(lock));
        OK(coord_check_sequencer(coord_lock_session(lock), coord_lock_sequencer(lock), MS));
        CU_ASSERT_EQUAL(coord_lock_sleep(lock, MS), COORD_ERR_CANCELLED);
    }
    CU_ASSERT(!rival_gets("/late", 300));
    return COORD_OK;
}

static void test_keeper__a_leader_resigns_only_after_its_work(void)
{
    int terms_count = 0;
    connect_with(LONG_TTL_MS);
    CU_ASSERT_EQUAL(coord_lead(keeper, "/late", "", 0, NULL, outlast_force_and_stop, &terms_count),
                    COORD_ERR_CANCELLED);
    OK(future_wait(&f, COORD_OK));
    CU_ASSERT_EQUAL(terms_count, 2);
    CU_ASSERT(rival_gets("/late", MS));
    (void)coord_keeper_close(keeper, MS);
}

/* ---- work that returns the error of its call ---- */

struct failing {
    coord_error (*first)(coord_lock *lock); /* the work of the first term */
    int terms_count;
};

static coord_error fail_once(void *context, coord_lock *lock)
{
    struct failing *work = context;
    return ++work->terms_count == 1 ? work->first(lock) : COORD_OK;
}

/* Returns the result of coord_lead, which is COORD_OK if it has campaigned again. */
static coord_error lead_after(coord_error (*first)(coord_lock *lock), uint32_t ttl_ms)
{
    struct failing work = {.first = first};
    connect_with(ttl_ms);
    coord_error e = coord_lead(keeper, "/failing", "a", 1, NULL, fail_once, &work);
    CU_ASSERT_EQUAL(work.terms_count, e == COORD_OK ? 2 : 1);
    (void)coord_keeper_close(keeper, MS);
    return e;
}

static coord_error write_fenced(coord_lock *lock, int64_t deadline_ms)
{
    coord_write_options fenced = COORD_WRITE_OPTIONS_INIT;
    fenced.flags = COORD_CREATE;
    fenced.if_sequencer = coord_lock_sequencer(lock);
    return coord_set(coord_lock_session(lock), "/checkpoint", "1", 1, &fenced, deadline_ms, NULL);
}

/* The outage is over when the work returns, and the lease was never in doubt. */
static coord_error call_in_outage(coord_lock *lock, bool writes)
{
    coord_stat stat;
    cell_signal_all(&cell, SIGSTOP);
    coord_error e = writes ? write_fenced(lock, 1500)
                           : coord_stat_get(coord_lock_session(lock), "/", 1500, &stat);
    cell_signal_all(&cell, SIGCONT);
    CU_ASSERT_EQUAL(e, writes ? COORD_ERR_MAYBE_APPLIED : COORD_ERR_TIMEOUT);
    OK(coord_stat_get(coord_lock_session(lock), "/", MS, &stat));
    CU_ASSERT(!coord_lock_lost(lock));
    return e;
}

static coord_error write_in_outage(coord_lock *lock)
{
    return call_in_outage(lock, true);
}

static coord_error read_in_outage(coord_lock *lock)
{
    return call_in_outage(lock, false);
}

static coord_error write_when_killed(coord_lock *lock)
{
    coord_error e = COORD_OK;
    OK(coord_session_kill_async(rival, coord_session_id(coord_lock_session(lock)), MS, future_done,
                                &f));
    while (e == COORD_OK)
        e = write_fenced(lock, MS);
    return e;
}

/* The deadline is too short for the session to notice the outage. */
static coord_error write_briefly_in_outage(coord_lock *lock)
{
    cell_signal_all(&cell, SIGSTOP);
    return write_fenced(lock, 50);
}

static void end_outage_at_loss(void *context, coord_error error, const char *detail)
{
    (void)context, (void)error, (void)detail;
    cell_signal_all(&cell, SIGCONT);
}

static void *end_outage_soon(void *unused)
{
    sleep_ms(400); /* about as long as a change of leader takes */
    cell_signal_all(&cell, SIGCONT);
    return unused;
}

static pthread_t ender;

/* The cell answers again soon after the call has failed. */
static coord_error write_briefly_in_short_outage(coord_lock *lock)
{
    coord_error e = write_briefly_in_outage(lock);
    CU_ASSERT_FATAL(pthread_create(&ender, NULL, end_outage_soon, NULL) == 0);
    return e;
}

static void test_keeper__a_failure_by_an_outage_or_a_killed_session_is_a_loss(void)
{
    OK(lead_after(write_in_outage, LONG_TTL_MS));
    OK(lead_after(read_in_outage, LONG_TTL_MS));
    OK(lead_after(write_briefly_in_short_outage, LONG_TTL_MS));
    CU_ASSERT(pthread_join(ender, NULL) == 0);
    OK(lead_after(write_when_killed, SHORT_TTL_MS));
    OK(future_wait(&f, COORD_OK));

    struct failing work = {.first = write_briefly_in_outage};
    connect_with(LONG_TTL_MS);
    (void)coord_unlock(take("/failing"), MS); /* so the first report is that of the loss */
    coord_keeper_on_retry(keeper, end_outage_at_loss, NULL);
    CU_ASSERT_EQUAL(coord_lead(keeper, "/failing", "a", 1, NULL, fail_once, &work), COORD_OK);
    cell_signal_all(&cell, SIGCONT);
    (void)coord_keeper_close(keeper, MS);
}

static coord_error lock_with_stopped_keeper(coord_lock *lock)
{
    coord_keeper *second = NULL;
    OK(coord_keeper_connect(cell.endpoints, NULL, NULL, &second));
    coord_keeper_stop(second);
    coord_error e = coord_keeper_lock(second, "/other", NULL, MS, &lock);
    (void)coord_keeper_close(second, MS);
    return e;
}

static coord_error sleep_when_interrupted(coord_lock *lock)
{
    coord_session_interrupt(coord_lock_session(lock));
    return coord_lock_sleep(lock, MS);
}

/* Returns what a write returns that the interrupt has met on its way. */
static coord_error write_when_interrupted(coord_lock *lock)
{
    coord_session_interrupt(coord_lock_session(lock));
    return COORD_ERR_MAYBE_APPLIED;
}

static void test_keeper__a_cancellation_in_a_live_session_ends_the_campaign(void)
{
    CU_ASSERT_EQUAL_FATAL(lead_after(lock_with_stopped_keeper, LONG_TTL_MS), COORD_ERR_CANCELLED);
    CU_ASSERT_EQUAL(lead_after(sleep_when_interrupted, LONG_TTL_MS), COORD_ERR_CANCELLED);
    CU_ASSERT_EQUAL(lead_after(write_when_interrupted, LONG_TTL_MS), COORD_ERR_MAYBE_APPLIED);
}

enum { FAILING_TERMS = 6 };

static int64_t term_began_ns[FAILING_TERMS + 1];
static atomic_bool is_error_reported;

static coord_error fail_at_once(void *context, coord_lock *lock)
{
    int *terms_count = context;
    (void)lock;
    term_began_ns[*terms_count] = now_ns();
    return ++*terms_count <= FAILING_TERMS ? COORD_ERR_STALE_SEQUENCER : COORD_OK;
}

static void look_for_error(void *context, coord_error error, const char *detail)
{
    (void)context, (void)error;
    if (strstr(detail, coord_error_name(COORD_ERR_STALE_SEQUENCER)) != NULL)
        is_error_reported = true;
}

/* The sixth pause is at least half of 32 times the first. */
static void test_keeper__terms_that_fail_at_once_slow_down_and_name_their_error(void)
{
    int terms_count = 0;
    connect_with(LONG_TTL_MS);
    coord_keeper_on_retry(keeper, look_for_error, NULL);
    OK(coord_lead(keeper, "/short", "", 0, NULL, fail_at_once, &terms_count));
    CU_ASSERT(term_began_ns[FAILING_TERMS] - term_began_ns[FAILING_TERMS - 1] >=
              ms_to_ns(16 * KEEPER_PAUSE_MS_MIN));
    CU_ASSERT(is_error_reported);
    OK(coord_keeper_close(keeper, MS));
}

static coord_error wait_for_own_lock(void *context, coord_lock *lock)
{
    coord_lock *none = NULL;
    int *terms_count = context;
    /* A very busy machine looks like an outage, which costs another term. */
    return ++*terms_count > 10
               ? COORD_OK
               : coord_lock_path(coord_lock_session(lock), "/own", NULL, 100, &none);
}

static void test_keeper__a_timeout_while_the_cell_answers_ends_the_campaign(void)
{
    int terms_count = 0;
    connect_with(LONG_TTL_MS);
    CU_ASSERT_EQUAL(coord_lead(keeper, "/own", "", 0, NULL, wait_for_own_lock, &terms_count),
                    COORD_ERR_TIMEOUT);
    CU_ASSERT(strstr(coord_error_detail(), "not granted") != NULL);
    OK(coord_keeper_close(keeper, MS));
}

static void *stop_during_call(void *session)
{
    coord_session *s = session;
    for (bool waits = false; !waits; sleep_ms(5)) {
        pthread_mutex_lock(&s->mutex);
        waits = !list_empty(&s->calls.waiters);
        pthread_mutex_unlock(&s->mutex);
    }
    coord_keeper_stop(keeper);
    return NULL;
}

static coord_error write_until_stopped(coord_lock *lock)
{
    pthread_t thread;
    cell_signal_all(&cell, SIGSTOP);
    CU_ASSERT_FATAL(pthread_create(&thread, NULL, stop_during_call, coord_lock_session(lock)) == 0);
    coord_error e = write_fenced(lock, MS);
    CU_ASSERT(pthread_join(thread, NULL) == 0 && e == COORD_ERR_MAYBE_APPLIED);
    cell_signal_all(&cell, SIGCONT);
    return e;
}

static coord_error write_last(coord_lock *lock)
{
    coord_keeper_stop(keeper);
    coord_session_resume(coord_lock_session(lock));
    CU_ASSERT_EQUAL(write_fenced(lock, MS), COORD_OK);
    CU_ASSERT_EQUAL(write_fenced(lock, MS), COORD_OK);
    return COORD_OK;
}

static coord_error fail_last_write(coord_lock *lock)
{
    coord_keeper_stop(keeper);
    coord_session_resume(coord_lock_session(lock));
    return write_in_outage(lock);
}

static void test_keeper__a_stop_cancels_the_write_before_it_and_none_after_a_resume(void)
{
    CU_ASSERT_EQUAL(lead_after(write_until_stopped, LONG_TTL_MS), COORD_ERR_CANCELLED);
    for (int i = 0; i < 5; i++)
        CU_ASSERT_EQUAL(lead_after(write_last, LONG_TTL_MS), COORD_ERR_CANCELLED);
    CU_ASSERT_EQUAL(lead_after(fail_last_write, LONG_TTL_MS), COORD_ERR_MAYBE_APPLIED);
}

/* ---- loans, closes and stops ---- */

static void test_keeper__a_borrowed_session_outlives_its_replacement(void)
{
    coord_session *old = NULL;
    coord_stat stat;
    connect_with(SHORT_TTL_MS);
    OK(coord_keeper_borrow(keeper, MS, &old));
    OK(coord_session_kill(rival, coord_session_id(old), MS));
    coord_lock *lock = take("/next");
    CU_ASSERT(coord_session_id(coord_lock_session(lock)) > coord_session_id(old));
    (void)coord_unlock(lock, MS);
    CU_ASSERT_EQUAL(coord_keeper_close(keeper, 0), COORD_ERR_LOCK_HELD);
    CU_ASSERT_EQUAL(coord_stat_get(old, "/", MS, &stat), COORD_ERR_EXPIRED);
    coord_keeper_return(old);
}

static bool is_gone(void *id)
{
    return coord_session_exists(rival, *(uint64_t *)id, MS) == COORD_ERR_NO_NODE;
}

static void test_keeper__a_close_hands_on_no_lock_that_is_in_use(void)
{
    for (int way = 0; way < 3; way++) {
        connect_with(LONG_TTL_MS);
        coord_lock *lock = take("/used");
        uint64_t id = coord_session_id(coord_lock_session(lock));
        if (way == 0) {
            OK(coord_keeper_close_async(keeper, COORD_FOREVER, future_done, &f));
        } else {
            CU_ASSERT_EQUAL(way == 1 ? coord_keeper_close(keeper, 50)
                                     : AWAIT(&f, coord_keeper_close_async, keeper, 0),
                            COORD_ERR_LOCK_HELD);
        }
        CU_ASSERT_EQUAL(coord_lock_sleep(lock, MS), COORD_ERR_CANCELLED);
        CU_ASSERT(!rival_gets("/used", 300) && coord_lock_safe_ms(lock) > 0);
        OK(coord_unlock(lock, MS));
        if (way == 0)
            OK(future_wait(&f, COORD_OK));
        CU_ASSERT(eventually(is_gone, &id, MS));
    }
}

static void *sleep_and_release(void *lock)
{
    coord_error e = coord_lock_sleep(lock, COORD_FOREVER);
    return coord_unlock(lock, MS) == COORD_OK && e == COORD_ERR_CANCELLED ? &cell : NULL;
}

static void *wait_in_line(void *path)
{
    coord_lock *lock = NULL;
    coord_error e = coord_keeper_lock(keeper, path, NULL, COORD_FOREVER, &lock);
    return e == COORD_ERR_CANCELLED ? &cell : NULL;
}

static bool has_waiter(void *path)
{
    coord_stat stat;
    return coord_stat_get(rival, path, MS, &stat) == COORD_OK && stat.lock_waiters_count == 1;
}

static void test_keeper__a_close_wakes_sleepers_and_waiters(void)
{
    char path[] = "/woken";
    pthread_t threads[2];
    coord_lock *none = NULL;
    connect_with(LONG_TTL_MS);
    CU_ASSERT_FATAL(pthread_create(&threads[0], NULL, sleep_and_release, take(path)) == 0);
    CU_ASSERT_FATAL(pthread_create(&threads[1], NULL, wait_in_line, path) == 0);
    CU_ASSERT_FATAL(eventually(has_waiter, path, MS));
    CU_ASSERT_EQUAL(coord_keeper_lock(keeper, path, NULL, 0, &none), COORD_ERR_LOCK_HELD);
    CU_ASSERT_EQUAL(coord_keeper_lock(keeper, path, NULL, 50, &none), COORD_ERR_TIMEOUT);
    OK(coord_keeper_close(keeper, MS));
    for (int i = 0; i < 2; i++) {
        void *was_told = NULL;
        CU_ASSERT(pthread_join(threads[i], &was_told) == 0 && was_told != NULL);
    }
}

static void test_keeper__a_resume_does_not_undo_a_stop_for_a_claim(void)
{
    int terms_count = 0;
    coord_lock *none = NULL;
    stops_after_borrow = true;
    acquires_count = 0;
    connect_with(LONG_TTL_MS);
    CU_ASSERT_EQUAL(coord_keeper_lock(keeper, "/resumed", NULL, MS, &none), COORD_ERR_CANCELLED);
    (void)coord_keeper_close(keeper, MS);
    connect_with(LONG_TTL_MS);
    CU_ASSERT_EQUAL(coord_lead(keeper, "/resumed", "", 0, NULL, lose_yield_and_fail, &terms_count),
                    COORD_ERR_CANCELLED);
    (void)coord_keeper_close(keeper, MS);
    stops_after_borrow = false;
    CU_ASSERT_EQUAL(acquires_count, 0);
}

static void test_keeper__a_resume_does_not_undo_a_stop_for_a_borrowers_sleep(void)
{
    coord_session *session = NULL;
    coord_lock *lock = NULL;
    connect_with(LONG_TTL_MS);
    OK(coord_keeper_borrow(keeper, MS, &session));
    OK(coord_lock_path(session, "/borrowed", NULL, MS, &lock));
    coord_keeper_stop(keeper);
    CU_ASSERT_EQUAL(coord_lock_sleep(lock, MS), COORD_ERR_CANCELLED);
    coord_session_resume(session);
    CU_ASSERT_EQUAL(coord_lock_sleep(lock, 0), COORD_ERR_CANCELLED);
    OK(coord_check_sequencer(session, coord_lock_sequencer(lock), MS));
    OK(coord_unlock(lock, MS));
    coord_keeper_return(session);
    (void)coord_keeper_close(keeper, MS);
}

static bool is_renewed_or_over(void *session)
{
    return coord_session_safe_ms(session) > SHORT_TTL_MS / 2 ||
           coord_session_state_now(session) >= COORD_SESSION_EXPIRED;
}

static void test_keeper__a_warning_is_final_only_for_the_keepers_locks(void)
{
    connect_with(SHORT_TTL_MS);
    coord_lock *lock = take("/warned"), *plain = NULL;
    coord_session *session = coord_lock_session(lock);
    OK(coord_lock_path(session, "/plain", NULL, MS, &plain));
    int64_t began_ms = now_ms();
    OK(coord_lock_sleep(plain, 100));
    CU_ASSERT(now_ms() - began_ms >= 90);
    cell_signal_all(&cell, SIGSTOP);
    CU_ASSERT_EQUAL(coord_lock_sleep(plain, MS), COORD_ERR_JEOPARDY);
    (void)printf("measured: ms left at the warning: %d\n", (int)coord_lock_safe_ms(lock));
    cell_signal_all(&cell, SIGCONT);
    CU_ASSERT(eventually(is_renewed_or_over, session, MS));
    CU_ASSERT_EQUAL(coord_lock_sleep(lock, 0), COORD_ERR_NOT_HELD);
    CU_ASSERT(coord_lock_lost(lock) && coord_lock_safe_ms(lock) <= SHORT_TTL_MS / 6);
    CU_ASSERT(!coord_lock_lost(plain) || coord_session_state_now(session) >= COORD_SESSION_EXPIRED);
    (void)coord_unlock(plain, MS);
    (void)coord_unlock(lock, MS);
    (void)coord_keeper_close(keeper, MS);
}

static void test_keeper__a_command_that_is_ended_for_its_lease_loses_the_lock(void)
{
    char shell[] = "sh", option[] = "-c", script[] = "kill -KILL $PPID; exec sleep 600";
    coord_command *command = NULL;
    coord_command_end end;
    connect_with(LONG_TTL_MS);
    coord_lock *lock = take("/command");
    OK(coord_command_start(lock, (char *[]){shell, option, script, NULL}, NULL, &command));
    OK(coord_command_wait(command, MS, &end)); /* it has killed its guardian */
    CU_ASSERT(end.cause == COORD_COMMAND_LEASE_LOW && coord_lock_lost(lock));
    coord_command_close(command);
    OK(coord_unlock(lock, MS));
    OK(coord_keeper_close(keeper, MS));
}

static void stop_at_unknown_cell(void *context, coord_error error, const char *detail)
{
    if (error == COORD_ERR_UNAVAILABLE && strstr(detail, "unknown cell \"misspelt\"") != NULL)
        coord_keeper_stop(context);
}

static void test_keeper__mistakes_are_made_known_without_a_session(void)
{
    coord_client_options o = COORD_CLIENT_OPTIONS_INIT;
    coord_lock *lock = NULL;
    o.cell = "misspelt";
    CU_ASSERT_EQUAL(coord_keeper_connect("nowhere", NULL, NULL, &keeper), COORD_ERR_INVALID);
    OK(coord_keeper_connect(cell.endpoints, &o, NULL, &keeper));
    CU_ASSERT_EQUAL(coord_keeper_lock(keeper, "relative", NULL, MS, &lock), COORD_ERR_INVALID);
    CU_ASSERT_EQUAL(coord_keeper_lock(keeper, "/a", NULL, -2, &lock), COORD_ERR_INVALID);
    CU_ASSERT_EQUAL(coord_lead(keeper, "/a", "", 0, NULL, NULL, NULL), COORD_ERR_INVALID);
    CU_ASSERT_EQUAL(coord_lock_sleep(NULL, 0), COORD_ERR_INVALID);
    CU_ASSERT_EQUAL(coord_keeper_close(keeper, -2), COORD_ERR_INVALID);
    CU_ASSERT_EQUAL(coord_keeper_lock(keeper, "/a", NULL, 10, &lock), COORD_ERR_UNAVAILABLE);
    coord_keeper_on_retry(keeper, stop_at_unknown_cell, keeper);
    CU_ASSERT_EQUAL(coord_keeper_lock(keeper, "/a", NULL, MS, &lock), COORD_ERR_CANCELLED);
    OK(coord_keeper_close(keeper, MS));
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_keeper__a_leader_campaigns_until_its_work_returns_without_a_loss),
        TEST(test_keeper__a_leader_resigns_only_after_its_work),
        TEST(test_keeper__a_failure_by_an_outage_or_a_killed_session_is_a_loss),
        TEST(test_keeper__a_cancellation_in_a_live_session_ends_the_campaign),
        TEST(test_keeper__terms_that_fail_at_once_slow_down_and_name_their_error),
        TEST(test_keeper__a_timeout_while_the_cell_answers_ends_the_campaign),
        TEST(test_keeper__a_stop_cancels_the_write_before_it_and_none_after_a_resume),
        TEST(test_keeper__a_borrowed_session_outlives_its_replacement),
        TEST(test_keeper__a_close_hands_on_no_lock_that_is_in_use),
        TEST(test_keeper__a_close_wakes_sleepers_and_waiters),
        TEST(test_keeper__a_resume_does_not_undo_a_stop_for_a_claim),
        TEST(test_keeper__a_resume_does_not_undo_a_stop_for_a_borrowers_sleep),
        TEST(test_keeper__a_warning_is_final_only_for_the_keepers_locks),
        TEST(test_keeper__a_command_that_is_ended_for_its_lease_loses_the_lock),
        TEST(test_keeper__mistakes_are_made_known_without_a_session),
    };
    coord_guardian_main(argc, argv);
    if (!cell_start_steady(&cell))
        return 1;
    int result = 1;
    coord_session_options lasting = COORD_SESSION_OPTIONS_INIT;
    lasting.ttl_ms = LONG_TTL_MS;
    if (coord_client_open(cell.endpoints, NULL, &client) == COORD_OK &&
        coord_session_open(client, &lasting, &rival) == COORD_OK)
        result = run_suite("keeper", cases, sizeof cases / sizeof cases[0], argc, argv);
    (void)coord_session_close(rival, MS);
    coord_client_close(client);
    cell_stop(&cell);
    return result;
}
