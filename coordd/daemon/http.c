/* http.c - see http.h. */
#define _GNU_SOURCE
#include "coordd/daemon/http.h"

#include <microhttpd.h>
#include <stdlib.h>

#include "coordd/daemon/exit_codes.h"
#include "coordd/daemon/listen.h"
#include "coordd/os/log.h"
#include "libcoord/base/bytes.h"
#include "libcoord/base/check.h"
#include "libcoord/src/io/symbols.h"

/* clang-format off */
#define FUNCTIONS(X)                                                                    \
    X(MHD_start_daemon) X(MHD_stop_daemon) X(MHD_lookup_connection_value)               \
    X(MHD_create_response_from_buffer) X(MHD_add_response_header) X(MHD_queue_response) \
    X(MHD_destroy_response)
/* clang-format on */

enum { STACK_BYTES = 512 * 1024 };

struct http {
    struct {
        FUNCTIONS(SYMBOL_POINTER)
    } mhd;
    http_answer *answer;
    void *context;
    struct MHD_Daemon *daemons[LISTENERS_MAX]; /* owned; one for each address of the name */
    uint32_t count;
};

static enum MHD_Result respond(struct http *h, struct MHD_Connection *connection, unsigned status,
                               struct slice body, bool is_metrics)
{
    struct MHD_Response *response = h->mhd.MHD_create_response_from_buffer(
        body.length, (void *)(uintptr_t)body.data, MHD_RESPMEM_MUST_COPY);
    if (response == NULL)
        return MHD_NO;
    (void)h->mhd.MHD_add_response_header(response, "Content-Type",
                                         is_metrics ? "text/plain; version=0.0.4; charset=utf-8"
                                                    : "text/plain; charset=utf-8");
    if (status == MHD_HTTP_METHOD_NOT_ALLOWED)
        (void)h->mhd.MHD_add_response_header(response, "Allow", "GET, HEAD");
    enum MHD_Result result = h->mhd.MHD_queue_response(connection, status, response);
    h->mhd.MHD_destroy_response(response);
    return result;
}

/* Handles a request. libmicrohttpd's first call brings only the headers. For GET and HEAD that call
 * is not answered, because an answer would end the connection. */
static enum MHD_Result handle(void *context, struct MHD_Connection *connection, const char *path,
                              const char *method, const char *version, const char *upload,
                              size_t *upload_bytes, void **request)
{
    struct http *h = context;
    (void)version;
    (void)upload;
    if (strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0)
        return respond(h, connection, MHD_HTTP_METHOD_NOT_ALLOWED,
                       slice_of_string("this port answers only GET and HEAD\n"), false);
    if (*request == NULL || *upload_bytes != 0) {
        *request = h;
        *upload_bytes = 0;
        return MHD_YES;
    }
    char *text = NULL;
    size_t length = 0;
    FILE *body = open_memstream(&text, &length);
    CHECK(body != NULL);
    const char *cell =
        h->mhd.MHD_lookup_connection_value(connection, MHD_GET_ARGUMENT_KIND, "cell");
    enum http_status status = h->answer(h->context, path, cell, body);
    CHECK(fclose(body) == 0);
    enum MHD_Result result = respond(h, connection, status, slice_of(text, length),
                                     status == HTTP_OK && strcmp(path, "/metrics") == 0);
    free(text);
    return result;
}

/* Starts a libmicrohttpd daemon, which takes the socket over. It uses poll, because select fails
 * with high descriptors. */
static bool start_daemon(struct http *h, int fd)
{
    h->daemons[h->count] = h->mhd.MHD_start_daemon(
        MHD_USE_THREAD_PER_CONNECTION | MHD_USE_INTERNAL_POLLING_THREAD | MHD_USE_POLL |
            MHD_USE_ITC,
        0, NULL, NULL, handle, h, MHD_OPTION_LISTEN_SOCKET, fd, MHD_OPTION_CONNECTION_LIMIT,
        (unsigned)HTTP_CONNECTIONS_MAX, MHD_OPTION_PER_IP_CONNECTION_LIMIT,
        (unsigned)HTTP_PEER_CONNECTIONS_MAX, MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)HTTP_IDLE_S,
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)HTTP_HEADER_BYTES_MAX,
        MHD_OPTION_THREAD_STACK_SIZE, (size_t)STACK_BYTES, MHD_OPTION_END);
    if (h->daemons[h->count] == NULL)
        return false;
    h->count++;
    return true;
}

static int open_port(struct http *h, const char *listen)
{
    char why[RPC_WHY_BYTES];
    struct listeners l;
    if (!symbols_load("libmicrohttpd.so.12", FUNCTIONS(SYMBOL_NAME), &h->mhd)) {
        LOG_ERROR("metrics", log_text("text", dlerror()),
                  log_text("so", "install libmicrohttpd, or do not set metrics_listen"));
        return COORDD_EXIT_OTHER;
    }
    enum rpc_result result = listeners_open_tcp(listen, &l, why);
    if (result != RPC_OK) {
        LOG_ERROR("metrics", log_text("text", why), log_text("setting", "metrics_listen"));
        return exit_for_rpc(result);
    }
    while (l.count > 0) {
        if (start_daemon(h, l.fds[--l.count]))
            continue;
        listeners_close(&l);
        LOG_ERROR("metrics", log_text("text", "cannot create a thread or a file descriptor"));
        return COORDD_EXIT_OTHER;
    }
    LOG_INFO("metrics", log_text("listen", listen), log_text("bound", l.addresses.bound));
    return COORDD_EXIT_OK;
}

int http_start(const char *listen, http_answer *answer, void *context, struct http **ret)
{
    struct http *h = check_calloc(1, sizeof *h);
    h->answer = answer;
    h->context = context;
    int status = open_port(h, listen);
    if (status == COORDD_EXIT_OK)
        *ret = h;
    else
        http_stop(h);
    return status;
}

void http_stop(struct http *h)
{
    if (h == NULL)
        return;
    while (h->count > 0)
        h->mhd.MHD_stop_daemon(h->daemons[--h->count]);
    free(h);
}
