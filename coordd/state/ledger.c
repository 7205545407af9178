/* ledger.c - see ledger.h. */
#include "coordd/state/ledger.h"

#include <stdlib.h>
#include <string.h>

#include "coordd/state/answer.h"
#include "coordd/state/machine.h"
#include "coordd/state/session.h"
#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"

/* The first digits of pi: nothing up the sleeve, and never to be changed. */
static const uint64_t lane_seeds[2] = {UINT64_C(0x243f6a8885a308d3), UINT64_C(0x13198a2e03707344)};

void ledger_init(struct ledger *l)
{
    *l = (struct ledger){.removed = AVL_INIT,
                         .handed_removed = AVL_INIT,
                         .gone = BUFFER_INIT,
                         .scratch = BUFFER_INIT};
}

AVL_BY_SLICE(compare_removed, struct ledger_removed, by_key, element->key)

static void free_removed(struct avl *of, struct ledger_removed *removed)
{
    avl_remove(of, &removed->by_key);
    free(removed);
}

static void forget_gone(struct ledger *l)
{
    buffer_clear(&l->gone);
    l->gone_taken = 0;
    l->gone_count = l->gone_handed = 0;
}

/* Hangs what was discarded earlier below the tree's first key. */
static void discard(struct ledger *l, struct avl *tree)
{
    if (tree->count == 0)
        return;
    avl_first(tree)->left = l->discarded;
    l->discarded = tree->root;
    *tree = (struct avl)AVL_INIT;
}

/* Rotates the top until it has no left child. Each key is rotated up once at most. */
static void free_discarded(struct ledger *l, size_t steps)
{
    for (; steps > 0 && l->discarded != NULL; steps--) {
        struct avl_node *top = l->discarded, *left = top->left;
        if (left != NULL) {
            top->left = left->right;
            left->right = top;
            l->discarded = left;
        } else {
            l->discarded = top->right;
            free(container_of(top, struct ledger_removed, by_key));
        }
    }
}

/* What is in its list does not count any more; the records need not be told (unhand). */
static void forget_handed(struct ledger *l)
{
    l->keeps = l->returning = false;
    l->handed.count = 0;
    discard(l, &l->handed_removed);
    free_discarded(l, LEDGER_TIDY_ITEMS);
}

void ledger_forget_removed(struct ledger *l)
{
    forget_gone(l);
    discard(l, &l->removed);
    forget_handed(l);
}

void ledger_release(struct ledger *l)
{
    ledger_forget_removed(l);
    free_discarded(l, SIZE_MAX);
    root_free(l->root);
    free(l->touched.list);
    free(l->lasting.list);
    free(l->fleeting.list);
    free(l->handed.list);
    buffer_release(&l->gone);
    buffer_release(&l->scratch);
}

static uint32_t list_add(struct ledger_list *list, struct record *r)
{
    if (list->count == list->capacity) {
        CHECK(list->count < RECORDS_MAX);
        list->capacity = list->capacity == 0 ? 64 : list->capacity * 2;
        list->list = check_realloc(list->list, list->capacity * sizeof(struct record *));
    }
    list->list[list->count++] = r;
    return list->count;
}

/* Fills the gap at 1-based `place` with the last; tells which that was, or NULL. */
static struct record *list_take_out(struct ledger_list *list, uint32_t place)
{
    struct record *last = list->list[--list->count];
    if (place - 1 == list->count)
        return NULL;
    list->list[place - 1] = last;
    return last;
}

void ledger_touch(struct ledger *l, struct record *r)
{
    if (r->touched == 0)
        r->touched = list_add(&l->touched, r) & 0x1fffffffu;
}

static void untouch(struct ledger *l, struct record *r)
{
    struct record *moved = list_take_out(&l->touched, r->touched);
    if (moved != NULL)
        moved->touched = r->touched;
    r->touched = 0;
}

static bool is_fleeting(const struct record *r)
{
    return r->kind == RECORD_ANSWER || r->kind == RECORD_SESSION || r->kind == RECORD_META;
}

static struct ledger_list *dirty_of(struct ledger *l, const struct record *r)
{
    return is_fleeting(r) ? &l->fleeting : &l->lasting;
}

