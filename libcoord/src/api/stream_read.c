/* stream_read.c - a call's wait for its read on the client's stream of stale reads.
 *
 * The read outlives a cancelled call, and is freed when io/read_stream.h hands it back. */
#include <stdio.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/api/call.h"

struct stream_read {
    struct sent_read sent;
    struct call_group *group;
    struct coord_session *session; /* counted, for `group`; may be NULL */
    struct call *call;             /* guarded by the group's mutex; NULL if it was abandoned */
    enum read_fate *ret_fate;      /* borrowed from `call` */
};

static struct stream_read *read_at(struct list *at)
{
    return container_of(at, struct stream_read, sent.link);
}

static void read_free(struct stream_read *r)
{
    session_unref(r->session);
    free(r);
}

static void end_wait(const struct stream_read *r)
{
    struct call *c = r->call;
    *r->ret_fate = r->sent.fate;
    if (r->sent.fate == READ_ANSWERED) {
        call_end_with_answer(c, r->sent.answer);
    } else if (r->sent.fate == READ_OVERDUE) {
        (void)snprintf(c->detail, sizeof c->detail, "the server did not answer in time");
        call_wait_end(c, COORD_ERR_TIMEOUT);
    } else {
        call_wait_end(c, COORD_OK);
    }
}

/* Neighbours of one group are finished together, so their callbacks need one wake-up. */
void stream_reads_finish(struct list *reads)
{
    for (struct list *at = reads->next; at != reads;) {
        struct call_group *g = read_at(at)->group;
        pthread_mutex_lock(g->mutex);
        for (; at != reads && read_at(at)->group == g; at = at->next)
            if (read_at(at)->call != NULL)
                end_wait(read_at(at));
        calls_flush(g);
        pthread_mutex_unlock(g->mutex);
    }
    for (struct list *at = reads->next, *next; at != reads; at = next) {
        next = at->next;
        read_free(read_at(at));
    }
}

void stream_read_abandon(struct stream_read *r)
{
    read_stream_give_up(r->call->client, &r->sent);
    r->call = NULL;
}

coord_error call_stream_read(struct call *c, struct slice read, enum read_fate *ret_fate)
{
    struct stream_read *r = check_malloc(sizeof *r);
    *r = (struct stream_read){.sent = {.began_ns = c->began_ns, .deadline_ns = c->deadline_ns},
                              .group = c->group,
                              .session = session_ref(c->session),
                              .call = c,
                              .ret_fate = ret_fate};
    *ret_fate = READ_UNSERVED;
    pthread_mutex_lock(c->group->mutex);
    coord_error e = call_refusal(c);
    if (e != COORD_OK ||
        !read_stream_send(c->client, &r->sent, read, c->is_async ? NULL : &c->borrowed)) {
        pthread_mutex_unlock(c->group->mutex);
        read_free(r);
        return e;
    }
    c->stream_read = r;
    c->wait = WAIT_READ;
    call_wait_begin(c);
    return call_wait_unlock(c);
}
