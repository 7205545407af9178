/* node.c - the host of one member: its disk, its inputs and its state. */
#include <stdlib.h>

#include "tests/sim/byzantine/world.h"

static uint64_t bit_of(uint64_t value)
{
    return value >= 1 && value <= INPUTS_MAX ? UINT64_C(1) << (value - 1) : 0;
}

static uint64_t inputs_of(struct node *n, const struct blob *body, uint64_t time_ms)
{
    struct reader r = reader_of(blob_slice(body));
    uint64_t inputs = 0;

    if (n->inputs != NULL)
        return witnessed_apply(n, body, time_ms);
    while (r.left >= 8)
        inputs |= bit_of(reader_u64(&r));
    return inputs;
}

static void replace(struct blob **place, struct blob *bytes)
{
    struct blob *old = *place;

    *place = blob_ref(bytes);
    blob_unref(old);
}

static void later(struct node *n, int64_t delay_us, queue_run *run, uint64_t b, uint64_t c)
{
    world_after(n->world, delay_us,
                (struct queue_item){.run = run, .object = n, .a = n->life, .b = b, .c = c});
}

static int64_t disk_us(struct world *w)
{
    bool stalls = w->healed_ns == NEVER_NS && often(&w->random, w->slow_percent);

    return between(&w->random, 0, stalls ? 200000 : w->plan.disk_us_max);
}

/* ---- the disk ---- */

static void forget_write(struct disk *d)
{
    while (d->write_count > 0)
        blob_unref(d->write[--d->write_count].bytes);
    free(d->write);
    d->write = NULL;
}

static void store_record(struct node *n, const struct bft_effect *e)
{
    struct disk *d = &n->disk;
    struct bft_message m;
    uint32_t kept = 0;

    CHECK(world_decode(n->world, e->bytes, &m) && m.kind == BFT_MESSAGE_RECORD);
    if (!n->lies)
        check_stored_record(n, &m.record);
    d->record = m.record;
    replace(&d->record_bytes, e->bytes);
    for (uint32_t i = 0; i < d->blocks_count; i++) {
        if (bft_is_obsolete(&d->blocks[i].ref, &e->ref))
            blob_unref(d->blocks[i].bytes);
        else
            d->blocks[kept++] = d->blocks[i];
    }
    d->blocks_count = kept;
}

static void store_block(struct node *n, const struct bft_effect *e)
{
    struct disk *d = &n->disk;
    struct bft_message m;

    if (!n->lies && known_find(n->world, &e->ref.block) == NULL) {
        CHECK(world_decode(n->world, e->bytes, &m));
        check_stored_block(n->world, m.kind == BFT_MESSAGE_PROPOSE ? &m.propose : m.fetched.blocks);
        bft_message_release(&m);
    }
    if (e->kind == BFT_EFFECT_STORE_BLOCK) {
        CHECK(d->blocks_count < BFT_BLOCKS_MAX);
        d->blocks[d->blocks_count++] = (struct stored_block){e->ref, blob_ref(e->bytes)};
    } else {
        CHECK(e->ref.slot < SLOTS_MAX);
        replace(&d->log[e->ref.slot], e->bytes);
    }
}

static void finish_write(struct node *n)
{
    struct disk *d = &n->disk;

    for (size_t i = 0; i < d->write_count; i++) {
        const struct bft_effect *e = &d->write[i];

        if (e->kind == BFT_EFFECT_STORE_RECORD)
            store_record(n, e);
        else if (e->kind == BFT_EFFECT_STORE_EVIDENCE)
            replace(&d->evidence[e->member], e->bytes);
        else
            store_block(n, e);
    }
    forget_write(d);
}

static void on_written(void *object, const struct queue_item *item)
{
    struct node *n = object;

    if (item->a == n->life) {
        finish_write(n);
        node_step(n, (struct bft_event){.kind = BFT_EVENT_STORED});
    }
}

static void write_effect(struct node *n, const struct bft_effect *e)
{
    struct disk *d = &n->disk;

    d->write = check_realloc(d->write, (d->write_count + 1) * sizeof *d->write);
    d->write[d->write_count++] = *e;
    (void)blob_ref(e->bytes);
    if (e->kind == BFT_EFFECT_STORE_RECORD)
        later(n, disk_us(n->world), on_written, 0, 0);
}

/* ---- the state ---- */

static void set_applied(struct node *n, uint64_t slot, uint64_t inputs)
{
    n->applied_slot = slot;
    n->applied |= inputs;
    for (uint64_t value = 1; (n->pending & n->applied) != 0; value++) {
        if ((n->pending & n->applied & bit_of(value)) != 0) {
            n->pending &= ~bit_of(value);
            bft_settle(n->bft, value);
        }
    }
}

static void install(struct node *n)
{
    set_applied(n, n->disk.saved_slot, n->disk.saved_inputs);
    node_step(n, (struct bft_event){.kind = BFT_EVENT_INSTALL,
                                    .bytes = blob_slice(n->disk.log[n->disk.saved_slot])});
}

