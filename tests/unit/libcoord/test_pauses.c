/* test_pauses.c - loop clients whose application works between two dispatches, against real
 * servers that change their leader. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <poll.h>
#include <signal.h>

#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"
#include "tests/unit/libcoord/future.h"

/* The pause is above a third of the default lease: without a renewal in each round, the third
 * one finds the lease expired. */
enum { DEADLINE_MS = 30000, PAUSE_MS = 4500, ROUNDS = 3, JOBS = 2 };

static struct cell cell;

struct job {
    coord_client *client;
    coord_session *session;
    struct future opened;
};

static bool is_readable(const struct job *j, int wait_ms)
{
    return poll(&(struct pollfd){coord_client_fd(j->client), POLLIN, 0}, 1, wait_ms) == 1;
}

static void open_job(struct job *j)
{
    OK(coord_client_open_loop(cell.endpoints, NULL, &j->client));
    OK(coord_session_open_async(j->client, NULL, future_done, &j->opened));
    while (!atomic_load(&j->opened.done) && is_readable(j, DEADLINE_MS))
        coord_client_dispatch(j->client);
    OK(future_wait(&j->opened, COORD_OK));
    j->session = j->opened.result.session;
}

static void ignore(void *context, const coord_result *result)
{
    (void)context, (void)result;
}

static void hand_over(void)
{
    coord_client *client = open_client(&cell);
    OK(coord_step_down(client, 0, DEADLINE_MS));
    coord_client_close(client);
}

/* Job 0 makes no call, and job 1 writes before it dispatches. */
static void test_pauses__sessions_stay_safe_through_a_hand_over(void)
{
    static struct job jobs[JOBS];
    for (int i = 0; i < JOBS; i++)
        open_job(&jobs[i]);
    int64_t began_ms = now_ms();
    hand_over();
    for (int round = 0; round < ROUNDS; round++) {
        int64_t left_ms = began_ms + PAUSE_MS - now_ms();
        sleep_ms(left_ms > 0 ? (int)left_ms : 0); /* the application's work */
        began_ms = now_ms();
        for (int i = 0; i < JOBS; i++) {
            struct job *j = &jobs[i];
            CU_ASSERT(coord_session_safe_ms(j->session) > 0);
            if (i > 0)
                OK(coord_set_async(j->session, "/progress", "", 0, NULL, COORD_FOREVER, ignore,
                                   NULL));
            do
                coord_client_dispatch(j->client);
            while (is_readable(j, 0));
        }
    }
    for (int i = 0; i < JOBS; i++) {
        struct job *j = &jobs[i];
        OK(coord_stat_get_async(j->session, "/", DEADLINE_MS, future_done, &j->opened));
        while (!atomic_load(&j->opened.done) && is_readable(j, DEADLINE_MS))
            coord_client_dispatch(j->client);
        OK(future_wait(&j->opened, COORD_OK));
        coord_client_close(j->client);
        (void)coord_session_close(j->session, 0);
    }
}

static void test_pauses__the_descriptor_comes_to_rest_without_a_cell(void)
{
    static struct job j;
    open_job(&j);
    cell_signal_all(&cell, SIGSTOP);
    OK(coord_stat_get_async(j.session, "/", COORD_FOREVER, ignore, NULL));
    sleep_ms(1000); /* the application's work */
    int64_t until_ms = now_ms() + DEADLINE_MS;
    while (is_readable(&j, 0) && now_ms() < until_ms)
        coord_client_dispatch(j.client);
    CU_ASSERT(now_ms() < until_ms);
    cell_signal_all(&cell, SIGCONT);
    coord_client_close(j.client);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_pauses__sessions_stay_safe_through_a_hand_over),
        TEST(test_pauses__the_descriptor_comes_to_rest_without_a_cell),
    };
    if (!cell_start(&cell))
        return 1;
    int status = run_suite("pauses", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return status;
}
