/* mix.h - what the parts of test_mix share: workers, rounds, and how something wrong is told.
 *
 * In a round every worker calls what it likes through a session that it shares with others, while
 * somebody makes trouble. Then all stop, and each part looks whether what is left is as the calls
 * had said. A round has a folder of its own in the cell, and new sessions. */
#ifndef COORD_TESTS_MIX_MIX_H
#define COORD_TESTS_MIX_MIX_H

#include <coord/coord.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "libcoord/base/prng.h"
#include "tests/unit/libcoord/cell.h"

enum {
    WORKERS = 8,
    SESSIONS = 4,
    LOCKS = 3,
    LONG_MS = 400,         /* less than the library waits for callbacks */
    SHORT_LEASE_MS = 4000, /* of sessions that are cut off for longer */
    CALL_MS = 20000,       /* where it is not about deadlines */
    PATH_BYTES = 64,
};

/* What happens in a round besides changes of the cell's leader. */
enum trouble {
    TROUBLE_CANCELS = 1, /* coord_session_cancel */
    TROUBLE_FORCE = 2,   /* locks are taken, and now and then a session is ended */
    TROUBLE_BREAKS = 4,  /* connections break, and are made again at once */
    TROUBLE_CUT = 8,     /* for longer than a lease none can be made */
};

struct mix {
    struct cell cell;
    coord_client *clients[2]; /* of a round, as its sessions */
    coord_client *judging, *slow;
    coord_session *judge, *slow_session; /* of these, which nothing is done to but to their links */
    coord_session *sessions[SESSIONS];
    atomic_bool ended[SESSIONS]; /* by force */
    char folder[16];
    uint64_t seed;
    unsigned round, trouble;
    atomic_bool over;
    atomic_bool cut;    /* no connection can be made just now */
    atomic_bool waited; /* a call of this round took long: perhaps for callbacks */
};

struct worker {
    struct mix *mix;
    pthread_t thread;
    int number;
    coord_session *session; /* borrowed */
    struct prng prng;
    coord_node *nodes[LOCKS]; /* owned; of the locks, opened when wanted */
    uint64_t written;         /* of its register */
    coord_watch *watch;       /* owned; of that */
    atomic_uint_fast64_t told;
};

/* Says what was wrong, in which round; the test fails. */
__attribute__((format(printf, 2, 3))) void wrong(struct mix *m, const char *format, ...);

/* A deadline for a call, often a short one. */
int64_t some_ms(struct worker *w);
/* Around a call: it has to end soon after its deadline. */
struct timed {
    const char *what;
    int64_t begun_ms, until_ms;
};
struct timed timed(const char *what, int64_t deadline_ms);
void in_time(struct mix *m, const struct timed *t);
/* Of a call that may fail in many ways: but not with what no cell and no caller should do. */
void sane(struct mix *m, const char *what, coord_error error);
/* "<folder>/<name><number>" */
void path_of(const struct mix *m, const char *name, int number, char ret[PATH_BYTES]);

/* Like coord_open and so on, but half of the calls take the asynchronous form. */
coord_error any_open(struct worker *w, coord_session *s, const char *path, uint32_t flags,
                     int64_t ms, coord_node **ret);
coord_error any_trylock_with(struct worker *w, coord_node *node, const coord_lock_options *o,
                             int64_t ms, coord_lock **ret);
coord_error any_lock_acquire_with(struct worker *w, coord_node *node, const coord_lock_options *o,
                                  int64_t ms, coord_lock **ret);
coord_error any_campaign(struct worker *w, coord_session *s, const char *path, const void *value,
                         size_t length, int64_t ms, coord_election **ret);
coord_error any_unlock(struct worker *w, coord_lock *lock, int64_t ms);
coord_error any_resign(struct worker *w, coord_election *election, int64_t ms);
coord_error any_node_delete(struct worker *w, coord_node *node, int64_t ms);
coord_error any_check_sequencer(struct worker *w, coord_session *s, const char *sequencer,
                                int64_t ms);

/* Each part: before a round, once of what a worker does, and behind the round, when nobody calls
 * anything and the sessions live still. */
void locks_act(struct worker *w);
void locks_close(struct worker *w);
void locks_judge(struct mix *m);

void registers_begin(struct mix *m);
void registers_watch(struct worker *w); /* before the first write */
void registers_write(struct worker *w);
void registers_read(struct worker *w);

void elections_begin(struct mix *m);
void elections_act(struct worker *w);
void elections_judge(struct mix *m);

void children_begin(struct mix *m);
void children_act(struct worker *w);
void children_judge(struct mix *m);

void trouble_begin(struct mix *m);
/* Returns when the round is over: all servers run, links can be made, and workers stop. */
void trouble_lasts(struct mix *m);
/* While the links were cut somebody else was elected; that one resigns. */
void trouble_outsider_ends(struct mix *m);

/* Who believes to be alone: for as long as it is inside, nobody else may. One of both is NULL. */
struct belief {
    coord_lock *lock;
    coord_election *election;
    bool shared;
};
enum { PLACES = LOCKS + 1 }; /* the last is the election */
/* False: it does not even believe that itself any more. */
bool belief_enter(struct worker *w, int place, struct belief belief);
void belief_leave(struct worker *w, int place);

#endif
