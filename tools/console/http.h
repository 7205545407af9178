/* http.h - serves the page and the API on loopback, to the person who has the printed address.
 *
 * - Other users of the machine lack the token. It is the first part of every path, and no cookie:
 *   a browser would send that to every other port of 127.0.0.1.
 * - Another site cannot read an answer by pointing its own name at 127.0.0.1, because the Host
 *   header must be ours. Nor may it send a request: a foreign Origin is refused.
 * - The page may load and run only its own files (Content-Security-Policy). */
#ifndef CONSOLE_HTTP_H
#define CONSOLE_HTTP_H

#include "tools/console/api.h"

enum {
    HTTP_TOKEN_DIGITS = 32,
    HTTP_CONNECTIONS_MAX = 64,     /* further ones are closed */
    HTTP_IDLE_S = 30,              /* then a connection is closed */
    HTTP_BODY_BYTES_MAX = 1 << 20, /* beyond it 413 */
};

struct http {
    struct api *api; /* borrowed */
    uint16_t port;   /* 0: http_start chooses one */
    char token[HTTP_TOKEN_DIGITS + 1];
    struct MHD_Daemon *daemon; /* owned */
};

bool http_start(struct http *h, struct problem *why);
/* Waits for the requests that are being answered. */
void http_stop(struct http *h);

#endif
