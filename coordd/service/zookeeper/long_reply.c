/* long_reply.c - a reply that is sent in pieces, as fast as its client reads.
 *
 * The reply is a text with gaps, which listings fill. Meanwhile the connection's requests wait, and
 * its events are queued after the reply. So a slow reader does not hold up its relay's stream. */
#include <stdlib.h>

#include "coordd/service/zookeeper/inner.h"
#include "libcoord/base/check.h"

enum {
    PIECE_BYTES = 256 * 1024,
    WINDOW_BYTES = 2 * 1024 * 1024, /* the next piece waits while this much output is uncredited */
};

struct zk_long_reply {
    struct buffer text, later;
    size_t at;            /* the next offset in `text` to send */
    struct list listings; /* the unfinished listings, in order */
    size_t held_bytes;
};

void zk_long_reply_begin(struct service *sv, struct zk_connection *c, struct list *listings)
{
    struct zk_long_reply *r = c->long_reply = check_malloc(sizeof *r);

    *r =
        (struct zk_long_reply){.text = c->out, .at = c->counted_bytes, .held_bytes = c->out.length};
    for (struct list *at = listings->next; at != listings; at = at->next)
        r->held_bytes +=
            sizeof(struct zk_listing) + container_of(at, struct zk_listing, place)->path.length;
    list_init(&r->listings);
    list_append_all(&r->listings, listings);
    c->out = (struct buffer)BUFFER_INIT;
    buffer_put(&c->out, r->text.data, r->at);
    sv->zookeeper->long_bytes += r->held_bytes;
    budget_spend(&sv->budget, r->text.length / WORK_BYTES);
}

void zk_long_reply_hold(struct service *sv, struct zk_connection *c, size_t bytes)
{
    c->long_reply->held_bytes += bytes;
    sv->zookeeper->long_bytes += bytes;
    if (c->long_reply->later.length >= ZK_UNCREDITED_BYTES_MAX)
        zk_connection_close(sv, c, "the client reads too slowly");
    else if (sv->zookeeper->long_bytes > ZK_LONG_BYTES_MAX &&
             c->long_reply->held_bytes > ZK_HELD_BYTES_HARMLESS)
        zk_connection_close(sv, c, "the leader has too many large replies to send");
}

void zk_long_reply_defer(struct service *sv, struct zk_connection *c)
{
    size_t bytes = c->out.length - c->counted_bytes;

    if (bytes > 0)
        buffer_put(&c->long_reply->later, c->out.data + c->counted_bytes, bytes);
    c->out.length = c->counted_bytes;
    zk_long_reply_hold(sv, c, bytes);
}

void zk_long_reply_go_on(struct service *sv, struct zk_connection *c)
{
    struct zk_long_reply *r = c->long_reply;
    struct list *first = list_first(&r->listings);
    struct zk_listing *l = container_of_or_null(first, struct zk_listing, place);
    size_t bytes = (l != NULL ? l->at : r->text.length) - r->at;

    if (c->out.length > 0 || c->uncredited_bytes >= WINDOW_BYTES)
        return; /* zk_connection_sent or credit wakes it */
    bytes = bytes < PIECE_BYTES ? bytes : PIECE_BYTES;
    buffer_put(&c->out, r->text.data + r->at, bytes);
    r->at += bytes;
    if (l != NULL && l->at == r->at && zk_listing_go_on(sv, l, PIECE_BYTES))
        zk_listing_free(sv, l);
    if (c->closed != NULL)
        return;
    c->piece_bytes = c->out.length;
    if (list_empty(&r->listings) && r->at == r->text.length) {
        buffer_put(&c->out, r->later.data, r->later.length);
        zk_long_reply_free(sv, c);
    }
    zk_connection_wrote_piece(sv, c);
}

void zk_long_reply_free(struct service *sv, struct zk_connection *c)
{
    struct zk_long_reply *r = c->long_reply;

    if (r == NULL)
        return;
    sv->zookeeper->long_bytes -= r->held_bytes;
    zk_listings_free(sv, &r->listings);
    buffer_release(&r->text);
    buffer_release(&r->later);
    free(r);
    c->long_reply = NULL;
}
