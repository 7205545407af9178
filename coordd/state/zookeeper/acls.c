/* acls.c - validates ZooKeeper's ACLs, checks permissions against them, and shares equal ones
 * between nodes. */
#include <stdlib.h>
#include <string.h>

#include "coordd/state/text.h"
#include "coordd/state/zookeeper/inner.h"
#include "libcoord/base/check.h"

static bool is(struct slice text, const char *word)
{
    return slice_equal(text, slice_of_string(word));
}

/* ---- ids ---- */

static bool take_number(struct reader *r, uint32_t most, uint32_t *ret)
{
    size_t before = r->left;
    uint32_t number = 0;
    while (r->left > 0 && *r->at >= '0' && *r->at <= '9' && number <= most)
        number = number * 10 + (uint32_t)(reader_u8(r) - '0');
    *ret = number;
    return r->left < before && number <= most;
}

struct network {
    uint32_t address, mask;
};

/* Parses an IPv4 address, with or without a prefix length. */
static bool parse_network(struct slice text, struct network *ret)
{
    struct reader r = reader_of(text);
    uint32_t address = 0, number, bits = 32;
    for (int i = 0; i < 4; i++) {
        if ((i > 0 && reader_u8(&r) != '.') || !take_number(&r, 255, &number))
            return false;
        address = address << 8 | number;
    }
    if (r.left > 0 && (reader_u8(&r) != '/' || !take_number(&r, 32, &bits) || r.left > 0))
        return false;
    *ret = (struct network){address, bits == 0 ? 0 : UINT32_MAX << (32 - bits)};
    return true;
}

static size_t length_before(struct slice text, char stop)
{
    size_t length = 0;
    while (length < text.length && text.data[length] != (uint8_t)stop)
        length++;
    return length;
}

struct slice zk_digest_user(struct slice id)
{
    return slice_of(id.data, length_before(id, ':'));
}

static bool is_digest(struct slice id)
{
    size_t hash_at = zk_digest_user(id).length + 1;
    return hash_at < id.length && memchr(id.data + hash_at, ':', id.length - hash_at) == NULL;
}

bool zk_is_sasl(struct slice scheme)
{
    return is(scheme, "sasl");
}

/* True if the id is accepted as a SASL principal. An id with an @ must have the form
 * NAME[/HOST]@REALM, in which any part may be empty. */
static bool is_principal(struct slice id)
{
    size_t at = length_before(id, '@'), slash = length_before(id, '/');
    for (size_t i = 0; at < id.length && i < id.length; i++) {
        if ((id.data[i] == '@' && i != at) || (id.data[i] == '/' && (i != slash || i > at)))
            return false;
    }
    return id.data != NULL;
}

bool zk_acl_entry_is_valid(struct slice scheme, struct slice id)
{
    struct network network;
    if (is(scheme, "world"))
        return is(id, "anyone");
    if (is(scheme, "ip"))
        return parse_network(id, &network);
    if (zk_is_sasl(scheme))
        return is_principal(id) && text_is_utf8(id);
    if (is(scheme, "digest"))
        return is_digest(id) && text_is_utf8(id);
    return is(scheme, "x509") && length_before(id, '=') < id.length && text_is_utf8(id);
}

/* ---- decisions ---- */

struct reader zk_acl_reader(const struct zk_acl *acl)
{
    return reader_of(slice_of(acl->bytes, acl->length));
}

bool zk_acl_next(struct reader *r, struct zk_acl_entry *ret)
{
    if (r->left == 0)
        return false;
    ret->perms = reader_u32(r);
    ret->scheme = reader_slice(r);
    ret->id = reader_slice(r);
    return !r->failed;
}

static bool matches(const struct zk_acl_entry *entry, const Coord__V1__ZooKeeperId *who)
{
    struct network network, client;
    if (!is(entry->scheme, who->scheme))
        return false;
    if (!is(entry->scheme, "ip"))
        return is(entry->id, who->id);
    return parse_network(entry->id, &network) && parse_network(slice_of_string(who->id), &client) &&
           ((network.address ^ client.address) & network.mask) == 0;
}

