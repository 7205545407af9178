/* upgrade.h - how the feature level of a Byzantine cell rises.
 *
 *   1. Each member tells the others the level of its program, and whether it wants that level now.
 *   2. When all five want it, each marks its directory, which no older program opens from then on.
 *   3. Each then attests to a LEVEL input. It needs five receipts, and sets the state's level.
 *
 * So no honest member meets a block that its program cannot apply. A liar can only prevent a rise.
 */
#ifndef COORD_BFT_REPLICA_UPGRADE_H
#define COORD_BFT_REPLICA_UPGRADE_H

#include "coord/v1/coord.pb-c.h"
#include "coordd/byzantine/replica/bft_replica.h"

struct upgrade {
    /* owned; the member_record for marking the directory; NULL once that has the program's level */
    struct blob *record;
    uint32_t marked_level; /* the level of the last mark, which may not be stored yet */
    bool founds;           /* a founder's first start, which ignores level_after_ms */
    uint32_t wanting;      /* the mask of members that want this program's level */
    uint32_t met; /* the mask of members that have sent a LEVEL frame since this server's start */
    int64_t able_since_ns; /* since when all five programs support this level; otherwise NEVER_NS */
    int64_t asked_until_ns, tell_at_ns;
};

void upgrade_init(struct bft_replica *r, const struct replica_durable *durable);
/* Copies the state's feature level to the service. */
void upgrade_adopt(struct bft_replica *r);
/* The link to this member has come up or gone down. */
void upgrade_link(struct bft_replica *r, uint32_t member);
void upgrade_take(struct bft_replica *r, uint32_t member, struct slice body);
/* Answers a LevelHold or LevelRaise. */
void upgrade_request(struct bft_replica *r, uint64_t stream, const Coord__V1__Admin *request);
void upgrade_step(struct bft_replica *r);

#endif
