/* host_watch.h - lets the process use a cell's directory, although its disk may hang. */
#ifndef COORD_HOST_HOST_WATCH_H
#define COORD_HOST_HOST_WATCH_H

struct host;

/* Runs `work` on this thread, as one disk operation. If the watchdog finds that it hangs, the host
 * gets a fault. */
void host_watch(struct host *h, void (*work)(void *context), void *context);

#endif