/* Is it in the list? What was handed over with an earlier checkpoint only thinks so. */
static void unhand(struct ledger *l, struct record *r)
{
    uint32_t place = r->dirty;
    r->handed = 0;
    r->dirty = 0;
    if (place > l->handed.count || l->handed.list[place - 1] != r)
        return;
    struct record *moved = list_take_out(&l->handed, place);
    if (moved != NULL)
        moved->dirty = place & RECORD_PLACE_MASK;
}

static void make_dirty(struct ledger *l, struct record *r)
{
    if (r->handed)
        unhand(l, r);
    if (r->dirty == 0)
        r->dirty = list_add(dirty_of(l, r), r) & RECORD_PLACE_MASK;
}

static void undirty(struct ledger *l, struct record *r)
{
    struct record *moved = list_take_out(dirty_of(l, r), r->dirty);
    if (moved != NULL)
        moved->dirty = r->dirty;
    r->dirty = 0;
}

void ledger_count_out(struct ledger *l, struct record *r)
{
    if (!r->counted)
        return;
    uint64_t bytes = record_bytes(r);
    l->bytes -= bytes;
    quota_charge_record(r, -(int64_t)bytes);
    for (int lane = 0; lane < 2; lane++)
        l->hash[lane] -= r->hash[lane];
    r->counted = 0;
}

static void count_in(struct ledger *l, struct record *r)
{
    uint64_t bytes = record_bytes(r);
    l->bytes += bytes;
    quota_charge_record(r, (int64_t)bytes);
    for (int lane = 0; lane < 2; lane++)
        l->hash[lane] += r->hash[lane];
    r->counted = 1;
}

/* Their keys have a number that only rises: once removed, never there again. */
static bool goes_for_ever(const struct record *r)
{
    return r->kind == RECORD_ANSWER || r->kind == RECORD_PAST || r->kind == RECORD_SESSION ||
           r->kind == RECORD_VERSION;
}

static void note_removed(struct ledger *l, struct slice key)
{
    struct ledger_removed *removed = check_malloc(sizeof *removed + key.length);
    memcpy(removed->bytes, key.data, key.length);
    removed->key = slice_of(removed->bytes, key.length);
    CHECK(avl_insert(&l->removed, &removed->by_key, &removed->key, compare_removed) == NULL);
}

void ledger_remove(struct state *s, struct record *r)
{
    struct ledger *l = &s->ledger;
    ledger_count_out(l, r);
    if (l->root != NULL)
        root_removed(l->root, r);
    if (r->touched != 0)
        untouch(l, r);
    if (r->handed)
        unhand(l, r);
    else if (r->dirty != 0)
        undirty(l, r);
    if (!r->stored)
        return;
    buffer_clear(&l->scratch);
    record_put_key(s, r, &l->scratch);
    if (goes_for_ever(r)) {
        buffer_put_slice(&l->gone, buffer_slice(&l->scratch));
        l->gone_count++;
    } else {
        note_removed(l, buffer_slice(&l->scratch));
    }
    r->stored = 0;
}

static size_t unhashed_bytes(struct slice answer)
{
    return answer.length - answer_hashed_bytes(answer);
}

/* The scratch buffer holds length of key, key, value: one text for one record. */
static void hash_scratch(struct ledger *l, uint64_t hash[2])
{
    struct slice encoding = buffer_slice(&l->scratch);
    for (int lane = 0; lane < 2; lane++)
        hash[lane] = hash_bytes(lane_seeds[lane], encoding);
}

static void put_key_length(struct buffer *b, size_t key_length)
{
    CHECK(key_length <= UINT32_MAX);
    for (int i = 0; i < 4; i++)
        b->data[i] = (uint8_t)(key_length >> (8 * i));
}

static bool take_back_to_life(struct avl *from, struct slice key)
{
    if (from->count == 0)
        return false;
    struct avl_node *found = avl_find(from, &key, compare_removed);
    if (found == NULL)
        return false;
    free_removed(from, container_of(found, struct ledger_removed, by_key));
    return true;
}

/* A key that the last checkpoint has, and that came back to life. */
static bool was_removed(struct ledger *l, struct slice key)
{
    return take_back_to_life(&l->removed, key) || take_back_to_life(&l->handed_removed, key);
}

