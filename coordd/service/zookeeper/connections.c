/* connections.c - the life of a client's connection, and the accounting of its output.
 *
 *   open -> closed (the relay is still to be told) -> dying (its watches are freed) -> freed
 *
 * A connection is freed only at the end of a step, so code that has a pointer to one checks
 * `closed`. Closing a connection does not end its session. */
#include <stdlib.h>
#include <string.h>

#include "coordd/service/zookeeper/inner.h"
#include "libcoord/base/check.h"

enum { OUT_KEPT_BYTES = 512 }; /* an idle connection keeps no larger buffer */

AVL_BY_NUMBER(by_number, struct zk_connection, by_number, number)
AVL_BY_NUMBER(by_session, struct zk_connection, by_session, session)

struct zk_connection *zk_connection_find(const struct zk_relay *relay, uint64_t number)
{
    struct avl_node *found = avl_find(&relay->connections, &number, by_number);

    return container_of_or_null(found, struct zk_connection, by_number);
}

struct zk_connection *zk_connection_of_session(const struct service *sv, uint64_t session)
{
    struct avl_node *found = avl_find(&sv->zookeeper->sessions, &session, by_session);

    return container_of_or_null(found, struct zk_connection, by_session);
}

struct zk_connection *zk_connection_new(struct service *sv, struct zk_relay *relay, uint64_t number)
{
    struct zk_connection *c;

    if (zk_connection_find(relay, number) != NULL)
        return NULL;
    c = check_calloc(1, sizeof *c);
    c->relay = relay;
    c->number = number;
    list_init(&c->turn);
    list_init(&c->unsent);
    list_init(&c->requests);
    avl_insert(&relay->connections, &c->by_number, &c->number, by_number);
    sv->zookeeper->connections_count++;
    relay->used[ZK_USES_CONNECTIONS]++;
    return c;
}

void zk_connection_bind(struct service *sv, struct zk_connection *c, uint64_t session)
{
    struct zk_connection *old = zk_connection_of_session(sv, session);

    if (old != NULL)
        zk_connection_close(sv, old, "another connection took the session over");
    c->session = session;
    avl_insert(&sv->zookeeper->sessions, &c->by_session, &c->session, by_session);
}

void zk_connection_wake(struct service *sv, struct zk_connection *c)
{
    if (c->closed != NULL)
        return;
    list_remove(&c->turn);
    list_append(&sv->zookeeper->ready, &c->turn);
}

/* ---- output ---- */

static void recount(struct service *sv, struct zk_connection *c)
{
    size_t more = c->out.length - c->counted_bytes; /* wraps around if the output shrank */

    c->relay->unsent_bytes += more;
    sv->zookeeper->held_bytes += more;
    c->counted_bytes = c->out.length;
}

static void list_as_unsent(struct service *sv, struct zk_connection *c)
{
    if (list_empty(&c->unsent))
        list_append(&c->relay->unsent, &c->unsent);
    if (list_empty(&c->relay->dirty))
        list_append(&sv->zookeeper->dirty, &c->relay->dirty);
}

void zk_connection_wrote_piece(struct service *sv, struct zk_connection *c)
{
    budget_spend(&sv->budget, WORK_ITEM + (c->out.length - c->counted_bytes) / WORK_BYTES);
    recount(sv, c);
    list_as_unsent(sv, c);
}

void zk_connection_wrote(struct service *sv, struct zk_connection *c)
{
    if (c->long_reply != NULL)
        zk_long_reply_defer(sv, c);
    zk_connection_wrote_piece(sv, c);
    if (c->uncredited_bytes + c->out.length >= ZK_UNCREDITED_BYTES_MAX)
        zk_connection_close(sv, c, "the client reads too slowly");
    else if (sv->zookeeper->held_bytes > ZK_HELD_BYTES_MAX &&
             c->out.length > ZK_HELD_BYTES_HARMLESS)
        zk_connection_close(sv, c, "the leader has too many replies to send");
}

void zk_connection_sent(struct service *sv, struct zk_connection *c, size_t bytes)
{
    c->uncredited_bytes += bytes;
    c->out.length -= bytes;
    c->piece_bytes = 0;
    if (c->long_reply != NULL) {
        zk_connection_wake(sv, c);
        sv->budget.unfinished = true;
    }
    recount(sv, c);
    list_remove(&c->unsent);
    if (c->out.length > 0) {
        memmove(c->out.data, c->out.data + bytes, c->out.length);
        list_as_unsent(sv, c); /* at the end of the list */
    } else if (c->out.capacity > OUT_KEPT_BYTES) {
        buffer_release(&c->out);
    }
}

/* ---- the end ---- */

void zk_connection_finish(struct service *sv, struct zk_connection *c, const char *why)
{
    if (c->closed != NULL)
        return;
    c->closed = why;
    if (c->session != 0)
        avl_remove(&sv->zookeeper->sessions, &c->by_session);
    list_remove(&c->turn);
    zk_long_reply_free(sv, c);
    zk_queue_clear(sv, c);
    zk_watches_uncount(sv, c);
    list_as_unsent(sv, c);
}

static void drop_output(struct service *sv, struct zk_connection *c)
{
    buffer_release(&c->out);
    c->piece_bytes = 0;
    recount(sv, c);
}

void zk_connection_close(struct service *sv, struct zk_connection *c, const char *why)
{
    if (c->closed != NULL)
        return;
    zk_connection_finish(sv, c, why);
    drop_output(sv, c);
}

void zk_connection_drop(struct service *sv, struct zk_connection *c)
{
    zk_connection_finish(sv, c, "");
    drop_output(sv, c);
    list_remove(&c->unsent);
    avl_remove(&c->relay->connections, &c->by_number);
    c->relay->used[ZK_USES_CONNECTIONS]--;
    c->relay = NULL;
    sv->zookeeper->connections_count--;
    list_append(&sv->zookeeper->dying, &c->turn);
    budget_spend(&sv->budget, WORK_ITEM);
}

void zk_connections_free_dying(struct service *sv)
{
    struct list *first;

    while ((first = list_first(&sv->zookeeper->dying)) != NULL && budget_left(&sv->budget)) {
        struct zk_connection *c = container_of(first, struct zk_connection, turn);

        if (!zk_watches_free(sv, c))
            return;
        list_remove(first);
        zk_identities_release(c);
        free(c);
        budget_spend(&sv->budget, WORK_ITEM);
    }
}
