/* A cron job on many hosts: each host starts `cron TICK CMD...`, and one of them runs CMD. TICK is
 * the run's scheduled time in Unix seconds. If CMD fails or its host dies, a waiting host takes
 * over.
 */
#include <coord/coord.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { DEADLINE_MS = 30000 };

struct job {
    char **argv;
    int code;
};

static int failed(const char *what)
{
    fprintf(stderr, "cron: %s: %s\n", what, coord_error_detail());
    return 1;
}

static bool run_command(void *context, coord_lock *lock, int64_t tick_ms)
{
    (void)tick_ms;
    struct job *job = context;
    coord_command *command = NULL;
    coord_command_end end = {.size = sizeof end};
    coord_error e = coord_command_start(lock, job->argv, NULL, &command);
    if (e == COORD_OK)
        e = coord_command_wait(command, COORD_FOREVER, &end);
    if (e != COORD_OK)
        job->code = failed(job->argv[0]);
    else
        job->code = end.cause == COORD_COMMAND_EXITED ? end.code : 76;
    if (end.start_error != 0)
        fprintf(stderr, "cron: %s: %s\n", job->argv[0], strerror(end.start_error));
    coord_command_close(command);
    return job->code == 0;
}

int main(int argc, char **argv)
{
    coord_guardian_main(argc, argv);
    if (argc < 3) {
        fprintf(stderr, "usage: cron TICK CMD [ARG...]\n");
        return 2;
    }
    coord_client *client = NULL;
    coord_session *session = NULL;
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    coord_once_options when = COORD_ONCE_OPTIONS_INIT;
    when.tick_ms = (int64_t)(uint32_t)strtoul(argv[1], NULL, 10) * 1000;
    struct job job = {.argv = argv + 2};
    if (coord_client_open(NULL, NULL, &client) != COORD_OK ||
        coord_session_open(client, &options, &session) != COORD_OK ||
        coord_once(session, "/demo/cron", &when, COORD_FOREVER, run_command, &job, NULL) !=
            COORD_OK)
        job.code = failed("/demo/cron");
    coord_session_close(session, DEADLINE_MS);
    coord_client_close(client);
    return job.code;
}
