/* links.c - see links.h. The key of a link is its session's id; that of the key set is empty, and
 * that of the level is one zero byte. */
#include "coordd/state/byzantine/links.h"

#include <stdlib.h>
#include <string.h>

#include "coordd/state/session.h"
#include "libcoord/base/check.h"

struct link_record {
    struct record record;
    struct avl_node by_session, by_nonce, by_id; /* in by_id only once the link has ended */
    struct state_link value;
};

AVL_BY_NUMBER(by_session, struct link_record, by_session, value.session)

static int by_nonce(const void *key, const struct avl_node *node)
{
    return memcmp(key, container_of(node, struct link_record, by_nonce)->value.nonce,
                  STATE_NONCE_BYTES);
}

static int by_id(const void *key, const struct avl_node *node)
{
    const struct state_link *a = key, *b = &container_of(node, struct link_record, by_id)->value;

    return a->id != b->id ? compare_numbers(a->id, b->id) : compare_numbers(a->session, b->session);
}

static struct link_record *find(const struct state *s, uint64_t session)
{
    struct avl_node *node = avl_find(&s->links.by_session, &session, by_session);

    return container_of_or_null(node, struct link_record, by_session);
}

static struct link_record *find_nonce(const struct state *s, const uint8_t *nonce)
{
    struct avl_node *node = avl_find(&s->links.by_nonce, nonce, by_nonce);

    return container_of_or_null(node, struct link_record, by_nonce);
}

/* Adds a link, whose session and nonce must not have one yet. */
static struct link_record *add(struct state *s, const struct state_link *value)
{
    struct link_record *l = check_calloc(1, sizeof *l);

    record_init(&l->record, RECORD_LINK);
    l->value = *value;
    (void)avl_insert(&s->links.by_session, &l->by_session, &value->session, by_session);
    (void)avl_insert(&s->links.by_nonce, &l->by_nonce, value->nonce, by_nonce);
    if (value->ended)
        (void)avl_insert(&s->links.ended, &l->by_id, value, by_id);
    return l;
}

static void detach(struct state *s, struct link_record *l)
{
    avl_remove(&s->links.by_session, &l->by_session);
    avl_remove(&s->links.by_nonce, &l->by_nonce);
    if (l->value.ended)
        avl_remove(&s->links.ended, &l->by_id);
    free(l);
}

static void drop(struct state *s, struct link_record *l)
{
    ledger_remove(s, &l->record);
    detach(s, l);
}

static void changed(struct state *s, struct record *r)
{
    ledger_touch(&s->ledger, r);
    ledger_settle(s);
}

/* ---- for the replica ---- */

void state_set_key_set(struct state *s, struct slice key_set)
{
    CHECK(key_set.length > 0 && key_set.length <= KEY_SET_BYTES_MAX);
    if (!is_byzantine(s)) { /* room for what a Paxos cell keeps as late answers (state/session.h) */
        s->limits.session_window *= 2;
        ledger_touch(&s->ledger, &s->record);
    }
    buffer_clear(&s->links.key_set);
    buffer_put(&s->links.key_set, key_set.data, key_set.length);
    changed(s, &s->links.record);
}

struct slice state_key_set(const struct state *s)
{
    return buffer_slice(&s->links.key_set);
}

uint32_t state_level(const struct state *s)
{
    return s->links.level != 0 ? s->links.level : LINKS_LEVEL_FIRST;
}

static struct record *set_level(struct state *s, uint32_t level)
{
    if (s->links.level == 0)
        record_init(&s->links.level_record, RECORD_LINK);
    s->links.level = level;
    return &s->links.level_record;
}

void state_set_level(struct state *s, uint32_t level)
{
    CHECK(is_byzantine(s) && level > state_level(s) && level <= LINKS_LEVEL_MAX);
    changed(s, set_level(s, level));
}

const struct state_link *state_link(const struct state *s, uint64_t session)
{
    const struct link_record *l = find(s, session);

    return l == NULL ? NULL : &l->value;
}

const struct state_link *state_link_of_nonce(const struct state *s, const uint8_t *nonce)
{
    const struct link_record *l = find_nonce(s, nonce);

    return l == NULL ? NULL : &l->value;
}

uint64_t state_links_floor(const struct state *s)
{
    return s->links.floor;
}

const char *state_session_principal(const struct state *s, uint64_t session)
{
    const struct session *found = sessions_find(s, session);

    return found == NULL ? NULL : found->principal;
}

void state_link_begin(struct state *s, uint64_t session, uint64_t id, const uint8_t *tag)
{
    const struct session *owner = sessions_find(s, session);
    struct link_record *l;

    CHECK(is_byzantine(s) && owner != NULL && owner->keep == NULL);
    l = find_nonce(s, owner->nonce);
    if (l == NULL || l->value.session != session) {
        struct state_link value = {.session = session};

        if (l != NULL)
            drop(s, l);
        memcpy(value.nonce, owner->nonce, sizeof value.nonce);
        l = add(s, &value);
    }
    l->value.id = id;
    l->value.number = 0;
    memcpy(l->value.tag, tag, sizeof l->value.tag);
    if (session_hold(owner) == STATE_HOLD_NONE)
        l->value.renewal = id;
    changed(s, &l->record);
}

