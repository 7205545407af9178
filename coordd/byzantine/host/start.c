/* start.c - see start.h. */
#include "coordd/byzantine/host/start.h"

#include <stdio.h>

#include "coordd/daemon/tls_files.h"
#include "coordd/host/exit_codes.h"
#include "coordd/host/security.h"
#include "libcoord/cert/cert.h"

_Static_assert((int)CERT_BYZANTINE_MEMBERS == (int)BFT_MEMBERS &&
                   (int)CERT_KEY_BYTES == (int)BFT_KEY_BYTES,
               "members.pem holds the founders' keys");

static int refuse(const char *text)
{
    LOG_ERROR("configuration", log_text("text", text));
    return COORDD_EXIT_USAGE;
}

int start_check_settings(const struct serve_config *s)
{
    if (s->neighbours_count > 0)
        return refuse("--dir: a Byzantine cell needs a process of its own");
    if (s->tls.has_mode && s->tls.mode != TLS_REQUIRE)
        return refuse("tls: a Byzantine cell requires TLS; set tls = require, or leave it out");
    if (s->tls.members.count > 0)
        return refuse("tls_members: a Byzantine cell takes only the certificates of `coordctl cert "
                      "new --byzantine`; leave it out");
    return COORDD_EXIT_OK;
}

void start_warn_of_settings(const struct serve_config *s)
{
    const struct {
        const char *key;
        bool is_set;
    } unused[] = {
        {"lease_ms", s->lease_ms != 0},
        {"firm_ms", s->firm_ms != 0},
        {"heartbeat_ms", s->heartbeat_ms != 0},
        {"trust_clocks", s->distrusts_clocks},
    };
    for (size_t i = 0; i < sizeof unused / sizeof unused[0]; i++) {
        if (unused[i].is_set)
            LOG_WARNING("configuration", log_text("setting", unused[i].key),
                        log_text("text", "a Byzantine cell ignores this setting"));
    }
}

static int refuse_files(const char *why, uint32_t self)
{
    LOG_ERROR("tls", log_text("text", why), log_number("member", self),
              log_text("so", "exiting; tls_dir must be this member's folder from `coordctl cert "
                             "new --byzantine`"));
    return COORDD_EXIT_TLS;
}

int start_read_keys(const struct serve_config *settings, uint32_t self, struct keys **ret_keys,
                    struct bft_key ret_founders[BFT_MEMBERS])
{
    char dir[SECURITY_DIR_BYTES], path[sizeof dir + sizeof "/members.pem"];
    char why[TLS_WHY_BYTES + CERT_WHY_BYTES];
    uint8_t points[BFT_MEMBERS][BFT_KEY_BYTES];
    security_dir(settings, dir);
    (void)snprintf(path, sizeof path, "%s/members.pem", dir);
    SSL_CTX *context = tls_files_context(dir, &(struct tls_members){.byzantine = true}, self, why);
    if (context == NULL)
        return refuse_files(why, self);
    struct keys *keys = keys_new(SSL_CTX_get0_privatekey(context));
    SSL_CTX_free(context);
    if (keys == NULL)
        return refuse_files("key.pem: a member of a Byzantine cell needs a key of P-256", self);
    if (!cert_read_members(path, points, why)) {
        keys_free(keys);
        return refuse_files(why, self);
    }
    for (uint32_t i = 0; i < BFT_MEMBERS; i++)
        memcpy(ret_founders[i].bytes, points[i], BFT_KEY_BYTES);
    *ret_keys = keys;
    return COORDD_EXIT_OK;
}
