/* states.c - the lies about roots, states and backups. */
#include "coordd/byzantine/replica/catch_up/catch_up_codec.h"
#include "coordd/contract/checkpoint_about.h"
#include "coordd/contract/chunk.h"
#include "coordd/state/record.h"
#include "tests/system/liar/liar.h"

/* In place. False: there is none. */
static bool change_contents(struct slice records)
{
    struct reader in = reader_of(records);
    bool changed = false;
    for (struct chunk_record r; chunk_next(&in, &r);) {
        if (!r.removed && r.key.data[0] == RECORD_CONTENT) {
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
        lies = change_contents(m.bytes) && liar_tells(l, LIE_FALSE_STATE);
    }
    if (lies)
        liar_send_frame(l, peer, BFT_FRAME_CATCH_UP, copy);
    else
        blob_unref(copy);
    return !lies;
}

/* With an unknown encoding, the checkpoint's own hash is not compared. */
void liar_saves(struct liar *l, struct effect *e)
{
    struct checkpoint_about about;
    struct blob *lie = NULL;
    if (e->kind == EFFECT_CHECKPOINT_PUT && liar_tells(l, LIE_FALSE_BACKUP)) {
        lie = blob_copy(blob_slice(e->bytes));
        (void)change_contents(blob_slice(lie));
    } else if (e->kind == EFFECT_CHECKPOINT_COMMIT && liar_tells(l, LIE_FALSE_BACKUP) &&
               checkpoint_read_about(blob_slice(e->bytes), &about)) {
        about.encoding++;
        lie = checkpoint_write_about(&about);
    }
    if (lie != NULL) {
        blob_unref(e->bytes);
        e->bytes = lie;
    }
}