void state_link_advance(struct state *s, uint64_t session)
{
    struct link_record *l = find(s, session);

    CHECK(l != NULL && !l->value.ended);
    l->value.number++;
    changed(s, &l->record);
}

void state_link_end(struct state *s, uint64_t session)
{
    struct link_record *l = find(s, session);

    if (l == NULL || l->value.ended)
        return;
    l->value.ended = true;
    (void)avl_insert(&s->links.ended, &l->by_id, &l->value, by_id);
    changed(s, &l->record);
    if (s->links.ended.count <= LINKS_ENDED_MAX)
        return;
    l = container_of(avl_first(&s->links.ended), struct link_record, by_id);
    if (s->links.floor < l->value.id)
        s->links.floor = l->value.id;
    drop(s, l);
    changed(s, &s->links.record);
}

/* ---- records ---- */

void links_walk(const struct state *s, void (*see)(void *context, const struct record *r),
                void *context)
{
    if (is_byzantine(s))
        see(context, &s->links.record);
    if (s->links.level != 0)
        see(context, &s->links.level_record);
    for (struct avl_node *at = avl_first(&s->links.by_session); at != NULL; at = avl_next(at))
        see(context, &container_of(at, struct link_record, by_session)->record);
}

void links_put_key(const struct state *s, const struct record *r, struct buffer *key)
{
    if (r == &s->links.level_record)
        buffer_put_u8(key, 0);
    else if (r != &s->links.record)
        record_put_number(key, container_of(r, struct link_record, record)->value.session);
}

void links_put_value(const struct state *s, const struct record *r, struct buffer *value)
{
    const struct state_link *l;

    if (r == &s->links.level_record) {
        buffer_put_u32(value, s->links.level);
        return;
    }
    if (r == &s->links.record) {
        buffer_put_u64(value, s->links.floor);
        buffer_put(value, s->links.key_set.data, s->links.key_set.length);
        return;
    }
    l = &container_of(r, struct link_record, record)->value;
    buffer_put(value, l->tag, sizeof l->tag);
    buffer_put(value, l->nonce, sizeof l->nonce);
    buffer_put_u64(value, l->id);
    buffer_put_u64(value, l->number);
    buffer_put_u64(value, l->renewal);
    buffer_put_u8(value, l->ended);
}

static struct record *load_key_set(struct state *s, struct slice value)
{
    struct reader r = reader_of(value);

    s->links.floor = reader_u64(&r);
    if (r.failed || r.left == 0 || r.left > KEY_SET_BYTES_MAX)
        return NULL;
    value = reader_bytes(&r, r.left);
    buffer_put(&s->links.key_set, value.data, value.length);
    return &s->links.record;
}

static struct record *load_level(struct state *s, struct slice value)
{
    struct reader r = reader_of(value);
    uint32_t level = reader_u32(&r);

    if (!reader_done(&r) || !is_byzantine(s) || level <= state_level(s) || level > LINKS_LEVEL_MAX)
        return NULL;
    return set_level(s, level);
}

struct record *links_load(struct state *s, struct slice key, struct slice value)
{
    struct reader r = reader_of(value);
    struct slice tag = reader_bytes(&r, LINK_TAG_BYTES);
    struct slice nonce = reader_bytes(&r, STATE_NONCE_BYTES);
    struct state_link l = {0};
    uint8_t ended;

    if (key.length == 0)
        return load_key_set(s, value);
    if (key.length == 1 && key.data[0] == 0)
        return load_level(s, value);
    l.id = reader_u64(&r);
    l.number = reader_u64(&r);
    l.renewal = reader_u64(&r);
    ended = reader_u8(&r);
    if (!reader_done(&r) || key.length != 8 || ended > 1 || !is_byzantine(s) ||
        find_nonce(s, nonce.data) != NULL)
        return NULL;
    l.session = record_number(key);
    l.ended = ended == 1;
    memcpy(l.tag, tag.data, sizeof l.tag);
    memcpy(l.nonce, nonce.data, sizeof l.nonce);
    return &add(s, &l)->record;
}

const char *links_check(const struct state *s)
{
    if (s->links.ended.count > LINKS_ENDED_MAX)
        return "links: too many are ended";
    if (s->links.by_session.count > 0 && s->links.key_set.length == 0)
        return "links: there is no key set";
    if (s->links.by_nonce.count != s->links.by_session.count)
        return "links: two have one nonce";
    for (struct avl_node *at = avl_first(&s->links.by_session); at != NULL; at = avl_next(at)) {
        const struct state_link *l = &container_of(at, struct link_record, by_session)->value;
        const struct session *owner = sessions_find(s, l->session);

        if (l->session > s->sessions_opened || l->renewal > l->id)
            return "links: a number is from the future";
        if (l->ended ? owner != NULL : owner == NULL || sessions_find_nonce(s, l->nonce) != owner)
            return "links: session";
    }
    return NULL;
}

void links_forget_all(struct state *s)
{
    for (struct avl_node *first; (first = avl_first(&s->links.by_session)) != NULL;)
        drop(s, container_of(first, struct link_record, by_session));
    s->links.floor = 0;
    if (is_byzantine(s))
        ledger_touch(&s->ledger, &s->links.record);
}

void links_free_all(struct state *s)
{
    for (struct avl_node *first; (first = avl_first(&s->links.by_session)) != NULL;)
        detach(s, container_of(first, struct link_record, by_session));
    buffer_release(&s->links.key_set);
}
