/* web.c - see web.h. */
#define _GNU_SOURCE
#include "tools/web/web.h"

#include "libcoord/base/check.h"
#include "tools/common/disk.h"

static struct MHD_Response *with_headers(struct MHD_Response *response, const char *type)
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
    CHECK(response != NULL);
    for (size_t i = 0; i < sizeof(headers) / sizeof(headers[0]); i++)
        web_add_header(response, headers[i][0], headers[i][1]);
    return response;
}

struct MHD_Response *web_response(const char *type, const void *bytes, size_t length)
{
    return with_headers(
        MHD_create_response_from_buffer(length, (void *)(uintptr_t)bytes, MHD_RESPMEM_MUST_COPY),
        type);
}

struct MHD_Response *web_response_of_parts(const char *type, const struct MHD_IoVec *parts,
                                           unsigned count, void (*release)(void *), void *context)
{
    return with_headers(MHD_create_response_from_iovec(parts, count, release, context), type);
}

static ssize_t read_nothing(void *context, uint64_t position, char *buffer, size_t length)
{
    (void)context, (void)position, (void)buffer, (void)length;
    return MHD_CONTENT_READER_END_OF_STREAM;
}

/* RFC 9110, 8.6 allows a 304 only the length of the 200, and Node's fetch would wait for that many
 * bytes. libmicrohttpd 0.9.75 omits the length only if it is unknown. It would then send a last
 * chunk, which a 304 must not have, unless the connection closes instead. */
struct MHD_Response *web_response_unchanged(const char *type)
{
    struct MHD_Response *response = with_headers(
        MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, 1, read_nothing, NULL, NULL), type);
    CHECK(MHD_set_response_options(response, MHD_RF_HTTP_VERSION_1_0_ONLY, MHD_RO_END) == MHD_YES);
    return response;
}

void web_add_header(struct MHD_Response *response, const char *name, const char *value)
{
    CHECK(MHD_add_response_header(response, name, value) == MHD_YES);
}

enum MHD_Result web_send(struct MHD_Connection *c, unsigned status, struct MHD_Response *response)
{
    enum MHD_Result result = MHD_queue_response(c, status, response);
    MHD_destroy_response(response);
    return result;
}

unsigned web_status(coord_error error)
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

const char *web_header(struct MHD_Connection *c, const char *name)
{
    return MHD_lookup_connection_value(c, MHD_HEADER_KIND, name);
}

bool web_secret_equals(const char *a, const char *b, size_t length)
{
    unsigned difference = 0;
    for (size_t i = 0; i < length; i++)
        difference |= (unsigned char)a[i] ^ (unsigned char)b[i];
    return difference == 0;
}

int web_listen(struct sockaddr *at, socklen_t length, int backlog)
{
    int fd = socket(at->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
        bind(fd, at, length) == 0 && listen(fd, backlog) == 0 && getsockname(fd, at, &length) == 0)
        return fd;
    disk_close(fd);
    return -1;
}

sigset_t web_ending_signals(void)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    sigset_t set;
    sigemptyset(&set);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        struct sigaction now;
        if (sigaction(numbers[i], NULL, &now) != 0 || now.sa_handler != SIG_IGN)
            sigaddset(&set, numbers[i]);
    }
    return set;
}
