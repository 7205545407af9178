/* once.c - the two requests of a scheduled job. Its client holds the lock as an ordinary claim, so
 * the gateway keeps nothing between them, and may restart. */
#include <stdlib.h>

#include "tools/gateway/gateway.h"

struct step {
    struct cell_call call;
    struct exchange *x;
};

static coord_error start(struct cell_call *call, coord_session *session, int64_t deadline_ms)
{
    const struct request *q = &container_of(call, struct step, call)->x->request;
    if (q->operation == OP_ONCE_CHECK)
        return coord_once_check_async(session, q->sequencer, q->period_ms, q->tick_ms, q->called_ms,
                                      deadline_ms, calls_done, call);
    return coord_once_record_async(session, q->sequencer, q->tick_ms, q->called_ms, deadline_ms,
                                   calls_done, call);
}

static void answer_check(struct exchange *x, const coord_result *r)
{
    if (r->error != COORD_OK) {
        answer_error(x, r->error, r->detail);
        return;
    }
    cJSON *object = cJSON_CreateObject();
    json_add_bool(object, "due", r->tick_ms != 0);
    json_add_u64(object, "tick_ms", (uint64_t)r->tick_ms);
    answer_json(x, MHD_HTTP_OK, object);
}

static void done(struct cell_call *call, const coord_result *r)
{
    struct step *s = container_of(call, struct step, call);
    if (s->x->request.operation == OP_ONCE_CHECK)
        answer_check(s->x, r);
    else if (r->error == COORD_OK)
        answer_empty(s->x, MHD_HTTP_NO_CONTENT);
    else
        answer_write_error(s->x, r);
    gateway.calls_count--;
    free(s);
}

void once_serve(struct exchange *x)
{
    struct step *s = check_malloc(sizeof(*s));
    *s = (struct step){.call = {.start = start, .done = done}, .x = x};
    s->call.kind = CALL_WRITE; /* the check also writes, to test the right to record */
    gateway.calls_count++;
    calls_submit(&s->call);
}
