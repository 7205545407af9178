/* machines.h - simulates the machines of a Byzantine cell over several key sets.
 *
 * Each runs the real replica on the simulator's disk. Two are linked while each has pinned the
 * other's key. After every step, the honest ones must have equal states behind equal slots, and
 * none may be two key sets behind. Seats count from 0. */
#ifndef TESTS_SIM_BYZANTINE_MACHINES_H
#define TESTS_SIM_BYZANTINE_MACHINES_H

#include "coordd/byzantine/replica/inner.h"
#include "tests/sim/byzantine/keys.h"
#include "tests/sim/disk.h"
#include "tests/sim/saver.h"

enum {
    MACHINES_MAX = 16,
    MACHINES_TICK_MS = 5,
    MACHINES_CUT_SLOTS = 4,
    MACHINES_LEVEL_AFTER_MS = 3000
};

struct machine {
    uint32_t index, seat;
    uint64_t incarnation;
    uint32_t level;              /* of the program that it starts next */
    struct keys keys;            /* `members` is its members.pem */
    struct bft_replica *replica; /* owned; NULL: off */
    struct disk disk;
    struct saver saver;
    struct effects effects;
    int64_t wake_at_ns;
    int64_t skew_ms; /* of its wall clock */
    int64_t late_ms; /* what it sends takes so long, and at least a tick */
    uint32_t linked; /* a mask of machines */
    bool lies, is_isolated, disk_hangs, has_halted;
    Coord__V1__Status answer; /* to its last Execute */
};

struct letter {
    uint32_t from, to;
    struct blob *frame; /* owned */
};

struct late_letter {
    struct letter letter;
    int64_t due_ns;
};

struct fleet;
/* Returns the frame to deliver: the same, a new one whose reference is taken over, or NULL. */
typedef struct blob *fleet_tamper(struct fleet *f, const struct machine *from,
                                  const struct machine *to, struct blob *frame);

struct fleet {
    struct machine machines[MACHINES_MAX];
    uint32_t count;
    uint64_t keys[BFT_MEMBERS]; /* as the CA has them */
    struct prng random;
    int64_t now_ns;
    struct letter *letters; /* owned; in the order of sending */
    size_t letters_count;
    struct late_letter *late; /* owned; they join `letters` when they are due */
    size_t late_count;
    fleet_tamper *tamper;  /* may be NULL */
    uint64_t (*hashes)[2]; /* owned; of the state, by slot; zeros: not seen */
    uint64_t hashes_count, streams_count, sessions_count;
    struct key_set key_set; /* the latest of any honest machine */
    uint32_t level;         /* likewise */
    const char *failure;
    struct arena scratch;
};

/* Five founders that have opened the cell. */
struct fleet *fleet_new(uint64_t seed);
/* The same with programs of this feature level. */
struct fleet *fleet_of_level(uint64_t seed, uint32_t level);
/* Returns NULL, or the first broken invariant. */
const char *fleet_free(struct fleet *f);
void fleet_run(struct fleet *f, int64_t ms);

/* A running machine with a new key and no state. */
struct machine *fleet_join(struct fleet *f, uint32_t seat);
void machine_start(struct fleet *f, struct machine *m);
void machine_crash(struct fleet *f, struct machine *m);
/* Starts it with its key and an empty directory. */
void machine_wipe(struct fleet *f, struct machine *m);
/* A frame from this seat, whether or not the two are linked. */
void machine_hear(struct fleet *f, struct machine *m, uint32_t seat, const struct blob *frame);
/* Whether the latest key set names it. */
bool machine_is_member(const struct fleet *f, const struct machine *m);
/* It serves, in the latest key set. */
bool machine_is_ready(const struct fleet *f, const struct machine *m);

/* Sends a new Open to all machines, and returns its number. */
uint64_t fleet_open_session(struct fleet *f);
/* The same for the machines in this mask. The request is so many bytes longer. */
uint64_t fleet_open_padded(struct fleet *f, uint32_t machines, size_t padding);
bool machine_has_session(const struct machine *m, uint64_t number);

/* The machines in this mask get a Beat of each session with a number from `first` to `last`. */
void fleet_beat(struct fleet *f, uint32_t machines, uint64_t first, uint64_t last);

/* The request that gives the newcomer its seat; its pointers are borrowed until the next call. */
Coord__V1__ReplaceKey fleet_request(const struct fleet *f, const struct machine *newcomer);
Coord__V1__Status machine_ask(struct fleet *f, struct machine *m, const char *principal,
                              Coord__V1__ReplaceKey *request);
/* An operator sends it to the machines in this mask. */
void fleet_replace(struct fleet *f, const struct machine *newcomer, uint32_t machines);

#endif
