/* cluster.h - a few consensus cores, the messages between them, and their
 * storage, moved by hand: for stories with a known course. Chance has its own
 * place, tests/sim. */
#ifndef COORD_TESTS_PAXOS_CLUSTER_H
#define COORD_TESTS_PAXOS_CLUSTER_H

#include "coordd/paxos/paxos.h"

enum {
    CLUSTER_MAX = 5,
    CLUSTER_JOINERS_MAX = 2,
    CLUSTER_QUEUE_MAX = 4096,
    CLUSTER_TAKEN_MAX = 256,
    LEVEL_BEFORE = LEVEL_LATEST - 1, /* of the old program in a rolling upgrade */
};

struct letter {
    int from, to;
    int64_t due_ns;
    struct message message;
};

struct machine {
    struct paxos *paxos; /* NULL: down */
    bool disk_full;      /* what it hands out finds no space */
    bool disk_stuck;     /* what it hands out does not become durable */
    bool reads_stuck;    /* reads of its log are not answered */
    bool paused;         /* does nothing, and what is sent to it waits */
    uint32_t cut_mask;   /* members (by index) that it neither hears nor reaches */
    uint64_t incarnation;
    uint64_t state_bytes_max; /* that it has memory for, from its next start on */
    uint32_t level;           /* of its program, from its next start on */
    uint32_t level_oldest;    /* likewise */
    bool aligns_heartbeats;   /* likewise */
    /* the disk */
    uint64_t promised;
    uint32_t longest_lease_ms;
    struct log_entry log[CLUSTER_TAKEN_MAX]; /* by slot - 1; value NULL: none */
    struct blob *positions;                  /* owned, or NULL */
    bool copied;                             /* since `positions` was saved */
    struct blob *record;                     /* owned, or NULL */
    uint64_t floor;                          /* of a joiner: the slot of its snapshot, */
    struct buffer membership;                /* and the members there */
    /* handed out, not durable yet */
    struct paxos_persist waiting[CLUSTER_QUEUE_MAX];
    int waiting_count;
    /* what was applied, by slot - 1 */
    uint64_t applied_hash[CLUSTER_TAKEN_MAX];
    uint64_t applied_count;
    const char *halted;
    uint64_t notes_mask; /* the kinds of notes that it has logged */
    struct paxos_read last_read;
    bool members_changed; /* it has told its host so */
};

/* A machine's disk at one moment; it owns its references. */
struct backup {
    uint64_t promised;
    uint32_t longest_lease_ms;
    struct log_entry log[CLUSTER_TAKEN_MAX];
    struct blob *positions, *record;
};

struct cluster {
    int count, founders;
    int64_t now_ns;
    struct machine machines[CLUSTER_MAX + CLUSTER_JOINERS_MAX];
    struct letter letters[CLUSTER_QUEUE_MAX];
    int letters_count;
    int delay_ms; /* of each letter, beyond the step of 1 ms that it takes anyway */
    bool (*intercept)(struct cluster *c, struct letter *l); /* true: the letter is lost */
    void (*configure)(struct paxos_config *config); /* edits the settings at each start; or NULL */
};

struct cluster *cluster_new(int count);
/* The machines serve from this level on, also after an upgrade. */
struct cluster *cluster_new_at(int count, uint32_t level);
struct cluster *cluster_new_with(int count, uint32_t level,
                                 void (*configure)(struct paxos_config *));
/* Adds a machine as a learner, with a snapshot of the leader. Returns its index. */
int cluster_join(struct cluster *c, int leader);
void cluster_propose_list(struct cluster *c, int leader, const struct cell_config *list);
void cluster_free(struct cluster *c);
void cluster_crash(struct cluster *c, int i);
void cluster_start(struct cluster *c, int i);
/* Loses the disk: starts with an empty one and a new incarnation. */
void cluster_wipe(struct cluster *c, int i);
void cluster_back_up(const struct cluster *c, int i, struct backup *ret);
/* Crashes the machine and gives it this disk, which uses the backup up. */
void cluster_restore(struct cluster *c, int i, const struct backup *backup);
void cluster_isolate(struct cluster *c, int i);
void cluster_heal(struct cluster *c);
void cluster_full(struct cluster *c, int i, bool full);
void cluster_disk(struct cluster *c, int i, bool stuck);
/* Makes durable what the machine has handed out so far, also on a stuck disk. */
void cluster_sync(struct cluster *c, int i);
/* Delivers and lets time pass in steps of 1 ms. */
void cluster_run(struct cluster *c, int ms);
/* The index of the one that leads, holds its lease and is open; -1: none within `ms`. */
int cluster_leader(struct cluster *c, int ms);
/* The same, but the test fails if there is none within 5 s. */
int leader_of(struct cluster *c);
/* False if it does not lead. */
bool cluster_propose(struct cluster *c, int i, const char *value);
/* Whether machine i applied this value. */
bool cluster_applied(const struct cluster *c, int i, const char *value);
int cluster_applied_by(const struct cluster *c, const char *value);
/* Answers a read from the machine's disk. */
void cluster_read(struct cluster *c, int i, struct paxos_read read);
/* Any event, now. */
void cluster_step(struct cluster *c, int i, struct paxos_event *e);
/* Feeds one message as if it came from `from`. */
void cluster_feed(struct cluster *c, int from, int to, const struct message *m);

#endif
