/* unary_begin.c - see unary_begin.h. */
#define _GNU_SOURCE
#include "libcoord/src/io/unary_begin.h"

#include <stdlib.h>
#include <time.h>

#include "libcoord/base/check.h"

struct unary {
    struct coord_client *client;
    Coord__V1__ExecuteRequest *request;
    struct unary_reply *replies;
    size_t count;
    int64_t timeout_ms, until_ns;
    struct unary_search search;
    struct unary_found *found;
    unary_done *done;
    void *context;
};

static void *run(void *context)
{
    struct unary *u = context;
    struct coord_client *client = u->client;
    struct timespec until = {u->until_ns / NS_PER_S, u->until_ns % NS_PER_S};
    if (u->found != NULL)
        u->found->answer =
            unary_first(client, u->request, &u->search, &u->found->address, u->found->why);
    else if (u->replies != NULL)
        unary_all(client, u->request, u->replies, u->count, u->timeout_ms);
    else
        (void)clock_nanosleep(CLOCK_BOOTTIME, TIMER_ABSTIME, &until, NULL);
    u->done(u->context);
    client_call_over(client);
    return NULL;
}

static struct unary *begin(struct unary from, const Coord__V1__ExecuteRequest *request)
{
    struct unary *u = check_malloc(sizeof *u);
    uint8_t *bytes = check_malloc(coord__v1__execute_request__get_packed_size(request));
    pthread_t thread;
    *u = from;
    u->request = coord__v1__execute_request__unpack(
        NULL, coord__v1__execute_request__pack(request, bytes), bytes);
    free(bytes);
    client_call_began(u->client);
    CHECK(pthread_create(&thread, NULL, run, u) == 0 && pthread_detach(thread) == 0);
    return u;
}

struct unary *unary_all_begin(struct coord_client *client, const Coord__V1__ExecuteRequest *request,
                              struct unary_reply *replies, size_t count, int64_t timeout_ms,
                              unary_done *done, void *context)
{
    return begin((struct unary){.client = client,
                                .replies = replies,
                                .count = count,
                                .timeout_ms = timeout_ms,
                                .done = done,
                                .context = context},
                 request);
}

struct unary *unary_first_begin(struct coord_client *client,
                                const Coord__V1__ExecuteRequest *request,
                                const struct unary_search *search, struct unary_found *ret,
                                unary_done *done, void *context)
{
    return begin(
        (struct unary){
            .client = client, .search = *search, .found = ret, .done = done, .context = context},
        request);
}

struct unary *unary_pause_begin(struct coord_client *client, int64_t until_ns, unary_done *done,
                                void *context)
{
    return begin(
        (struct unary){.client = client, .until_ns = until_ns, .done = done, .context = context},
        unary_status_request());
}

void unary_cancel(struct unary *u)
{
    (void)u; /* it ends at its timeout */
}

void unary_release(struct unary *u)
{
    coord__v1__execute_request__free_unpacked(u->request, NULL);
    free(u);
}
