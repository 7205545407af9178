/* inputs.c - see inputs.h. */
#include "coordd/bft_replica/inputs.h"

#include <stdlib.h>

#include "libcoord/base/avl.h"
#include "libcoord/base/check.h"
#include "libcoord/base/list.h"
#include "libcoord/base/units.h"

enum {
    TICK_MS = 25,
    /* Each WITNESS in a block costs every member a check. So the next one waits this long, or
     * until a block is applied, and names all that has arrived meanwhile. */
    GATHER_MS = 4,
    /* The leader is timed only by WITNESSes that it accepts although its wall time differs. */
    TIMED_AHEAD_MS = 2000,
    INPUT_FRAME_BYTES = 8,
};

/* A verified or own WITNESS, shared by the inputs that it names. */
struct testimony {
    uint32_t references;
    bool is_signed; /* else it is the own, and counts only in an own block */
    struct witness witness;
    uint8_t hashes[];
};

struct hold {
    struct list in_member; /* the oldest first; points to itself if there is no hold */
    struct entry *entry;
    int64_t since_ns;
};

struct entry {
    struct bft_hash hash;
    struct avl_node by_hash, by_number; /* by_number: while `proposed` */
    struct avl_node by_offer;           /* while `offered` */
    struct list in_ready;
    struct avl_node by_turn; /* likewise in `ready` */
    struct blob *bytes;      /* owned; NULL: only its hash is known */
    struct input_class class;
    struct testimony *testimonies[BFT_MEMBERS]; /* references, or NULL */
    struct hold holds[BFT_MEMBERS];
    int64_t relay_at_ns, relay_pause_ms;
    uint64_t key; /* for bft_await; 0: not awaited */
    bool proposed;
    bool offered; /* the own holding is of inputs_offer */
};

struct holdings {
    struct list list;
    size_t count, bytes;
};

/* A body under construction. It borrows from the entries. */
struct draft {
    struct body body;
    size_t bytes;
    struct slice inputs[BODY_INPUTS_MAX];
    struct witness witnesses[BODY_WITNESSES_MAX];
};

struct inputs {
    const struct bft_term *term;
    struct bft *bft;
    struct inputs_host host;
    uint32_t self;
    int64_t now_ns, tick_at_ns, vouch_at_ns;
    uint64_t applied, last_key;
    struct avl entries;
    struct list ready; /* with bytes and enough witnesses, in the order in which they got them */
    struct avl turns;  /* the same, by stream, number and hash */
    struct holdings held[BFT_MEMBERS];
    struct avl offers;         /* by hash */
    bool to_await, to_compose; /* something has changed since the last search of `ready` */
    uint64_t view;             /* of `proposed` */
    struct avl proposed;
    struct bft_hash batch[WITNESS_HASHES_MAX]; /* for the next own WITNESS; rising */
    uint32_t batch_count;
    struct draft draft;
};

/* ---- entries ---- */

static int by_hash(const void *key, const struct avl_node *node)
{
    return memcmp(key, (const char *)node - offsetof(struct entry, by_hash), BFT_HASH_BYTES);
}

static int by_offer(const void *key, const struct avl_node *node)
{
    return memcmp(key, (const char *)node - offsetof(struct entry, by_offer), BFT_HASH_BYTES);
}

static int by_number(const void *key, const struct avl_node *node)
{
    const struct input_class *a = key;
    const struct entry *e = (const void *)((const char *)node - offsetof(struct entry, by_number));

    if (a->stream != e->class.stream)
        return a->stream < e->class.stream ? -1 : 1;
    return (a->number > e->class.number) - (a->number < e->class.number);
}

static int by_turn(const void *key, const struct avl_node *node)
{
    const struct entry *a = key;
    const struct entry *b = (const void *)((const char *)node - offsetof(struct entry, by_turn));
    int order = by_number(&a->class, &b->by_number);

    return order != 0 ? order : memcmp(&a->hash, &b->hash, BFT_HASH_BYTES);
}

static struct entry *find(const struct inputs *p, const void *hash)
{
    struct avl_node *node = avl_find(&p->entries, hash, by_hash);

    return container_of_or_null(node, struct entry, by_hash);
}

static struct entry *find_or_add(struct inputs *p, const void *hash)
{
    struct entry *e = find(p, hash);

