/* secure.c - see secure.h. */
#define _GNU_SOURCE
#include "tests/unit/rpc/secure.h"

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "coordd/rpc/credentials.h"
#include "libcoord/base/check.h"

enum { PEM_BYTES = 4096 };

void secure_issue(const char *ca, const char *folder, struct cert_spec spec)
{
    char why[CERT_WHY_BYTES];
    CHECK(cert_issue(ca, folder, &spec, why));
}

void secure_revoke(const char *cert_file, const char *crl_file)
{
    char why[CERT_WHY_BYTES];
    CHECK(cert_revoke("ca", cert_file, crl_file, why));
}

static bool read_pem(const char *folder, const char *name, char ret[PEM_BYTES])
{
    char path[128];
    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return false;
    ret[fread(ret, 1, PEM_BYTES - 1, file)] = '\0';
    return fclose(file) == 0;
}

void secure_append(const char *from, const char *to)
{
    char text[PEM_BYTES];
    FILE *file = fopen(to, "ae");
    CHECK(file != NULL && read_pem(".", from, text) && fputs(text, file) >= 0 && fclose(file) == 0);
}

void secure_start(struct secure *s, uint32_t id, enum tls_mode mode, struct port_options options)
{
    static const struct tls_members default_names;
    struct cell_config members = bench_members();
    struct server *server = s->bench.servers[id - 1];
    char why[TLS_WHY_BYTES];
    server_close(server);
    tls_free(s->tls[id - 1]);
    if (mode != TLS_OFF) {
        options.tls = tls_new(id == 1 ? "member-1" : "member-2", &default_names, id,
                              mode == TLS_REQUIRE, why);
        CHECK(options.tls != NULL);
    }
    s->tls[id - 1] = options.tls;
    options.self = id;
    server_open_as(server, 0, options, &members);
    server->echoes = true;
}

struct secure *secure_new(void)
{
    struct secure *s = check_calloc(1, sizeof *s);
    const char *parent = getenv("TMPDIR");
    (void)snprintf(s->top, sizeof s->top, "%s/coord-tls-XXXXXX", parent != NULL ? parent : "/tmp");
    CHECK(mkdtemp(s->top) != NULL && chdir(s->top) == 0);
    secure_issue(NULL, "ca", (struct cert_spec){.common_name = "ca"});
    secure_issue(NULL, "other-ca", (struct cert_spec){.common_name = "other"});
    secure_issue("ca", "member-1", (struct cert_spec){.member = 1});
    secure_issue("ca", "member-2", (struct cert_spec){.member = 2});
    secure_issue("ca", "alice", (struct cert_spec){.common_name = "alice"});
    s->bench = (struct bench){.servers = {&s->server, &s->peer}, .servers_count = 2};
    secure_start(s, 1, TLS_REQUIRE, (struct port_options){0});
    return s;
}

static int remove_entry(const char *path, const struct stat *about, int kind, struct FTW *at)
{
    (void)about;
    (void)kind;
    (void)at;
    return remove(path);
}

void secure_free(struct secure *s)
{
    for (int i = 1; i >= 0; i--) {
        server_close(s->bench.servers[i]);
        tls_free(s->tls[i]);
    }
    CHECK(chdir("..") == 0 && nftw(s->top, remove_entry, 4, FTW_DEPTH | FTW_PHYS) == 0);
    free(s);
}

void secure_client(struct client *c, const char *folder)
{
    char ca[PEM_BYTES], cert[PEM_BYTES], key[PEM_BYTES];
    grpc_ssl_pem_key_cert_pair pair = {key, cert};
    if (folder == NULL) {
        client_open(c, bench_target(1));
        return;
    }
    CHECK(read_pem("ca", "cert.pem", ca));
    bool has_pair = read_pem(folder, "cert.pem", cert) && read_pem(folder, "key.pem", key);
    client_open_with(c, bench_target(1),
                     grpc_ssl_credentials_create_ex(ca, has_pair ? &pair : NULL, NULL, NULL));
}

static bool can_send(void *client)
{
    return !((struct client *)client)->sending;
}

static bool is_answered(void *client)
{
    const struct client *c = client;
    return c->ended || (c->messages > 0 && !c->sending);
}

bool secure_echoes(struct secure *s, struct client *c)
{
    struct bench b = s->bench;
    b.clients[b.clients_count++] = c;
    if (c->call == NULL)
        client_start(c, SESSION_METHOD, true);
    CHECK(bench_until(&b, can_send, c));
    c->messages = 0;
    CHECK(client_send(c, "x", 1) && bench_until(&b, is_answered, c));
    return c->messages > 0;
}

const char *secure_visit(struct secure *s, const char *folder)
{
    static char text[TLS_WHY_BYTES];
    struct client c;
    secure_client(&c, folder);
    if (secure_echoes(s, &c))
        (void)snprintf(text, sizeof text, "%s", s->server.principal);
    else
        (void)snprintf(text, sizeof text, "status %d: %s", (int)c.status, c.details);
    client_close(&c);
    printf("\n    %s: %s", folder != NULL ? folder : "no TLS", text); /* CUnit shows no values */
    return text;
}
