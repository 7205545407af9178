/* notify.h - tells the service manager about the server, by the protocol of sd_notify(3). */
#ifndef COORD_OS_NOTIFY_H
#define COORD_OS_NOTIFY_H

/* Sends a state such as "READY=1" if NOTIFY_SOCKET is set, and logs a failure. */
void notify_manager(const char *state);

#endif