    if (e != NULL)
        return e;
    e = check_calloc(1, sizeof *e);
    memcpy(&e->hash, hash, BFT_HASH_BYTES);
    list_init(&e->in_ready);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        list_init(&e->holds[m].in_member);
        e->holds[m].entry = e;
    }
    (void)avl_insert(&p->entries, &e->by_hash, hash, by_hash);
    return e;
}

static bool is_held(const struct entry *e, uint32_t member)
{
    return !list_empty(&e->holds[member].in_member);
}

static size_t length_of(const struct entry *e)
{
    return e->bytes != NULL ? e->bytes->length : 0;
}

static void unhold(struct inputs *p, struct entry *e, uint32_t member)
{
    if (is_held(e, member)) {
        list_remove(&e->holds[member].in_member);
        p->held[member].count--;
        p->held[member].bytes -= length_of(e);
    }
    if (member == p->self && e->offered) {
        avl_remove(&p->offers, &e->by_offer);
        e->offered = false;
    }
}

static void hold(struct inputs *p, struct entry *e, uint32_t member)
{
    unhold(p, e, member);
    list_append(&p->held[member].list, &e->holds[member].in_member);
    e->holds[member].since_ns = p->now_ns;
    p->held[member].count++;
    p->held[member].bytes += length_of(e);
}

static void testimony_unref(struct testimony *t)
{
    if (t != NULL && --t->references == 0)
        free(t);
}

static void drop(struct inputs *p, struct entry *e)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        unhold(p, e, m);
        testimony_unref(e->testimonies[m]);
    }
    if (e->key != 0)
        bft_settle(p->bft, e->key);
    if (e->proposed)
        avl_remove(&p->proposed, &e->by_number);
    avl_remove(&p->entries, &e->by_hash);
    if (!list_empty(&e->in_ready))
        avl_remove(&p->turns, &e->by_turn);
    list_remove(&e->in_ready);
    blob_unref(e->bytes);
    free(e);
}

static void let_go(struct inputs *p, struct entry *e, uint32_t member)
{
    unhold(p, e, member);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (is_held(e, m))
            return;
    drop(p, e);
}

static bool is_spent(const struct inputs *p, struct slice input, const struct input_class *class)
{
    return class->number < p->host.turn(p->host.context, input, class).next;
}

static struct input_turn turn_of(const struct inputs *p, const struct entry *e)
{
    return p->host.turn(p->host.context, blob_slice(e->bytes), &e->class);
}

/* The members whose WITNESS counts for the input, and is no later than this time. */
static uint32_t witnesses_of(const struct entry *e, uint64_t applied_min, uint64_t until_ms)
{
    uint32_t members = 0;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (e->testimonies[m] != NULL && e->testimonies[m]->witness.wall_ms <= until_ms &&
            e->testimonies[m]->witness.applied >= applied_min)
            members |= 1u << m;
    return members & e->class.among;
}

static bool leads(const struct inputs *p)
{
    return bft_leader_of(bft_status(p->bft).view) == p->self;
}

/* The same, of the WITNESSes that count in any leader's block. */
static uint32_t portable_witnesses_of(const struct inputs *p, const struct entry *e,
                                      uint64_t applied_min, uint64_t until_ms)
{
    const struct testimony *own = e->testimonies[p->self];

    return witnesses_of(e, applied_min, until_ms) &
           ~(own != NULL && !own->is_signed ? 1u << p->self : 0);
}

static void judge(struct inputs *p, struct entry *e)
{
    if (e->bytes == NULL || bft_count(witnesses_of(e, 0, UINT64_MAX)) < e->class.witnesses)
        return;
    if (list_empty(&e->in_ready)) {
        list_append(&p->ready, &e->in_ready);
        (void)avl_insert(&p->turns, &e->by_turn, e, by_turn);
    }
    if (!e->proposed)
        p->to_await = p->to_compose = true;
}

static void fill(struct inputs *p, struct entry *e, struct slice input,
                 const struct input_class *class)
{
    if (e->bytes != NULL)
        return;
    e->bytes = blob_copy(input);
    e->class = *class;
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        p->held[m].bytes += is_held(e, m) ? input.length : 0;
    judge(p, e);
}

/* ---- witnesses ---- */

static bool is_news(const struct entry *e, const struct witness *w)
{
    return e == NULL || e->testimonies[w->member] == NULL ||
           !e->testimonies[w->member]->is_signed ||
           e->testimonies[w->member]->witness.applied < w->applied;
}

