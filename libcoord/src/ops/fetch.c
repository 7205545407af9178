/* fetch.c - gets the large values that the leader has left out from the stream of stale reads. */
#include "libcoord/src/ops/fetch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

/* ---- one value ---- */

static bool take_value(struct call *c, const Coord__V1__Answer *answer)
{
    struct fetch *f = c->state;
    if (answer->body_case != COORD__V1__ANSWER__BODY_CONTENT || answer->content->stat == NULL)
        return false;
    const ProtobufCBinaryData data = answer->content->data;
    f->got = (struct fetch_value){answer->content->stat->content_generation, data.len};
    f->content = check_strndup((const char *)data.data, data.len);
    return true;
}

static call_step ask;

static coord_error answered(struct call *c, coord_error e)
{
    struct fetch *f = c->state;
    int64_t waited_ns = now_ns() - f->began_ns;
    enum fetch_verdict verdict = FETCH_FROM_LEADER;
    if (f->fate == READ_ANSWERED && (e == COORD_OK || e == COORD_ERR_NO_NODE))
        verdict = fetch_judge(f->wanted, f->got, c->result.revision, waited_ns);
    if (verdict == FETCH_TAKE)
        return COORD_OK;
    free(f->content);
    f->content = NULL;
    if (verdict == FETCH_AGAIN)
        return call_pause(c, fetch_pause_ms(waited_ns), ask);
    return f->fate == READ_AGAIN ? ask(c, e) : COORD_OK;
}

static coord_error ask(struct call *c, coord_error e)
{
    struct fetch *f = c->state;
    if (e != COORD_OK)
        return e;
    f->got = (struct fetch_value){0};
    c->take = take_value;
    call_then(c, answered);
    return call_stream_read(c, buffer_slice(&f->read), &f->fate);
}

static coord_error end_fetch(struct call *c, coord_error e)
{
    buffer_release(&((struct fetch *)c->state)->read);
    return e;
}

/* Sets the state's `content`, unless the stream cannot supply it. */
static coord_error op_fetch(struct call *c, char *path, struct fetch_value wanted)
{
    struct fetch *f = c->state;
    Coord__V1__Get get = COORD__V1__GET__INIT;
    get.path = path;
    get.only_generation = wanted.generation;
    Coord__V1__Read *read = READ_OF(GET, get, &get);
    read->freshness = COORD__V1__FRESHNESS__STALE;
    coord__v1__read__pack(read, buffer_extend(&f->read, coord__v1__read__get_packed_size(read)));
    f->wanted = wanted;
    f->began_ns = now_ns();
    call_then(c, end_fetch);
    return ask(c, COORD_OK);
}

bool fetch_may_serve(coord_session *session, size_t values_count)
{
    return fetch_is_worthwhile(values_count, read_stream_trip_ns(session->client));
}

static coord_error return_content(struct call *c, coord_error e)
{
    c->result.content = ((struct fetch *)c->state)->content;
    return e;
}

char *fetch_content(coord_session *session, const char *path, struct fetch_value wanted,
                    int64_t deadline_ms)
{
    void *content = NULL;
    struct call c = {.ret = RETURNS(.content = &content)};
    coord_error e = call_begin_path(&c, session, path, deadline_ms);
    if (e == COORD_OK) {
        (void)call_state(&c, sizeof(struct fetch));
        call_then(&c, return_content);
        e = op_fetch(&c, c.path, wanted);
    }
    return call_run(&c, e) == COORD_OK ? content : NULL;
}

/* ---- a node, alone or with its children ---- */

/* The nodes of a result are numbered. Its children come first, and then its own node. */
static size_t own_index(const coord_result *r)
{
    return r->children != NULL ? r->children->count : 0;
}

static const coord_stat *stat_at(const coord_result *r, size_t index)
{
    return index < own_index(r) ? &r->children->entries[index].stat : &r->stat;
}

static bool lacks_content(const coord_result *r, size_t index)
{
    size_t length = index < own_index(r) ? r->children->entries[index].length : r->length;
    return length < stat_at(r, index)->content_bytes;
}

/* The caller frees the path. */
static char *path_at(const struct call *c, size_t index)
{
    const coord_children *all = c->result.children;
    if (index == own_index(&c->result))
        return check_strdup(c->path);
    const char *folder = strcmp(c->path, "/") == 0 ? "" : c->path, *name = all->entries[index].name;
    size_t bytes = strlen(folder) + strlen(name) + sizeof "/";
    char *path = check_malloc(bytes);
    (void)snprintf(path, bytes, "%s/%s", folder, name);
    return path;
}

/* Moves the fetched content into the result. */
static void put_content(coord_result *r, struct fetch *f)
{
    CHECK(f->got.generation == stat_at(r, f->index)->content_generation);
    if (f->index < own_index(r)) {
        coord_child *child = &r->children->entries[f->index];
        free(unconst(child->content));
        child->content = f->content;
        child->length = f->got.length;
    } else {
        free(unconst(r->content));
        r->content = f->content;
        r->length = f->got.length;
    }
    f->content = NULL;
}

static coord_error read_whole(struct call *c)
{
    bool has_children = c->result.children != NULL;
    result_clear(&c->result);
    return has_children ? op_children(c) : op_get(c, COORD_LEASE);
}

static coord_error fetch_next(struct call *c);

static coord_error fetched(struct call *c, coord_error e)
{
    struct fetch *f = c->state;
    if (f->content == NULL)
        return e != COORD_OK ? e : read_whole(c);
    put_content(&c->result, f);
    c->result.revision = f->revision;
    return fetch_next(c);
}

static coord_error fetch_next(struct call *c)
{
    struct fetch *f = c->state;
    const coord_result *r = &c->result;
    size_t count = 0;
    for (size_t i = f->index; i <= own_index(r); i++)
        count += lacks_content(r, i);
    if (count == 0)
        return COORD_OK;
    if (!fetch_may_serve(c->session, count))
        return read_whole(c);
    while (!lacks_content(r, f->index))
        f->index++;
    const coord_stat *stat = stat_at(r, f->index);
    char *path = path_at(c, f->index);
    call_then(c, fetched);
    coord_error e =
        op_fetch(c, path, (struct fetch_value){stat->content_generation, stat->content_bytes});
    free(path);
    return e;
}

static coord_error leader_answered(struct call *c, coord_error e)
{
    if (e != COORD_OK)
        return e;
    ((struct fetch *)c->state)->revision = c->result.revision;
    return fetch_next(c);
}

/* The members of a Byzantine cell have no such stream. */
static uint32_t inline_bytes_max(const struct call *c)
{
    return client_is_byzantine(c->client) ? 0 : FETCH_INLINE_BYTES_MAX;
}

coord_error op_children_fetching(struct call *c)
{
    call_then(c, leader_answered);
    return op_children_up_to(c, inline_bytes_max(c));
}

static coord_error op_get_fetching(struct call *c)
{
    Coord__V1__Get get = COORD__V1__GET__INIT;
    get.path = c->path;
    get.content_bytes_max = inline_bytes_max(c);
    (void)call_state(c, sizeof(struct fetch));
    call_then(c, leader_answered);
    return call_read(c, READ_OF(GET, get, &get), take_content);
}

coord_error fetch_get_async(coord_session *session, const char *path, int64_t deadline_ms,
                            coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    coord_error e = call_begin_path(c, session, path, deadline_ms);
    return call_run(c, e != COORD_OK ? e : op_get_fetching(c));
}
