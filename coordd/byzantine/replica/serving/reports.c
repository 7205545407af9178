/* reports.c - the links that this server takes part in, and their reports.
 *
 * A link gets a report for each reply that the service sends it, and at least one for each block
 * that applies a message of it. So the k-th report is the same at all honest servers. Only a
 * block's last report confirms its messages. Reports wait in a backlog while the link's stream has
 * not arrived. */
#include <stdlib.h>

#include "coordd/byzantine/replica/inner.h"
#include "libcoord/base/check.h"

static int by_input(const void *key, const struct avl_node *node)
{
    return memcmp(key, &container_of(node, struct served_link, by_input)->input, BFT_HASH_BYTES);
}

AVL_BY_NUMBER(by_id, struct served_link, by_id, id)

static struct served_link *find(const struct bft_replica *r, uint64_t id)
{
    struct avl_node *node = avl_find(&r->links.by_id, &id, by_id);

    return container_of_or_null(node, struct served_link, by_id);
}

static struct served_link *find_or_add(struct bft_replica *r, const struct bft_hash *input)
{
    struct avl_node *node = avl_find(&r->links.by_input, input, by_input);
    struct served_link *l;

    if (node != NULL)
        return container_of(node, struct served_link, by_input);
    l = check_calloc(1, sizeof *l);
    l->input = *input;
    list_init(&l->in_backlogs);
    list_init(&l->in_news);
    (void)avl_insert(&r->links.by_input, &l->by_input, input, by_input);
    return l;
}

static bool has_had_last_report(const struct served_link *l)
{
    return l->over && list_empty(&l->in_news);
}

/* ---- backlogs ---- */

static void end_backlog(struct bft_replica *r, struct served_link *l)
{
    r->links.backlogs_count -= !list_empty(&l->in_backlogs);
    r->links.backlogs_bytes -= l->backlog.length;
    list_remove(&l->in_backlogs);
    buffer_release(&l->backlog);
}

void reports_drop(struct bft_replica *r, struct served_link *l)
{
    if (l->id != 0) {
        avl_remove(&r->links.by_id, &l->by_id);
        serving_forget(r, LINK_STREAM | l->id);
    }
    end_backlog(r, l);
    avl_remove(&r->links.by_input, &l->by_input);
    list_remove(&l->in_news);
    blob_unref(l->reply);
    free(l->why);
    free(l);
}

void reports_expire(struct bft_replica *r)
{
    for (struct list *first; (first = list_first(&r->links.backlogs)) != NULL;) {
        struct served_link *l = container_of(first, struct served_link, in_backlogs);

        if (r->links.backlogs_count <= BACKLOGS_MAX &&
            r->links.backlogs_bytes <= BACKLOGS_BYTES_MAX &&
            r->now_ns < l->begun_ns + ms_to_ns(BACKLOG_MS))
            return;
        reports_drop(r, l);
    }
}

/* ---- beginning ---- */

bool reports_join(struct bft_replica *r, struct caller *c, const struct bft_hash *input)
{
    struct served_link *l = find_or_add(r, input);

    if (l->client != NULL) {
        clients_close(r, c, STREAM_STATUS_INVALID_ARGUMENT, "tag: another stream has it");
        return false;
    }
    l->client = c;
    c->link = l;
    if (l->id == 0)
        return true;
    if (l->backlog.length > 0) {
        struct effect *e = effects_add(r->out, EFFECT_SEND_STREAM);

        e->stream = c->stream;
        e->bytes = blob_copy(buffer_slice(&l->backlog));
    }
    end_backlog(r, l);
    if (has_had_last_report(l))
        clients_close(r, c, STREAM_STATUS_OK, "");
    return false;
}

bool reports_begin(struct bft_replica *r, const struct bft_hash *input, uint64_t id)
{
    struct served_link *l = find_or_add(r, input);

    if (l->id != 0)
        return false;
    l->id = id;
    l->begun_ns = r->now_ns;
    (void)avl_insert(&r->links.by_id, &l->by_id, &id, by_id);
    if (l->client != NULL) {
        clients_confirmed(l->client);
    } else {
        list_append(&r->links.backlogs, &l->in_backlogs);
        r->links.backlogs_count++;
    }
    return true;
}

/* ---- reporting ---- */

static void send(struct bft_replica *r, struct served_link *l, bool ends_block)
{
    Coord__V1__Report report = COORD__V1__REPORT__INIT, *reports[] = {&report};
    Coord__V1__SessionReply m = COORD__V1__SESSION_REPLY__INIT;
    size_t length;

    if (ends_block)
        l->reported_number = l->number;
    report.link = l->id;
    report.session = l->session;
    report.slot = r->applying.slot;
    report.number = l->reported_number;
    report.last = ends_block && l->over;
    if (report.last && l->why != NULL)
        report.why = l->why;
    if (l->reply != NULL)
        report.reply = bft_binary(l->reply->data, l->reply->length);
    m.reports = reports;
    m.n_reports = 1;
    if (l->client != NULL) {
        clients_send(r, l->client, &m.base);
    } else {
        length = coord__v1__session_reply__get_packed_size(&m);
        coord__v1__session_reply__pack(&m, buffer_extend(&l->backlog, length));
        r->links.backlogs_bytes += length;
    }
    budget_spend(&r->service.budget, WORK_SEND + report.reply.len / WORK_BYTES);
    l->reports_count++;
    blob_unref(l->reply);
    l->reply = NULL;
}

/* Marks the link as needing a report for this block, and returns it. Returns NULL if this server
 * lacks the link, or has sent its last report. */
static struct served_link *with_news(struct bft_replica *r, uint64_t id)
{
    struct served_link *l = find(r, id);

    if (l == NULL || has_had_last_report(l))
        return NULL;
    if (list_empty(&l->in_news))
        list_append(&r->links.news, &l->in_news);
    return l;
}

void reports_set_session(struct bft_replica *r, uint64_t id, uint64_t session)
{
    struct served_link *l = with_news(r, id);

    if (l != NULL)
        l->session = session;
}

void reports_confirm(struct bft_replica *r, uint64_t id, uint64_t number)
{
    struct served_link *l = with_news(r, id);

    if (l != NULL)
        l->number = number;
    if (l != NULL && l->client != NULL)
        clients_confirmed(l->client);
}

void reports_add(struct bft_replica *r, uint64_t id, struct blob *reply)
{
    struct served_link *l = with_news(r, id);

    if (l == NULL)
        return;
    if (l->reply != NULL)
        send(r, l, false);
    l->reply = blob_ref(reply);
}

void reports_end(struct bft_replica *r, uint64_t id, const char *why)
{
    struct served_link *l = with_news(r, id);

    if (l == NULL)
        return;
    l->over = true;
    l->why = why != NULL ? check_strndup(why, strlen(why)) : NULL;
}

bool reports_send_last(struct bft_replica *r)
{
    struct list *first = list_first(&r->links.news);
    struct served_link *l = container_of_or_null(first, struct served_link, in_news);

    if (l == NULL)
        return false;
    list_remove(first);
    send(r, l, true);
    if (l->over && l->client != NULL)
        clients_close(r, l->client, STREAM_STATUS_OK, "");
    return !list_empty(&r->links.news);
}
