/* http.c - see http.h. Each connection has a thread, because the API's calls block. */
#define _GNU_SOURCE
#include "tools/console/http.h"

#include <errno.h>
#include <microhttpd.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/random.h>
#include <unistd.h>

#include "libcoord/base/bytes.h"
#include "tools/common/memory.h"
#include "tools/console/page.h"

/* The body of a request, while it arrives. */
struct upload {
    struct buffer body;
    bool is_too_large;
};

/* ---- answers ---- */

static enum MHD_Result send_bytes(struct MHD_Connection *c, unsigned status, const char *type,
                                  const void *bytes, size_t length)
{
    const char *const headers[][2] = {
        {"Content-Type", type},
        {"Content-Security-Policy",
         "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
         "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
         "require-trusted-types-for 'script'"},
        {"Cross-Origin-Resource-Policy", "same-origin"},
        {"X-Content-Type-Options", "nosniff"},
        {"Referrer-Policy", "same-origin"},
        {"Cache-Control", "no-store"},
    };
    struct MHD_Response *response =
        MHD_create_response_from_buffer(length, (void *)(uintptr_t)bytes, MHD_RESPMEM_MUST_COPY);
    enum MHD_Result result = response != NULL ? MHD_YES : MHD_NO;
    for (size_t i = 0; result == MHD_YES && i < sizeof(headers) / sizeof(headers[0]); i++)
        result = MHD_add_response_header(response, headers[i][0], headers[i][1]);
    if (result == MHD_YES)
        result = MHD_queue_response(c, status, response);
    if (response != NULL)
        MHD_destroy_response(response);
    return result;
}

static enum MHD_Result send_text(struct MHD_Connection *c, unsigned status, const char *text)
{
    return send_bytes(c, status, "text/plain; charset=utf-8", text, strlen(text));
}

static enum MHD_Result send_file(struct MHD_Connection *c, const char *name)
{
    static const char *const types[][2] = {{".html", "text/html; charset=utf-8"},
                                           {".css", "text/css; charset=utf-8"},
                                           {".js", "text/javascript; charset=utf-8"},
                                           {".svg", "image/svg+xml"}};
    for (const struct page_file *f = page_files; f->name != NULL; f++)
        for (size_t i = 0; strcmp(f->name, name) == 0 && i < sizeof(types) / sizeof(types[0]); i++)
            if (strcmp(strrchr(name, '.'), types[i][0]) == 0)
                return send_bytes(c, MHD_HTTP_OK, types[i][1], f->bytes, f->length);
    return send_text(c, MHD_HTTP_NOT_FOUND, "The console has no such file.\n");
}

static unsigned status_of(coord_error error)
{
    switch (error) {
    case COORD_OK:
        return MHD_HTTP_OK;
    case COORD_ERR_INVALID:
    case COORD_ERR_TOO_LARGE:
        return MHD_HTTP_BAD_REQUEST;
    case COORD_ERR_PERMISSION:
        return MHD_HTTP_FORBIDDEN;
    case COORD_ERR_NO_NODE:
        return MHD_HTTP_NOT_FOUND;
    case COORD_ERR_UNAVAILABLE:
    case COORD_ERR_TIMEOUT:
    case COORD_ERR_THROTTLED:
    case COORD_ERR_MAYBE_APPLIED:
        return MHD_HTTP_SERVICE_UNAVAILABLE;
    default:
        return MHD_HTTP_CONFLICT;
    }
}

/* False if it contains a NUL, at which a path would end and name another node. */
static bool read_parameter(struct MHD_Connection *c, const char *name, const char **ret)
{
    size_t length = 0;
    *ret = NULL;
    (void)MHD_lookup_connection_value_n(c, MHD_GET_ARGUMENT_KIND, name, strlen(name), ret, &length);
    if (*ret == NULL)
        *ret = "";
    return strlen(*ret) == length;
}

static enum MHD_Result send_answer(struct http *h, struct MHD_Connection *c,
                                   const struct api_route *route, struct buffer *body)
{
    struct api_request q = {.body_length = body->length};
    buffer_put_u8(body, 0);
    q.body = (const char *)body->data;
    if (!read_parameter(c, "path", &q.path) || !read_parameter(c, "after", &q.after) ||
        !read_parameter(c, "generation", &q.generation))
        return send_text(c, MHD_HTTP_BAD_REQUEST, "A parameter contains a NUL.\n");
    cJSON *out = cJSON_CreateObject();
    unsigned status = status_of(api_answer(h->api, route, &q, out));
    char *text = json_format(out, true);
    enum MHD_Result result = send_bytes(c, status, "application/json", text, strlen(text));
    free(text);
    return result;
}

/* ---- who may ask ---- */

static bool is_own_name(const struct http *h, const char *scheme, const char *text)
{
    static const char *const hosts[] = {"127.0.0.1", "localhost"};
    char own[sizeof("http://127.0.0.1:65535")];
    for (size_t i = 0; text != NULL && i < sizeof(hosts) / sizeof(hosts[0]); i++) {
        snprintf(own, sizeof(own), "%s%s:%u", scheme, hosts[i], h->port);
        if (h->port == 80) /* browsers leave it out */
            *strrchr(own, ':') = '\0';
        if (strcasecmp(own, text) == 0)
            return true;
    }
    return false;
}

