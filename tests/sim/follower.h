/* follower.h - clients that get large values from any server, as followers of a folder and rendered
 * files do.
 *
 * The leader leaves a value out of a listing or an event. The client asks a random server for it,
 * which may be behind, frozen or cut off, and the library's rule judges the answer. A value that it
 * takes must be the one that the node had at the revision of that listing or event. */
#ifndef TESTS_SIM_FOLLOWER_H
#define TESTS_SIM_FOLLOWER_H

#include "coord/v1/coord.pb-c.h"
#include "libcoord/src/session/fetch_rule.h"
#include "tests/sim/model.h"

enum {
    FOLLOWER_INLINE_BYTES_MAX = 16, /* most contents of a run are larger */
    FOLLOWER_FETCHES_MAX = 4,       /* of one client; further values are not fetched */
};

struct client;
struct host_input;

struct follower {
    struct follower_fetch {
        uint64_t channel; /* 0: this place is free */
        char path[MODEL_PATH_BYTES];
        struct fetch_value wanted;
        uint64_t revision; /* of the copy */
        int64_t began_ns;
    } fetches[FOLLOWER_FETCHES_MAX];
};

/* Returns the size above which this run's listings and events lack a value, or 0. */
uint32_t follower_bytes_max(const struct client *c);
/* Fetches the node's value for a copy of this revision. */
void follower_fetch(struct client *c, const char *path, const Coord__V1__Stat *stat,
                    uint64_t revision);
/* Judges the contents of a listing, and fetches those that it lacks. */
void follower_listed(struct client *c, const Coord__V1__Answer *answer);
void follower_input(struct client *c, const struct host_input *input);

#endif
