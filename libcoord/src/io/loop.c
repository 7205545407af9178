/* loop.c - a client that the application's event loop drives. Its descriptor is the epoll set of
 * its own poller, which includes the timers, so the application needs no timeout. */
#include <poll.h>

#include "libcoord/src/io/io.h"
#include "libcoord/src/io/uncancellable.h"

void loop_tell(struct coord_client *c)
{
    atomic_store(&c->callbacks_due, true);
    if (!poller_is_current(&c->engine->poller))
        poller_wake(&c->engine->poller);
}

/* True if the poller has more events. A turn reads only a bounded amount, and an edge-triggered
 * loop needs a new edge for the rest. */
static bool is_still_readable(const struct poller *p)
{
    return poll(&(struct pollfd){.fd = p->fd, .events = POLLIN}, 1, 0) != 0;
}

/* True if the descriptor should stay readable. A renewal after a change of leader takes several
 * round trips, and an application that pauses would add one pause to each. So after a pause, the
 * descriptor stays readable while a renewal or discovery is under way, but for at most
 * HURRY_FACTOR times the pause, and at most HURRY_MS_MAX. */
static bool hurries(struct coord_client *c)
{
    enum { PAUSE_MS_MIN = 200, HURRY_FACTOR = 2, HURRY_MS_MAX = 3000 };
    struct timers *timers = &c->engine->poller.timers;
    if (timers->late_ns >= ms_to_ns(PAUSE_MS_MIN))
        c->hurry_until_ns =
            now_ns() + ns_min(HURRY_FACTOR * timers->late_ns, ms_to_ns(HURRY_MS_MAX));
    timers->late_ns = 0;
    bool waits =
        atomic_load(&c->renewing_count) > 0 || atomic_load(&c->discovery) == DISCOVERY_RUNS;
    if (c->hurry_until_ns != 0 && (!waits || c->hurry_until_ns <= now_ns()))
        c->hurry_until_ns = 0;
    return c->hurry_until_ns != 0;
}

void loop_turn(struct coord_client *c, bool wait)
{
    struct poller *p = &c->engine->poller;
    struct poller *outer = poller_set_current(p); /* this may be a callback of another client */
    poller_poll(p, wait);
    do {
        if (atomic_exchange(&c->callbacks_due, false)) {
            if (dispatch_run(&c->dispatch))
                dispatch_over(&c->dispatch);
            else
                atomic_store(&c->callbacks_due, true);
        }
    } while (poller_step(p));
    poller_rest(p);
    if (hurries(c) || atomic_load(&c->callbacks_due) || is_still_readable(p))
        poller_wake(p);
    (void)poller_set_current(outer);
}

static bool is_usable(const struct coord_client *c)
{
    return c != NULL && c->loop && !client_is_inherited(c);
}

int coord_client_fd(const coord_client *c)
{
    return is_usable(c) ? c->engine->poller.fd : -1;
}

void coord_client_dispatch(coord_client *c)
{
    UNCANCELLABLE;
    if (!is_usable(c) || atomic_exchange(&c->dispatching, true))
        return;
    loop_turn(c, false);
    if (c->close_wanted)
        client_close(c);
    else
        atomic_store(&c->dispatching, false);
}
