/* http.h - a small HTTP server for GET and HEAD, with a thread for each connection.
 *
 * libmicrohttpd and its TLS library are loaded by http_start, so a server without HTTP never maps
 * them. */
#ifndef COORD_DAEMON_HTTP_H
#define COORD_DAEMON_HTTP_H

#include <stdio.h>

enum {
    /* For each listening address. Further connections wait, or are closed. */
    HTTP_CONNECTIONS_MAX = 32,
    HTTP_PEER_CONNECTIONS_MAX = 8,     /* per IP address, so that one cannot lock out the others */
    HTTP_IDLE_S = 10,                  /* an idle connection is closed after this time */
    HTTP_HEADER_BYTES_MAX = 16 * 1024, /* a request with larger headers is refused */
};

enum http_status { HTTP_OK = 200, HTTP_NOT_FOUND = 404, HTTP_UNAVAILABLE = 503 };

/* Answers a request, in the connection's thread. `cell` is the query parameter of that name, or
 * NULL. The body is plain text. */
typedef enum http_status http_answer(void *context, const char *path, const char *cell, FILE *body);

struct http;

/* Starts the server. Returns an exit status, and logs any failure. */
int http_start(const char *listen, http_answer *answer, void *context, struct http **ret);
/* Stops and frees the server, after the calls of `answer` that are under way. Accepts NULL. */
void http_stop(struct http *h);

#endif
