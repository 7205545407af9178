/* node_states.h - finds the state of an event's node for `watch --exec`.
 *
 * An event may lack that state: a lock event, an added child, a resync and an overtaken write have
 * no content, and a replayed event may have no stat. Such an event gets the first of these:
 *
 *   1. for a lock event, the remembered state of the same content generation;
 *   2. the state in the next queued event of the node;
 *   3. the answer to a read.
 *
 * An answer follows all events that it shows (W6), so no later event gets an older state. */
#ifndef COORDCTL_COMMANDS_WATCH_NODE_STATES_H
#define COORDCTL_COMMANDS_WATCH_NODE_STATES_H

#include "tools/coordctl/cli/cell.h"
#include "tools/coordctl/commands/watch/event_queue.h"

struct node_state {
    uint64_t revision; /* at which the node had this state */
    bool exists;
    uint64_t generation; /* of the content; 0 if the node is missing */
    char *value;         /* owned; NULL if the node is missing */
    size_t length;
};

struct node_states;

/* `cell` and `queue` are borrowed until node_states_free. */
struct node_states *node_states_new(struct cell *cell, struct event_queue *queue);
/* Close the queue first, because this waits for the library's thread. */
void node_states_free(struct node_states *s);

/* Finds a state that the node at `path` had at revision `since` or later. `event` is the record
 * that was last taken from the queue. The caller frees ret->value.
 *
 * It waits without a deadline, and prints a message after the cell's. Returns the error of a
 * refused read. After INT, TERM or HUP, it sets *told and returns COORD_ERR_CANCELLED. */
coord_error node_states_find(struct node_states *s, const struct record *event, const char *path,
                             uint64_t since, struct node_state *ret, bool *told);

#endif
