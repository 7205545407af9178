/* line_speed.h - what the latest turns show of the speed of a server's line.
 *
 * Pure. */
#ifndef COORD_RPC_TURNS_LINE_SPEED_H
#define COORD_RPC_TURNS_LINE_SPEED_H

#include <stdbool.h>
#include <stdint.h>

#include "coordd/contract/line.h"

/* It begins zeroed. */
struct line_evidence {
    int64_t fast_until_ns, far_until_ns;
};

/* One turn, as a look sees it. */
struct line_sample {
    int64_t at_ns, taken_ns, round_trip_ns;
    uint64_t delivered_bytes; /* since the turn began */
    bool is_done;
};

void line_note_turn(struct line_evidence *e, struct line_sample sample);
/* A turn has been too slow for several servers. */
void line_note_jam(struct line_evidence *e);
/* `has_turns`: a turn waits, or may yet end within LINE_FAST_MS. */
enum line_speed line_speed_of(const struct line_evidence *e, bool has_turns, int64_t now_ns);

#endif
