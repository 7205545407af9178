/* dev_tls.c - the certificates of `coordd dev --tls`. DIR/certs is a directory of `coordctl cert`.
 * DIR/N/tls links to a member's folder in it, and its crl.pem to the common list, so renewals and
 * revocations need no copying. */
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "coordd/admin/dev_cell.h"
#include "coordd/host/exit_codes.h"
#include "libcoord/cert/store.h"

static bool provide(struct cert_store *s, const char *name, bool is_operator)
{
    char folder[PATH_MAX];
    const struct cert_entry *old = cert_store_find(s, name);
    const struct cert_order order = {.is_operator = is_operator};
    return (old != NULL && old->info.not_after > time(NULL)) ||
           cert_store_issue(s, name, &order, folder);
}

static bool link_to(struct cert_store *s, const char *target, const char *dir, const char *name)
{
    char path[DEV_PATH_BYTES_MAX + 64];
    (void)snprintf(path, sizeof path, "%s/%s", dir, name);
    if (symlink(target, path) == 0 || errno == EEXIST)
        return true;
    (void)snprintf(s->why, sizeof s->why, "%.800s: %s", path, strerror(errno));
    return false;
}

static bool provide_member(struct cert_store *s, const struct dev_member *m)
{
    char target[48];
    (void)snprintf(target, sizeof target, "../certs/member-%u", m->id);
    return provide(s, strrchr(target, '/') + 1, false) && link_to(s, target, m->dir, "tls") &&
           link_to(s, "../crl.pem", m->dir, "tls/crl.pem");
}

int dev_cell_secure(const struct dev_cell *c)
{
    char dir[DEV_PATH_BYTES_MAX + 16], user[sizeof dir + 16], quoted[4 * sizeof user];
    struct cert_store s;
    (void)snprintf(dir, sizeof dir, "%s/certs", c->dir);
    (void)snprintf(user, sizeof user, "%s/dev", dir);
    bool ok = cert_store_open(&s, dir, true);
    s.byzantine = c->kind->byzantine;
    ok = ok && provide(&s, "ca", false) && provide(&s, "dev", c->kind->user_is_operator);
    for (uint32_t i = 0; ok && i < c->members_count; i++)
        ok = c->members[i].external || provide_member(&s, &c->members[i]);
    ok = ok && (c->kind->finish_certs == NULL || c->kind->finish_certs(&s));
    if (ok && dev_quote(user, quoted, sizeof quoted))
        (void)printf("export COORD_TLS=%s\n", quoted);
    else
        (void)fprintf(stderr, "coordd dev: %s\n", s.why);
    cert_store_close(&s);
    return ok ? COORDD_EXIT_OK : COORDD_EXIT_OTHER;
}
