/* reconfiguration.c - see reconfiguration.h. */
#include "coordd/byzantine/replica/inner.h"
#include "libcoord/base/check.h"

static const char damaged[] = "a stored term is damaged, so this member may vote twice";

/* ---- key sets ---- */

void key_set_signing(struct bft_replica *r, const struct key_set *key_set, struct bft_key_set *ret)
{
    struct bft_origin origin = {.epoch = r->host.members.epoch,
                                .key_set = key_set->number,
                                .slot = key_set->slot,
                                .start = key_set->start};
    struct bft_functions functions;

    memcpy(origin.cell, r->config.cell, sizeof origin.cell);
    agreement_functions(r, &functions);
    bft_key_set_init(ret, &functions, &origin);
}

static struct blob *encoded(const struct key_set *key_set)
{
    struct buffer bytes = BUFFER_INIT;
    struct blob *blob;

    key_set_encode(key_set, &bytes);
    blob = blob_copy(buffer_slice(&bytes));
    buffer_release(&bytes);
    return blob;
}

void key_set_store(struct bft_replica *r, uint64_t key, const struct key_set *key_set)
{
    struct blob *bytes = encoded(key_set);

    storing_item(r, key, bytes);
    blob_unref(bytes);
}

bool reconfiguration_is_replaced(const struct bft_replica *r)
{
    uint64_t named = r->key_set.incarnations[r->self];

    return named != 0 && named != r->config.incarnation;
}

bool reconfiguration_has_seat(const struct bft_replica *r)
{
    return r->key_set.number != 0 && !reconfiguration_is_replaced(r);
}

/* ---- the machines that it links with ---- */

static void list_peers(struct bft_replica *r)
{
    const struct key_set *peers = &r->reconfiguration.peers;
    struct cell_config *list = &r->host.members;

    list->version = peers->number != 0 ? peers->number - 1 : 1;
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        list->members[m].moved = peers->addresses[m][0] != '\0';
        if (list->members[m].moved)
            memcpy(list->members[m].address, peers->addresses[m], sizeof peers->addresses[m]);
    }
}

static void take_up_peers(struct bft_replica *r)
{
    struct reconfiguration *s = &r->reconfiguration;
    struct key_set peers = r->key_set;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        if (memcmp(&peers.keys[m], &s->peers.keys[m], BFT_KEY_BYTES) != 0)
            s->hellos[m] = (struct hello){0};
        else if (peers.incarnations[m] == 0)
            peers.incarnations[m] = s->peers.incarnations[m];
    }
    s->peers = peers;
    key_set_store(r, ITEM_PEERS, &peers);
    list_peers(r);
    (void)effects_add(r->out, EFFECT_MEMBERS);
}

/* ---- life ---- */

/* Loads a stored item about key sets. Returns false if the item is of another kind. */
static bool load_item(struct bft_replica *r, const struct stored_item *item)
{
    struct reconfiguration *s = &r->reconfiguration;
    struct slice bytes = blob_slice(item->bytes);
    struct key_set first;
    bool good;

    if (item->key == ITEM_KEY_SET) {
        good = key_set_decode(bytes, &r->key_set);
    } else if (item->key == ITEM_PEERS) {
        good = s->peers_stored = key_set_decode(bytes, &s->peers);
    } else if (item->key == ITEM_ASKED_VIEW) {
        good = asking_load(r, bytes);
    } else if (item->key == ITEM_FOUNDERS) {
        if ((good = key_set_decode(bytes, &first)))
            memcpy(r->bft_config.founders, first.keys, sizeof first.keys);
    } else if (item->key == ITEM_ENDED_KEY_SET || item->key == ITEM_ENDED_ROOT ||
               (item->key >= ITEM_ENDING && item->key < ITEM_BLOCKS)) {
        good = ending_load(r, item);
    } else {
        return false;
    }
    if (!good)
        r->halt = damaged;
    return true;
}

void reconfiguration_init(struct bft_replica *r)
{
    size_t kept = 0;

    r->reconfiguration.behind_ns = NEVER_NS;
    for (size_t i = 0; i < r->items_count; i++) {
        if (load_item(r, &r->items[i]))
            blob_unref(r->items[i].bytes);
        else
            r->items[kept++] = r->items[i];
    }
    r->items_count = kept;
}

/* At a founder's first start, this also stores the first key set. Those items are durable no later
 * than the first record of votes. */
void reconfiguration_loaded(struct bft_replica *r)
{
    struct reconfiguration *s = &r->reconfiguration;
    struct key_set founders = {0};

    memcpy(founders.keys, r->bft_config.founders, sizeof founders.keys);
    if (s->joins && !s->peers_stored)
        s->peers = founders;
    if (r->key_set.number == 0 && s->joins) {
        r->key_set = founders;
    } else if (r->key_set.number == 0) {
        CHECK(key_set_decode(state_key_set(r->state), &r->key_set));
        s->peers = r->key_set;
        key_set_store(r, ITEM_FOUNDERS, &founders);
        key_set_store(r, ITEM_KEY_SET, &r->key_set);
        key_set_store(r, ITEM_PEERS, &s->peers);
    }
    key_set_signing(r, &r->key_set, &r->signing);
    list_peers(r);
    if (!ending_loaded(r))
        r->halt = damaged;
}

void reconfiguration_release(struct bft_replica *r)
{
    struct ending *e = &r->reconfiguration.ending;

    while (e->count > 0)
        blob_unref(e->entries[--e->count]);
    asking_release(r);
}

/* ---- the change ---- */

void reconfiguration_enter(struct bft_replica *r, const struct key_set *key_set)
{
    struct reconfiguration *s = &r->reconfiguration;

    blocks_finish(r);
    r->key_set = *key_set;
    s->is_over = false;
    s->behind_ns = NEVER_NS;
    key_set_signing(r, key_set, &r->signing);
    storing_forget_votes(r);
    asking_forget(r);
    key_set_store(r, ITEM_KEY_SET, key_set);
    hello_send(r, BFT_ALL);
    agreement_restart(r);
    skipping_forget(r);
    if (reconfiguration_is_replaced(r)) {
        serving_release(r);
        serving_init(r);
    }
    effects_note(r->out, NOTE_ADMIN, key_set->number,
                 reconfiguration_is_replaced(r)
                     ? "this machine is replaced; keep it running until `coordctl member replace` "
                       "has ended"
                     : "a member has a new machine and key; a new term begins");
}

bool reconfiguration_apply(struct bft_replica *r, const struct body *body)
{
    struct key_set key_set;
    struct blob *bytes;
    bool may_end = false;

    for (uint32_t i = 0; i < body->inputs_count; i++)
        may_end |= input_replaces(body->inputs[i]);
    if (!may_end || !key_set_decode(state_key_set(r->state), &key_set) ||
        !key_set_after(&key_set, &r->bft_config.crypto, r->applied, body, &key_set))
        return false;
    bytes = encoded(&key_set);
    state_set_key_set(r->state, blob_slice(bytes));
    blob_unref(bytes);
    return true;
}

void reconfiguration_step(struct bft_replica *r)
{
    struct reconfiguration *s = &r->reconfiguration;

    asking_step(r);
    if (s->is_over)
        reconfiguration_enter(r, &s->ending.next);
    if (s->peers.number != r->key_set.number && reconfiguration_has_seat(r) &&
        (!r->lost || (s->peers.number != 0 && r->storing.floor > r->key_set.slot)))
        take_up_peers(r);
    hello_step(r);
}