static bool has_enough(const struct inputs *p, const struct entry *e)
{
    uint64_t applied_min, until_ms = bft_wall_ms(p->bft) + TIMED_AHEAD_MS;

    if (e == NULL || list_empty(&e->in_ready))
        return false;
    applied_min = turn_of(p, e).applied_min;
    return bft_count(leads(p) ? witnesses_of(e, applied_min, until_ms)
                              : portable_witnesses_of(p, e, applied_min, until_ms)) >=
           e->class.witnesses;
}

/* Only such a WITNESS is worth the check of its signature. */
static bool is_needed(const struct inputs *p, const struct witness *w)
{
    for (size_t at = 0; at < w->hashes.length; at += BFT_HASH_BYTES) {
        const struct entry *e = find(p, w->hashes.data + at);

        if (is_news(e, w) && !has_enough(p, e))
            return true;
    }
    return false;
}

/* An unchecked WITNESS only says that its sender holds the inputs. */
enum proof { UNCHECKED, UNSIGNED, SIGNED };

static void file_witness(struct inputs *p, uint32_t from, const struct witness *w, enum proof proof)
{
    struct testimony *t = check_malloc(sizeof *t + w->hashes.length);

    t->references = 1;
    t->is_signed = proof == SIGNED;
    t->witness = *w;
    t->witness.hashes.data = memcpy(t->hashes, w->hashes.data, w->hashes.length);
    for (size_t at = 0; at < w->hashes.length; at += BFT_HASH_BYTES) {
        struct entry *e =
            from == p->self ? find(p, t->hashes + at) : find_or_add(p, t->hashes + at);

        if (from != p->self)
            hold(p, e, from);
        if (e == NULL || proof == UNCHECKED || !is_news(e, w))
            continue;
        testimony_unref(e->testimonies[w->member]);
        e->testimonies[w->member] = t;
        t->references++;
        judge(p, e);
    }
    testimony_unref(t);
}

/* ---- drafts ---- */

static void draft_begin(struct draft *d)
{
    d->body = (struct body){.inputs = d->inputs, .witnesses = d->witnesses};
    d->bytes = 0;
}

static bool draft_has_room(const struct draft *d, const struct entry *e)
{
    return d->body.inputs_count < BODY_INPUTS_MAX &&
           d->body.witnesses_count + BFT_MEMBERS <= BODY_WITNESSES_MAX &&
           d->bytes + e->bytes->length + INPUT_FRAME_BYTES +
                   (size_t)BFT_MEMBERS * WITNESS_BYTES_MAX <=
               BFT_BODY_BYTES_MAX;
}

/* Adds the input, and as many WITNESSes of `members` as it needs, beginning with `first`. */
static void draft_add(struct draft *d, const struct entry *e, uint32_t members, uint32_t first)
{
    uint32_t needed = e->class.witnesses;

    d->inputs[d->body.inputs_count++] = blob_slice(e->bytes);
    d->bytes += e->bytes->length + INPUT_FRAME_BYTES;
    for (uint32_t i = 0; i < BFT_MEMBERS && needed > 0; i++) {
        uint32_t m = (first + i) % BFT_MEMBERS, at = 0;

        if ((members >> m & 1) == 0)
            continue;
        needed--;
        while (at < d->body.witnesses_count &&
               d->witnesses[at].hashes.data != e->testimonies[m]->hashes)
            at++;
        if (at == d->body.witnesses_count) {
            d->witnesses[d->body.witnesses_count++] = e->testimonies[m]->witness;
            d->bytes += WITNESS_BYTES_MAX;
        }
    }
}

/* ---- vouching ---- */

static void batch_add(struct inputs *p, const struct bft_hash *hash)
{
    uint32_t at = 0;

    while (at < p->batch_count && memcmp(&p->batch[at], hash, BFT_HASH_BYTES) < 0)
        at++;
    if (at < p->batch_count && bft_same_hash(&p->batch[at], hash))
        return;
    memmove(&p->batch[at + 1], &p->batch[at], (p->batch_count++ - at) * sizeof *hash);
    p->batch[at] = *hash;
}

/* Signs the batch, and sends it with the inputs of the draft. The leader signs none for itself. */
static void vouch(struct inputs *p, uint32_t members)
{
    struct witness *w = &p->draft.witnesses[p->draft.body.witnesses_count++];

    *w = (struct witness){.member = p->self,
                          .applied = p->applied,
                          .wall_ms = bft_wall_ms(p->bft),
                          .hashes = slice_of(p->batch, p->batch_count * sizeof *p->batch)};
    members &= ~(1u << p->self);
    if (members != 0) {
        struct blob *bytes;

        witness_sign(p->term, w);
        bytes = body_encode(&p->draft.body);
        p->vouch_at_ns = p->now_ns + ms_to_ns(GATHER_MS);
        p->host.send(p->host.context, members, bytes);
        blob_unref(bytes);
    }
    file_witness(p, p->self, w, members != 0 ? SIGNED : UNSIGNED);
    p->batch_count = 0;
}

