/* listener.c - the socket that --listen names: unix:/PATH, or an IP address and a port. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "libcoord/base/address.h"
#include "libcoord/base/units_parse.h"
#include "tools/common/disk.h"
#include "tools/common/text.h"
#include "tools/gateway/gateway.h"

static const char *file_of(const struct listener *l)
{
    return (const char *)&l->at + offsetof(struct sockaddr_un, sun_path);
}

static bool parse_unix(struct listener *l, const char *path, struct problem *why)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    if (path[0] == '\0' || strlen(path) >= sizeof(at.sun_path))
        return problem_set(why, "--listen: the path of a socket has 1 to %zu bytes",
                           sizeof(at.sun_path) - 1);
    memcpy(at.sun_path, path, strlen(path) + 1);
    *l = (struct listener){.is_unix = true, .length = sizeof(at)};
    memcpy(&l->at, &at, sizeof(at));
    return true;
}

static bool parse_tcp(struct listener *l, const char *text)
{
    const char *colon = strrchr(text, ':'), *port = colon != NULL ? colon + 1 : text;
    char host[ADDRESS_TARGET_BYTES_MAX] = "127.0.0.1:1"; /* address_parse refuses port 0 */
    if (colon != NULL && strncmp(text, "localhost:", (size_t)(port - text)) != 0)
        snprintf(host, sizeof(host), "%.*s:1", (int)(colon - text), text);
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    struct address address;
    uint64_t number;
    if (!units_parse_u64(port, &number) || number > UINT16_MAX || !address_parse(host, &address) ||
        getaddrinfo(address.host, port, &hints, &found) != 0)
        return false;
    *l =
        (struct listener){.length = found->ai_addrlen, .is_remote = !address_is_loopback(&address)};
    memcpy(&l->at, found->ai_addr, found->ai_addrlen);
    freeaddrinfo(found);
    return true;
}

bool listener_parse(struct listener *l, const char *text, struct problem *why)
{
    if (strncmp(text, "unix:", strlen("unix:")) == 0)
        return parse_unix(l, text + strlen("unix:"), why);
    if (text[0] == '/' || text[0] == '.')
        return parse_unix(l, text, why);
    return parse_tcp(l, text) ||
           problem_set(why, "--listen: '%s' is neither IP:PORT nor unix:/PATH", text);
}

/* Whether the file is the socket of a process that has died. */
static bool is_stale(const struct listener *l)
{
    struct stat status;
    if (lstat(file_of(l), &status) != 0 || !S_ISSOCK(status.st_mode))
        return false;
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    bool is_refused = fd >= 0 && connect(fd, (const struct sockaddr *)&l->at, l->length) != 0 &&
                      errno == ECONNREFUSED;
    disk_close(fd);
    return is_refused;
}

bool listener_open(struct listener *l)
{
    if (l->is_unix && is_stale(l))
        listener_remove(l);
    umask(0177);
    l->fd = web_listen((struct sockaddr *)&l->at, l->length, (int)connections_max());
    return l->fd >= 0;
}

void listener_announce(const struct listener *l, bool as_json)
{
    char address[ADDRESS_TARGET_BYTES_MAX], host[ADDRESS_LOCAL_BYTES_MAX], port[sizeof("65535")];
    if (l->is_unix) {
        snprintf(address, sizeof(address), "unix:%s", file_of(l));
    } else {
        CHECK(getnameinfo((const struct sockaddr *)&l->at, l->length, host, sizeof(host), port,
                          sizeof(port), NI_NUMERICHOST | NI_NUMERICSERV) == 0);
        snprintf(address, sizeof(address),
                 l->at.ss_family == AF_INET6 ? "http://[%s]:%s" : "http://%s:%s", host, port);
    }
    if (as_json) {
        cJSON *object = cJSON_CreateObject();
        json_add_text(object, "address", address);
        json_finish(object, true, stdout);
    } else {
        text_line("%s", address);
    }
    fflush(stdout);
}

void listener_remove(const struct listener *l)
{
    if (l->is_unix)
        (void)unlink(file_of(l));
}
