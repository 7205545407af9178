/* teardown.h - makes the links of a dying server break before its clients' connections.
 *
 * The kernel releases the sockets of a dead process from the highest descriptor down, at about 12
 * us each. Links are opened first, so with 10,000 clients the other members would learn of the
 * death over 100 ms late. A socket is released with its highest descriptor, so each link gets a
 * duplicate above all clients. Any thread may call these functions. */
#ifndef COORD_NET_TEARDOWN_H
#define COORD_NET_TEARDOWN_H

/* Makes the socket `fd` close before those of the clients. Does nothing if `fd` is no socket, or if
 * descriptors are scarce. */
void teardown_first(int fd);
/* Closes the duplicate of `fd`, if it has one. Call this before any descriptor is closed. */
void teardown_forget(int fd);

#endif
