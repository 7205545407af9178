/* record.c - see record.h. load.c reads what is written here. */
#include "coordd/state/record.h"

#include <string.h>

#include "coordd/state/answer.h"
#include "coordd/state/hand_over.h"
#include "coordd/state/lock.h"
#include "coordd/state/node.h"
#include "coordd/state/path.h"
#include "coordd/state/session.h"
#include "libcoord/base/check.h"

void record_init(struct record *r, enum record_kind kind)
{
    *r = (struct record){.kind = kind};
}

void record_put_number(struct buffer *key, uint64_t number)
{
    uint8_t *out = buffer_extend(key, 8);
    for (int i = 0; i < 8; i++)
        out[i] = (uint8_t)(number >> (56 - 8 * i));
}

uint64_t record_number(struct slice eight_bytes)
{
    CHECK(eight_bytes.length == 8);
    uint64_t number = 0;
    for (int i = 0; i < 8; i++)
        number = number << 8 | eight_bytes.data[i];
    return number;
}

static void put_node_path(struct buffer *key, const struct node *node)
{
    char path[STATE_PATH_BYTES_HARD + 1];
    path_put_key(key, node_path(node, path));
}

/* malloc has a word of its own before each, and rounds up. */
static uint64_t allocated(size_t bytes)
{
    return (bytes + 8 + 15) / 16 * 16;
}

uint64_t record_bytes(const struct record *r)
{
    switch ((enum record_kind)r->kind) {
    case RECORD_SESSION:
        return allocated(sizeof(struct session)) +
               (container_of(r, struct session, record)->keep != NULL ? sizeof(struct keep) : 0);
    case RECORD_NODE:
        return allocated(sizeof(struct node) + container_of(r, struct node, record)->name_length);
    case RECORD_CONTENT:
        return allocated(sizeof(struct content) + container_of(r, struct content, record)->length);
    case RECORD_CLAIM:
        return allocated(sizeof(struct claim)) + allocated(sizeof(struct lock)) +
               container_of(r, struct claim, record)->content.length;
    case RECORD_ANSWER: {
        size_t length = answer_hashed_bytes(kept_answer(container_of(r, struct kept, record)));
        return allocated(sizeof(struct kept) +
                         (length < KEPT_USUAL_BYTES ? KEPT_USUAL_BYTES : length));
    }
    case RECORD_ZNODE:
        return allocated(znode_bytes(container_of(r, struct znode, record)));
    case RECORD_META:
    case RECORD_DELAY:      /* its lock has claims, or few are left without */
    case RECORD_PAST:       /* bounded, and small beside a limit */
    case RECORD_VERSION:    /* likewise */
    case RECORD_ACL:        /* likewise */
    case RECORD_QUOTA:      /* likewise */
    case RECORD_REVOCATION: /* likewise */
    case RECORD_LINK:       /* smaller than its session, or bounded */
    case RECORD_HAND_OVER:
    case RECORD_CLOCK:
        return 0;
    }
    CHECK(false);
}

void record_put_key(const struct state *s, const struct record *r, struct buffer *key)
{
    buffer_put_u8(key, (uint8_t)r->kind);
    switch ((enum record_kind)r->kind) {
    case RECORD_META:
        CHECK(r == &s->record);
        return;
    case RECORD_SESSION:
        record_put_number(key, container_of(r, struct session, record)->id);
        return;
    case RECORD_NODE:
        put_node_path(key, container_of(r, struct node, record));
        return;
    case RECORD_CONTENT:
        put_node_path(key, container_of(r, struct content, record)->node);
        return;
    case RECORD_ZNODE:
        put_node_path(key, container_of(r, struct znode, record)->node);
        return;
    case RECORD_CLAIM: {
        const struct claim *claim = container_of(r, struct claim, record);
        path_put_key(key, lock_path(claim->lock));
        buffer_put_u8(key, 0);
        record_put_number(key, claim->ticket);
        return;
    }
    case RECORD_ANSWER: {
        const struct kept *kept = container_of(r, struct kept, record);
        record_put_number(key, kept->session->id);
        record_put_number(key, kept->order);
        return;
    }
    case RECORD_DELAY:
        path_put_key(key, lock_path(container_of(r, struct delay, record)->lock));
        return;
    case RECORD_PAST:
        record_put_number(key, container_of(r, struct past, record)->first);
        return;
    case RECORD_VERSION:
        version_put_key(s, r, key);
        return;
    case RECORD_HAND_OVER:
    case RECORD_CLOCK:
        return;
    case RECORD_ACL:
        path_put_key(key, container_of(r, struct acl, record)->path);
        return;
    case RECORD_REVOCATION:
        revocation_put_key(container_of(r, struct revocation, record), key);
        return;
    case RECORD_LINK:
        links_put_key(s, r, key);
        return;
    case RECORD_QUOTA:
        quota_put_key(container_of(r, struct quota, record), key);
        return;
    }
    CHECK(false);
}