static void tell_leader(struct inputs *p)
{
    if (p->batch_count > 0) {
        draft_begin(&p->draft);
        vouch(p, 1u << bft_leader_of(bft_status(p->bft).view));
    }
}

/* One message in a tick. What was sent goes to the end of the list, so all get their turn. */
static void relay(struct inputs *p)
{
    struct list *head = &p->held[p->self].list, *at = head->next;

    draft_begin(&p->draft);
    for (size_t left = p->held[p->self].count; left > 0; left--) {
        struct entry *e = container_of(at, struct hold, in_member)->entry;

        at = at->next;
        if (p->now_ns < e->relay_at_ns)
            continue;
        if (p->batch_count == WITNESS_HASHES_MAX || !draft_has_room(&p->draft, e))
            break;
        e->relay_at_ns = p->now_ns + ms_to_ns(e->relay_pause_ms);
        e->relay_pause_ms = ns_min(2 * e->relay_pause_ms, BFT_REPEAT_MS_MAX);
        list_remove(&e->holds[p->self].in_member);
        list_append(head, &e->holds[p->self].in_member);
        batch_add(p, &e->hash);
        draft_add(&p->draft, e, 0, p->self);
    }
    if (p->batch_count > 0)
        vouch(p, BFT_ALL);
}

/* ---- what arrives ---- */

static bool has_room_for_client(const struct inputs *p, size_t length)
{
    const struct holdings *own = &p->held[p->self];

    return own->count - p->offers.count < INPUTS_HELD_MAX &&
           own->bytes + length <= INPUTS_HELD_BYTES_MAX;
}

static bool make_room_for_offer(struct inputs *p, const struct bft_hash *hash, bool is_backed)
{
    if (p->offers.count < (is_backed ? INPUTS_BACKED_MAX : INPUTS_OFFERED_MAX))
        return true;
    if (by_offer(hash, avl_last(&p->offers)) > 0)
        return false;
    let_go(p, container_of(avl_last(&p->offers), struct entry, by_offer), p->self);
    return true;
}

static enum inputs_answer receive(struct inputs *p, struct slice input, bool offered,
                                  int64_t now_ns)
{
    struct input_class class;
    struct bft_hash hash;
    struct entry *e;

    p->now_ns = now_ns;
    if (input.length > INPUT_BYTES_MAX || !p->host.classify(input, &class))
        return INPUTS_MALFORMED;
    if (is_spent(p, input, &class))
        return INPUTS_TAKEN;
    input_hash(p->term, input, &hash);
    if ((e = find(p, &hash)) != NULL && is_held(e, p->self)) {
        e->holds[p->self].since_ns = now_ns;
        return INPUTS_TAKEN;
    }
    if (offered ? !make_room_for_offer(p, &hash, e != NULL) : !has_room_for_client(p, input.length))
        return INPUTS_FULL;
    e = find_or_add(p, &hash);
    hold(p, e, p->self);
    e->offered = offered && avl_insert(&p->offers, &e->by_offer, &hash, by_offer) == NULL;
    fill(p, e, input, &class);
    e->relay_at_ns = now_ns + ms_to_ns(BFT_FORWARD_MS);
    e->relay_pause_ms = BFT_RESEND_MS;
    batch_add(p, &hash);
    if (p->batch_count == WITNESS_HASHES_MAX)
        tell_leader(p);
    return INPUTS_TAKEN;
}

enum inputs_answer inputs_receive(struct inputs *p, struct slice input, int64_t now_ns)
{
    return receive(p, input, false, now_ns);
}

enum inputs_answer inputs_offer(struct inputs *p, struct slice input, int64_t now_ns)
{
    return receive(p, input, true, now_ns);
}

void inputs_take_over(struct inputs *p, const struct inputs *old, int64_t now_ns)
{
    const struct list *head = &old->held[old->self].list;

    for (const struct list *at = head->next; at != head; at = at->next) {
        const struct entry *e = container_of(at, struct hold, in_member)->entry;

        (void)receive(p, blob_slice(e->bytes), e->offered, now_ns);
    }
}

