/* link.c - the bytes of one link: a ring of messages out, one write at a time,
 * one receive posted. Messages are never joined: each is an envelope.
 *
 * The peers of a Byzantine cell are paced: one that floods a server with signatures gets half of
 * the thread's time. Its messages wait at the sender, and none is lost. */
#include "coordd/rpc/link.h"

#include <stdlib.h>

#include "coordd/os/clock.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum {
    LINK_QUEUE_COUNT_MIN = 16,
    LINK_PACE = 2,       /* a paced peer gets one in so many parts of the time, */
    LINK_CREDIT_MS = 40, /* and may be so far ahead of that */
};

void link_start(struct link *l, const grpc_op *ops, size_t count, struct rpc_tag *tag)
{
    l->tags_out++;
    rpc_start_batch(l->call, ops, count, tag);
}

static void link_receive(struct link *l)
{
    grpc_op op = {.op = GRPC_OP_RECV_MESSAGE};
    op.data.recv_message.recv_message = &l->incoming;
    link_start(l, &op, 1, &l->on_message);
}

/* CPU time is counted, so that a busy machine pauses no honest peer. The debt outlives the link. */
static void link_receive_paced(struct link *l, int64_t cost_ns)
{
    int64_t now_ns = rpc_now_ns();
    l->peer->paid_ns = ns_max(l->peer->paid_ns, now_ns - cost_ns) + LINK_PACE * cost_ns;
    l->read_at_ns = l->peer->paid_ns - ms_to_ns(LINK_CREDIT_MS);
    if (l->read_at_ns <= now_ns)
        link_receive(l);
    else
        list_append(&l->rpc->port->links_paused, &l->paused);
}

static void link_drop_queue(struct link *l)
{
    while (l->queue_count > 0) {
        grpc_slice_unref(l->queue[l->queue_first]);
        l->queue_first = (l->queue_first + 1) % l->queue_capacity;
        l->queue_count--;
    }
    l->queue_bytes = 0;
}

void link_break(struct link *l)
{
    if (l->broken)
        return;
    l->broken = true;
    link_drop_queue(l);
    (void)grpc_call_cancel(l->call, NULL);
}

void link_free_if_done(struct link *l)
{
    if (l->tags_out > 0)
        return;
    CHECK(l->ended);
    link_drop_queue(l);
    free(l->queue);
    list_remove(&l->dirty);
    list_remove(&l->paused);
    grpc_metadata_array_destroy(&l->metadata);
    grpc_metadata_array_destroy(&l->trailing);
    grpc_slice_unref(l->details);
    grpc_call_unref(l->call);
    if (l->channel != NULL)
        grpc_channel_destroy(l->channel);
    l->rpc->calls_out--;
    free(l);
}

void link_stands(struct link *l)
{
    l->up = true;
    link_receive(l);
}

static void link_write(struct link *l)
{
    if (l->writing || l->broken || l->ended || !l->up || l->queue_count == 0)
        return;
    grpc_slice bytes = l->queue[l->queue_first];
    l->queue_first = (l->queue_first + 1) % l->queue_capacity;
    l->queue_count--;
    l->queue_bytes -= GRPC_SLICE_LENGTH(bytes);
    grpc_byte_buffer *message = grpc_raw_byte_buffer_create(&bytes, 1);
    grpc_slice_unref(bytes);

    grpc_op op = {.op = GRPC_OP_SEND_MESSAGE};
    op.data.send_message.send_message = message;
    l->writing = true;
    link_start(l, &op, 1, &l->on_written);
    grpc_byte_buffer_destroy(message);
}

static void link_make_dirty(struct link *l)
{
    if (list_empty(&l->dirty))
        list_append(&l->rpc->port->links_dirty, &l->dirty);
}

static void link_on_written(struct rpc_tag *tag, bool ok)
{
    struct link *l = container_of(tag, struct link, on_written);
    l->tags_out--;
    l->writing = false;
    if (!ok)
        link_break(l);
    else if (l->queue_count > 0)
        link_make_dirty(l);
    link_free_if_done(l);
}

