/* client.c - opening and closing a client. */
#define _GNU_SOURCE
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/cell_name.h"
#include "libcoord/base/check.h"
#include "libcoord/src/api/options.h"
#include "libcoord/src/inner.h"
#include "libcoord/src/io/dispatch.h"
#include "libcoord/src/io/first_get.h"
#include "libcoord/src/io/thread.h"
#include "libcoord/src/io/tls_folder.h"
#include "libcoord/src/io/uncancellable.h"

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
        pthread_cond_broadcast(&c->changed);
    pthread_mutex_unlock(&c->mutex);
}

void client_unref(struct coord_client *c)
{
    if (atomic_fetch_sub(&c->references, 1) != 1)
        return;
    pthread_mutex_destroy(&c->own_mutex);
    for (int i = 0; i < H2_METADATA_MAX; i++)
        free(c->metadata[i].value);
    read_stream_release(c);
    search_release(&c->search);
    pthread_mutex_destroy(&c->search_mutex);
    dispatch_release(&c->dispatch);
    pthread_cond_destroy(&c->changed);
    pthread_mutex_destroy(&c->mutex);
    free(c);
}

void client_wake_sessions(struct coord_client *c)
{
    for (struct list *at = c->sessions.next; at != &c->sessions; at = at->next)
        session_wake_at(container_of(at, struct coord_session, place), 0);
    unary_wake_all(c);
}

bool client_locate(struct coord_client *c, client_locator *locate, void *context)
{
    const char *endpoints[CLIENT_SESSION_ADDRESSES_MAX];
    const struct client_search *search = search_lock(c);
    pthread_mutex_lock(&c->mutex);
    bool is_open = c->endpoints != NULL;
    if (is_open) {
        for (uint32_t i = 0; i < c->endpoints->count; i++)
            endpoints[i] = c->endpoints->list[i];
        const struct client_session_config config = {
            .round_trip_ms = c->round_trip_ms,
            .endpoints = endpoints,
            .endpoints_count = c->endpoints->count,
            .learned_count = c->endpoints->count - c->given_count,
            .leader = search->leader != NULL ? search->leader->address : NULL,
            .term = search->term,
        };
        locate(context, &config);
    }
    pthread_mutex_unlock(&c->mutex);
    search_unlock(c);
    return is_open;
}

void client_endpoints(struct coord_client *c, struct address_list *ret)
{
    pthread_mutex_lock(&c->mutex);
    if (c->endpoints != NULL)
        *ret = *c->endpoints;
    else
        ret->count = 0;
    pthread_mutex_unlock(&c->mutex);
}

void client_metadata_set(struct coord_client *c, const char *key, const char *value)
{
    struct metadata *m = c->metadata, *end = m + H2_METADATA_MAX - 2; /* epoch, forward */
    pthread_mutex_lock(&c->mutex);
    while (m < end && m->key != NULL && strcmp(m->key, key) != 0)
        m++;
    CHECK(m < end);
    free(m->value);
    *m = (struct metadata){key, check_strdup(value)};
    pthread_mutex_unlock(&c->mutex);
}

struct buffer client_metadata(struct coord_client *c)
{
    struct buffer all = BUFFER_INIT;
    pthread_mutex_lock(&c->mutex);
    for (int i = 0; i < H2_METADATA_MAX && c->metadata[i].key != NULL; i++) {
        buffer_put(&all, c->metadata[i].key, strlen(c->metadata[i].key) + 1);
        buffer_put(&all, c->metadata[i].value, strlen(c->metadata[i].value) + 1);
    }
    pthread_mutex_unlock(&c->mutex);
    if (atomic_load(&c->epoch) != 0) {
        char text[24];
        (void)snprintf(text, sizeof text, "%" PRIu64, atomic_load(&c->epoch));
        buffer_put(&all, "coord-epoch", sizeof "coord-epoch");
        buffer_put(&all, text, strlen(text) + 1);
    }
    return all;
}

/* ---- opening ---- */

