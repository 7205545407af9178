/* trace.h - what the members of a played cell (tests/unit/replica/cell.h) say and ask for, as
 * lines of text.
 *
 * Members that do the same in one millisecond share their lines; what one member does, and
 * what it says to one other, always stands in its order; only what it has become or applied
 * is seen from outside, and stands before what it says in the same step. */
#ifndef COORD_TESTS_GOLDEN_TRACE_H
#define COORD_TESTS_GOLDEN_TRACE_H

#include "tests/unit/replica/cell.h"

enum { TRACE_LINES_MAX = 64, TRACE_STEPS_MAX = 64 };

/* Who speaks to whom, or does what. */
enum trace_party { TRACE_PEERS, TRACE_DISK, TRACE_SELF, TRACE_FROM_CLIENT, TRACE_TO_CLIENT };

struct trace_line {
    enum trace_party party;
    uint32_t peers; /* mask of ids */
    char client;
    struct buffer text;
};

struct trace_step {
    uint32_t members; /* mask of ids: all did just this */
    struct trace_line lines[TRACE_LINES_MAX];
    int lines_count;
};

struct trace {
    struct cell *cell;
    struct buffer text;
    struct trace_step steps[TRACE_STEPS_MAX]; /* of the millisecond under way */
    int steps_count;
    int64_t zero_ns, now_ns;
    /* Shown is also what says nothing new but its round: most heartbeats, and the answers. */
    bool beats;
    uint64_t first_ballot, rounds_before; /* the leader's, when the trace began */
    struct buffer said[2][CELL_MEMBERS + 1][CELL_MEMBERS + 1]; /* last, by kind, from, and to */
    enum replica_stream_kind kinds[CELL_STREAMS_MAX];
    char clients[CELL_STREAMS_MAX]; /* by stream: a letter, in the order of appearance; 0: none */
    int clients_count;
    uint64_t applied[CELL_MEMBERS];
    const char *roles[CELL_MEMBERS];
};

/* Hears of every step of the cell from now on. */
void trace_init(struct trace *t, struct cell *c);
void trace_release(struct trace *t);
/* Forgets all before; time counts from here. */
void trace_begin(struct trace *t);
/* What the reader has to know: a line of its own. */
__attribute__((format(printf, 2, 3))) void trace_say(struct trace *t, const char *format, ...);
/* All lines until now. */
struct slice trace_text(struct trace *t);

#endif
