/* unary.c - Execute: one question to each of several servers at once, or to one after the
 * other until somebody answers it. */
#define _GNU_SOURCE
#include <grpc/grpc.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "libcoord/base/check.h"
#include "libcoord/src/inner.h"
#include "libcoord/src/io/reason.h"
#include "libcoord/src/io/unreached.h"

enum {
    UNARY_MAX = CLIENT_SESSION_ENDPOINTS_MAX,
    NEXT_MS = 500, /* so long one server is waited for before the next is asked, too */
};

/* Calls that one thread waits for. */
struct group {
    pthread_mutex_t mutex;
    pthread_cond_t done;
    uint32_t count;
    uint32_t over_count;
    struct unary {
        struct tag tag;
        struct group *group;
        struct unary_reply *reply;
        struct conn *conn;
        uint32_t channel; /* of `conn` */
        grpc_call *call;  /* owned */
        grpc_byte_buffer *received;
        grpc_metadata_array initial, trailing;
        grpc_status_code status;
        grpc_slice details;
        bool over; /* group.mutex */
        bool seen; /* by the thread that waits */
    } calls[UNARY_MAX];
};

static void on_done(struct tag *tag, bool ok)
{
    struct unary *u = container_of(tag, struct unary, tag);
    struct unary_reply *r = u->reply;
    if (ok && u->status == GRPC_STATUS_OK && u->received != NULL) {
        grpc_slice joined;
        struct slice bytes = message_bytes(u->received, &joined);
        buffer_put(&r->answer, bytes.data, bytes.length);
        r->answered = true;
        conn_heard(u->conn, u->channel);
        grpc_slice_unref(joined);
    } else {
        reason_of(u->status, u->details, r->why);
        if (u->status == GRPC_STATUS_DEADLINE_EXCEEDED)
            conn_unanswered(u->conn, u->channel);
        if (u->status != GRPC_STATUS_CANCELLED) {
            conn_failed(u->conn);
            unreached_note_failure(u->conn, r->why);
        }
    }
    grpc_byte_buffer_destroy(u->received);
    grpc_metadata_array_destroy(&u->initial);
    grpc_metadata_array_destroy(&u->trailing);
    grpc_slice_unref(u->details);
    conn_leave(u->conn);
    pthread_mutex_lock(&u->group->mutex);
    u->over = true;
    u->group->over_count++;
    pthread_cond_signal(&u->group->done);
    pthread_mutex_unlock(&u->group->mutex);
}

static grpc_byte_buffer *pack(const Coord__V1__ExecuteRequest *request)
{
    struct buffer bytes = BUFFER_INIT;
    size_t length = coord__v1__execute_request__get_packed_size(request);
    coord__v1__execute_request__pack(request, buffer_extend(&bytes, length));
    grpc_slice slice = slice_to_grpc(buffer_slice(&bytes));
    buffer_release(&bytes);
    grpc_byte_buffer *message = grpc_raw_byte_buffer_create(&slice, 1);
    grpc_slice_unref(slice);
    return message;
}

static void start(struct group *g, struct conn *c, const Coord__V1__ExecuteRequest *request,
                  struct unary_reply *reply, int64_t timeout_ms)
{
    struct unary *u = &g->calls[g->count++];
    gpr_timespec deadline =
        gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_millis(timeout_ms, GPR_TIMESPAN));
    grpc_byte_buffer *message = pack(request);
    reply->answer = (struct buffer)BUFFER_INIT;
    u->group = g;
    u->reply = reply;
    u->tag.done = on_done;
    u->details = grpc_empty_slice();
    grpc_metadata_array_init(&u->initial);
    grpc_metadata_array_init(&u->trailing);
    u->conn = c;
    u->call = conn_call(c, "/coord.v1.Coord/Execute", deadline, &u->channel);
    grpc_op ops[] = {
        {.op = GRPC_OP_SEND_INITIAL_METADATA},  {.op = GRPC_OP_SEND_MESSAGE},
        {.op = GRPC_OP_SEND_CLOSE_FROM_CLIENT}, {.op = GRPC_OP_RECV_INITIAL_METADATA},
        {.op = GRPC_OP_RECV_MESSAGE},           {.op = GRPC_OP_RECV_STATUS_ON_CLIENT},
    };
    conn_greet(c->client, &ops[0]);
    ops[1].data.send_message.send_message = message;
    ops[3].data.recv_initial_metadata.recv_initial_metadata = &u->initial;
    ops[4].data.recv_message.recv_message = &u->received;
    ops[5].data.recv_status_on_client.trailing_metadata = &u->trailing;
    ops[5].data.recv_status_on_client.status = &u->status;
    ops[5].data.recv_status_on_client.status_details = &u->details;
    batch_start(u->call, ops, sizeof ops / sizeof ops[0], &u->tag);
    grpc_byte_buffer_destroy(message);
}