/* Stands for a transfer whose root three members have confirmed. */
static void on_snapshot(void *object, const struct queue_item *item)
{
    struct node *n = object;

    if (n->bft == NULL || item->b <= n->applied_slot)
        return;
    tally(n->world, TALLY_INSTALLED);
    world_trace(n->world, "%u installs the state of slot %" PRIu64, n->member, item->b);
    n->disk.saved_slot = item->b;
    n->disk.saved_inputs = item->c;
    replace(&n->disk.log[item->b], item->bytes);
    install(n);
}

static void on_read(void *object, const struct queue_item *item)
{
    struct node *n = object;
    struct world *w = n->world;
    struct slice entries[BFT_FETCH_BLOCKS_MAX];
    struct bft_event e = {.kind = BFT_EVENT_READ, .member = item->b & 7, .entries = entries};
    uint64_t first = item->b >> 3;

    if (item->a != n->life)
        return;
    if (first > n->disk.saved_slot && first + w->plan.keep_slots > n->applied_slot) {
        CHECK(item->c - first < BFT_FETCH_BLOCKS_MAX);
        for (uint64_t slot = first; slot <= item->c; slot++)
            entries[e.entries_count++] = blob_slice(n->disk.log[slot]);
    } else if (!n->lies) {
        world_after(w, between(&w->random, 1000, 40000),
                    (struct queue_item){.run = on_snapshot,
                                        .object = &w->nodes[e.member],
                                        .b = n->applied_slot,
                                        .c = n->applied,
                                        .bytes = blob_ref(n->disk.log[n->applied_slot])});
    }
    node_step(n, e);
}

/* ---- steps ---- */

static void await(struct node *n, uint64_t value)
{
    struct blob *input;

    if ((bit_of(value) & ~n->applied & ~n->pending) == 0)
        return;
    input = keys_body(value);
    n->pending |= bit_of(value);
    CHECK(bft_await(n->bft, value, input, n->world->now_ns));
    blob_unref(input);
}

static void send(struct node *n, const struct bft_effect *e)
{
    struct bft_message m;

    if (!n->lies && e->bytes->data[0] >> 3 == BFT_MESSAGE_ALIVE) { /* the most frequent */
        network_send(n->world, n->member, n, e->members, BFT_MESSAGE_ALIVE, e->bytes, 0);
        return;
    }
    CHECK(world_decode(n->world, e->bytes, &m));
    if (n->lies) {
        liar_send(n, e->members, e->bytes, &m);
    } else {
        check_sent(n, &m);
        network_send(n->world, n->member, n, e->members, network_kind(&m), e->bytes, 0);
        liar_overhear(n, e->bytes, &m);
    }
    bft_message_release(&m);
}

static void execute(struct node *n, const struct bft_effect *e)
{
    struct reader input;

    switch (e->kind) {
    case BFT_EFFECT_SEND:
        send(n, e);
        break;
    case BFT_EFFECT_STORE_BLOCK:
    case BFT_EFFECT_STORE_ENTRY:
    case BFT_EFFECT_STORE_EVIDENCE:
    case BFT_EFFECT_STORE_RECORD:
        write_effect(n, e);
        break;
    case BFT_EFFECT_APPLY:
        if (!n->lies)
            check_applied(n, e);
        set_applied(n, e->ref.slot, inputs_of(n, e->bytes, e->time_ms));
        break;
    case BFT_EFFECT_READ:
        later(n, disk_us(n->world), on_read, e->first_slot << 3 | e->member, e->last_slot);
        break;
    case BFT_EFFECT_FORWARDED:
        input = reader_of(blob_slice(e->bytes));
        if (n->inputs != NULL)
            inputs_take(n->inputs, e->member, blob_slice(e->bytes), n->world->now_ns);
        else
            await(n, reader_u64(&input));
        break;
    }
}

static void on_wake(void *object, const struct queue_item *item)
{
    struct node *n = object;

    if (item->a == n->life && n->wake_ns == n->world->now_ns) {
        n->wake_ns = NEVER_NS;
        node_step(n, (struct bft_event){.kind = BFT_EVENT_TIME});
    }
}

/* Returns whether the member may propose. */
static bool step_once(struct node *n, struct bft_event *event)
{
    struct world *w = n->world;
    struct bft_status status;

    event->now_ns = w->now_ns;
    event->wall_ms = world_wall_ms(w) + n->skew_ms;
    if (n->inputs != NULL && event->kind == BFT_EVENT_MESSAGE && event->bytes.length > 0 &&
        event->bytes.data[0] >> 3 > BFT_MESSAGE_RECORD) {
        inputs_take(n->inputs, event->member, event->bytes, w->now_ns);
        event->kind = BFT_EVENT_TIME;
    }
    bft_step(n->bft, event, &w->effects);
    for (size_t i = 0; i < w->effects.count; i++)
        execute(n, &w->effects.list[i]);
    if (n->inputs != NULL)
        w->effects.wake_at_ns =
            ns_min(w->effects.wake_at_ns, inputs_step(n->inputs, n->applied_slot, w->now_ns));
    if (w->effects.wake_at_ns < n->wake_ns) {
        CHECK(w->effects.wake_at_ns > w->now_ns || event->kind != BFT_EVENT_TIME);
        n->wake_ns = ns_max(w->effects.wake_at_ns, w->now_ns);
        later(n, (n->wake_ns - w->now_ns) / 1000, on_wake, 0, 0);
    }
    status = bft_status(n->bft);
    if (!n->lies)
        check_status(n, &status);
    if (status.view != n->view)
        n->proposed = 0;
    n->view = status.view;
    return status.may_propose;
}

