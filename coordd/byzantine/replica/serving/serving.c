/* serving.c - runs the service: its steps, where its effects go, and the inputs of its timers. */
#include "coordd/byzantine/replica/inner.h"

/* ---- timers ---- */

void serving_offer(struct bft_replica *r, const struct input *in)
{
    buffer_clear(&r->scratch);
    input_encode(in, &r->scratch);
    (void)inputs_offer(r->inputs, buffer_slice(&r->scratch), r->now_ns);
}

static void timer_is_over(void *context, const Coord__V1__Command *command)
{
    struct bft_replica *r = context;
    struct input in = {.kind = INPUT_LEASE_OVER};

    if (command->op_case == COORD__V1__COMMAND__OP_EXPIRE_SESSION) {
        const struct state_link *l = state_link(r->state, command->expire_session->session);

        if (!lease_note_withdraw(r))
            return;
        in.session = command->expire_session->session;
        in.renewal = l != NULL ? l->renewal : 0;
    } else if (command->op_case == COORD__V1__COMMAND__OP_EXPIRE_REVOKED) {
        in.kind = INPUT_REVOKED_OVER;
        in.session = command->expire_revoked->session;
        in.handle = command->expire_revoked->handle;
        in.generation = command->expire_revoked->generation;
    } else {
        in.kind = INPUT_DELAY_OVER;
        in.path = slice_of_string(command->end_lock_delay->path);
        in.instance = command->end_lock_delay->instance;
        in.generation = command->end_lock_delay->generation;
    }
    serving_offer(r, &in);
}

void serving_tick(struct bft_replica *r, int64_t unread_ns)
{
    if (!is_serving(r))
        return;
    serving_enter(r);
    r->service.unread_ns = unread_ns;
    service_queue_due(&r->service, true);
    serving_leave(r);
    lease_note_tick(r);
}

/* ---- steps ---- */

void serving_enter(struct bft_replica *r)
{
    service_begin_step(&r->service, r->now_ns, false, &r->served);
}

void serving_forget(struct bft_replica *r, uint64_t stream)
{
    service_stream_event(
        &r->service, &(struct replica_event){.kind = REPLICA_EVENT_STREAM_CLOSED, .stream = stream},
        r->service.health);
}

static void end_step(struct bft_replica *r)
{
    if (!is_applying(r)) /* in a block, link_end_block sends the links' output */
        service_flush(&r->service);
    r->served.wake_at_ns = r->owed.wake_at_ns; /* so that the service can detect a stall */
    service_end_step(&r->service);
}

static void pass_on(struct bft_replica *r, struct effect *e)
{
    bool of_link = (e->stream & LINK_STREAM) != 0;

    if (of_link && e->kind == EFFECT_SEND_STREAM) {
        reports_add(r, e->stream & ~LINK_STREAM, e->bytes);
    } else if (of_link) {
        reports_end(r, e->stream & ~LINK_STREAM, e->status == STREAM_STATUS_OK ? NULL : e->text);
    } else {
        *effects_add(r->out, e->kind) = *e;
        e->bytes = NULL; /* r->out owns the reference now */
    }
}

void serving_leave(struct bft_replica *r)
{
    end_step(r);
    for (uint32_t i = 0; i < r->served.count; i++)
        pass_on(r, &r->served.list[i]);
    effects_clear(&r->served);
}

void serving_leave_direct(struct bft_replica *r, struct buffer *reply)
{
    end_step(r);
    for (uint32_t i = 0; i < r->served.count; i++) {
        struct effect *e = &r->served.list[i];

        if (e->stream != LINK_STREAM)
            pass_on(r, e);
        else if (e->kind == EFFECT_SEND_STREAM)
            buffer_put(reply, e->bytes->data, e->bytes->length);
    }
    effects_clear(&r->served);
    serving_forget(r, LINK_STREAM);
}

/* ---- life ---- */

static void view(void *context, struct replica_view *ret)
{
    const struct bft_replica *r = context;

    bft_replica_view(r, r->now_ns, ret);
}

void serving_init(struct bft_replica *r)
{
    r->host.context = r;
    r->host.view = view;
    r->host.status = view_status;
    r->host.over = timer_is_over;
    r->links = (struct links_here){0};
    list_init(&r->links.backlogs);
    list_init(&r->links.news);
    memset(&r->service, 0, sizeof r->service);
    service_init(&r->service, &r->config, NULL, r->state, &r->wall_ms);
    link_init(&r->service, &r->host);
}

/* Starts to serve. This server never joins links that began earlier, because it has not seen all
 * their reports. */
void serving_begin(struct bft_replica *r)
{
    serving_enter(r);
    link_serve(&r->service, !r->no_lease_is_over);
    serving_leave(r);
}

void serving_release(struct bft_replica *r)
{
    struct avl_node *first;

    while ((first = avl_first(&r->links.clients)) != NULL)
        clients_close(r, container_of(first, struct caller, by_stream), STREAM_STATUS_UNAVAILABLE,
                      "this server has replaced its state");
    while ((first = avl_first(&r->links.by_input)) != NULL)
        reports_drop(r, container_of(first, struct served_link, by_input));
    service_release(&r->service);
    effects_release(&r->served);
}
