/* unary.c - see unary.h. */
#include "coordd/rpc/unary.h"

#include <grpc/byte_buffer_reader.h>
#include <stdio.h>
#include <stdlib.h>

#include "coordd/rpc/internal.h"
#include "coordd/rpc/tls_dial.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/check.h"

struct unary {
    struct rpc_tag tag;
    struct port_cell *cell; /* borrowed */
    struct address to;
    const char *method;
    bool ended, abandoned;
    char why[TLS_WHY_BYTES];
    /* All owned. */
    struct tls_dial *dial;
    grpc_channel *channel;
    grpc_call *call;
    grpc_byte_buffer *request, *reply;
    grpc_metadata_array initial, trailing;
    grpc_status_code status;
    grpc_slice details, answer;
};

static void destroy(struct unary *u)
{
    tls_dial_cancel(u->dial);
    if (u->call != NULL) {
        grpc_call_unref(u->call);
        grpc_channel_destroy(u->channel);
    }
    grpc_byte_buffer_destroy(u->request);
    grpc_byte_buffer_destroy(u->reply);
    grpc_metadata_array_destroy(&u->initial);
    grpc_metadata_array_destroy(&u->trailing);
    grpc_slice_unref(u->details);
    grpc_slice_unref(u->answer);
    free(u);
}

static void call_ended(struct rpc_tag *tag, bool ok)
{
    struct unary *u = container_of(tag, struct unary, tag);
    grpc_byte_buffer_reader reader;
    (void)ok; /* a status always "succeeds" */
    u->cell->port->calls_out--;
    u->ended = true;
    (void)snprintf(u->why, sizeof u->why, "%.*s", (int)GRPC_SLICE_LENGTH(u->details),
                   (const char *)GRPC_SLICE_START_PTR(u->details));
    if (u->reply != NULL && grpc_byte_buffer_reader_init(&reader, u->reply)) {
        u->answer = grpc_byte_buffer_reader_readall(&reader);
        grpc_byte_buffer_reader_destroy(&reader);
    }
    if (u->abandoned)
        destroy(u);
}

/* Takes the channel over; NULL: one without TLS. */
static void start_call(struct unary *u, grpc_channel *channel)
{
    struct port *port = u->cell->port;
    char target[ADDRESS_TARGET_BYTES_MAX];
    gpr_timespec deadline = gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                                         gpr_time_from_millis(UNARY_TIMEOUT_MS, GPR_TIMESPAN));
    grpc_metadata cell = {.key = grpc_slice_from_static_string("coord-cell"),
                          .value = grpc_slice_from_copied_string(u->cell->id_text)};
    address_target(&u->to, target, sizeof target);
    u->channel = channel != NULL ? channel : rpc_plain_channel(target);
    u->call =
        grpc_channel_create_call(u->channel, NULL, GRPC_PROPAGATE_DEFAULTS, port->queue,
                                 grpc_slice_from_static_string(u->method), NULL, deadline, NULL);
    const grpc_op ops[] = {
        {.op = GRPC_OP_SEND_INITIAL_METADATA,
         .data.send_initial_metadata = {.count = 1, .metadata = &cell}},
        {.op = GRPC_OP_SEND_MESSAGE, .data.send_message.send_message = u->request},
        {.op = GRPC_OP_SEND_CLOSE_FROM_CLIENT},
        {.op = GRPC_OP_RECV_INITIAL_METADATA,
         .data.recv_initial_metadata.recv_initial_metadata = &u->initial},
        {.op = GRPC_OP_RECV_MESSAGE, .data.recv_message.recv_message = &u->reply},
        {.op = GRPC_OP_RECV_STATUS_ON_CLIENT,
         .data.recv_status_on_client = {.trailing_metadata = &u->trailing,
                                        .status = &u->status,
                                        .status_details = &u->details}},
    };
    port->calls_out++;
    rpc_start_batch(u->call, ops, sizeof ops / sizeof ops[0], &u->tag);
    grpc_slice_unref(cell.value);
}

static void wake(void *port)
{
    port_wake(port);
}

struct unary *unary_begin(struct port_cell *cell, const struct address *to, uint32_t seat,
                          const char *method, struct slice request)
{
    struct unary *u = check_malloc(sizeof *u);
    struct tls *tls = cell->port->admission.tls;
    *u = (struct unary){.tag.done = call_ended,
                        .cell = cell,
                        .to = *to,
                        .method = method,
                        .request = rpc_message_of(request),
                        .status = GRPC_STATUS_UNAVAILABLE,
                        .details = grpc_empty_slice(),
                        .answer = grpc_empty_slice()};
    if (tls != NULL)
        u->dial = tls_dial_begin(tls, to, seat, wake, cell->port);
    else
        start_call(u, NULL);
    return u;
}

/* With `tls = allow` it goes on in plain, as a link does (dialling.c). */
static void end_dial(struct unary *u)
{
    struct tls_dial_result r = tls_dial_end(u->dial);
    u->dial = NULL;
    (void)snprintf(u->why, sizeof u->why, "%s", r.why);
    u->ended = r.outcome == TLS_DIAL_UNREACHABLE ||
               (r.channel == NULL && tls_mode(u->cell->port->admission.tls) == TLS_REQUIRE);
    if (!u->ended)
        start_call(u, r.channel);
}

bool unary_poll(struct unary *u, struct unary_result *ret)
{
    if (u->dial != NULL && tls_dial_is_done(u->dial))
        end_dial(u);
    if (u->ended)
        *ret = (struct unary_result){
            .answered = u->status == GRPC_STATUS_OK && u->reply != NULL,
            .answer = slice_of(GRPC_SLICE_START_PTR(u->answer), GRPC_SLICE_LENGTH(u->answer)),
            .why = u->why};
    return u->ended;
}

void unary_free(struct unary *u)
{
    if (u == NULL)
        return;
    u->abandoned = true;
    if (u->call != NULL && !u->ended)
        (void)grpc_call_cancel(u->call, NULL);
    else
        destroy(u);
}

/* ---- answering ---- */

void unary_serve(struct port_cell *cell, const char *method, unary_handler *handler, void *context)
{
    cell->unary_method = method;
    cell->unary_handler = handler;
    cell->unary_context = context;
}

bool unary_answer(struct port_cell *cell, grpc_call *call, grpc_slice method)
{
    struct buffer bytes = BUFFER_INIT;
    bool answers = cell->unary_method != NULL && rpc_slice_is(method, cell->unary_method) &&
                   cell->unary_handler(cell->unary_context, &bytes);
    if (answers)
        port_answer_call(cell->port, call, buffer_slice(&bytes));
    buffer_release(&bytes);
    return answers;
}
