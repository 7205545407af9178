/* callers.h - the connections that the listener has accepted and not yet passed on. The listener's
 * thread serves them; other threads compute their TLS handshakes (handshakes.h). */
#ifndef COORD_NET_CALLERS_H
#define COORD_NET_CALLERS_H

#include "coordd/net/listener.h"

/* The callers' events in the listener's epoll set have a data.u32 below this. */
enum { CALLERS_TOKENS = LISTENER_SILENT_MAX + 1 };

struct callers;

/* The arguments are borrowed until callers_free. Returns NULL if no thread or descriptor is
 * available. */
struct callers *callers_new(int epoll, const struct listener_calls *calls, void *context);
void callers_free(struct callers *all);

/* Returns whether LISTENER_HANDSHAKES_MAX is reached. No caller may be added then. */
bool callers_are_busy(const struct callers *all);
/* Adds a new connection, and takes `fd` over. */
void callers_add(struct callers *all, int fd, const struct sockaddr_storage *from);
void callers_serve(struct callers *all, uint32_t token);
/* Stops waiting for one caller, to free its place. Returns false if no caller is being waited
 * for. */
bool callers_make_room(struct callers *all);

int64_t callers_wake_at_ns(const struct callers *all);
void callers_expire(struct callers *all, int64_t now_ns);

#endif
