/* host.h - one running cell: its replica, its directory and its threads.
 *
 *   host_new -> host_load -> host_open -> host_step ... ->
 *   host_disconnect -> host_close -> host_free
 *
 * A closed host may be loaded again. host_load and host_close wait for the disk, so any one thread
 * may call them, and use the host until it is opened. Meanwhile the network thread must not use its
 * replica. Otherwise a function is for the network thread, unless its comment names another.
 *
 * A fault is a halt of the replica, a disk that fails or hangs, or another error that is passed to
 * host_fail. From then on the replica gets no event and sends nothing, and the next host_step ends
 * its links and streams. Unless it was closed before the fault, the host is then abandoned: its
 * threads may be stuck, and closing a database would write to it. So it must not be closed or
 * freed, and its port must not be freed. */
#ifndef COORD_HOST_HOST_H
#define COORD_HOST_HOST_H

#include "coordd/host/load.h"
#include "coordd/host/reloader.h"
#include "coordd/rpc/rpc.h"
#include "coordd/settings/config.h"
#include "coordd/storage/store.h"

struct host;

#define HOST_STRANGER_TEXT                                                                    \
    "your certificate is that of a server that the cell does not have: set COORD_TLS to the " \
    "folder of a present member, or of a user"

/* All pointers are borrowed until host_free. */
struct host_options {
    const struct serve_config *config;
    const struct host_parts *parts;
    /* Reports that the cell has ended with this exit status. Any thread may call it, at most
     * once. */
    void (*ended)(void *context, int status);
    /* Answers a request that is addressed to the process, or returns false if the request is for
     * the cell. May be NULL. */
    bool (*intercept)(void *context, struct rpc *rpc, const struct replica_event *event);
    /* Returns whether the process knows the seat. The certificate of any other seat is refused. May
     * be NULL. */
    bool (*knows_seat)(void *context, uint32_t seat);
    void *context;
};

/* Creates a host, and starts its disk watchdog. Returns NULL if the thread cannot be created. */
struct host *host_new(const struct host_options *options);
/* Frees a host that is closed or was never loaded. Accepts NULL. */
void host_free(struct host *h);

/* Reads the directory's identity with store_peek, under the watchdog. Returns false if it cannot be
 * read. Any one thread may call it. */
bool host_peek(struct host *h, struct store_identity *ret);
/* Sets the cell name for this host's log lines. `name` is borrowed until host_free. */
void host_set_name(struct host *h, const char *name);

/* Loads the replica from its directory, and opens the audit log. This and host_open return an exit
 * status, and have logged a failure. A failure leaves the clean-up to host_close. */
int host_load(struct host *h);
/* Registers the cell with the port, and starts its threads. Returns an exit status. `reloader` is
 * NULL without TLS. The arguments are borrowed. */
int host_open(struct host *h, struct port *port, struct port_cell *cell, struct reloader *reloader,
              const char *listen);

/* Returns the identity stored in the directory. This and the next two need a loaded host. */
const struct store_identity *host_identity(const struct host *h);
const struct cell_config *host_members(const struct host *h);
const struct loaded *host_loaded(const struct host *h);
bool host_is_linked(const struct host *h, uint32_t id);
/* Raises the stored mark of the host's epoch to `mark`. Waits for one sync if the mark changes. */
void host_mark_epoch(struct host *h, enum epoch_mark mark);
/* Returns this member's address in the member list, or "" if it is not listed. */
const char *host_address(const struct host *h);
/* True if the host is open, and an entry of its member list has the seat. */
bool host_lists_seat(const struct host *h, uint32_t seat);
/* True if a memory cell has removed this member. That is not a fault, so close the host as
 * usual. */
bool host_is_removed(const struct host *h);
/* Tells the replica which seats of a cell on disk it should fill when it leads. Returns false if
 * this kind of cell has no seats. */
bool host_set_seats(struct host *h, const struct listed_seats *seats);
/* Puts the revocation lists of the cell's state in force. Call it only before reloader_start;
 * later, host_step passes the lists to the reloader's thread. */
void host_load_revocations(struct host *h, struct reloader *reloader);

/* Returns the epoch status, which the caller fills in. It is also valid while the host is
 * closed. */
struct epoch_status *host_epoch_status(struct host *h);

/* Returns the deadline for the next host_step. It is NEVER_NS if the host is not open, or if
 * host_is_removed. */
int64_t host_wake_at_ns(const struct host *h);
/* Steps the replica if it has work, and handles a fault. Call it after port_poll, with the
 * current time. Returns the time at which the step ended, or `now_ns` if there was none. Does
 * nothing unless the host is open. */
int64_t host_step(struct host *h, int64_t now_ns);
/* Refreshes the transport status and the listener's connection quotas, if the host is open. Call it
 * several times a second. */
void host_look(struct host *h);
/* Prepares for an orderly stop of the cell: shortens the disk timeout, and makes a leader step
 * down. */
void host_stop(struct host *h);

/* Closes the host's peer links and client streams, if the host is open. `text` is the reason that
 * clients are given. */
void host_disconnect(struct host *h, const char *text);
/* Lets the log thread finish its queued writes, and stops the disk threads. Then releases the
 * directory, unless a fault has occurred meanwhile. */
void host_close(struct host *h);

/* ---- for any thread ---- */

/* Gives the host a fault with this exit status, which stops the cell. An earlier fault keeps its
 * status. The caller logs the reason. */
void host_fail(struct host *h, int status);
/* Returns the exit status of the host's fault, or 0 if it has none. */
int host_fault(const struct host *h);
/* Returns a constant that explains the exit status of a fault, such as "its disk hangs". */
const char *host_fault_text(int status);

/* Records a refused connection in the audit log. Returns false if the log is not open, or the host
 * has a fault. */
bool host_audit_refusal(struct host *h, const char *from, const char *who, const char *reason);
/* Returns how many connections the cell allows this principal, or QUOTA_NONE. */
uint64_t host_connection_quota(struct host *h, const char *principal);

/* ---- counters ---- */

struct host_counters {
    int fault;             /* as host_fault */
    uint32_t rivals_count; /* servers of other epochs that answer */
    bool open;             /* if false, the fields below are zero */
    uint32_t self;
    bool awaits_vote; /* a seat whose member waits to become a voter, is leaving or is not listed */
    struct replica_view view;
    struct rpc_counters rpc;
    const struct client_certificates *clients; /* borrowed */
    uint64_t events_count;                     /* events given to the driver since host_load */
    uint64_t load_ms;
    const struct engine *engine; /* borrowed until the next step */
    struct journal *journal;     /* likewise */
};
struct host_counters host_counters(const struct host *h);

#endif
