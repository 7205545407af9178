/* access.c - decides who may ask. Whoever may has all rights of the gateway's certificate.
 *
 * Browsers are refused. A page's writes carry an Origin. A page that points its own name at
 * 127.0.0.1 sends that name as the Host, and lacks the token. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "libcoord/base/address.h"
#include "libcoord/base/lookalike.h"
#include "tools/common/disk.h"
#include "tools/gateway/gateway.h"

enum { TOKEN_BYTES_MAX = 4096 };

static char *token; /* owned; NULL if none is needed */
static size_t token_length;
static bool is_unix, trusts_loopback;

/* Kubernetes and Docker give a container its secrets on read-only mounts, with modes such as 0644.
 * Under systemd such a mount proves nothing: ProtectSystem makes the machine's own files read-only
 * for the service, while every user still reads them. A credential of systemd passes by its mode.
 */
static bool check_token_is_private(int fd, const char *file, struct problem *why)
{
    struct stat about;
    struct statvfs mount;
    if (fstat(fd, &about) != 0)
        return problem_set(why, "--token-file: cannot read %s: %s", file, strerror(errno));
    if (!S_ISREG(about.st_mode) || (about.st_mode & (S_IROTH | S_IWOTH)) == 0)
        return true;
    bool is_service = getenv("INVOCATION_ID") != NULL;
    if (!is_service && fstatvfs(fd, &mount) == 0 && (mount.f_flag & ST_RDONLY) != 0)
        return true;
    return problem_set(why, "--token-file: %s is open to every user; run chmod 600 on it%s", file,
                       is_service ? ", and pass it to a service with LoadCredential=" : "");
}

static bool read_token(const char *file, struct problem *why)
{
    int fd = open(file, O_RDONLY | O_CLOEXEC);
    if (fd >= 0 && !check_token_is_private(fd, file, why)) {
        (void)close(fd);
        return false;
    }
    token = disk_drain(fd, TOKEN_BYTES_MAX, &token_length);
    if (token == NULL)
        return problem_set(why, "--token-file: cannot read %s: %s", file, strerror(errno));
    while (token_length > 0 && strchr(" \t\r\n", token[token_length - 1]) != NULL)
        token_length--;
    size_t length = 0;
    while (length < token_length && token[length] > ' ' && token[length] <= '~')
        length++;
    if (length > 0 && length == token_length)
        return true;
    const char *culprit =
        length < token_length ? lookalike_at(token + length, token_length - length).name : NULL;
    return problem_set(why, "--token-file: %s must have one word of printable ASCII%s%s", file,
                       culprit != NULL ? ", but contains " : "", culprit != NULL ? culprit : "");
}

bool access_configure(const struct listener *l, const struct access_options *o, struct problem *why)
{
    is_unix = l->is_unix;
    trusts_loopback = o->trust_loopback;
    if (l->is_remote && (o->token_file == NULL || !o->allow_remote))
        return problem_set(
            why, "--listen: an address other than loopback needs --token-file and --allow-remote");
    if (o->token_file != NULL)
        return read_token(o->token_file, why);
    return is_unix || o->no_token ||
           problem_set(why, "every user of this machine can reach a TCP port: give --token-file, "
                            "--no-token, or --listen unix:/PATH");
}

static bool has_token(const char *header)
{
    if (token == NULL || header == NULL || strncasecmp(header, "Bearer ", strlen("Bearer ")) != 0)
        return false;
    header += strlen("Bearer");
    header += strspn(header, " ");
    return strlen(header) == token_length && web_secret_equals(header, token, token_length);
}

/* The port may be a proxy's. No browser omits the header or reaches a UNIX socket. */
static bool is_own_host(const char *host)
{
    struct address address;
    char with_port[ADDRESS_TARGET_BYTES_MAX];
    if (host == NULL || is_unix)
        return true;
    snprintf(with_port, sizeof(with_port), "%s:80", host);
    return (address_parse(host, &address) || address_parse(with_port, &address)) &&
           address_is_loopback(&address);
}

static bool is_from_loopback(struct MHD_Connection *c)
{
    const void *from = MHD_get_connection_info(c, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr;
    if (is_unix)
        return true;
    if (((const struct sockaddr *)from)->sa_family == AF_INET)
        return ntohl(((const struct sockaddr_in *)from)->sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
    const struct in6_addr *ip = &((const struct sockaddr_in6 *)from)->sin6_addr;
    return IN6_IS_ADDR_LOOPBACK(ip) ||
           (IN6_IS_ADDR_V4MAPPED(ip) && ip->s6_addr[12] == IN_LOOPBACKNET);
}

/* A page's images and scripts are fetched without an Origin. */
static bool is_from_page(struct MHD_Connection *c)
{
    const char *site = web_header(c, "Sec-Fetch-Site");
    return web_header(c, "Origin") != NULL || (site != NULL && strcmp(site, "none") != 0);
}

/* RFC 9112, 3.2.2: an absolute target overrides the header. */
static const char *host_of(const struct exchange *x)
{
    return x->authority != NULL ? x->authority : web_header(x->connection, "Host");
}

bool access_lacks_token(const struct exchange *x)
{
    bool is_trusted = trusts_loopback && is_from_loopback(x->connection) && is_own_host(host_of(x));
    return token != NULL && !is_trusted && !has_token(web_header(x->connection, "Authorization"));
}

bool access_admits(struct exchange *x)
{
    bool is_probe = strcmp(x->target, "/readyz") == 0 || strcmp(x->target, "/readyz/") == 0;
    if (is_from_page(x->connection))
        answer_error(x, COORD_ERR_PERMISSION, "Origin: the gateway serves no web page");
    else if (!is_probe && access_lacks_token(x))
        answer_refusal(x, MHD_HTTP_UNAUTHORIZED, COORD_ERR_PERMISSION,
                       "Authorization: must be 'Bearer' and the token of --token-file");
    else if (token == NULL && !is_own_host(host_of(x)))
        answer_error(x, COORD_ERR_PERMISSION,
                     "Host: must be localhost or a loopback address, as the gateway has no token");
    return x->status == 0;
}