/* The time that it takes does not tell how many digits are right. */
static bool has_token(const struct http *h, const char *url)
{
    unsigned difference = 0;
    if (strlen(url) < HTTP_TOKEN_DIGITS + 2 || url[0] != '/' || url[HTTP_TOKEN_DIGITS + 1] != '/')
        return false;
    for (size_t i = 0; i < HTTP_TOKEN_DIGITS; i++)
        difference |= (unsigned char)url[i + 1] ^ (unsigned char)h->token[i];
    return difference == 0;
}

/* NULL if the request may go on. */
static const char *refusal(const struct http *h, struct MHD_Connection *c, const char *url)
{
    const char *origin = MHD_lookup_connection_value(c, MHD_HEADER_KIND, "Origin");
    if (!is_own_name(h, "", MHD_lookup_connection_value(c, MHD_HEADER_KIND, "Host")))
        return "The Host header does not name the console.\n";
    if (origin != NULL && !is_own_name(h, "http://", origin))
        return "The console takes no request from another site.\n";
    return has_token(h, url) ? NULL : "Open the whole address that 'coordctl console' printed.\n";
}

/* ---- requests ---- */

static enum MHD_Result dispatch(struct http *h, struct MHD_Connection *c, const char *name,
                                const char *method, struct upload *u)
{
    const struct api_route *route = strncmp(name, "api/", 4) == 0 ? api_find(name + 4) : NULL;
    bool writes = route != NULL && route->writes;
    if (writes ? strcmp(method, "POST") != 0
               : strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0)
        return send_text(c, MHD_HTTP_METHOD_NOT_ALLOWED, "Read with GET, and write with POST.\n");
    if (writes && !h->api->writable)
        return send_text(c, MHD_HTTP_FORBIDDEN,
                         "The console is read-only; start it with --write.\n");
    if (u->is_too_large)
        return send_text(c, MHD_HTTP_CONTENT_TOO_LARGE, "The value is larger than 1 MiB.\n");
    return route != NULL ? send_answer(h, c, route, &u->body)
                         : send_file(c, name[0] != '\0' ? name : "index.html");
}

/* It is called for the headers, for each piece of the body, and once more for the answer. */
static enum MHD_Result on_request(void *context, struct MHD_Connection *c, const char *url,
                                  const char *method, const char *version, const char *piece,
                                  size_t *piece_length, void **state)
{
    (void)version;
    struct http *h = context;
    struct upload *u = *state;
    if (u == NULL) {
        const char *why = refusal(h, c, url);
        if (why != NULL)
            return send_text(c, MHD_HTTP_FORBIDDEN, why);
        *state = u = memory_resize(NULL, 1, sizeof(*u));
        *u = (struct upload){.body = BUFFER_INIT};
        return MHD_YES;
    }
    if (*piece_length == 0)
        return dispatch(h, c, url + HTTP_TOKEN_DIGITS + 2, method, u);
    u->is_too_large |= u->body.length + *piece_length > HTTP_BODY_BYTES_MAX;
    if (!u->is_too_large)
        buffer_put(&u->body, piece, *piece_length);
    *piece_length = 0;
    return MHD_YES;
}

static void on_completed(void *context, struct MHD_Connection *c, void **state,
                         enum MHD_RequestTerminationCode why)
{
    (void)context, (void)c, (void)why;
    struct upload *u = *state;
    if (u != NULL)
        buffer_release(&u->body);
    free(u);
    *state = NULL;
}

/* ---- life ---- */

/* Sets the port. Returns -1 and errno after a failure. */
static int listen_on_loopback(uint16_t *port)
{
    struct sockaddr_in at = {
        .sin_family = AF_INET, .sin_port = htons(*port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -1;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) != 0 ||
        bind(fd, (struct sockaddr *)&at, sizeof(at)) != 0 ||
        listen(fd, HTTP_CONNECTIONS_MAX) != 0 ||
        getsockname(fd, (struct sockaddr *)&at, &(socklen_t){sizeof(at)}) != 0) {
        int error = errno;
        close(fd);
        errno = error;
        return -1;
    }
    *port = ntohs(at.sin_port);
    return fd;
}

bool http_start(struct http *h, struct problem *why)
{
    uint8_t secret[HTTP_TOKEN_DIGITS / 2];
    if (getrandom(secret, sizeof(secret), 0) != (ssize_t)sizeof(secret))
        return problem_set(why, "cannot draw a token: %s", strerror(errno));
    hex_encode(secret, sizeof(secret), h->token);
    int fd = listen_on_loopback(&h->port);
    if (fd < 0)
        return problem_set(why, "cannot listen on 127.0.0.1:%u: %s", h->port, strerror(errno));
    h->daemon = MHD_start_daemon(
        MHD_USE_THREAD_PER_CONNECTION | MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC, 0, NULL, NULL,
        on_request, h, MHD_OPTION_LISTEN_SOCKET, fd, MHD_OPTION_CONNECTION_LIMIT,
        (unsigned)HTTP_CONNECTIONS_MAX, MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)HTTP_IDLE_S,
        MHD_OPTION_NOTIFY_COMPLETED, on_completed, NULL, MHD_OPTION_END);
    return h->daemon != NULL || problem_set(why, "cannot start the HTTP server");
}

void http_stop(struct http *h)
{
    MHD_stop_daemon(h->daemon);
}