static void put_meta(const struct state *s, struct buffer *value)
{
    buffer_put_u32(value, RECORD_FORMAT);
    buffer_put(value, s->cell, sizeof s->cell);
    buffer_put_u32(value, s->feature_level);
    buffer_put_u64(value, s->revision);
    buffer_put_u64(value, s->time_ms);
    buffer_put_u64(value, s->leader_ballot);
    buffer_put_u64(value, s->sessions_opened);
    buffer_put_u64(value, s->tickets_given);
    buffer_put_u64(value, s->suffixes_given);
    buffer_put_u32(value, s->limits.content_bytes);
    buffer_put_u32(value, s->limits.path_bytes);
    buffer_put_u32(value, s->limits.component_bytes);
    buffer_put_u32(value, s->limits.path_levels);
    buffer_put_u32(value, s->limits.session_ttl_min_ms);
    buffer_put_u32(value, s->limits.session_ttl_max_ms);
    buffer_put_u32(value, s->limits.session_ephemerals);
    buffer_put_u32(value, s->limits.session_locks);
    buffer_put_u32(value, s->limits.session_waits);
    buffer_put_u32(value, s->limits.session_window);
    buffer_put_u32(value, s->limits.lock_delay_ms);
    buffer_put_u32(value, s->limits.sessions);
    buffer_put_u32(value, s->limits.transaction_parts);
    buffer_put_u32(value, s->limits.transaction_bytes);
    buffer_put_u32(value, s->limits.history_bytes);
    if (s->epoch != 0 || s->versions.started)
        buffer_put_u64(value, s->epoch);
    if (s->versions.started)
        versions_put_meta(&s->versions, value);
}

static void put_session(const struct session *session, struct buffer *value)
{
    buffer_put(value, session->nonce, sizeof session->nonce);
    buffer_put(value, session->secret, sizeof session->secret);
    buffer_put_u32(value, session->ttl_ms);
    buffer_put_u32(value, session->pid);
    buffer_put_u64(value, session->opened_ms);
    buffer_put_u64(value, session->lowest);
    buffer_put_u64(value, session->highest);
    buffer_put_u64(value, session->kept_order);
    buffer_put_u8(value, (uint8_t)((session->killed ? SESSION_KILLED : 0) |
                                   (session->caches ? SESSION_CACHES : 0) |
                                   (session->witnessed ? SESSION_WITNESSED : 0) |
                                   (session->zookeeper ? SESSION_ZOOKEEPER : 0) |
                                   (session->run.count != 0 ? SESSION_RUNS : 0) |
                                   (session->keep != NULL ? SESSION_KEEPS : 0)));
    if (session->run.count != 0)
        buffer_put_u64(value, (uint64_t)session->run.count << 32 | session->run.last_s);
    buffer_put_slice(value, slice_of_string(session->host));
    buffer_put_slice(value, slice_of_string(session->principal));
    if (session->keep != NULL)
        keep_put_value(session->keep, value);
}

