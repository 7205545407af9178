/* budget.h - limits the work of one round of the network thread (decision 42).
 *
 * Work is counted, not timed, so a run of the simulator repeats. A long loop that can pause asks
 * budget_left before each item. If it stops, it keeps its place, and the replica asks for
 * REPLICA_EVENT_TIME at once. That event ends a round: in its step each kind of unfinished work
 * gets one turn, and all events up to the next one share two turns. */
#ifndef COORD_SERVICE_BUDGET_H
#define COORD_SERVICE_BUDGET_H

#include <stdbool.h>
#include <stdint.h>

/* The costs of work, in units of about 100 ns. */
enum {
    WORK_LOOK = 1,         /* to visit an element */
    WORK_ITEM = 5,         /* to find, add or free one, or to append to a message */
    WORK_CHANGE = 20,      /* to queue a command, or to change a record of the state */
    WORK_SEND = 50,        /* a message to a client, or a line in the log file */
    WORK_BYTES = 64,       /* this many encoded bytes cost one unit */
    WORK_TURN = 50 * 1000, /* the default of replica_config.turn_work */
};

struct budget {
    uint64_t work;  /* units spent since the start, also by the state */
    uint64_t until; /* the turn ends when `work` reaches it */
    uint64_t turn;
    uint64_t work_before; /* `work` when the current step began */
    bool ends_round;      /* the current step ends the round */
    bool unfinished;      /* some work waits for the end of the round */
};

static inline void budget_spend(struct budget *b, uint64_t work)
{
    b->work += work;
}

static inline bool budget_is_spent(const struct budget *b)
{
    return b->work >= b->until;
}

/* True if this turn has budget left. Otherwise it marks the work as unfinished, and the caller must
 * be called again in the step that ends the round. */
static inline bool budget_left(struct budget *b)
{
    if (!budget_is_spent(b))
        return true;
    b->unfinished = true;
    return false;
}

/* Spends `work` and returns true if any budget is left. Otherwise it fails as budget_left does. */
static inline bool budget_take(struct budget *b, uint64_t work)
{
    if (!budget_left(b))
        return false;
    b->work += work;
    return true;
}

/* Gives the next kind of work a new turn if this step ends the round, so that no kind starves
 * another. */
static inline void budget_next_turn(struct budget *b)
{
    if (b->ends_round)
        b->until = b->work + b->turn;
}

static inline void budget_begin_step(struct budget *b, bool ends_round)
{
    b->work_before = b->work;
    b->ends_round = ends_round;
    if (ends_round) {
        b->unfinished = false;
        b->until = b->work + b->turn;
    }
}

/* Ends a step, and returns true if the round should end now: work is unfinished, or one of the
 * round's two turns is spent. The second turn is a reserve for requests that arrive meanwhile. */
static inline bool budget_end_step(struct budget *b)
{
    if (b->ends_round)
        b->until = b->work + 2 * b->turn;
    return b->unfinished || b->work + b->turn > b->until;
}

#endif
