/* witnessed.c - holds a lock in a session with a witness, through the shared library.
 *
 *   witnessed PATH [SESSION SECRET]
 *
 * Prints the session and its secret in hex, or attaches that session. Then it obeys lines of
 * standard input, and prints "done" after each: close, fork, exec, end-main-thread, exit.
 * "run SCRIPT" starts a shell, and prints nothing. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { TTL_MS = 60000, DEADLINE_MS = 30000 };

static coord_client *client;
static coord_session *session;
static coord_node *node;
static coord_lock *lock;

static void need(coord_error error)
{
    if (error == COORD_OK)
        return;
    printf("%s: %s\n", coord_error_name(error), coord_error_detail());
    exit(1);
}

static void begin(int argc, char **argv)
{
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    uint8_t secret[COORD_SECRET_BYTES];
    options.ttl_ms = TTL_MS;
    options.flags = COORD_WITNESS;
    need(coord_client_open(NULL, NULL, &client));
    if (argc == 4) {
        for (size_t i = 0; i < sizeof secret; i++)
            secret[i] = (uint8_t)strtoul((char[]){argv[3][2 * i], argv[3][2 * i + 1], 0}, NULL, 16);
        need(coord_session_attach(client, &options, strtoull(argv[2], NULL, 10), secret, &session));
    } else {
        need(coord_session_open(client, &options, &session));
        need(coord_open(session, argv[1], COORD_CREATE, DEADLINE_MS, &node));
        need(coord_lock_acquire(node, DEADLINE_MS, &lock));
    }
    coord_session_secret(session, secret);
    printf("%" PRIu64 " ", coord_session_id(session));
    for (size_t i = 0; i < sizeof secret; i++)
        printf("%02x", secret[i]);
    printf("\n");
}

/* The child frees what it has inherited, and exits. */
static void fork_and_wait(void)
{
    pid_t child = fork();
    if (child == 0) {
        (void)coord_session_close(session, 0);
        _exit(0);
    }
    (void)waitpid(child, NULL, 0);
}

int main(int argc, char **argv)
{
    char line[1024];
    setvbuf(stdout, NULL, _IOLBF, 0);
    begin(argc, argv);
    while (fgets(line, sizeof line, stdin) != NULL && strcmp(line, "exit\n") != 0) {
        if (strncmp(line, "run ", 4) == 0) {
            if (fork() == 0)
                _exit(execlp("sh", "sh", "-c", line + 4, (char *)NULL));
            continue;
        }
        if (strcmp(line, "close\n") == 0)
            need(coord_session_close(session, DEADLINE_MS));
        if (strcmp(line, "fork\n") == 0)
            fork_and_wait();
        if (strcmp(line, "exec\n") == 0)
            execlp("sh", "sh", "-c", "echo done; read line", (char *)NULL);
        printf("done\n");
        if (strcmp(line, "end-main-thread\n") == 0)
            pthread_exit(NULL);
    }
    return 0;
}
