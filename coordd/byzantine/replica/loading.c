/* loading.c - creates and frees a server, and loads its checkpoint, then its log, then its
 * votes. */
#include <stdlib.h>

#include "coordd/byzantine/replica/inner.h"
#include "coordd/state/acl.h"
#include "libcoord/base/check.h"

/* ---- key sets ---- */

/* Takes the state's key set, which is enough to decode the log. reconfiguration_loaded later sets
 * the key set of the votes. */
static bool adopt_key_set(struct bft_replica *r)
{
    struct key_set key_set;

    if (!key_set_decode(state_key_set(r->state), &key_set))
        return false;
    key_set_signing(r, &key_set, &r->signing);
    return true;
}

/* Makes the cell's first state, unless a checkpoint has been loaded. It has the founders' key set.
 * If the directory names the level at which the cell begins, the state is at that level, and
 * closed. That level and the first wait are hashed with the keys, so founders with different first
 * states ignore each other.
 *
 * Invariant RL2: such a cell has a list on "/" before its first block, so no leader can order a
 * request ahead of that list. */
static void found_unless_loaded(struct bft_replica *r)
{
    const struct bft_crypto *crypto = &r->bft_config.crypto;
    struct key_set first = {.number = 1};

    if (state_key_set(r->state).length > 0)
        return;
    memcpy(first.keys, r->bft_config.founders, sizeof first.keys);
    buffer_clear(&r->scratch);
    buffer_put(&r->scratch, first.keys, sizeof first.keys);
    if (r->first_level >= LEVEL_HOLDERS)
        buffer_put_u32(&r->scratch, r->first_level);
    if (r->config.begins_cell)
        buffer_put_u32(&r->scratch, r->config.first_wait_ms);
    crypto->hash(crypto->context, buffer_slice(&r->scratch), &first.start);
    buffer_clear(&r->scratch);
    key_set_encode(&first, &r->scratch);
    state_set_key_set(r->state, buffer_slice(&r->scratch));
    CHECK(adopt_key_set(r));
    if (r->first_level < LEVEL_HOLDERS)
        return;
    state_set_level(r->state, r->first_level);
    acl_close_root(r->state);
}

/* ---- life ---- */

static const char *error_of(const struct replica_config *config, const struct bft_key *keys)
{
    uint32_t ids = 0;

    for (uint32_t i = 0; i < config->members_count && i < BFT_MEMBERS; i++)
        if (config->members[i].id >= 1 && config->members[i].id <= BFT_MEMBERS)
            ids |= 1u << (config->members[i].id - 1);
    if (config->members_count != BFT_MEMBERS || ids != BFT_ALL)
        return "members: a Byzantine cell has five, with the ids 1 to 5";
    if (config->self < 1 || config->self > BFT_MEMBERS)
        return "id: is not a member";
    for (uint32_t i = 0; i < BFT_MEMBERS; i++)
        for (uint32_t k = 0; k < i; k++)
            if (memcmp(&keys[i], &keys[k], sizeof *keys) == 0)
                return "members: two have the same key";
    return NULL;
}

static void list_members(struct bft_replica *r, const struct replica_durable *durable)
{
    struct cell_config *list = &r->host.members;
    struct member_record record;

    *list = (struct cell_config){
        .epoch = CELL_EPOCH_FIRST, .level = LEVEL_BOUNDS, .next_id = BFT_MEMBERS + 1};
    if (member_record_decode(durable->record, &record) && record.list.version != 0) {
        const struct cell_member *self = cell_find(&record.list, r->config.self);

        list->epoch = record.list.epoch;
        r->first_level = record.list.level;
        r->reconfiguration.joins = self != NULL && self->joined_slot != 0;
    }
    for (uint32_t i = 0; i < BFT_MEMBERS; i++) {
        const struct replica_member *given = &r->config.members[i];
        struct cell_member *m = &list->members[given->id - 1];

        m->id = given->id;
        m->role = MEMBER_VOTER;
        memcpy(m->address, given->address, sizeof m->address);
    }
    r->config.epoch = list->epoch;
    r->host.linked = 1u << r->self;
}

