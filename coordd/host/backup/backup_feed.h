/* backup_feed.h - hands a snapshot of the state to a backup thread, one chunk at a time.
 *
 * The backup thread asks and blocks. The network thread waits for the wanted writes, has the
 * replica make a checkpoint, and has the checkpoint thread read it, as for a transfer to a peer. At
 * most one chunk is under way, and the network thread touches no file.
 *
 * The open reader keeps state.db's WAL from being reset. Once a later checkpoint exists, the
 * network thread therefore closes the reader, and the backup fails, if the backup thread stalls or
 * the WAL outgrows its bound. */
#ifndef COORD_HOST_BACKUP_FEED_H
#define COORD_HOST_BACKUP_FEED_H

#include <stdatomic.h>

#include "coordd/host/driver.h"
#include "coordd/storage/backup_file.h"

/* The server that is backed up; all borrowed. */
struct backup_host {
    struct driver *driver; /* for the network thread; backup threads use only its port */
    const struct store_identity *identity;
    struct reserve *reserve; /* may be NULL */
    const char *dir;         /* the data directory */
    atomic_bool attention;   /* the network thread has work to do for a backup */
    uint64_t tokens_count;
};
/* Wakes the network thread to do backup work. Any thread may call it. */
void backup_host_wake(struct backup_host *host);
/* Checks whether this member can be backed up. Returns NULL, or a constant that says why its state
 * must not be used. Call it on the network thread. */
const char *backup_host_refusal(const struct backup_host *host);

/* Set in the tokens of a backup's checkpoint reads, and never in the replica's. */
#define BACKUP_TOKEN (UINT64_C(1) << 63)

/* The writes that a backup must contain. Some writes take no revision, but every write takes a
 * slot. */
struct backup_minimum {
    uint64_t revision, slot;
    bool current; /* the feed must still set `slot` to the cell's chosen slot */
};

enum feed_phase {
    FEED_IDLE,
    FEED_CATCHING_UP,
    FEED_SAVING, /* waits for a checkpoint at info.slot or later */
    FEED_WANTS_CHUNK,
    FEED_READING,
    FEED_HAS_CHUNK,
};

struct backup_feed {
    bool is_plain; /* its files are for a client of a Byzantine cell, which checks them */
    struct backup_host *host; /* borrowed */
    uint64_t token;           /* identifies the open reader, or 0; network thread only */
    struct worker worker;     /* the backup thread; its mutex guards all below */
    enum feed_phase phase;
    int64_t since_ns;   /* when the phase began; not set for FEED_IDLE and FEED_HAS_CHUNK */
    int64_t working_ns; /* when the backup thread last made progress; 0: it waits, or is idle */
    struct backup_minimum minimum;
    uint64_t fed_bytes;
    const char *error; /* constant */
    bool cancelled;
    /* During FEED_HAS_CHUNK and FEED_IDLE the backup thread uses these without the mutex. */
    struct backup_info info; /* the backup thread fills in revision and records_count */
    struct buffer chunk, about;
    bool last;
};

/* ---- backup thread ---- */

/* Starts or stops stall detection, and resets fed_bytes. Call it before and after a backup. */
void backup_feed_set_working(struct backup_feed *f, bool working);
/* Waits for the first or next chunk. Returns NULL, or a constant that says why there is none. */
const char *backup_feed_next(struct backup_feed *f, struct backup_minimum minimum);
/* Records that the backup thread makes progress. Returns NULL, or a constant message if the backup
 * is cancelled or the thread must stop. */
const char *backup_feed_interruption(struct backup_feed *f);
void backup_feed_end(struct backup_feed *f);

/* ---- network thread ---- */

void backup_feed_round(struct backup_feed *f);
/* Returns a constant error message if the backup thread has stalled, else NULL. The caller holds
 * the mutex. */
const char *backup_feed_stall(const struct backup_feed *f);
/* Passes the chunk of a REPLICA_EVENT_CHECKPOINT_READ to the backup thread. Ignores an event that
 * this feed does not wait for. */
void backup_feed_take(struct backup_feed *f, const struct replica_event *event);
/* Stops the backup thread, and waits until it has ended. */
void backup_feed_stop(struct backup_feed *f);

#endif