void inputs_withdraw(struct inputs *p, uint64_t stream)
{
    for (struct list *at = p->held[p->self].list.next; at != &p->held[p->self].list;) {
        struct entry *e = container_of(at, struct hold, in_member)->entry;

        at = at->next;
        if (e->class.stream == stream)
            let_go(p, e, p->self);
    }
}

void inputs_applied(struct inputs *p, const struct bft_hash *input, bool skipped)
{
    struct entry *e = find(p, input);

    p->to_await |= p->entries.count > (e != NULL && !skipped);
    if (e != NULL && !skipped) {
        drop(p, e);
    } else if (e != NULL && e->proposed) {
        avl_remove(&p->proposed, &e->by_number);
        e->proposed = false;
    }
}

/* Bytes count against every member that holds the input. */
static void enforce_bounds(struct inputs *p)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        const struct holdings *h = &p->held[m];

        while (m != p->self && (h->count > INPUTS_HELD_MAX || h->bytes > INPUTS_HELD_BYTES_MAX))
            let_go(p, container_of(list_first(&h->list), struct hold, in_member)->entry, m);
    }
}

void inputs_take(struct inputs *p, uint32_t from, struct slice bytes, int64_t now_ns)
{
    struct body b;

    CHECK(from < BFT_MEMBERS && from != p->self);
    p->now_ns = now_ns;
    if (!body_decode(bytes, &b))
        return;
    for (uint32_t i = 0; i < b.witnesses_count; i++) {
        const struct witness *w = &b.witnesses[i];

        if (w->wall_ms > bft_wall_ms(p->bft) + WITNESS_AHEAD_MS)
            continue;
        if (!is_needed(p, w))
            file_witness(p, from, w, UNCHECKED);
        else if (witness_verify(p->term, w))
            file_witness(p, from, w, SIGNED);
        else
            break; /* no honest member sends a false one, and each costs a check */
        enforce_bounds(p);
    }
    for (uint32_t i = 0; i < b.inputs_count; i++) {
        struct input_class class;
        struct bft_hash hash;
        struct entry *e;

        input_hash(p->term, b.inputs[i], &hash);
        if ((e = find(p, &hash)) == NULL || !p->host.classify(b.inputs[i], &class))
            continue;
        if (is_spent(p, b.inputs[i], &class))
            drop(p, e);
        else
            fill(p, e, b.inputs[i], &class);
    }
    enforce_bounds(p);
    body_release(&b);
}

/* ---- the step ---- */

static void expire(struct inputs *p)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        int64_t before_ns = p->now_ns - ms_to_ns(m == p->self ? INPUTS_OWN_MS : INPUTS_PEER_MS);

        for (struct list *at = p->held[m].list.next; at != &p->held[m].list;) {
            struct hold *h = container_of(at, struct hold, in_member);

            at = at->next;
            if (h->since_ns < before_ns ||
                (h->entry->bytes != NULL &&
                 is_spent(p, blob_slice(h->entry->bytes), &h->entry->class)))
                let_go(p, h->entry, m);
        }
    }
}

/* What bft forwards to the leader is a body with this one input. */
static void await(struct inputs *p, struct entry *e, uint64_t applied_min, uint64_t wall_ms)
{
    uint32_t members = portable_witnesses_of(p, e, applied_min, wall_ms + TIMED_AHEAD_MS);
    struct blob *bytes;

    if (e->key != 0 &&
        bft_count(portable_witnesses_of(p, e, applied_min, UINT64_MAX)) < e->class.witnesses) {
        bft_settle(p->bft, e->key); /* its WITNESSes have become too old */
        e->key = 0;
    }
    if (e->key != 0 || bft_count(members) < e->class.witnesses)
        return;
    draft_begin(&p->draft);
    draft_add(&p->draft, e, members, p->self);
    bytes = body_encode(&p->draft.body);
    if (bft_await(p->bft, p->last_key + 1, bytes, p->now_ns))
        e->key = ++p->last_key;
    blob_unref(bytes);
}

static void search_ready(struct inputs *p)
{
    uint64_t wall_ms = bft_wall_ms(p->bft);
    uint32_t due = 0;

    for (struct list *at = p->ready.next; at != &p->ready;) {
        struct entry *e = container_of(at, struct entry, in_ready);
        struct input_turn turn = turn_of(p, e);

        at = at->next;
        if (e->class.number < turn.next)
            drop(p, e);
        else if (e->class.number == turn.next && due++ < BFT_WAITING_MAX)
            await(p, e, turn.applied_min, wall_ms);
    }
    p->to_await = false;
}