static void compose(struct node *n, struct buffer *body)
{
    struct world *w = n->world;
    uint32_t count = 0;

    for (uint64_t value = 1; value <= INPUTS_MAX && count < w->plan.batch_max; value++) {
        if ((n->pending & ~n->proposed & bit_of(value)) == 0)
            continue;
        n->proposed |= bit_of(value);
        count++;
        if (!n->lies || !liar_tells(w, LIE_CENSOR))
            buffer_put_u64(body, value);
    }
    if (n->twin)
        buffer_put_u64(body, NOISE);
}

void node_step(struct node *n, struct bft_event event)
{
    bool may_propose = n->bft != NULL && step_once(n, &event);

    for (struct blob *body; may_propose && n->inputs != NULL &&
                            (body = inputs_compose(n->inputs, &event.time_ms)) != NULL;) {
        event.kind = BFT_EVENT_PROPOSE;
        event.bytes =
            slice_of(body->data, n->lies && liar_tells(n->world, LIE_CENSOR) ? 0 : body->length);
        may_propose = step_once(n, &event);
        blob_unref(body);
    }
    while (may_propose && (n->pending & ~n->proposed) != 0) {
        struct buffer body = BUFFER_INIT;

        compose(n, &body);
        event = (struct bft_event){.kind = BFT_EVENT_PROPOSE, .bytes = buffer_slice(&body)};
        may_propose = step_once(n, &event);
        buffer_release(&body);
    }
}

void node_submit(struct node *n, uint64_t value)
{
    if (n->bft != NULL && (bit_of(value) & ~n->applied & ~n->pending) != 0) {
        if (n->inputs != NULL)
            witnessed_receive(n, value);
        else
            await(n, value);
        node_step(n, (struct bft_event){.kind = BFT_EVENT_TIME});
    }
}

/* ---- life ---- */

static void replay(struct node *n)
{
    struct disk *d = &n->disk;
    struct bft_message m;

    n->applied_slot = d->saved_slot;
    n->applied = d->saved_inputs;
    while (n->applied_slot < d->record.decided.slot) {
        CHECK(world_decode(n->world, d->log[++n->applied_slot], &m));
        n->applied |= inputs_of(n, m.fetched.blocks[0].body, m.fetched.blocks[0].time_ms);
        bft_message_release(&m);
    }
}

void node_start(struct node *n)
{
    struct disk *d = &n->disk;
    struct slice items[BFT_BLOCKS_MAX + BFT_MEMBERS];
    struct bft_stored stored = {.items = items};
    const char *why;

    if (n->bft != NULL)
        return;
    world_trace(n->world, "%u starts", n->member);
    if (d->record_bytes != NULL)
        stored.record = blob_slice(d->record_bytes);
    for (uint32_t i = 0; i < d->blocks_count; i++)
        items[stored.items_count++] = blob_slice(d->blocks[i].bytes);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (d->evidence[m] != NULL)
            items[stored.items_count++] = blob_slice(d->evidence[m]);
    if (bft_new(&n->world->keys[n->member].key_set, n->member, &stored, &n->bft, &why) != ERR_OK) {
        world_fail(n->world, VERDICT_SAFETY, "member %u cannot start: %s", n->member, why);
        return;
    }
    if (n->world->plan.witnessed)
        witnessed_start(n);
    n->wake_ns = NEVER_NS;
    n->pending = n->proposed = 0;
    replay(n);
    if (d->saved_slot > d->record.decided.slot)
        install(n);
    else
        node_step(n, (struct bft_event){.kind = BFT_EVENT_TIME});
}

void node_crash(struct node *n)
{
    struct world *w = n->world;

    if (n->bft == NULL)
        return;
    world_trace(w, "%u crashes", n->member);
    tally(w, TALLY_CRASH);
    if (often(&w->random, 30))
        finish_write(n);
    else if (n->disk.write_count > 0)
        tally(w, TALLY_LOST_WRITE);
    forget_write(&n->disk);
    inputs_free(n->inputs);
    bft_free(n->bft);
    n->inputs = NULL;
    n->bft = NULL;
    n->life++;
}

void node_release(struct node *n)
{
    struct disk *d = &n->disk;

    inputs_free(n->inputs);
    bft_free(n->bft);
    forget_write(d);
    blob_unref(d->record_bytes);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        blob_unref(d->evidence[m]);
    for (uint32_t i = 0; i < d->blocks_count; i++)
        blob_unref(d->blocks[i].bytes);
    for (uint32_t slot = 0; slot < SLOTS_MAX; slot++)
        blob_unref(d->log[slot]);
}
