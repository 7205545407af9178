/* security.c - see security.h. */
#define _GNU_SOURCE
#include "coordd/main/security.h"

#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "coordd/main/audit.h"
#include "coordd/main/clock.h"
#include "coordd/main/exit_codes.h"
#include "coordd/rpc/thread.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum { RELOAD_MS = 1000, WARNING_DAYS = 30, REFUSAL_QUIET_MS = 60000 };

struct reloader {
    struct tls *tls; /* borrowed */
    pthread_t thread;
    int stop;                   /* owned */
    int32_t days;               /* at the last look */
    char logged[TLS_WHY_BYTES]; /* the same failure is logged once */
};

void security_forbid_core_files(void)
{
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    /* The limit does not apply if core_pattern is a pipe. */
    int fd = open("/proc/self/coredump_filter", O_WRONLY | O_CLOEXEC);
    if (fd >= 0) {
        (void)!write(fd, "0", 1);
        (void)close(fd);
    }
}

int security_load(const struct serve_config *config, uint32_t self, struct tls **ret)
{
    const struct tls_config *c = &config->tls;
    char why[TLS_WHY_BYTES], dir[sizeof config->dir + sizeof "/tls"];
    if (c->mode == TLS_OFF && (c->dir[0] != '\0' || c->members.count > 0))
        LOG_WARNING("tls",
                    log_text("text", "tls_dir and tls_members are ignored, because tls is off"));
    if (c->mode == TLS_OFF)
        return COORDD_EXIT_OK;
    (void)prctl(PR_SET_DUMPABLE, 0);
    (void)snprintf(dir, sizeof dir, "%s/tls", config->dir);
    *ret =
        tls_new(c->dir[0] != '\0' ? c->dir : dir, &c->members, self, c->mode == TLS_REQUIRE, why);
    if (*ret != NULL)
        return COORDD_EXIT_OK;
    LOG_ERROR("tls", log_text("text", why), log_number("member", self),
              log_text("so", "exiting; `coordctl cert member` makes the files for tls_dir"));
    return COORDD_EXIT_TLS;
}

static void reload(struct reloader *r)
{
    struct tls_reload result = tls_reload(r->tls);
    if (result.loaded)
        LOG_INFO("tls", log_text("text", "reloaded the certificate files"));
    if (result.cut > 0)
        LOG_WARNING("tls", log_text("text", "closed connections whose certificates are revoked"),
                    log_number("connections", result.cut));
    if (result.why[0] != '\0' && strcmp(result.why, r->logged) != 0)
        LOG_WARNING("tls", log_text("text", result.why),
                    log_text("so", "the previous files stay in use"));
    memcpy(r->logged, result.why, sizeof r->logged);
}

static void warn_of_expiry(struct reloader *r)
{
    static const char advice[] = "renew it with `coordctl cert renew`; no restart is needed";
    char text[64];
    int32_t days = tls_days_left(r->tls);
    if (days == r->days)
        return;
    r->days = days;
    (void)snprintf(text, sizeof text, "this member's certificate expires in %d days", days);
    if (days < 0)
        LOG_ERROR("tls", log_text("text", "this member's certificate has expired"),
                  log_text("so", advice));
    else if (days < WARNING_DAYS)
        LOG_WARNING("tls", log_text("text", text), log_text("so", advice));
}

static void *run(void *reloader)
{
    struct reloader *r = reloader;
    struct pollfd stop = {.fd = r->stop, .events = POLLIN};
    do {
        reload(r);
        warn_of_expiry(r);
    } while (poll(&stop, 1, RELOAD_MS) != 1);
    return NULL;
}

struct reloader *reloader_new(struct tls *tls)
{
    struct reloader *r = check_malloc(sizeof *r);
    *r = (struct reloader){.tls = tls, .stop = eventfd(0, EFD_CLOEXEC), .days = WARNING_DAYS};
    if (r->stop >= 0 && thread_start(&r->thread, "tls", run, r))
        return r;
    if (r->stop >= 0)
        (void)close(r->stop);
    free(r);
    return NULL;
}

void reloader_free(struct reloader *r)
{
    if (r == NULL)
        return;
    CHECK(eventfd_write(r->stop, 1) == 0 && pthread_join(r->thread, NULL) == 0);
    (void)close(r->stop);
    free(r);
}

void security_log_refusal(void *context, const char *from, const char *who, const char *reason)
{
    static _Atomic int64_t quiet_until_ns;
    (void)context;
    AUDIT_REFUSAL("refused", log_text("who", who), log_text("from", from),
                  log_text("reason", reason));
    if (clock_now_ns() < quiet_until_ns)
        return;
    quiet_until_ns = clock_now_ns() + ms_to_ns(REFUSAL_QUIET_MS);
    LOG_WARNING("refused", log_text("who", who), log_text("from", from), log_text("reason", reason),
                log_text("so", "see audit.log for further refusals"));
}