static void put_node(const struct state *s, const struct node *node, struct buffer *value)
{
    buffer_put_u64(value, node->instance);
    buffer_put_u64(value, node->content_generation);
    buffer_put_u64(value, node->lock_generation);
    buffer_put_u64(value, node->acl_generation);
    buffer_put_u64(value, node->children_generation);
    buffer_put_u64(value, node->created_ms);
    buffer_put_u64(value, node->modified_ms);
    buffer_put_u64(value, node->ephemeral == NULL ? 0 : node->ephemeral->owner->id);
    const struct hole *hole = &subtree_of(s, node)->hole;
    if (!node->transient && !node->has_past && hole->to == 0)
        return;
    buffer_put_u8(value, (uint8_t)((node->transient ? NODE_TRANSIENT : 0) |
                                   (node->has_past ? NODE_HAS_PAST : 0) |
                                   (hole->to != 0 ? NODE_HAS_HOLE : 0)));
    if (hole->to != 0) {
        buffer_put_u64(value, hole->from);
        buffer_put_u64(value, hole->to);
    }
}

static void put_claim(const struct claim *claim, struct buffer *value)
{
    buffer_put_u64(value, claim->session->id);
    buffer_put_u64(value, claim->handle);
    buffer_put_u64(value, claim->seq);
    buffer_put_u64(value, claim->generation);
    buffer_put_u64(value, claim->since_ms);
    buffer_put_u8(value, (uint8_t)claim->mode);
    buffer_put_u32(value, claim->lock_delay_ms);
    buffer_put_u8(value, claim->acknowledged ? CLAIM_ACKNOWLEDGED : claim->revoked);
    buffer_put_u8(
        value,
        (uint8_t)((claim->sets_content ? CLAIM_SETS_CONTENT : 0) |
                  (claim->stops ? CLAIM_STOPS : 0) | (claim->resigns ? CLAIM_RESIGNS : 0) |
                  (claim->waited_ms != 0 ? CLAIM_WAITED : 0) | (claim->drains ? CLAIM_DRAINS : 0) |
                  (claim->permits != 0 ? CLAIM_APPLIES : 0)));
    if (claim->waited_ms != 0)
        buffer_put_u32(value, claim->waited_ms);
    if (claim->permits != 0)
        buffer_put_u32(value, claim->permits);
    buffer_put(value, claim->content.data, claim->content.length);
}

void record_put_value(const struct state *s, const struct record *r, struct buffer *value)
{
    switch ((enum record_kind)r->kind) {
    case RECORD_META:
        put_meta(s, value);
        return;
    case RECORD_SESSION:
        put_session(container_of(r, struct session, record), value);
        return;
    case RECORD_NODE:
        put_node(s, container_of(r, struct node, record), value);
        return;
    case RECORD_CONTENT: {
        const struct content *content = container_of(r, struct content, record);
        buffer_put(value, content->data, content->length);
        return;
    }
    case RECORD_ZNODE:
        znode_put_value(container_of(r, struct znode, record), value);
        return;
    case RECORD_CLAIM:
        put_claim(container_of(r, struct claim, record), value);
        return;
    case RECORD_ANSWER: {
        const struct kept *kept = container_of(r, struct kept, record);
        buffer_put_u64(value, kept->seq);
        buffer_put(value, kept->data, kept->length);
        return;
    }
    case RECORD_DELAY: {
        const struct delay *delay = container_of(r, struct delay, record);
        buffer_put_u64(value, delay->generation);
        buffer_put_u32(value, delay->delay_ms);
        return;
    }
    case RECORD_PAST:
        past_put_value(container_of(r, struct past, record), is_byzantine(s), value);
        return;
    case RECORD_VERSION:
        version_put_value(s, r, value);
        return;
    case RECORD_HAND_OVER:
        hand_over_put_value(container_of(r, struct hand_over, record), value);
        return;
    case RECORD_ACL:
        acl_put_value(container_of(r, struct acl, record), value);
        return;
    case RECORD_REVOCATION:
        revocation_put_value(container_of(r, struct revocation, record), value);
        return;
    case RECORD_LINK:
        links_put_value(s, r, value);
        return;
    case RECORD_QUOTA:
        quota_put_value(container_of(r, struct quota, record), value);
        return;
    case RECORD_CLOCK:
        buffer_put_u64(value, s->keeps.clock.clock_ms);
        buffer_put_u64(value, s->keeps.clock.wall_ms);
        return;
    }
    CHECK(false);
}