int64_t inputs_step(struct inputs *p, uint64_t applied, int64_t now_ns)
{
    p->now_ns = now_ns;
    if (applied != p->applied) {
        p->to_await = p->to_compose = true;
        p->vouch_at_ns = now_ns;
    }
    p->applied = applied;
    if (now_ns >= p->vouch_at_ns || now_ns >= p->tick_at_ns)
        tell_leader(p);
    if (now_ns >= p->tick_at_ns) {
        p->tick_at_ns = now_ns + ms_to_ns(TICK_MS);
        p->to_await = true;
        expire(p);
        relay(p);
    }
    if (p->to_await)
        search_ready(p);
    if (p->batch_count > 0)
        return ns_min(p->vouch_at_ns, p->tick_at_ns);
    return p->entries.count > 0 ? p->tick_at_ns : NEVER_NS;
}

/* ---- blocks ---- */

/* An input may follow its predecessor into the log without waiting for it to be applied. */
static bool is_next(const struct inputs *p, const struct entry *e, uint64_t next)
{
    struct input_class before = {.stream = e->class.stream, .number = e->class.number - 1};

    return e->class.number == next ||
           (e->class.number > next && avl_find(&p->proposed, &before, by_number) != NULL);
}

/* Adds the input to the draft if it is next, and then those behind it in its stream: they may have
 * become ready in any order. False: the draft is full. */
static bool add_stream(struct inputs *p, struct entry *first)
{
    uint64_t number = first->class.number;

    for (struct avl_node *at = &first->by_turn; at != NULL; at = avl_next(at)) {
        struct entry *e = container_of(at, struct entry, by_turn);
        struct input_turn turn;
        uint32_t members;

        if (e->proposed || e->class.stream != first->class.stream || e->class.number > number)
            break;
        turn = turn_of(p, e);
        members = witnesses_of(e, turn.applied_min, UINT64_MAX);
        if (!is_next(p, e, turn.next) || bft_count(members) < e->class.witnesses)
            break;
        if (!draft_has_room(&p->draft, e))
            return false;
        /* Of two inputs with one number, the first is proposed. */
        e->proposed = avl_insert(&p->proposed, &e->by_number, &e->class, by_number) == NULL;
        if (e->proposed)
            draft_add(&p->draft, e, members, p->self);
        number = e->class.number + 1;
    }
    return true;
}

struct blob *inputs_compose(struct inputs *p, uint64_t *ret_time_ms)
{
    struct draft *d = &p->draft;
    uint64_t view = bft_status(p->bft).view, time_ms = 0;
    bool new_view = view != p->view;

    if (!p->to_compose && !new_view)
        return NULL;
    p->view = view;
    for (struct avl_node *n; new_view && (n = avl_first(&p->proposed)) != NULL;) {
        container_of(n, struct entry, by_number)->proposed = false;
        avl_remove(&p->proposed, n);
    }
    draft_begin(d);
    for (struct list *at = p->ready.next; at != &p->ready; at = at->next)
        if (!add_stream(p, container_of(at, struct entry, in_ready)))
            break;
    p->to_compose = d->body.inputs_count > 0;
    if (!p->to_compose)
        return NULL;
    for (uint32_t i = 0; i < d->body.witnesses_count; i++)
        time_ms = d->witnesses[i].wall_ms > time_ms ? d->witnesses[i].wall_ms : time_ms;
    *ret_time_ms = time_ms;
    return body_encode(&d->body);
}

/* ---- life ---- */

struct inputs *inputs_new(const struct bft_term *term, uint32_t self, struct bft *bft,
                          const struct inputs_host *host)
{
    struct inputs *p = check_calloc(1, sizeof *p);

    p->term = term;
    p->self = self;
    p->bft = bft;
    p->host = *host;
    p->tick_at_ns = p->vouch_at_ns = INT64_MIN;
    list_init(&p->ready);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        list_init(&p->held[m].list);
    return p;
}

void inputs_free(struct inputs *p)
{
    for (struct avl_node *n; p != NULL && (n = avl_first(&p->entries)) != NULL;)
        drop(p, container_of(n, struct entry, by_hash));
    free(p);
}

bool inputs_have_news(const struct inputs *p)
{
    return p->batch_count > 0 || p->to_await;
}

size_t inputs_count(const struct inputs *p)
{
    return p->entries.count;
}
