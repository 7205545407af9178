/* entry.c - see entry.h. */
#include "tests/unit/state/hashes/entry.h"

#include "coordd/state/byzantine/links.h"
#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"

void replay_init(struct replay *r)
{
    static const uint8_t cell[STATE_CELL_ID_BYTES] = {1, 2, 3};
    *r = (struct replay){.state = state_new(cell)};
    state_output_init(&r->out);
}

void replay_release(struct replay *r)
{
    state_output_release(&r->out);
    state_free(r->state);
}

void replay_apply(struct replay *r, enum entry_kind kind, struct slice entry)
{
    uint64_t hash[2];
    uint8_t bytes[STATE_HASH_BYTES];

    if (kind == ENTRY_BATCH)
        state_apply(r->state, entry, &r->out);
    if (kind == ENTRY_LEADER)
        state_apply_leader_start(r->state, ++r->ballot);
    if (kind == ENTRY_BYZANTINE) {
        CHECK(entry.length == 1);
        state_set_key_set(r->state, slice_of_string("keys"));
        state_set_level(r->state, entry.data[0]);
    }
    state_hash(r->state, hash);
    state_hash_put(hash, bytes);
    r->digest = hash_bytes(r->digest, slice_of(bytes, sizeof bytes));
}
