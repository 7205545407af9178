/* ballot.h - a ballot is configuration (20 bits), round (28) and member id (16): totally ordered,
 * and no two members ever use the same one (Lamport 2001, 2.2). 0 is below all ballots.
 *
 * Only the voters of its configuration count in a ballot. */
#ifndef COORD_PAXOS_BALLOT_H
#define COORD_PAXOS_BALLOT_H

#include <stdint.h>

enum { BALLOT_MEMBER_BITS = 16, BALLOT_PLAIN_BITS = 44 };

static inline uint64_t ballot_make(uint64_t round, uint32_t member)
{
    return round << BALLOT_MEMBER_BITS | member;
}

/* The lowest ballot of a configuration; add ballot_make() to it. */
static inline uint64_t ballot_base(uint32_t configuration)
{
    return (uint64_t)configuration << BALLOT_PLAIN_BITS;
}

static inline uint32_t ballot_configuration(uint64_t ballot)
{
    return (uint32_t)(ballot >> BALLOT_PLAIN_BITS);
}

/* Without the configuration, so that it fits a JSON number. */
static inline uint64_t ballot_plain(uint64_t ballot)
{
    return ballot & (ballot_base(1) - 1);
}

static inline uint64_t ballot_round(uint64_t ballot)
{
    return ballot_plain(ballot) >> BALLOT_MEMBER_BITS;
}

static inline uint32_t ballot_member(uint64_t ballot)
{
    return (uint32_t)(ballot & ((1u << BALLOT_MEMBER_BITS) - 1));
}

#endif