static void settle(struct state *s, struct record *r)
{
    struct ledger *l = &s->ledger;
    bool is_new = !r->counted;
    ledger_count_out(l, r);
    buffer_clear(&l->scratch);
    buffer_put_u32(&l->scratch, 0);
    record_put_key(s, r, &l->scratch);
    size_t key_length = l->scratch.length - 4;
    put_key_length(&l->scratch, key_length);
    if (is_new && !goes_for_ever(r) && was_removed(l, slice_of(l->scratch.data + 4, key_length)))
        r->stored = 1;
    record_put_value(s, r, &l->scratch);
    if (r->kind == RECORD_ANSWER)
        l->scratch.length -= unhashed_bytes(kept_answer(container_of(r, struct kept, record)));
    hash_scratch(l, r->hash);
    count_in(l, r);
    make_dirty(l, r);
    if (l->root != NULL)
        root_changed(l->root, r);
}

void ledger_settle(struct state *s)
{
    struct ledger *l = &s->ledger;
    enum { AHEAD = 4 };
    for (uint32_t i = 0; i < l->touched.count; i++) {
        if (i + AHEAD < l->touched.count)
            __builtin_prefetch(l->touched.list[i + AHEAD], 1);
        l->touched.list[i]->touched = 0;
        settle(s, l->touched.list[i]);
    }
    l->touched.count = 0;
}

void ledger_hash(uint64_t sum[2], struct slice key, struct slice value)
{
    enum { SEQ_BYTES = 8 }; /* before the packed answer */
    struct buffer b = BUFFER_INIT;
    if (key.length > 0 && key.data[0] == RECORD_ANSWER && value.length > SEQ_BYTES)
        value.length -= unhashed_bytes(slice_of(value.data + SEQ_BYTES, value.length - SEQ_BYTES));
    buffer_put_slice(&b, key);
    buffer_put(&b, value.data, value.length);
    for (int lane = 0; lane < 2; lane++)
        sum[lane] += hash_bytes(lane_seeds[lane], buffer_slice(&b));
    buffer_release(&b);
}

void ledger_loaded(struct ledger *l, struct record *r, struct slice key, struct slice value)
{
    r->hash[0] = r->hash[1] = 0;
    ledger_hash(r->hash, key, value);
    count_in(l, r);
    r->stored = 1;
}

static void clean_list(struct ledger_list *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        list->list[i]->dirty = 0;
        list->list[i]->handed = 0;
        list->list[i]->stored = 1;
    }
    list->count = 0;
}

void ledger_clean(struct ledger *l)
{
    CHECK(!l->returning);
    clean_list(&l->lasting);
    clean_list(&l->fleeting);
    ledger_forget_removed(l);
}

struct slice ledger_gone_left(const struct ledger *l)
{
    if (l->gone_count == 0)
        return slice_of(NULL, 0);
    return slice_of(l->gone.data + l->gone_taken, l->gone.length - l->gone_taken);
}

/* ---- piece by piece ---- */

size_t ledger_changes_count(const struct ledger *l)
{
    size_t returning = l->returning ? l->handed.count + l->handed_removed.count : 0;
    return returning + l->lasting.count + l->fleeting.count + l->removed.count + l->gone_count;
}

static size_t take_gone(struct ledger *l, ledger_take *take, void *context)
{
    struct slice left = ledger_gone_left(l);
    struct reader r = reader_of(left);
    struct slice key = reader_slice(&r);
    take(context, key, slice_of(NULL, 0));
    l->gone_taken += left.length - r.left;
    l->gone_handed++;
    if (--l->gone_count == 0 && !l->keeps)
        forget_gone(l);
    return key.length;
}

static size_t take_removed(struct ledger *l, ledger_take *take, void *context)
{
    struct ledger_removed *removed =
        container_of(avl_first(&l->removed), struct ledger_removed, by_key);
    size_t length = removed->key.length;
    take(context, removed->key, slice_of(NULL, 0));
    if (!l->keeps) {
        free_removed(&l->removed, removed);
        return length;
    }
    avl_remove(&l->removed, &removed->by_key);
    CHECK(avl_insert(&l->handed_removed, &removed->by_key, &removed->key, compare_removed) == NULL);
    return length;
}

