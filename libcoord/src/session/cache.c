/* cache.c - see cache.h. */
#include "libcoord/src/session/cache.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/avl.h"
#include "libcoord/base/check.h"

struct cache_entry {
    struct cache_entry *next; /* in its bucket */
    struct list link;         /* in cache.entries */
    uint64_t hash;
    Coord__V1__Answer answer; /* points into this entry */
    Coord__V1__Content content;
    Coord__V1__Stat stat;
    size_t path_length, bytes;
    char data[]; /* the path with a NUL, the content, the message with a NUL */
};

/* Eight bytes at a time. It need not be the same anywhere else, and a program that uses the
 * library need not bring another one for it. */
static uint64_t hash_of(struct slice path)
{
    const uint64_t factor = UINT64_C(0x9e3779b97f4a7c15);
    uint64_t hash = path.length, piece;
    size_t at = 0;
    for (; at + sizeof piece <= path.length; at += sizeof piece) {
        memcpy(&piece, path.data + at, sizeof piece);
        hash = (hash ^ piece) * factor;
        hash ^= hash >> 32;
    }
    for (piece = 0; at < path.length; at++) /* a partial memcpy would stall the next load */
        piece = piece << 8 | path.data[at];
    hash = (hash ^ piece) * factor;
    return hash ^ hash >> 32;
}

void cache_init(struct cache *c)
{
    *c = (struct cache){.buckets = NULL};
    list_init(&c->entries);
}

static struct cache_entry **find(const struct cache *c, struct slice path, uint64_t hash)
{
    struct cache_entry **at = &c->buckets[hash & (CACHE_BUCKETS - 1)];
    while (*at != NULL &&
           ((*at)->hash != hash || !slice_equal(slice_of((*at)->data, (*at)->path_length), path)))
        at = &(*at)->next;
    return at;
}

static void drop(struct cache *c, struct cache_entry **at)
{
    struct cache_entry *e = *at;
    *at = e->next;
    list_remove(&e->link);
    c->count--;
    c->bytes -= e->bytes;
    free(e);
}

void cache_drop(struct cache *c, struct slice path)
{
    if (c->count == 0)
        return;
    struct cache_entry **at = find(c, path, hash_of(path));
    if (*at != NULL)
        drop(c, at);
}

void cache_clear(struct cache *c)
{
    for (struct list *first; (first = list_first(&c->entries)) != NULL;) {
        struct cache_entry *e = container_of(first, struct cache_entry, link);
        drop(c, find(c, slice_of(e->data, e->path_length), e->hash));
    }
}

void cache_release(struct cache *c)
{
    cache_clear(c);
    free(c->buckets);
    cache_init(c);
}

const Coord__V1__Answer *cache_find(const struct cache *c, struct slice path)
{
    if (c->count == 0)
        return NULL;
    const struct cache_entry *e = *find(c, path, hash_of(path));
    return e == NULL ? NULL : &e->answer;
}

static struct cache_entry *entry_new(struct slice path, const Coord__V1__Answer *answer)
{
    const Coord__V1__Content *content =
        answer->body_case == COORD__V1__ANSWER__BODY_CONTENT ? answer->content : NULL;
    size_t content_length = content == NULL ? 0 : content->data.len;
    size_t message_length = strlen(answer->message);
    size_t bytes = path.length + 1 + content_length + message_length + 1;
    struct cache_entry *e = check_calloc(1, sizeof *e + bytes);
    list_init(&e->link);
    e->bytes = sizeof *e + bytes;
    e->path_length = path.length;
    char *at = e->data;
    memcpy(at, path.data, path.length);
    at += path.length + 1;
    coord__v1__answer__init(&e->answer);
    e->answer.status = answer->status;
    e->answer.revision = answer->revision;
    if (content != NULL) {
        coord__v1__content__init(&e->content);
        e->answer.body_case = COORD__V1__ANSWER__BODY_CONTENT;
        e->answer.content = &e->content;
        e->content.data = (ProtobufCBinaryData){content_length, (uint8_t *)at};
        if (content_length > 0)
            memcpy(at, content->data.data, content_length);
    }
    if (content != NULL && content->stat != NULL) {
        e->stat = *content->stat;
        e->stat.path = e->data;
        e->content.stat = &e->stat;
    }
    at += content_length;
    memcpy(at, answer->message, message_length + 1);
    e->answer.message = at;
    return e;
}

bool cache_put(struct cache *c, struct slice path, const Coord__V1__Answer *answer)
{
    cache_drop(c, path);
    if (c->count == CACHE_ENTRIES_MAX || c->bytes >= CACHE_BYTES_MAX)
        return false;
    if (c->buckets == NULL)
        c->buckets = check_calloc(CACHE_BUCKETS, sizeof(struct cache_entry *));
    struct cache_entry *e = entry_new(path, answer);
    e->hash = hash_of(path);
    struct cache_entry **at = find(c, path, e->hash);
    CHECK(*at == NULL);
    *at = e;
    list_append(&c->entries, &e->link);
    c->count++;
    c->bytes += e->bytes;
    return true;
}
