/* leader_watch.h - a client's stream to another server, which names the next leader.
 *
 * It stands for libcoord/src/search/lookout.c, and suffers the faults of every channel. */
#ifndef TESTS_SIM_LEADER_WATCH_H
#define TESTS_SIM_LEADER_WATCH_H

#include <stdbool.h>
#include <stdint.h>

enum { LEADER_WATCH_OWNER = 3000 }; /* plus the client's index: of its channel */

struct client;
struct host_input;

struct sim_leader_watch {
    uint64_t channel; /* 0: none */
    uint32_t turn;    /* among the servers */
    int64_t again_ns; /* no channel is opened before */
};

void leader_watch_want(struct client *c, bool wanted);
void leader_watch_input(struct client *c, const struct host_input *input);

#endif
