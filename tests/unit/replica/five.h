/* five.h - the cell of tests/unit/replica/cell.h, set up for tests of diverging states. It records
 * quarantines and halts, and drops one kind of message. Members are named by id, from 1. */
#ifndef COORD_TESTS_REPLICA_FIVE_H
#define COORD_TESTS_REPLICA_FIVE_H

#include "coord/v1/coord.pb-c.h"
#include "coordd/paxos/message.h"
#include "coordd/replica/replica.h"
#include "tests/unit/replica/cell.h"

enum { FIVE = CELL_MEMBERS, FIVE_UNAPPLIED_MAX = 40 };

struct five_member {
    bool quarantined_once;
    uint32_t warnings;  /* notes that states differ and nobody knows whose is right */
    const char *halted; /* why, in text */
    char text[160];
};

struct five {
    struct five_member members[FIVE]; /* by id - 1 */
    struct cell *cell;                /* owned */
    enum message_kind lost;           /* messages of this kind arrive nowhere; 0: none */
    struct message seen;              /* the last of kind TRANSFERRED */
};

struct five *five_new(void); /* it serves */
void five_free(struct five *f);
void five_run(struct five *f, int ms);
void five_down(struct five *f, uint32_t id);
void five_up(struct five *f, uint32_t id);  /* from what is on its disk */
uint32_t five_leader(const struct five *f); /* 0: none */
/* A write through the leader, and some time for it. */
void five_put(struct five *f, const char *content);
/* A read of what `id` has; the status of its answer, -1: none, or a redirect. */
int five_stale(struct five *f, uint32_t id);
struct replica_view five_view(const struct five *f, uint32_t id);
/* A message as if member `from` had sent it. */
void five_say(struct five *f, uint32_t from, uint32_t to, const struct message *m);

#endif
