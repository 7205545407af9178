/* client.c - opening and closing a client. */
#define _GNU_SOURCE
#include <grpc/grpc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "libcoord/base/check.h"
#include "libcoord/src/inner.h"
#include "libcoord/src/io/reason.h"
#include "libcoord/src/io/unreached.h"

enum {
    ASK_WAIT_MS = 2000, /* for one server to say who it is; doubles ... */
    ASK_WAIT_MS_MAX = 4000,
    ASK_PAUSE_MS = 100,
    DISTANT_MS = 250, /* after a slower first answer, the round trip time is measured */
};

void client_call_began(struct coord_client *c)
{
    pthread_mutex_lock(&c->mutex);
    c->calls_count++;
    pthread_mutex_unlock(&c->mutex);
}

void client_call_over(struct coord_client *c)
{
    pthread_mutex_lock(&c->mutex);
    if (--c->calls_count == 0)
        pthread_cond_broadcast(&c->idle);
    pthread_mutex_unlock(&c->mutex);
}

void client_unref(struct coord_client *c)
{
    if (atomic_fetch_sub(&c->references, 1) != 1)
        return;
    pthread_mutex_destroy(&c->own_mutex);
    dispatch_release(&c->dispatch);
    pthread_cond_destroy(&c->idle);
    pthread_mutex_destroy(&c->mutex);
    free(c);
}

/* The library's threads, and those that gRPC starts from here on, leave signals to
 * the application's own. */
static void start_threads(struct coord_client *c)
{
    static const int faults[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP};
    sigset_t most, before;
    CHECK(sigfillset(&most) == 0);
    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++)
        CHECK(sigdelset(&most, faults[i]) == 0);
    CHECK(pthread_sigmask(SIG_BLOCK, &most, &before) == 0);
    c->engine = engine_join();
    CHECK(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
}

static struct coord_client *client_new(const struct address_list *endpoints)
{
    struct coord_client *c = check_calloc(1, sizeof *c);
    atomic_init(&c->references, 1);
    c->process = atomic_load(&engine_forks_count);
    CHECK(pthread_mutex_init(&c->mutex, NULL) == 0);
    CHECK(pthread_cond_init(&c->idle, NULL) == 0);
    list_init(&c->conns);
    list_init(&c->sessions);
    list_init(&c->turns_waiting);
    c->by_id = (struct avl)AVL_INIT;
    c->endpoints = *endpoints;
    CHECK(pthread_mutex_init(&c->own_mutex, NULL) == 0);
    calls_init(&c->own_calls, c, NULL, &c->own_mutex);
    dispatch_init(&c->dispatch);
    start_threads(c);
    return c;
}

/* NULL if it says which cell it is of. */
static const char *is_no_member(const Coord__V1__Answer *a)
{
    bool good = a->body_case == COORD__V1__ANSWER__BODY_MEMBER &&
                a->member->cell.len == CELL_ID_BYTES &&
                strlen(a->member->cell_name) <= CELL_NAME_BYTES_MAX;
    return good ? NULL : "the server did not identify its cell";
}

/* Cell and members, from the first who knows them. */
static void learn(struct coord_client *c, const Coord__V1__MemberStatus *from, const char *address)
{
    hex_encode(from->cell.data, CELL_ID_BYTES, c->cell);
    c->greeting.key = grpc_slice_from_static_string("coord-cell");
    c->greeting.value = grpc_slice_from_copied_string(c->cell);
    (void)snprintf(c->cell_name, sizeof c->cell_name, "%s", from->cell_name);
    const char *leader = NULL;
    for (size_t i = 0; i < from->n_members; i++) {
        struct conn *member = conn_get(c, from->members[i]->address);
        if (member != NULL) {
            member->member = from->members[i]->id;
            (void)address_list_add(&c->endpoints, member->text);
        }
        if (from->members[i]->id == from->leader)
            leader = from->members[i]->address;
    }
    /* By the address that worked, if there is one. */
    if (from->id == from->leader)
        leader = address;
    else if (leader != NULL)
        unreached_note_leader(c, leader);
    struct conn *conn = leader != NULL ? conn_get(c, leader) : NULL;
    if (conn != NULL)
        conn_leads(conn);
}

/* The first answer also took the time to connect, so the server is asked again. */
static void measure_round_trip(struct coord_client *c, const Coord__V1__ExecuteRequest *request,
                               const char *address, int64_t deadline_ns)
{
    struct unary_reply reply = {.address = address};
    int64_t start_ns = now_ns();
    unary_all(c, request, &reply, 1, unary_wait_ms(deadline_ns, ASK_WAIT_MS));
    if (reply.answered)
        c->round_trip_ms = (uint32_t)((now_ns() - start_ns) / NS_PER_MS);
    buffer_release(&reply.answer);
}

