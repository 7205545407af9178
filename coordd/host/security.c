/* security.c - see security.h. */
#define _GNU_SOURCE
#include "coordd/host/security.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "coordd/host/exit_codes.h"
#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "coordd/storage/mark.h"
#include "libcoord/base/units.h"

enum { REFUSAL_QUIET_MS = 60000 };

void security_forbid_core_files(void)
{
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    /* RLIMIT_CORE does not apply if core_pattern is a pipe. */
    int fd = open("/proc/self/coredump_filter", O_WRONLY | O_CLOEXEC);
    if (fd >= 0) {
        (void)!write(fd, "0", 1);
        (void)close(fd);
    }
}

void security_dir(const struct serve_config *config, char ret[SECURITY_DIR_BYTES])
{
    bool is_given = config->tls.dir[0] != '\0';
    (void)snprintf(ret, SECURITY_DIR_BYTES, "%s%s", is_given ? config->tls.dir : config->dir,
                   is_given ? "" : "/tls");
}

int security_load(const struct serve_config *config, uint32_t self, const struct tls_config *c,
                  struct tls **ret)
{
    char why[TLS_WHY_BYTES], dir[SECURITY_DIR_BYTES];
    if (c->mode == TLS_OFF && (c->dir[0] != '\0' || c->members.count > 0))
        LOG_WARNING("tls",
                    log_text("text", "tls_dir and tls_members are ignored, because tls is off"));
    if (c->mode == TLS_OFF)
        return COORDD_EXIT_OK;
    (void)prctl(PR_SET_DUMPABLE, 0);
    security_dir(config, dir);
    *ret = tls_new(dir, &c->members, self, c->mode == TLS_REQUIRE, why);
    if (*ret != NULL)
        return COORDD_EXIT_OK;
    LOG_ERROR("tls", log_text("text", why), log_number("member", self),
              log_text("so", "exiting; `coordctl cert member` makes the files for tls_dir"));
    return COORDD_EXIT_TLS;
}

/* A server must start on a full disk, so a failure to write a mark is ignored. The next start tries
 * again. */
static void put_mark(const char *dir, const char *name, bool is_wanted)
{
    (void)!(is_wanted ? mark_set : mark_clear)(dir, name, NULL, 0);
}

bool security_update_marks(const struct serve_config *config, bool is_first_start)
{
    bool is_required = config->tls.mode == TLS_REQUIRE;
    bool is_new = is_required && (is_first_start || mark_exists(config->dir, MARK_NEW_CELL));
    if (is_required || (config->tls.has_mode && config->tls.mode == TLS_OFF))
        put_mark(config->dir, MARK_SECURED, is_required);
    put_mark(config->dir, MARK_NEW_CELL, is_new);
    return is_new;
}

void security_log_refusal(const char *from, const char *who, const char *reason)
{
    static _Atomic int64_t quiet_until_ns;
    if (clock_now_ns() < quiet_until_ns)
        return;
    quiet_until_ns = clock_now_ns() + ms_to_ns(REFUSAL_QUIET_MS);
    LOG_WARNING("refused", log_text("who", who), log_text("from", from), log_text("reason", reason),
                log_text("so", "see audit.log for further refusals"));
}