static void group_init(struct group *g)
{
    memset(g, 0, sizeof *g);
    pthread_condattr_t monotonic;
    CHECK(pthread_mutex_init(&g->mutex, NULL) == 0);
    CHECK(pthread_condattr_init(&monotonic) == 0);
    CHECK(pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC) == 0);
    CHECK(pthread_cond_init(&g->done, &monotonic) == 0);
    pthread_condattr_destroy(&monotonic);
}

/* When all are over. */
static void group_release(struct group *g)
{
    pthread_mutex_lock(&g->mutex);
    while (g->over_count < g->count)
        pthread_cond_wait(&g->done, &g->mutex);
    pthread_mutex_unlock(&g->mutex);
    for (uint32_t i = 0; i < g->count; i++)
        grpc_call_unref(g->calls[i].call);
    pthread_cond_destroy(&g->done);
    pthread_mutex_destroy(&g->mutex);
}

const Coord__V1__ExecuteRequest *unary_status_request(void)
{
    static Coord__V1__GetStatus status = COORD__V1__GET_STATUS__INIT;
    static Coord__V1__Read read = {.base = PROTOBUF_C_MESSAGE_INIT(&coord__v1__read__descriptor),
                                   .op_case = COORD__V1__READ__OP_STATUS,
                                   .status = &status};
    static const Coord__V1__ExecuteRequest request = {
        .base = PROTOBUF_C_MESSAGE_INIT(&coord__v1__execute_request__descriptor),
        .request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ,
        .read = &read};
    return &request;
}

void unary_all(struct coord_client *client, const Coord__V1__ExecuteRequest *request,
               struct unary_reply *replies, size_t count, int64_t timeout_ms)
{
    struct group group;
    CHECK(count <= UNARY_MAX);
    group_init(&group);
    for (size_t i = 0; i < count; i++) {
        struct conn *c = conn_get(client, replies[i].address);
        replies[i] = (struct unary_reply){.address = replies[i].address, .answer = BUFFER_INIT};
        if (c != NULL)
            start(&group, c, request, &replies[i], timeout_ms);
    }
    group_release(&group);
}

Coord__V1__Answer *unary_answer(struct unary_reply *reply)
{
    Coord__V1__Answer *a = NULL;
    if (reply->answered)
        a = coord__v1__answer__unpack(NULL, reply->answer.length, reply->answer.data);
    buffer_release(&reply->answer);
    return a;
}

/* ---- one answer, of whoever is the first to give it ---- */

int64_t unary_wait_ms(int64_t deadline_ns, int64_t most_ms)
{
    int64_t left_ms = (deadline_ns - now_ns()) / NS_PER_MS;
    return left_ms < most_ms ? left_ms : most_ms;
}

/* Those that gave no answer a moment ago come last. */
static uint32_t put_in_order(struct coord_client *client, uint32_t first,
                             struct conn *order[UNARY_MAX])
{
    struct conn *last[UNARY_MAX];
    uint32_t count = 0, last_count = 0, all = client->endpoints.count;
    for (uint32_t i = 0; i < all; i++) {
        struct conn *c = conn_get(client, client->endpoints.list[(first + i) % all]);
        if (c != NULL && conn_failed_lately(c))
            last[last_count++] = c;
        else if (c != NULL)
            order[count++] = c;
    }
    for (uint32_t i = 0; i < last_count; i++)
        order[count++] = last[i];
    return count;
}