static bool find_cell(struct coord_client *c, int64_t timeout_ms, char why[DETAIL_BYTES])
{
    const Coord__V1__ExecuteRequest *request = unary_status_request();
    struct unary_search search = {
        .deadline_ns = deadline_of(timeout_ms),
        .patience_ms = ASK_WAIT_MS,
        .refuses = is_no_member,
    };
    int64_t start_ns = now_ns();
    while (true) {
        const char *address;
        Coord__V1__Answer *a = unary_first(c, request, &search, &address, why);
        if (a != NULL) {
            if (now_ns() - start_ns >= ms_to_ns(DISTANT_MS))
                measure_round_trip(c, request, address, search.deadline_ns);
            learn(c, a->member, address);
            coord__v1__answer__free_unpacked(a, NULL);
            return true;
        }
        /* In less time than a pause they would have no chance to answer. */
        if (search.deadline_ns - now_ns() < ms_to_ns(2 * ASK_PAUSE_MS))
            return false;
        struct timespec pause = {.tv_nsec = ASK_PAUSE_MS * NS_PER_MS};
        (void)nanosleep(&pause, NULL);
        if (search.patience_ms < ASK_WAIT_MS_MAX)
            search.patience_ms *= 2;
    }
}

coord_error coord_client_open(const char *endpoints, const coord_client_options *options,
                              coord_client **ret_client)
{
    static const coord_client_options defaults = COORD_CLIENT_OPTIONS_INIT;
    struct address_list list;
    char why[DETAIL_BYTES] = "";
    detail_clear();
    if (endpoints == NULL || ret_client == NULL)
        return fail(COORD_ERR_INVALID, "%s: is NULL",
                    endpoints == NULL ? "endpoints" : "ret_client");
    if (options == NULL)
        options = &defaults;
    if (options->size != sizeof *options)
        return fail(COORD_ERR_INVALID, "options: size does not match coord_client_options");
    if (options->connect_timeout_ms < COORD_FOREVER)
        return fail(COORD_ERR_INVALID, "options: connect_timeout_ms is negative");
    const char *wrong = address_list_parse(endpoints, &list);
    if (wrong != NULL)
        return fail(COORD_ERR_INVALID, "endpoints: %s", wrong);
    if (engine_is_inherited())
        return fail(
            COORD_ERR_INVALID,
            "fork: the parent process had a client open, so the child cannot open one before exec");
    struct coord_client *c = client_new(&list);
    if (!find_cell(c, options->connect_timeout_ms, why)) {
        coord_client_close(c);
        return fail(COORD_ERR_UNAVAILABLE, "%s", why);
    }
    *ret_client = c;
    return COORD_OK;
}

/* Sessions that were not closed: their leases will run out. */
static void abandon_sessions(struct coord_client *c)
{
    while (true) {
        pthread_mutex_lock(&c->mutex);
        struct list *first = list_first(&c->sessions);
        struct coord_session *s =
            session_ref(container_of_or_null(first, struct coord_session, place));
        pthread_mutex_unlock(&c->mutex);
        if (s == NULL)
            return;
        pthread_mutex_lock(&s->mutex);
        bool was_open = session_abandon(s);
        pthread_mutex_unlock(&s->mutex);
        session_unref(s); /* ours */
        if (was_open)
            session_unref(s); /* the application's */
    }
}

void coord_client_close(coord_client *c)
{
    if (c == NULL || client_is_inherited(c))
        return; /* its sockets are the parent's, and handles look here whose they are */
    pthread_mutex_lock(&c->mutex);
    c->closing = true;
    pthread_mutex_unlock(&c->mutex);
    pthread_mutex_lock(&c->own_mutex);
    calls_close(&c->own_calls);
    pthread_mutex_unlock(&c->own_mutex);
    abandon_sessions(c);
    dispatch_stop(&c->dispatch);
    for (struct list *at = c->conns.next; at != &c->conns; at = at->next)
        conn_close(container_of(at, struct conn, link));
    pthread_mutex_lock(&c->mutex);
    while (c->calls_count > 0)
        pthread_cond_wait(&c->idle, &c->mutex);
    pthread_mutex_unlock(&c->mutex);
    for (struct list *at; (at = list_first(&c->conns)) != NULL;)
        conn_free(container_of(at, struct conn, link));
    if (c->cell[0] != '\0')
        grpc_slice_unref(c->greeting.value);
    engine_leave(c->engine);
    client_unref(c);
}

const char *coord_version(void)
{
    return COORD_VERSION;
}

void coord_free(void *p)
{
    free(p);
}