/* What changes all the time comes last: taken earlier it would have to be taken
 * again. Of the rest, each in its turn: the place of one that was taken goes to the
 * latest change, which then waits for all others. */
static struct record *next_dirty(struct ledger *l)
{
    struct ledger_list *list = l->lasting.count > 0 ? &l->lasting : &l->fleeting;
    if (l->hand >= list->count)
        l->hand = 0;
    return list->list[l->hand++];
}

static size_t take_dirty(struct state *s, struct buffer *value, ledger_take *take, void *context)
{
    struct ledger *l = &s->ledger;
    struct record *r = next_dirty(l);
    buffer_clear(&l->scratch);
    record_put_key(s, r, &l->scratch);
    buffer_clear(value);
    buffer_extend(value, 0); /* so that an empty value is not NULL */
    record_put_value(s, r, value);
    take(context, buffer_slice(&l->scratch), buffer_slice(value));
    undirty(l, r);
    r->stored = 1;
    if (l->keeps) {
        r->dirty = list_add(&l->handed, r) & RECORD_PLACE_MASK;
        r->handed = 1;
    }
    return l->scratch.length + value->length;
}

void ledger_take_changes(struct state *s, size_t bytes, ledger_take *take, void *context)
{
    struct ledger *l = &s->ledger;
    struct buffer value = BUFFER_INIT;
    size_t taken = 0;
    CHECK(l->touched.count == 0 && !l->returning);
    /* What was removed first: a key that comes back is put later than it is removed. */
    while (l->gone_count > 0 && taken < bytes)
        taken += take_gone(l, take, context);
    while (l->removed.count > 0 && taken < bytes)
        taken += take_removed(l, take, context);
    while (l->lasting.count + l->fleeting.count > 0 && taken < bytes)
        taken += take_dirty(s, &value, take, context);
    buffer_release(&value);
}

/* ---- what was handed over, until it is known to be saved ---- */

/* The first keys of `gone` are not needed any more. */
static void drop_gone(struct ledger *l)
{
    struct slice left = ledger_gone_left(l);
    if (left.length > 0)
        memmove(l->gone.data, left.data, left.length);
    l->gone.length = left.length;
    l->gone_taken = 0;
    l->gone_handed = 0;
}

/* Of a checkpoint that was lost. */
static void return_handed(struct ledger *l, size_t most)
{
    if (!l->returning)
        return;
    for (; most > 0 && l->handed.count > 0; most--)
        make_dirty(l, l->handed.list[l->handed.count - 1]);
    for (; most > 0 && l->handed_removed.count > 0; most--) {
        struct avl_node *first = avl_first(&l->handed_removed);
        struct ledger_removed *removed = container_of(first, struct ledger_removed, by_key);
        avl_remove(&l->handed_removed, first);
        CHECK(avl_insert(&l->removed, first, &removed->key, compare_removed) == NULL);
    }
    l->returning = l->handed.count + l->handed_removed.count > 0;
}

bool ledger_is_tidy(const struct ledger *l)
{
    return !l->returning && l->discarded == NULL;
}

void ledger_tidy(struct ledger *l)
{
    if (l->returning)
        return_handed(l, LEDGER_TIDY_ITEMS);
    else
        free_discarded(l, LEDGER_TIDY_ITEMS);
}

void ledger_begin(struct ledger *l, bool keeps)
{
    return_handed(l, SIZE_MAX);
    forget_handed(l);
    drop_gone(l);
    l->keeps = keeps;
}

void ledger_saved(struct ledger *l)
{
    ledger_begin(l, false);
}

bool ledger_lost(struct ledger *l)
{
    if (!l->keeps)
        return false;
    l->keeps = false;
    l->returning = true;
    return_handed(l, LEDGER_TIDY_ITEMS);
    l->gone_count += l->gone_handed;
    l->gone_taken = l->gone_handed = 0;
    return true;
}

void ledger_unclean(struct ledger *l, struct record *r)
{
    r->stored = 0;
    make_dirty(l, r);
}
