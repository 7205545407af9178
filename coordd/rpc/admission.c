/* admission.c - see admission.h. */
#define _GNU_SOURCE
#include "coordd/rpc/admission.h"

#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "coordd/rpc/internal.h"

enum {
    KEPT_ONE_IN = 4,
    /* The SETTINGS frame that follows the preface: RFC 9113, sections 4.1 and 6.5. */
    SETTING_BYTES = 6,
    SETTINGS_SEEN_MAX = 16,
    SETTINGS_MAX_HEADER_LIST_SIZE = 6,
};

/* The kernel returns the lowest free number, so the number shows how many are in use. */
enum zone admission_zone(int fd)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur > CONNECTION_DESCRIPTORS_MAX)
        limit.rlim_cur = CONNECTION_DESCRIPTORS_MAX;
    rlim_t kept = limit.rlim_cur / KEPT_ONE_IN;
    if (kept > ADMISSION_KEPT_FILES)
        kept = ADMISSION_KEPT_FILES;
    if ((rlim_t)fd < limit.rlim_cur - kept)
        return ZONE_ALL;
    return (rlim_t)fd < limit.rlim_cur - kept / 2 ? ZONE_MEMBERS : ZONE_NONE;
}

/* gRPC sends no headers before the server has answered, so a member is recognised by a value in
 * its SETTINGS frame. This only grants a descriptor; the greeting is checked as usual. */
static bool looks_like_member(int fd)
{
    static const uint8_t mark[SETTING_BYTES] = {
        0, SETTINGS_MAX_HEADER_LIST_SIZE, 0,
        0, RPC_METADATA_BYTES_MAX >> 8,   RPC_METADATA_BYTES_MAX & 0xff};
    uint8_t said[sizeof HTTP2_PREFACE + HTTP2_FRAME_HEADER_BYTES + SETTINGS_SEEN_MAX * sizeof mark];
    ssize_t length = recv(fd, said, sizeof said, MSG_PEEK | MSG_DONTWAIT);
    return length > 0 && memmem(said, (size_t)length, mark, sizeof mark) != NULL;
}

/* Returns whether the user needs no certificate. */
static bool name_local_user(const struct admission *a, int fd, char who[TLS_NAME_BYTES])
{
    struct ucred user;
    socklen_t length = sizeof user;
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &user, &length) != 0)
        return false;
    if (user.uid == 0 || user.uid == geteuid()) {
        (void)snprintf(who, TLS_NAME_BYTES, "member:%u", a->self);
        return true;
    }
    (void)snprintf(who, TLS_NAME_BYTES, "uid:%u", user.uid);
    return a->local_users;
}

static bool authenticate(const struct admission *a, int fd, struct connection *c, struct verdict *v)
{
    if (c->kind == CONNECTION_TLS) {
        const char *flaw = tls_check_peer(a->tls, c->socket, v->who);
        if (flaw != NULL)
            (void)snprintf(v->text, sizeof v->text, "your certificate %s", flaw);
        return flaw == NULL;
    }
    bool local = c->kind == CONNECTION_LOCAL;
    if (local && name_local_user(a, fd, v->who))
        return true;
    c->lacks_tls = !local || a->tls != NULL;
    if (tls_mode(a->tls) != TLS_REQUIRE)
        return true;
    (void)snprintf(v->text, sizeof v->text, ADMISSION_WANTS_TLS "%s",
                   local ? ", or let local users in with local_users = 1" : "");
    return false;
}

struct verdict admission_decide(const struct admission *a, int fd, bool local,
                                struct tls_socket *socket)
{
    struct verdict v = {.kind = VERDICT_UNAUTHENTICATED, .who = "anonymous"};
    struct connection c = {.kind = local ? CONNECTION_LOCAL : CONNECTION_PLAIN,
                           .principal = v.who,
                           .socket = socket,
                           .counts = a->counts,
                           .verifier = a->tls};
    if (socket != NULL)
        c.kind = CONNECTION_TLS;
    if (!authenticate(a, fd, &c, &v))
        return v;
    bool member =
        socket != NULL ? tls_peer_is_member(a->tls, socket, 0) : !local && looks_like_member(fd);
    bool limited = a->counts != NULL && a->connections_max != 0;
    c.reserved = limited && member && a->counts->reserved < ADMISSION_RESERVED_MAX;
    if (!member && admission_zone(fd) != ZONE_ALL) {
        v.kind = VERDICT_NO_FILES;
    } else if (limited && !c.reserved && a->counts->clients >= a->connections_max) {
        v.kind = VERDICT_FULL;
        (void)snprintf(v.text, sizeof v.text,
                       "too many connections: member %u has the setting connections = %u", a->self,
                       a->connections_max);
    } else {
        v.kind = VERDICT_ADMITTED;
        connection_add(fd, &c);
        if (socket != NULL)
            tls_recheck_peer(a->tls, socket);
    }
    return v;
}

bool admission_allows_link(const struct admission *a, const struct connection *c, uint32_t id,
                           char *why, size_t why_bytes)
{
    bool secure = c->kind == CONNECTION_TLS;
    if (secure ? tls_peer_is_member(a->tls, c->socket, id) : tls_mode(a->tls) != TLS_REQUIRE)
        return true;
    char member[sizeof "member 4294967295"] = "a member";
    if (id != 0)
        (void)snprintf(member, sizeof member, "member %u", id);
    (void)snprintf(why, why_bytes, "this link needs the certificate of %s, but the caller has %s%s",
                   member, secure ? "that of " : "none", secure ? c->principal : "");
    return false;
}

/* For a loopback HOST:PORT the library takes the UNIX socket by itself. A program that merely
 * lacks COORD_TLS should be told so, and not become an operator by accident. */
bool admission_allows_call(const struct admission *a, const struct connection *c,
                           struct slice authority)
{
    if (a->tls == NULL || c->kind != CONNECTION_LOCAL || a->local_users)
        return true;
    char text[ADDRESS_TARGET_BYTES_MAX];
    struct address address;
    (void)snprintf(text, sizeof text, "%.*s", (int)authority.length, (const char *)authority.data);
    if (!address_parse(text, &address))
        return true;
    if (tls_mode(a->tls) == TLS_REQUIRE)
        return false;
    connection_mark_plain(c->fd);
    return true;
}
