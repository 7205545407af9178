/* states.c - the lies to a member that compares its root or fetches a state. */
#include "coordd/bft_replica/catch_up_codec.h"
#include "coordd/contract/chunk.h"
#include "coordd/state/record.h"
#include "tests/liar/liar.h"

bool liar_changes_contents(struct slice records)
{
    struct reader in = reader_of(records);
    bool changed = false;
    for (struct chunk_record r; chunk_next(&in, &r);) {
        if (r.key.data[0] == RECORD_CONTENT) {
            *(uint8_t *)(uintptr_t)r.value.data ^= 1;
            changed = true;
        }
    }
    return changed;
}

bool liar_of_state(struct liar *l, uint32_t peer, struct slice body)
{
    struct blob *copy = blob_copy(body);
    struct catch_up_message m;
    bool lies = false;
    if (!catch_up_decode(blob_slice(copy), &m)) {
        lies = false;
    } else if (m.kind == CATCH_UP_ROOT) {
        *(uint8_t *)(uintptr_t)m.bytes.data ^= 1;
        lies = liar_tells(l, LIE_FALSE_ROOT);
    } else if (m.kind == CATCH_UP_CHUNK) {
        lies = liar_changes_contents(m.bytes) && liar_tells(l, LIE_FALSE_STATE);
    }
    if (lies)
        liar_send_frame(l, peer, BFT_FRAME_CATCH_UP, copy);
    else
        blob_unref(copy);
    return !lies;
}