static void link_on_message(struct rpc_tag *tag, bool ok)
{
    struct link *l = container_of(tag, struct link, on_message);
    grpc_byte_buffer *message = l->incoming;
    l->tags_out--;
    l->incoming = NULL; /* before the next receive, which may be there at once */
    struct slice bytes;
    bool is_paced = l->rpc->paces_peers;
    int64_t began_ns = is_paced ? clock_thread_ns() : 0;
    bool good = ok && message != NULL && !l->broken && !l->ended &&
                rpc_message_bytes(l->rpc->port, message, &bytes);
    /* An empty message is only a sign of life. */
    if (good && bytes.length > 0 && l->peer->link == l) {
        struct replica_event event = {
            .kind = REPLICA_EVENT_PEER_MESSAGE,
            .peer = l->peer->id,
            .bytes = bytes,
        };
        l->rpc->counters.peer_bytes_in += bytes.length;
        rpc_emit(l->rpc, &event);
    }
    grpc_byte_buffer_destroy(message);
    if (!good)
        link_break(l); /* also when the peer half-closed: it will not speak again */
    else if (is_paced)
        link_receive_paced(l, clock_thread_ns() - began_ns);
    else
        link_receive(l);
    link_free_if_done(l);
}

struct link *link_new(struct peer *p)
{
    struct link *l = check_calloc(1, sizeof *l);
    l->rpc = p->rpc;
    l->peer = p;
    l->sign_at_ns = NEVER_NS;
    l->details = grpc_empty_slice();
    grpc_metadata_array_init(&l->metadata);
    grpc_metadata_array_init(&l->trailing);
    l->on_message.done = link_on_message;
    l->on_written.done = link_on_written;
    list_init(&l->dirty);
    list_init(&l->paused);
    p->rpc->calls_out++;
    return l;
}

static void link_enqueue(struct link *l, grpc_slice bytes)
{
    if (l->queue_count == l->queue_capacity) {
        uint32_t capacity = l->queue_capacity * 2;
        if (capacity < LINK_QUEUE_COUNT_MIN)
            capacity = LINK_QUEUE_COUNT_MIN;
        grpc_slice *queue = check_malloc(capacity * sizeof *queue);
        for (uint32_t i = 0; i < l->queue_count; i++)
            queue[i] = l->queue[(l->queue_first + i) % l->queue_capacity];
        free(l->queue);
        l->queue = queue;
        l->queue_first = 0;
        l->queue_capacity = capacity;
    }
    l->queue[(l->queue_first + l->queue_count++) % l->queue_capacity] = bytes;
    l->queue_bytes += GRPC_SLICE_LENGTH(bytes);
    link_make_dirty(l);
}

void link_send(struct link *l, grpc_slice bytes)
{
    if (!l->up || l->broken || l->ended) {
        grpc_slice_unref(bytes);
    } else if (l->queue_bytes + GRPC_SLICE_LENGTH(bytes) > RPC_LINK_QUEUE_BYTES_MAX) {
        grpc_slice_unref(bytes);
        link_break(l);
    } else {
        link_enqueue(l, bytes);
    }
}

void rpc_links_resume_due(struct port *port, int64_t now_ns)
{
    for (struct list *at = port->links_paused.next; at != &port->links_paused;) {
        struct link *l = container_of(at, struct link, paused);
        at = at->next;
        if (l->read_at_ns <= now_ns) {
            list_remove(&l->paused);
            link_receive(l);
        }
    }
}

int64_t link_wake_at_ns(const struct port *port)
{
    int64_t at_ns = NEVER_NS;
    for (struct list *at = port->links_paused.next; at != &port->links_paused; at = at->next)
        at_ns = ns_min(at_ns, container_of(at, struct link, paused)->read_at_ns);
    return at_ns;
}

void rpc_links_flush(struct port *port)
{
    struct list *first;
    while ((first = list_first(&port->links_dirty)) != NULL) {
        list_remove(first);
        link_write(container_of(first, struct link, dirty));
    }
    /* An idle replica does not keep the last batch twice. */
    blob_unref(port->shared_blob);
    port->shared_blob = NULL;
    grpc_slice_unref(port->shared_slice);
    port->shared_slice = grpc_empty_slice();
}
