/* exiting.c - a program that has used OpenSSL, and exits with an open client of $COORD_ENDPOINTS.
 *
 *   exiting MICROSECONDS   exits so long after the client has begun to connect
 *   exiting                closes its session after OpenSSL's exit handler, and opens a client */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { DEADLINE_MS = 20000 };

static coord_client *client;
static coord_session *session;

static void after_cleanup(void)
{
    if (coord_session_close(session, DEADLINE_MS) == COORD_OK)
        puts("closed");
    coord_client_close(client);
    if (coord_client_open(NULL, NULL, &client) != COORD_OK)
        puts(coord_error_detail());
}

int main(int argc, char **argv)
{
    coord_client_options options = COORD_CLIENT_OPTIONS_INIT;
    options.flags = COORD_CLIENT_NO_WAIT;
    if ((argc == 1 && atexit(after_cleanup) != 0) || !OPENSSL_init_ssl(0, NULL) ||
        coord_client_open(NULL, &options, &client) != COORD_OK)
        _Exit(1);
    if (argc > 1)
        return usleep((useconds_t)strtoul(argv[1], NULL, 10));
    return coord_session_open(client, NULL, &session) != COORD_OK;
}