/* One that is over and was not seen yet; NULL if there is none until then. */
static struct unary *wait_for_one(struct group *g, int64_t until_ns)
{
    struct unary *found = NULL;
    pthread_mutex_lock(&g->mutex);
    while (true) {
        for (uint32_t i = 0; i < g->count && found == NULL; i++)
            if (g->calls[i].over && !g->calls[i].seen)
                found = &g->calls[i];
        int64_t left_ns = until_ns - now_ns();
        if (found != NULL || left_ns <= 0)
            break;
        struct timespec at;
        CHECK(clock_gettime(CLOCK_MONOTONIC, &at) == 0);
        left_ns = ns_min(left_ns, NS_PER_S) + at.tv_nsec;
        at.tv_sec += left_ns / NS_PER_S;
        at.tv_nsec = left_ns % NS_PER_S;
        (void)pthread_cond_timedwait(&g->done, &g->mutex, &at);
    }
    pthread_mutex_unlock(&g->mutex);
    if (found != NULL)
        found->seen = true;
    return found;
}

/* Nobody waits for the others any more. Whoever was asked before and says nothing yet is
 * slow, or not there. */
static void leave_others(struct group *g, const struct unary *winner)
{
    for (struct unary *u = g->calls; u < g->calls + g->count; u++) {
        pthread_mutex_lock(&g->mutex);
        bool over = u->over;
        pthread_mutex_unlock(&g->mutex);
        if (!over && u < winner)
            conn_failed(u->conn);
        if (!over)
            (void)grpc_call_cancel(u->call, NULL);
    }
}

/* Its answer, if it will do; else it is told why not. */
static Coord__V1__Answer *judge(const struct unary_search *search, struct unary_reply *reply,
                                char why[DETAIL_BYTES])
{
    Coord__V1__Answer *a = unary_answer(reply);
    const char *refused = a != NULL ? search->refuses(a) : reply->why;
    if (refused == NULL)
        return a;
    reason_add(why, reply->address, refused);
    coord__v1__answer__free_unpacked(a, NULL);
    return NULL;
}

Coord__V1__Answer *unary_first(struct coord_client *client,
                               const Coord__V1__ExecuteRequest *request,
                               const struct unary_search *search, const char **ret_address,
                               char why[DETAIL_BYTES])
{
    struct conn *order[UNARY_MAX];
    struct unary_reply replies[UNARY_MAX];
    struct group group;
    Coord__V1__Answer *a = NULL;
    uint32_t count = 0, judged_count = 0;
    int64_t left_ns = search->deadline_ns - now_ns();
    if (left_ns >= NS_PER_MS)
        count = put_in_order(client, search->first, order);
    /* So that also the last one has half of the time. */
    int64_t pause_ns = ns_min(left_ns / (2 * (int64_t)count + 1), ms_to_ns(NEXT_MS));
    group_init(&group);
    why[0] = '\0';
    for (int64_t next_ns = 0; a == NULL && judged_count < count;) {
        if (group.count < count && next_ns <= now_ns()) {
            struct unary_reply *reply = &replies[group.count];
            *reply = (struct unary_reply){.address = order[group.count]->text};
            start(&group, order[group.count], request, reply,
                  unary_wait_ms(search->deadline_ns, search->patience_ms));
            next_ns = now_ns() + pause_ns;
        }
        struct unary *u = wait_for_one(&group, group.count < count ? next_ns : NEVER_NS);
        if (u == NULL)
            continue;
        judged_count++;
        next_ns = 0;
        a = judge(search, u->reply, why);
        if (a != NULL) {
            *ret_address = u->reply->address;
            leave_others(&group, u);
        }
    }
    group_release(&group);
    for (uint32_t i = 0; i < group.count; i++)
        buffer_release(&replies[i].answer); /* of those that were not waited for */
    return a;
}
