/* admission.c - see admission.h. */
#define _GNU_SOURCE
#include "coordd/net/admission.h"

#include <inttypes.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

#include "coordd/daemon/address.h"
#include "coordd/net/net.h"
#include "libcoord/base/tally.h"

enum {
    KEPT_ONE_IN = 4,
    /* The SETTINGS frame that follows the preface: RFC 9113, sections 4.1 and 6.5. */
    SETTING_BYTES = 6,
    SETTINGS_SEEN_MAX = 16,
    SETTINGS_MAX_HEADER_LIST_SIZE = 6,
};

/* Clients get descriptors below `all_end`, and members below `members_end`. */
struct zones {
    int64_t all_end, members_end;
};

int admission_descriptors_end(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur > CONNECTION_DESCRIPTORS_MAX)
        limit.rlim_cur = CONNECTION_DESCRIPTORS_MAX;
    return (int)limit.rlim_cur;
}

static struct zones zones(void)
{
    int64_t end = admission_descriptors_end(), kept = end / KEPT_ONE_IN;
    if (kept > ADMISSION_KEPT_FILES)
        kept = ADMISSION_KEPT_FILES;
    return (struct zones){end - kept, end - kept / 2};
}

/* The kernel returns the lowest free number, so the number shows how many are in use. */
enum zone admission_zone(int fd)
{
    struct zones z = zones();
    if (fd < z.all_end)
        return ZONE_ALL;
    return fd < z.members_end ? ZONE_MEMBERS : ZONE_NONE;
}

/* Returns whether a new connection seems to come from a member. gRPC sends no headers before the
 * server has answered, so a member is recognised by a value in its SETTINGS frame. This only grants
 * the descriptors and connections that are reserved for members; the greeting is checked as
 * usual. */
static bool looks_like_member(int fd)
{
    static const uint8_t mark[SETTING_BYTES] = {
        0, SETTINGS_MAX_HEADER_LIST_SIZE, 0,
        0, RPC_METADATA_BYTES_MAX >> 8,   RPC_METADATA_BYTES_MAX & 0xff};
    uint8_t said[sizeof HTTP2_PREFACE + HTTP2_FRAME_HEADER_BYTES + SETTINGS_SEEN_MAX * sizeof mark];
    ssize_t length = recv(fd, said, sizeof said, MSG_PEEK | MSG_DONTWAIT);
    return length > 0 && memmem(said, (size_t)length, mark, sizeof mark) != NULL;
}

/* Names the user at the other end of a UNIX socket. Returns whether that user needs no
 * certificate. A user id does not show who can read the server's key: a container that shares the
 * network has its own root. So it makes no operator if TLS is required. A Byzantine cell lets
 * members ask only for the status. */
static bool name_local_user(const struct admission *a, int fd, struct connection *c,
                            char who[TLS_NAME_BYTES])
{
    struct ucred user;
    socklen_t length = sizeof user;
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &user, &length) != 0)
        return false;
    bool needs_key = tls_mode(a->tls) == TLS_REQUIRE && !tls_is_byzantine(a->tls);
    if (!needs_key && (user.uid == 0 || user.uid == geteuid())) {
        (void)snprintf(who, TLS_NAME_BYTES, "member:%u", a->self);
        c->has_share = false;
        return true;
    }
    (void)snprintf(who, TLS_NAME_BYTES, "uid:%u", user.uid);
    c->has_share = true;
    return a->local_users;
}

static bool authenticate(const struct admission *a, int fd, struct connection *c, struct verdict *v)
{
    if (c->kind == CONNECTION_TLS) {
        const char *error = tls_check_peer(a->tls, c->socket, v->who, &v->reason);
        if (error != NULL)
            (void)snprintf(v->text, sizeof v->text, "your certificate %s", error);
        return error == NULL;
    }
    bool local = c->kind == CONNECTION_LOCAL;
    if (local && name_local_user(a, fd, c, v->who))
        return true;
    c->lacks_tls = !local || a->tls != NULL;
    if (tls_mode(a->tls) != TLS_REQUIRE)
        return true;
    (void)snprintf(v->text, sizeof v->text, ADMISSION_WANTS_TLS "%s",
                   local ? ", or let local users in with local_users = 1" : "");
    return false;
}

static bool exceeds_quota(const struct admission *a, struct verdict *v)
{
    uint64_t quota = a->quota == NULL ? UINT64_MAX : a->quota(a->quota_context, v->who);
    if (connections_of(a->counts, v->who, true) < quota)
        return false;
    (void)snprintf(v->text, sizeof v->text,
                   "too many connections: the quota of %.48s is connections=%" PRIu64, v->who,
                   quota);
    return true;
}

/* Returns whether a new client connection exceeds a limit. If so, v->text says which. */
static bool is_one_too_many(const struct admission *a, int fd, const struct connection *c,
                            struct verdict *v)
{
    uint32_t own = connections_of(a->counts, v->who, false);
    int64_t free_after = (int64_t)a->connections_max - a->counts->clients - 1;
    int64_t files_after = zones().all_end - fd - 1;
    if (free_after < 0)
        (void)snprintf(v->text, sizeof v->text,
                       "too many connections: member %u has the setting connections = %u", a->self,
                       a->connections_max);
    else if (exceeds_quota(a, v))
        return true;
    else if (c->has_share &&
             !share_allows(own, free_after < files_after ? free_after : files_after))
        (void)snprintf(v->text, sizeof v->text,
                       "too many connections: %.40s has used up its share of member %u with %u",
                       v->who, a->self, own);
    else
        return false;
    return true;
}