bool zk_acl_allows(const struct zk_acl *acl, struct zk_identities who, uint32_t perms)
{
    struct zk_acl_entry entry;
    for (struct reader r = zk_acl_reader(acl); zk_acl_next(&r, &entry);) {
        if ((entry.perms & perms) == 0)
            continue;
        if (is(entry.scheme, "world"))
            return true;
        for (size_t i = 0; i < who.count; i++) {
            if (matches(&entry, who.list[i]))
                return true;
        }
    }
    for (size_t i = 0; i < who.count; i++) {
        if (strcmp(who.list[i]->scheme, "super") == 0)
            return true;
    }
    return false;
}

/* ---- sharing ---- */

AVL_BY_SLICE(by_bytes, struct zk_acl, by_bytes, slice_of(element->bytes, element->length))

static bool is_valid(struct slice bytes)
{
    struct reader r = reader_of(bytes);
    struct zk_acl_entry entry;
    size_t count = 0, text_bytes = 0;
    for (; zk_acl_next(&r, &entry); count++) {
        text_bytes += entry.scheme.length + entry.id.length;
        if (!zk_acl_entry_is_valid(entry.scheme, entry.id))
            return false;
    }
    return reader_done(&r) && count > 0 && count <= ZK_ACL_ENTRIES_MAX &&
           text_bytes <= ZK_ACL_BYTES_MAX;
}

static void list_as_unused(struct zk_acl *acl)
{
    if (acl->is_listed)
        return;
    acl->is_listed = true;
    acl->next_unused = acl->trees->unused;
    acl->trees->unused = acl;
}

struct zk_acl *zk_acl_from_bytes(struct state *s, struct slice bytes)
{
    struct avl_node *found = avl_find(&s->zookeeper.acls, &bytes, by_bytes);
    if (found != NULL)
        return container_of(found, struct zk_acl, by_bytes);
    if (!is_valid(bytes))
        return NULL;
    struct zk_acl *acl = check_calloc(1, sizeof *acl + bytes.length);
    acl->trees = &s->zookeeper;
    acl->length = bytes.length;
    memcpy(acl->bytes, bytes.data, bytes.length);
    avl_insert(&s->zookeeper.acls, &acl->by_bytes, &bytes, by_bytes);
    list_as_unused(acl);
    return acl;
}

struct zk_acl *zk_acl_from_entries(struct state *s, Coord__V1__ZooKeeperAcl *const *entries,
                                   size_t count)
{
    struct buffer bytes = BUFFER_INIT;
    for (size_t i = 0; i < count; i++) {
        buffer_put_u32(&bytes, entries[i]->perms);
        buffer_put_slice(&bytes, slice_of_string(entries[i]->scheme));
        buffer_put_slice(&bytes, slice_of_string(entries[i]->id));
    }
    struct zk_acl *acl = zk_acl_from_bytes(s, buffer_slice(&bytes));
    buffer_release(&bytes);
    return acl;
}

struct zk_acl *zk_acl_for_anyone(struct state *s, uint32_t perms)
{
    Coord__V1__ZooKeeperAcl entry = COORD__V1__ZOO_KEEPER_ACL__INIT, *entries[] = {&entry};
    char scheme[] = "world", id[] = "anyone";
    entry.perms = perms;
    entry.scheme = scheme;
    entry.id = id;
    return zk_acl_from_entries(s, entries, 1);
}

/* Like the node's name, the first FREE_BYTES of its ACL are not counted. The quota `nodes` limits
 * the memory that they take. */
int64_t zk_acl_quota_bytes(const struct zk_acl *acl)
{
    enum { FREE_BYTES = 64 };
    return acl->length > FREE_BYTES ? (int64_t)acl->length - FREE_BYTES : 0;
}

void zk_acl_hold(struct zk_acl *acl)
{
    acl->nodes_count++;
}

void zk_acl_drop(struct zk_acl *acl)
{
    if (--acl->nodes_count == 0)
        list_as_unused(acl);
}

void zk_free_unused_acls(struct state *s)
{
    struct zk_acl *acl;
    while ((acl = s->zookeeper.unused) != NULL) {
        s->zookeeper.unused = acl->next_unused;
        acl->is_listed = false;
        if (acl->nodes_count == 0) {
            avl_remove(&s->zookeeper.acls, &acl->by_bytes);
            free(acl);
        }
    }
}
