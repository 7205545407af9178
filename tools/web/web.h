/* web.h - helpers for the programs that serve HTTP with libmicrohttpd. */
#ifndef WEB_WEB_H
#define WEB_WEB_H

#include <coord/coord.h>
#include <microhttpd.h>
#include <signal.h>
#include <sys/socket.h>

/* A copy of the bytes, with headers that forbid caching, sniffing and use by other sites. */
struct MHD_Response *web_response(const char *type, const void *bytes, size_t length);
/* Like web_response, but borrows the bytes of the parts until it calls `release`. */
struct MHD_Response *web_response_of_parts(const char *type, const struct MHD_IoVec *parts,
                                           unsigned count, void (*release)(void *), void *context);
/* The same headers for a 304, which has no Content-Length and closes its connection. */
struct MHD_Response *web_response_unchanged(const char *type);
/* The value must not be a user's text. */
void web_add_header(struct MHD_Response *response, const char *name, const char *value);
/* Queues the response and frees it. */
enum MHD_Result web_send(struct MHD_Connection *c, unsigned status, struct MHD_Response *response);
unsigned web_status(coord_error error);
/* A header of the request, or NULL. */
const char *web_header(struct MHD_Connection *c, const char *name);
/* Its duration does not tell how many bytes are equal. */
bool web_secret_equals(const char *a, const char *b, size_t length);
/* Returns a listening socket and updates `at` with its port, or returns -1 and errno. */
int web_listen(struct sockaddr *at, socklen_t length, int backlog);
/* INT, TERM and HUP. A signal that was ignored at the start, as by nohup, is left out. */
sigset_t web_ending_signals(void);

#endif
