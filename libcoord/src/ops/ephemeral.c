/* ephemeral.c - coord_set with COORD_EPHEMERAL: a stat, then a Create or a Put of that instance.
 *
 * The owner of an instance never changes, so the one write that succeeds is atomic. Servers of
 * every version know these commands.
 *
 * Within a session, the asynchronous ephemeral sets of one path run one at a time. Otherwise a set
 * that has to start again could overwrite a later one. A blocking set does not wait for them,
 * because they wait for callbacks. */
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

struct ephemeral {
    struct list place; /* in session->ephemeral_sets */
    const char *path;  /* borrowed from the call */
    bool is_first;     /* it is the first among the sets of its path; under session.mutex */
    coord_write_options options;
    size_t length;
    char bytes[]; /* the content, then the sequencer */
};

static call_step found;

static coord_error look(struct call *c)
{
    call_then(c, found);
    return op_stat(c, COORD_LEASE);
}

/* Starts again if the node was created or deleted after the stat. */
static coord_error written(struct call *c, coord_error e)
{
    return e == COORD_ERR_NODE_EXISTS || e == COORD_ERR_INSTANCE_GONE ? look(c) : e;
}

static coord_error found(struct call *c, coord_error e)
{
    const struct ephemeral *node = c->state;
    const coord_stat *stat = &c->result.stat;
    coord_write_options o = node->options;
    bool missing = e == COORD_ERR_NO_NODE;
    if (e != COORD_OK && !missing)
        return e;
    if (o.if_instance != 0 && (missing || stat->instance != o.if_instance))
        return fail(COORD_ERR_INSTANCE_GONE, "instance: that node was deleted");
    if (missing && o.if_content_generation != 0)
        return e;
    if (!missing && stat->owner_session != c->session->id)
        return fail(COORD_ERR_NODE_EXISTS, "the node exists and %s",
                    stat->owner_session == 0 ? "is permanent" : "belongs to another session");
    call_then(c, written);
    if (missing)
        return op_create(c, slice_of(node->bytes, node->length), &o);
    o.flags = 0;
    o.if_instance = stat->instance;
    return op_put(c, slice_of(node->bytes, node->length), &o);
}

/* Returns the oldest unfinished asynchronous set of `path`, or NULL. session.mutex is held. */
static struct ephemeral *first_of(struct coord_session *s, const char *path)
{
    for (struct list *at = s->ephemeral_sets.next; at != &s->ephemeral_sets; at = at->next)
        if (strcmp(container_of(at, struct ephemeral, place)->path, path) == 0)
            return container_of(at, struct ephemeral, place);
    return NULL;
}

static coord_error dequeue(struct call *c, coord_error e)
{
    struct ephemeral *node = c->state;
    pthread_mutex_lock(&c->session->mutex);
    list_remove(&node->place);
    struct ephemeral *next = first_of(c->session, c->path);
    if (next != NULL) {
        next->is_first = true;
        session_look(c->session); /* ends the wait of that set */
    }
    pthread_mutex_unlock(&c->session->mutex);
    return e;
}

static coord_error is_first(const struct call *c)
{
    const struct ephemeral *node = c->state;
    return node->is_first ? COORD_OK : CALL_PENDING;
}

static coord_error start(struct call *c, coord_error e)
{
    return e != COORD_OK ? e : look(c);
}

static coord_error enqueue(struct call *c)
{
    struct ephemeral *node = c->state;
    node->path = c->path;
    pthread_mutex_lock(&c->session->mutex);
    node->is_first = first_of(c->session, c->path) == NULL;
    list_append(&c->session->ephemeral_sets, &node->place);
    pthread_mutex_unlock(&c->session->mutex);
    call_then(c, dequeue);
    call_then(c, start);
    return call_until(c, is_first);
}

coord_error op_put_ephemeral(struct call *c, struct slice content, const coord_write_options *o)
{
    size_t sequencer_bytes = o->if_sequencer != NULL ? strlen(o->if_sequencer) + 1 : 0;
    struct ephemeral *node = call_state(c, sizeof *node + content.length + sequencer_bytes);
    node->options = *o;
    node->length = content.length;
    if (content.length > 0)
        (void)memcpy(node->bytes, content.data, content.length);
    if (o->if_sequencer != NULL)
        node->options.if_sequencer =
            memcpy(node->bytes + content.length, o->if_sequencer, sequencer_bytes);
    return c->is_async ? enqueue(c) : look(c);
}