enum err bft_replica_new(const struct replica_config *config,
                         const struct bft_replica_config *bft_config,
                         const struct replica_durable *durable, struct bft_replica **ret,
                         const char **ret_why)
{
    const char *error = error_of(config, bft_config->founders);
    struct bft_replica *r;

    if (error == NULL && durable->log_damaged)
        error = "log: is damaged, so this member may have forgotten its votes";
    if (error != NULL) {
        *ret_why = error;
        return ERR_INVALID;
    }
    r = check_calloc(1, sizeof *r);
    r->config = *config;
    r->engine.config = &r->config;
    r->config.version = config->version != NULL ? config->version : "";
    r->config.state_encoding = STATE_ENCODING;
    r->config.distrusts_clocks = false; /* reads never rest on a clock */
    r->bft_config = *bft_config;
    r->self = config->self - 1;
    list_members(r, durable);
    r->state = state_new(config->cell);
    r->said.audits_writes = config->audits_writes;
    arena_init(&r->arena, ARENA_BYTES_MAX);
    r->items = check_calloc(durable->items_count + 1, sizeof *r->items);
    for (size_t i = 0; i < durable->items_count; i++)
        r->items[r->items_count++] =
            (struct stored_item){durable->items[i].key, blob_ref(durable->items[i].bytes)};
    blocks_init(r);
    storing_init(r, durable);
    reconfiguration_init(r);
    upgrade_init(r, durable);
    catch_up_init(r);
    serving_init(r);
    *ret = r;
    return ERR_OK;
}

static void forget_items(struct bft_replica *r)
{
    while (r->items_count > 0)
        blob_unref(r->items[--r->items_count].bytes);
    free(r->items);
    r->items = NULL;
}

void bft_replica_free(struct bft_replica *r)
{
    if (r == NULL)
        return;
    serving_release(r);
    blocks_release(r);
    agreement_end(r);
    catch_up_release(r);
    reconfiguration_release(r);
    storing_release(r);
    blob_unref(r->upgrade.record);
    free(r->kept.list);
    forget_items(r);
    revocations_release(&r->revocations);
    state_output_release(&r->said);
    state_free(r->state);
    buffer_release(&r->scratch);
    arena_release(&r->arena);
    free(r);
}

/* ---- the checkpoint ---- */

enum err bft_replica_load_checkpoint(struct engine *e, uint64_t slot, struct slice about,
                                     const char **ret_why)
{
    struct bft_replica *r = bft_replica_of(e);

    if (!checkpoint_read_about(about, &r->loading) || r->loading.slot != slot) {
        *ret_why = "the checkpoint's metadata is damaged";
        return ERR_INVALID;
    }
    r->loading.membership = slice_of(NULL, 0);
    return ERR_OK;
}

enum err bft_replica_load_record(struct engine *e, struct slice key, struct slice value)
{
    return state_load_record(bft_replica_of(e)->state, key, value);
}

enum err bft_replica_load_checkpoint_end(struct engine *e)
{
    struct bft_replica *r = bft_replica_of(e);

    if (state_loaded(r->state) != ERR_OK ||
        !checkpoint_is_of(&r->snapshots, &r->loading, r->state) || !adopt_key_set(r))
        return ERR_INVALID;
    checkpoint_loaded(&r->snapshots, &r->loading);
    r->applied = r->loading.slot;
    ending_keep_root(r); /* a fetched state's root may not be stored yet */
    roots_remember(r);
    return ERR_OK;
}

/* ---- the log ---- */

enum err bft_replica_load_entry(struct engine *e, const struct log_entry *entry)
{
    struct bft_replica *r = bft_replica_of(e);

    found_unless_loaded(r);
    return r->applied < r->storing.floor || apply_entry(r, entry) ? ERR_OK : ERR_INVALID;
}

/* ---- the items ---- */

static void remember_block(struct bft_replica *r, const struct stored_item *item)
{
    struct bft_message m;

    if (!bft_decode(&r->signing, &r->arena, blob_slice(item->bytes), &m))
        return; /* bft_new will refuse it */
    if (m.kind == BFT_MESSAGE_PROPOSE)
        storing_remember_block(r, item->key, &m.propose.ref);
    bft_message_release(&m);
}

void bft_replica_loaded(struct bft_replica *r, int64_t now_ns)
{
    struct slice *items = check_calloc(r->items_count + 1, sizeof *items);
    struct bft_stored stored = {.items = items};

    found_unless_loaded(r);
    CHECK(r->first_level < LEVEL_HOLDERS ||
          acl_find(r->state, slice_of_string("/")) != NULL); /* RL2 */
    upgrade_adopt(r);
    reconfiguration_loaded(r);
    r->now_ns = now_ns;
    for (size_t i = 0; i < r->items_count; i++) {
        const struct stored_item *item = &r->items[i];

        if (item->key == ITEM_RECORD)
            stored.record = blob_slice(item->bytes);
        else if (item->key == ITEM_NO_LEASE_OVER)
            r->no_lease_is_over = true;
        else
            items[stored.items_count++] = blob_slice(item->bytes);
        if (item->key >= ITEM_BLOCKS)
            remember_block(r, item);
    }
    if (r->halt == NULL)
        r->halt = agreement_begin(r, &stored);
    if (r->halt == NULL && r->applied > bft_status(r->bft).decided.slot)
        r->halt = "the record of votes is older than the state: this member may vote twice";
    r->lost = r->halt != NULL || r->key_set.number == 0 || r->applied < r->storing.floor ||
              r->applied < bft_status(r->bft).decided.slot;
    free(items);
    forget_items(r);
}