static struct coord_client *client_new(const struct address_list *endpoints, struct engine *engine)
{
    struct coord_client *c = check_calloc(1, sizeof *c);
    atomic_init(&c->references, 1);
    c->process = atomic_load(&engine_forks_count);
    CHECK(pthread_mutex_init(&c->mutex, NULL) == 0);
    CHECK(pthread_cond_init(&c->changed, NULL) == 0);
    list_init(&c->unaries);
    list_init(&c->sessions);
    list_init(&c->turns_waiting);
    c->by_id = (struct avl)AVL_INIT;
    c->endpoints = check_malloc(sizeof *c->endpoints);
    *c->endpoints = *endpoints;
    c->given_count = endpoints->count;
    for (uint32_t i = 0; i < endpoints->count; i++)
        c->chose_socket |= strstr(endpoints->list[i], "unix-abstract:") != NULL;
    CHECK(pthread_mutex_init(&c->own_mutex, NULL) == 0);
    calls_init(&c->own_calls, c, NULL, &c->own_mutex);
    dispatch_init(&c->dispatch);
    c->engine = engine;
    client_conns_init(c);
    c->loop = !engine->has_workers;
    return c;
}

/* A set-user-ID program does not let its caller choose the cell. */
static coord_error endpoints_take(const char *given, struct address_list *ret)
{
    const char *text = given != NULL ? given : secure_getenv("COORD_ENDPOINTS");
    if (text == NULL)
        return fail(COORD_ERR_INVALID, "endpoints: is NULL, and COORD_ENDPOINTS is not set");
    const char *wrong = address_list_parse(text, ret);
    if (wrong != NULL)
        return fail(COORD_ERR_INVALID, "%s: %s", given != NULL ? "endpoints" : "COORD_ENDPOINTS",
                    wrong);
    return COORD_OK;
}

/* Sets *ret to "" if no cell is named. */
static coord_error cell_take(const char *given, const char **ret)
{
    const char *name = given != NULL ? given : secure_getenv("COORD_CELL");
    *ret = name != NULL ? name : "";
    if (!cell_name_is_valid(*ret, CELL_NAME_BYTES_MAX))
        return fail(COORD_ERR_INVALID,
                    "%s: a cell's name has only letters, digits, dashes and dots, and at most %d",
                    given != NULL ? "cell" : "COORD_CELL", CELL_NAME_BYTES_MAX);
    return COORD_OK;
}

static coord_error check_options(const coord_client_options *o)
{
    if (o->size != sizeof *o)
        return fail(COORD_ERR_INVALID, "options: size does not match coord_client_options");
    if (o->connect_timeout_ms < COORD_FOREVER)
        return fail(COORD_ERR_INVALID, "options: connect_timeout_ms is negative");
    if ((o->flags & ~(uint64_t)(COORD_CLIENT_NO_WAIT | COORD_CLIENT_SHORT_LIVED)) != 0)
        return fail(COORD_ERR_INVALID, "options: flags has an unknown bit");
    return COORD_OK;
}

static coord_error client_open(const char *endpoints, const coord_client_options *options,
                               bool loop, const struct first_get *get, coord_client **ret_client)
{
    UNCANCELLABLE;
    const coord_client_options o = *client_options_or_default(options);
    struct address_list list;
    struct engine *engine = NULL;
    struct tls_folder *tls = NULL;
    const char *cell = "";
    detail_clear();
    if (ret_client == NULL)
        return fail(COORD_ERR_INVALID, "ret_client: is NULL");
    coord_error e = check_options(&o);
    if (e == COORD_OK)
        e = endpoints_take(endpoints, &list);
    if (e == COORD_OK)
        e = cell_take(o.cell, &cell);
    if (e == COORD_OK)
        e = tls_folder_open(&o, &tls);
    if (e != COORD_OK)
        return e;
    int error = engine_join(loop, &engine);
    if (error != 0) {
        tls_folder_free(tls);
        return fail(COORD_ERR_UNAVAILABLE, "cannot create a thread or file descriptor: %s",
                    strerror(error));
    }
    struct coord_client *c = client_new(&list, engine);
    c->tls = tls;
    c->is_short_lived = (o.flags & COORD_CLIENT_SHORT_LIVED) != 0;
    if (cell[0] != '\0')
        client_metadata_set(c, "coord-cell-name", cell);
    if (strcmp(cell, "local") != 0)
        (void)snprintf(c->wanted_name, sizeof c->wanted_name, "%s", cell);
    bool waits = !loop && (o.flags & COORD_CLIENT_NO_WAIT) == 0;
    if (get != NULL) {
        CHECK(waits);
        first_get_prepare(c, get);
    }
    discover_begin(c, waits ? deadline_of(o.connect_timeout_ms) : NEVER_NS);
    if (waits && !discover_wait(c)) {
        char why[DETAIL_BYTES];
        unsigned cause = discover_explain(c, why);
        e = c->is_unknown ? COORD_ERR_INVALID : COORD_ERR_UNAVAILABLE;
        client_close(c);
        return fail_for(cause, e, "%s", why);
    }
    *ret_client = c;
    return COORD_OK;
}