void admission_note_dates(struct connection *c, const STACK_OF(X509) * chain)
{
    if (sk_X509_num(chain) <= 0)
        return;
    c->certificate_start_s = tls_seconds(X509_get0_notBefore(sk_X509_value(chain, 0)));
    c->certificate_end_s = tls_seconds(X509_get0_notAfter(sk_X509_value(chain, 0)));
}

struct verdict admission_decide(const struct admission *a, int fd, bool local,
                                struct tls_socket *socket)
{
    struct verdict v = {
        .kind = VERDICT_UNAUTHENTICATED, .who = "anonymous", .reason = REASON_OTHER};
    struct connection c = {.kind = local ? CONNECTION_LOCAL : CONNECTION_PLAIN,
                           .has_share = a->tls != NULL,
                           .principal = v.who,
                           .socket = socket,
                           .counts = a->counts,
                           .verifier = a->tls};
    if (socket != NULL)
        c.kind = CONNECTION_TLS;
    if (!authenticate(a, fd, &c, &v))
        return v;
    if (socket != NULL)
        admission_note_dates(&c, SSL_get0_verified_chain(tls_socket_ssl(socket)));
    bool member =
        socket != NULL ? tls_peer_is_member(a->tls, socket, 0) : !local && looks_like_member(fd);
    bool limited = a->counts != NULL && a->connections_max != 0;
    bool may_lie = tls_is_byzantine(a->tls);
    c.reserved =
        limited && member && a->counts->reserved < ADMISSION_RESERVED_MAX * (1 + a->further_cells);
    if (member && socket != NULL && !may_lie)
        c.has_share = false;
    if (!member && admission_zone(fd) != ZONE_ALL) {
        v.kind = VERDICT_NO_FILES;
    } else if (limited && !c.reserved && is_one_too_many(a, fd, &c, &v)) {
        v.kind = VERDICT_FULL;
        v.reason = REASON_TOO_MANY_CONNECTIONS;
    } else {
        v.kind = VERDICT_ADMITTED;
        c.unfinished = unfinished_new();
        connection_add(fd, &c);
        if (socket != NULL)
            tls_recheck_peer(a->tls, socket);
    }
    return v;
}

struct verdict admission_decide_forwarded(const struct admission *a,
                                          const struct connection *carrier,
                                          const STACK_OF(X509) * chain, bool *ret_has_share)
{
    struct verdict v = {
        .kind = VERDICT_UNAUTHENTICATED, .who = "anonymous", .reason = REASON_OTHER};
    bool secure = carrier->kind == CONNECTION_TLS, member = false;
    if (secure ? !tls_peer_is_member(a->tls, carrier->socket, 0)
               : tls_mode(a->tls) == TLS_REQUIRE) {
        (void)snprintf(v.who, sizeof v.who, "%s", carrier->principal);
        (void)snprintf(v.text, sizeof v.text, "only a member's certificate may forward calls");
        return v;
    }
    const char *error = secure ? tls_check_chain(a->tls, chain, v.who, &member) : NULL;
    if (error != NULL) {
        (void)snprintf(v.text, sizeof v.text, "your certificate %s", error);
    } else if (!member && exceeds_quota(a, &v)) {
        v.kind = VERDICT_FULL;
        v.reason = REASON_TOO_MANY_CONNECTIONS;
    } else {
        v.kind = VERDICT_ADMITTED;
        *ret_has_share = a->tls != NULL && !member;
    }
    return v;
}

bool admission_exceeds_part(const struct admission *a, int fd, uint32_t eighths)
{
    bool limited = a->counts != NULL && a->connections_max != 0;
    return 8 * (int64_t)fd > eighths * zones().all_end ||
           (limited && 8 * (uint64_t)a->counts->clients > (uint64_t)eighths * a->connections_max);
}

bool admission_exceeds_part_of_quota(const struct admission *a, const char *principal,
                                     uint32_t eighths)
{
    uint64_t quota = a->quota == NULL ? UINT64_MAX : a->quota(a->quota_context, principal);
    return quota <= UINT32_MAX &&
           8 * (uint64_t)connections_of(a->counts, principal, true) > eighths * quota;
}

int admission_free_descriptor(void)
{
    int fd = eventfd(0, EFD_CLOEXEC);
    if (fd < 0)
        return admission_descriptors_end();
    (void)close(fd);
    return fd;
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
    if (secure)
        tls_advise_on_member(a->tls, id, why, why_bytes);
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
    connection_mark_plain(c);
    return true;
}

bool admission_begin_call(struct avl *calls, const struct connection *c, enum call_pool pool,
                          uint32_t free_count)
{
    uint64_t own = c->has_share ? tally_get(calls, c->principal, pool) : 0;
    if (!share_allows(own, (int64_t)free_count - 1))
        return false;
    (void)tally_add(calls, c->principal, pool, 1);
    return true;
}

void admission_end_call(struct avl *calls, const char *principal, enum call_pool pool)
{
    (void)tally_add(calls, principal, pool, -1);
}
