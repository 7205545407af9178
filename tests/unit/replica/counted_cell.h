/* counted_cell.h - a whole cell in one thread, whose leader's instructions are counted.
 *
 * Five replicas with disks and a network that take no time. Under `valgrind
 * --tool=callgrind` what the leader's steps execute is counted between counted_begin
 * and counted_end: decoding what clients and followers sent, agreeing, applying, and
 * encoding what is answered. What clients, followers and this file do is not. Without
 * valgrind the same happens, and nothing is counted. */
#ifndef COORD_TESTS_REPLICA_COUNTED_CELL_H
#define COORD_TESTS_REPLICA_COUNTED_CELL_H

#include "coordd/replica/replica.h"

enum { COUNTED_MEMBERS = 3 };

struct counted_post;

struct counted_cell {
    struct {
        struct replica *replica;
        int64_t wake_at_ns;
    } members[COUNTED_MEMBERS]; /* by id - 1 */
    uint32_t leader;            /* its place; COUNTED_MEMBERS: none yet */
    bool counts;
    int64_t now_ns;
    struct counted_post *posts; /* owned; under way, in the order in which they were sent */
    size_t posts_count, posts_capacity;
    uint64_t last_stream;
    uint64_t heard; /* the stream whose answers are kept */
    struct buffer said;
};

void counted_cell_init(struct counted_cell *c); /* it serves */
void counted_cell_release(struct counted_cell *c);

/* At the leader. */
uint64_t counted_open(struct counted_cell *c, enum replica_stream_kind kind);
/* What is said on this stream from now on is in c->said. */
void counted_hear(struct counted_cell *c, uint64_t stream);
void counted_send(struct counted_cell *c, uint64_t stream, struct slice bytes);
/* Lets all that comes of it happen. */
void counted_settle(struct counted_cell *c);

void counted_begin(struct counted_cell *c);
void counted_end(struct counted_cell *c, const char *name); /* into a file that bears the name */

#endif