coord_error coord_client_open(const char *endpoints, const coord_client_options *options,
                              coord_client **ret_client)
{
    return client_open(endpoints, options, false, NULL, ret_client);
}

coord_error client_open_to_get(const char *endpoints, const coord_client_options *options,
                               const struct first_get *get, coord_client **ret_client)
{
    return client_open(endpoints, options, false, get, ret_client);
}

coord_error coord_client_open_loop(const char *endpoints, const coord_client_options *options,
                                   coord_client **ret_client)
{
    return client_open(endpoints, options, true, NULL, ret_client);
}

const char *coord_client_cell(const coord_client *client)
{
    return client != NULL && client_has_cell(client) ? client->cell_name : NULL;
}

/* ---- closing ---- */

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
        if (session_abandon(s))
            survivor_add(s);
        pthread_mutex_unlock(&s->mutex);
        session_unref(s); /* ours */
    }
}

/* Returns whether there were any. They have been cancelled, so this waits for no server. */
static bool await_calls(struct coord_client *c)
{
    pthread_mutex_lock(&c->mutex);
    bool any = c->calls_count > 0;
    while (c->calls_count > 0) {
        if (c->loop) {
            pthread_mutex_unlock(&c->mutex);
            loop_turn(c, true);
            pthread_mutex_lock(&c->mutex);
        } else {
            pthread_cond_wait(&c->changed, &c->mutex);
        }
    }
    pthread_mutex_unlock(&c->mutex);
    return any;
}

void client_close(struct coord_client *c)
{
    pthread_mutex_lock(&c->mutex);
    c->closing = true;
    unary_wake_all(c);
    pthread_mutex_unlock(&c->mutex);
    pthread_mutex_lock(&c->own_mutex);
    calls_close(&c->own_calls);
    pthread_mutex_unlock(&c->own_mutex);
    abandon_sessions(c);
    dispatch_stop(&c->dispatch);
    client_conns_close(c);
    (void)await_calls(c);
    do
        dispatch_drain(&c->dispatch);
    while (await_calls(c)); /* that callbacks began */
    client_conns_free(c);
    tls_folder_free(c->tls);
    pthread_mutex_lock(&c->mutex);
    free(c->endpoints);
    c->endpoints = NULL;
    pthread_mutex_unlock(&c->mutex);
    while (atomic_load(&c->interrupters_count) > 0)
        (void)sched_yield();
    engine_leave(c->engine);
    client_unref(c);
}

static void *run_close(void *client)
{
    client_close(client);
    return NULL;
}

/* Closing waits for the client's callbacks and may join their threads, so another thread does it.
 */
static void close_from_callback(struct coord_client *c)
{
    enum { RETRY_MS = 10 };
    pthread_t thread;
    if (c->close_wanted || c->closing)
        return;
    c->close_wanted = true;
    dispatch_stop(&c->dispatch);
    while (thread_spawn(&thread, run_close, c) != 0)
        (void)poll(NULL, 0, RETRY_MS);
    CHECK(pthread_detach(thread) == 0);
}

void coord_client_close(coord_client *c)
{
    UNCANCELLABLE;
    if (c == NULL || client_is_inherited(c))
        return; /* fork() has closed its descriptors, and its handles still read it */
    if (c->loop && atomic_exchange(&c->dispatching, true)) {
        c->close_wanted = true;
        dispatch_stop(&c->dispatch);
    } else if (dispatch_is_current(&c->dispatch)) {
        close_from_callback(c);
    } else {
        client_close(c);
    }
}

const char *coord_version(void)
{
    return COORD_VERSION_STRING;
}

void coord_free(void *p)
{
    free(p);
}
