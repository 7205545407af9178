/* host_inner.h - what the files host*.c share. */
#ifndef COORD_HOST_HOST_INNER_H
#define COORD_HOST_HOST_INNER_H

#include "coordd/host/backup/backups.h"
#include "coordd/host/connection_quotas.h"
#include "coordd/host/driver.h"
#include "coordd/host/host.h"
#include "coordd/host/load.h"
#include "coordd/host/watchdog.h"
#include "coordd/os/scope.h"

struct host {
    /* These fields are valid from host_new to host_free. */
    struct host_options options;
    const struct serve_config *config; /* borrowed */
    struct scope scope;
    struct watchdog *watchdog;                   /* owned */
    struct connection_quotas *connection_quotas; /* owned */
    struct port *_Atomic port;                   /* borrowed; NULL before host_open */
    atomic_bool has_reports;                     /* the disk threads have results for the replica */
    atomic_bool has_ended;                       /* options.ended was called */
    pthread_mutex_t audit_mutex; /* for the listener's thread; guards the next field */
    struct audit *audit;         /* owned */

    /* These fields belong to the loaded replica; host_load and host_open set them up. driver.fault
     * and transport.epoch are valid at any time. driver.rpc is set while the host is open. */
    struct loaded loaded;
    struct driver driver; /* its rpc, journal and saver are owned */
    struct backups *backups;
    struct port_cell *cell;    /* borrowed */
    struct reloader *reloader; /* borrowed; NULL without TLS */
    struct reloader_cell revocations;
    struct transport_status transport;
    bool exposed; /* at the last check: it had access lists, but did not require TLS */
    char listed_at_start[CELL_ADDRESS_BYTES_MAX + 1];
    char listed[CELL_ADDRESS_BYTES_MAX + 1]; /* this member's address when it was last looked at */
};

/* ---- host_epoch.c ---- */

void host_before_serving(struct driver *d);

/* ---- host_fault.c; `context` is the host ---- */

void host_log_failed(void *context, enum store_result result);
void host_checkpoint_failed(void *context, enum store_result result);
void host_disk_hung(void *context);
/* Returns the words that log a fault's effect: "exiting", or "stopping this cell" if the process
 * has several directories or a cells_dir. */
const char *host_consequence(const struct host *h);
/* Disconnects an open host that has a fault, and marks its cell as down at the port. The network
 * thread calls it. */
void host_go_down(struct host *h);

/* ---- host_strangers.c ---- */

/* Returns whether the principal is a seat that the process does not know. */
bool host_is_stranger(void *host, const char *principal);
/* Sets the refusal of a STREAM_MESSAGE that such a seat may not send, and audits it. */
void host_mark_stranger(struct host *h, struct replica_event *event);

#endif
