/* Primary and standby in one poll loop, without threads. The primary writes its name to
 * /demo/state five times a second. The writes are fenced: the cell rejects a deposed primary. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/signalfd.h>

static const char *name;
static coord_session *session;
static coord_election *election;
static bool busy, closed; /* busy: a campaign or a write is in flight */

static void step_down(void)
{
    if (election == NULL)
        return;
    puts("standby"); /* stop the work first, because the successor starts at the resignation */
    coord_resign_async(election, 5000, NULL, NULL);
    election = NULL;
}

static void on_done(void *context, const coord_result *result)
{
    (void)context;
    busy = false;
    if (result->election != NULL) {
        election = result->election;
        printf("primary %s\n", coord_election_sequencer(election));
    } else if (result->error != COORD_OK && result->error != COORD_ERR_CANCELLED) {
        fprintf(stderr, "primary: %s\n", result->detail);
    }
}

static void work(void)
{
    if (coord_election_safe_ms(election) == 0) /* revoked, or in jeopardy */
        step_down();
    if (session == NULL || busy)
        return;
    coord_write_options fenced = COORD_WRITE_OPTIONS_INIT;
    fenced.flags = COORD_CREATE;
    fenced.if_sequencer = coord_election_sequencer(election);
    size_t length = strlen(name);
    coord_error e =
        election == NULL
            ? coord_campaign_with_async(session, "/demo/primary", name, length, NULL, COORD_FOREVER,
                                        on_done, NULL)
            : coord_set_async(session, "/demo/state", name, length, &fenced, 5000, on_done, NULL);
    busy = e == COORD_OK;
}

static void on_start(void *context, coord_session *fresh)
{
    (void)context;
    session = fresh;
    work();
}

static void on_closed(void *context, const coord_result *result)
{
    (void)context, (void)result;
    closed = true;
}

int main(int argc, char **argv)
{
    coord_client *client;
    coord_keeper *keeper;
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    sigset_t ends;
    if (argc != 2) {
        fprintf(stderr, "usage: primary NAME\n");
        return 2;
    }
    name = argv[1];
    setvbuf(stdout, NULL, _IOLBF, 0);
    sigemptyset(&ends);
    sigaddset(&ends, SIGTERM);
    sigaddset(&ends, SIGINT);
    sigprocmask(SIG_BLOCK, &ends, NULL);
    if (coord_client_open_loop(NULL, NULL, &client) != COORD_OK ||
        coord_keeper_open(client, &options, on_start, NULL, &keeper) != COORD_OK) {
        fprintf(stderr, "primary: %s\n", coord_error_detail());
        return 1;
    }
    coord_keeper_on_retry(keeper, NULL, NULL); /* says on stderr why it has no session */
    struct pollfd fds[] = {{.fd = coord_client_fd(client), .events = POLLIN},
                           {.fd = signalfd(-1, &ends, SFD_CLOEXEC), .events = POLLIN}};
    while (fds[1].revents == 0) {
        bool is_due = poll(fds, 2, 200) == 0;
        coord_client_dispatch(client);
        if (is_due || (election != NULL && coord_election_safe_ms(election) == 0))
            work();
    }
    coord_cancel(session, NULL); /* the campaign, whose context is NULL */
    step_down();
    closed = coord_keeper_close_async(keeper, 500, on_closed, NULL) != COORD_OK;
    while (!closed && poll(fds, 1, -1) >= 0)
        coord_client_dispatch(client);
    coord_client_close(client);
    return 0;
}
