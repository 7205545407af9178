/* host.h - one running cell: its replica, its directory and its threads.
 *
 *   host_new -> host_load -> host_open -> host_step ... -> host_disconnect -> host_close ->
 * host_free
 *
 * A closed host may be loaded again. host_load and host_close wait for the disk, so any one thread
 * may call them while the network thread leaves the host alone. Unless a comment says otherwise,
 * the other functions are for the network thread.
 *
 * A fault is a halt of the replica, or a disk that fails or hangs. From then on the replica gets no
 * event and sends nothing, and the next host_step ends its links and streams. The host is then
 * abandoned: its threads may be stuck, and closing a database would write to it. So it must not be
 * closed or freed, and its port must not be freed. */
#ifndef COORD_HOST_HOST_H
#define COORD_HOST_HOST_H

#include "coordd/host/load.h"
#include "coordd/host/reloader.h"
#include "coordd/rpc/rpc.h"
#include "coordd/settings/config.h"
#include "coordd/storage/store.h"

struct host;

/* All pointers are borrowed until host_free. */
struct host_options {
    const struct serve_config *config;
    const struct host_parts *parts;
    /* From any thread, at most once: the cell has ended with this exit status. */
    void (*ended)(void *context, int status);
    /* Answers a request that is for the process. May be NULL; false: the request is the cell's. */
    bool (*intercept)(void *context, struct rpc *rpc, const struct replica_event *event);
    void *context;
};

/* NULL if no thread can be created. */
struct host *host_new(const struct host_options *options);
/* It is closed, or was never loaded. Accepts NULL. */
void host_free(struct host *h);

/* Like store_peek, under the watchdog. For any one thread. False: it cannot be read. */
bool host_peek(struct host *h, struct store_identity *ret);
/* Log lines name the cell from now on. `name` is borrowed until host_free. */
void host_set_name(struct host *h, const char *name);

/* These two return an exit status, and have logged a failure. host_close follows in any case. */
int host_load(struct host *h);
/* Joins the port, and starts the threads. `reloader` is NULL without TLS. All are borrowed. */
int host_open(struct host *h, struct port *port, struct port_cell *cell, struct reloader *reloader,
              const char *listen);

/* While it is loaded. */
const struct store_identity *host_identity(const struct host *h);
const struct cell_config *host_members(const struct host *h);
const struct loaded *host_loaded(const struct host *h);
bool host_is_linked(const struct host *h, uint32_t id);
/* Raises its epoch's mark. It waits for one sync if the mark changes. */
void host_mark_epoch(struct host *h, enum epoch_mark mark);
/* This member's address in the list, or "". */
const char *host_address(const struct host *h);
/* A memory cell has removed this member. That is no fault: the host is to be closed. */
bool host_is_removed(const struct host *h);
/* The seats on disk that it fills as a leader. False: this kind of cell has none. */
bool host_set_seats(struct host *h, const struct listed_seats *seats);
/* Only before reloader_start. Later, host_step passes the lists to the reloader's thread. */
void host_load_revocations(struct host *h, struct reloader *reloader);

/* For the caller to fill, also while the host is closed. */
struct epoch_status *host_epoch_status(struct host *h);

/* When host_step is due at the latest. NEVER_NS unless the host is open. */
int64_t host_wake_at_ns(const struct host *h);
/* After each port_poll, with the present time. Returns the time of its end, which is `now_ns` if
 * there was nothing to do. Does nothing unless the host is open; so do the next two. */
int64_t host_step(struct host *h, int64_t now_ns);
/* Several times a second: brings up to date what status answers and the listener know. */
void host_look(struct host *h);
/* The process is about to end: a leader steps down, and a hung disk is given up sooner. */
void host_stop(struct host *h);

/* Ends the links and streams with `text`, if it is open. */
void host_disconnect(struct host *h, const char *text);
/* Finishes the transaction under way, and releases the directory. */
void host_close(struct host *h);

/* ---- for any thread ---- */

/* Ends the cell for a reason that has been logged. */
void host_fail(struct host *h, int status);
/* 0, or the exit status of its fault. */
int host_fault(const struct host *h);
/* A constant that explains such a status, such as "its disk hangs". */
const char *host_fault_text(int status);

/* Notes a refused connection in the audit log. False: the host has none at present. */
bool host_audit_refusal(struct host *h, const char *from, const char *who, const char *reason);
/* The most connections that the cell allows this principal. */
uint64_t host_connection_quota(struct host *h, const char *principal);

/* ---- counters ---- */

struct host_counters {
    int fault;             /* as host_fault */
    uint32_t rivals_count; /* servers of other epochs that answer */
    bool open;             /* else the rest is zero */
    uint32_t self;
    bool awaits_vote; /* a seat that does not count in majorities yet */
    struct replica_view view;
    struct rpc_counters rpc;
    const struct client_certificates *clients; /* borrowed */
    uint64_t events_count;                     /* that the replica was given since host_load */
    uint64_t load_ms;
    const struct engine *engine; /* borrowed until the next step */
    struct journal *journal;     /* likewise */
};
struct host_counters host_counters(const struct host *h);

#endif
