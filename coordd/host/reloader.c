/* reloader.c - see reloader.h. */
#define _GNU_SOURCE
#include "coordd/host/reloader.h"

#include <inttypes.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coordd/daemon/tls_files.h"
#include "coordd/os/log.h"
#include "coordd/os/thread.h"
#include "coordd/state/revocations.h"
#include "libcoord/base/check.h"

enum { RELOAD_MS = 1000 };
_Static_assert((int)TLS_SERIES_BYTES == (int)REVOCATION_SERIES_BYTES &&
                   (int)TLS_RANK_BYTES == (int)REVOCATION_RANK_BYTES,
               "passed on as they are");

struct reloader {
    struct tls *tls;                   /* borrowed */
    const struct serve_config *config; /* borrowed */
    pthread_t thread;
    bool started;
    int wake; /* owned */
    atomic_bool stops;
    atomic_uint lacking_count;         /* cells that lacked room for a list, closed ones too */
    _Atomic uint64_t outgoing_version; /* rises when `outgoing` changes */

    /* The thread's own. */
    struct tls_members members; /* the setting tls_members, as last read */
    bool members_are_new;
    uint64_t config_version, shared_version;
    char config_why[SETTINGS_WHY_BYTES]; /* why the last reread failed, or "" */
    bool has_bad_list;
    int32_t days; /* the days left at the last warning; INT32_MAX: none is due */

    pthread_mutex_t mutex; /* guards the fields below */
    /* Sequences of slices: `incoming` has list bodies for the thread, and `outgoing` has entries
     * for the replicas. Once `incoming` exceeds REVOCATIONS_BYTES_MAX, further lists wait in the
     * replica. */
    struct buffer incoming, outgoing;
    struct tls_report report;
};

static struct buffer take_buffer(struct reloader *r, struct buffer *mailbox)
{
    (void)pthread_mutex_lock(&r->mutex);
    struct buffer taken = *mailbox;
    *mailbox = (struct buffer)BUFFER_INIT;
    (void)pthread_mutex_unlock(&r->mutex);
    return taken;
}

/* ---- the thread ---- */

static void log_cut(uint32_t cut)
{
    if (cut > 0)
        LOG_WARNING("tls", log_text("text", "closed connections whose certificates are revoked"),
                    log_number("connections", cut));
}

static void take_cell_lists(struct reloader *r)
{
    struct buffer bodies = take_buffer(r, &r->incoming);
    for (struct reader in = reader_of(buffer_slice(&bodies)); in.left > 0;)
        r->has_bad_list |= !tls_lists_add(tls_lists(r->tls), reader_slice(&in));
    buffer_release(&bodies);
    log_cut(tls_settle(r->tls));
}

/* Rereads the setting tls_members if the settings file has changed. It skips a pipe, which cannot
 * be read twice, and a Byzantine cell, which has no such setting. */
static void read_members(struct reloader *r)
{
    struct serve_config next;
    struct stat about;
    uint64_t version = tls_file_version(0, r->config->file);
    if (tls_is_byzantine(r->tls) || version == r->config_version ||
        stat(r->config->file, &about) != 0 || !S_ISREG(about.st_mode))
        return;
    r->config_version = version;
    r->config_why[0] = '\0';
    if (config_reread(r->config, &next, r->config_why) != ERR_OK ||
        tls_members_equal(&next.tls.members, &r->members))
        return;
    r->members = next.tls.members;
    r->members_are_new = true;
}

/* Reloads the certificate files and tls_members. New names may need a new certificate; they then
 * take effect together with it. */
static void reload(struct reloader *r)
{
    read_members(r);
    struct tls_reload result =
        r->members_are_new ? tls_reload_for(r->tls, &r->members) : tls_reload(r->tls);
    if (r->members_are_new && tls_set_members(r->tls, &r->members)) {
        r->members_are_new = false;
        LOG_INFO("tls", log_text("text", "reloaded tls_members"));
    }
    if (result.loaded)
        LOG_INFO("tls", log_text("text", "reloaded the certificate files"));
    if (result.outdated)
        LOG_INFO("tls", log_text("text", "crl.pem is older than the list in force, which stays"));
    log_cut(result.cut);
    if (result.unadmitted > 0)
        LOG_WARNING("tls", log_text("text", "closed connections that admitted.txt does not admit"),
                    log_number("connections", result.unadmitted));
}

static void put_list(void *entries, const struct tls_shared_list *list)
{
    buffer_put_u32(entries, (uint32_t)(REVOCATION_HEADER_BYTES + list->body.length));
    revocation_encode(entries, list->series, list->rank,
                      list->until < 0 ? 0 : (uint64_t)list->until * 1000, list->body);
}

/* Offers the replicas the lists in force whose CA is known. Each offer has all of them, so it
 * replaces an earlier one that a replica has not taken yet. */
static void share_lists(struct reloader *r)
{
    struct buffer entries = BUFFER_INIT;
    if (r->shared_version == tls_lists_version(tls_lists(r->tls)))
        return;
    r->shared_version = tls_lists_version(tls_lists(r->tls));
    tls_lists_share(tls_lists(r->tls), put_list, &entries);
    (void)pthread_mutex_lock(&r->mutex);
    buffer_release(&r->outgoing);
    r->outgoing = entries;
    r->outgoing_version++;
    (void)pthread_mutex_unlock(&r->mutex);
}

static void warn_of_expiry(struct reloader *r)
{
    static const char advice[] = "renew it with `coordctl cert renew`; no restart is needed";
    char text[64];
    int32_t days = tls_ends_soon(r->tls) ? tls_days_left(r->tls) : INT32_MAX;
    if (days == r->days)
        return;
    r->days = days;
    (void)snprintf(text, sizeof text, "this member's certificate expires in %d days", days);
    if (days < 0)
        LOG_ERROR("tls", log_text("text", "this member's certificate has expired"),
                  log_text("so", advice));
    else if (days != INT32_MAX)
        LOG_WARNING("tls", log_text("text", text), log_text("so", advice));
}

static void log_new_warnings(const struct tls_report *now, const struct tls_report *before)
{
    for (uint32_t i = 0; i < now->warnings_count; i++) {
        bool is_new = true;
        for (uint32_t k = 0; k < before->warnings_count; k++)
            is_new &= strcmp(now->warnings[i], before->warnings[k]) != 0;
        if (is_new)
            LOG_WARNING("tls", log_text("text", now->warnings[i]));
    }
}

static void log_admission(const struct tls_report *now, const struct tls_report *before)
{
    if (strcmp(now->admitted_hash, before->admitted_hash) == 0)
        return;
    if (now->admitted_hash[0] == '\0')
        LOG_WARNING("tls", log_text("text", "admitted.txt says `everybody`"),
                    log_text("so", "this member admits anybody whom the CA certifies"));
    else
        LOG_INFO("tls", log_text("text", "enforcing admitted.txt"),
                 log_text("hash", now->admitted_hash));
}

static void report(struct reloader *r)
{
    struct tls_report now = {.warnings_count = 0};
    _Static_assert(REVOCATION_BYTES_MAX == 512 << 10 && REVOCATIONS_BYTES_MAX == 4 << 20 &&
                       REVOCATIONS_MAX == 64,
                   "named in the message");
    if (r->lacking_count > 0)
        tls_report_warn(&now, "a revocation list holds only on this member, because the cell keeps "
                              "at most 64 lists, 512 KiB each and 4 MiB in all; copy crl.pem to "
                              "every member");
    if (r->has_bad_list)
        tls_report_warn(&now, "a revocation list of the cell is ignored, because OpenSSL cannot "
                              "verify it on this member");
    if (r->config_why[0] != '\0')
        tls_report_warn(&now, "tls_members was not reloaded: %s", r->config_why);
    else if (r->members_are_new)
        tls_report_warn(&now, "tls_members was not reloaded: it must give this member's id a DNS "
                              "name of its certificate");
    tls_report(r->tls, &now);
    log_new_warnings(&now, &r->report);
    log_admission(&now, &r->report);
    (void)pthread_mutex_lock(&r->mutex);
    r->report = now;
    (void)pthread_mutex_unlock(&r->mutex);
}

static void *run(void *reloader)
{
    struct reloader *r = reloader;
    struct pollfd wake = {.fd = r->wake, .events = POLLIN};
    while (!r->stops) {
        eventfd_t count;
        take_cell_lists(r);
        reload(r);
        share_lists(r);
        warn_of_expiry(r);
        report(r);
        if (poll(&wake, 1, RELOAD_MS) == 1)
            (void)eventfd_read(r->wake, &count);
    }
    return NULL;
}

/* ---- the network thread ---- */

static void pass_lists(struct reloader *r, struct reloader_cell *cell)
{
    const struct revocations *known = cell->engine->revocations(cell->engine);
    const struct revocation *next = revocations_after(known, cell->passed);
    if (next == NULL)
        return;
    (void)pthread_mutex_lock(&r->mutex);
    for (; next != NULL && r->incoming.length <= REVOCATIONS_BYTES_MAX;
         next = revocations_after(known, cell->passed)) {
        buffer_put_slice(&r->incoming, revocation_body(next));
        cell->passed = next->change;
    }
    (void)pthread_mutex_unlock(&r->mutex);
    (void)eventfd_write(r->wake, 1);
}

static bool offer_lists(struct reloader *r, struct reloader_cell *cell)
{
    struct buffer entries = BUFFER_INIT;
    (void)pthread_mutex_lock(&r->mutex);
    buffer_put(&entries, r->outgoing.data, r->outgoing.length);
    cell->offered = r->outgoing_version;
    (void)pthread_mutex_unlock(&r->mutex);
    bool any = entries.length > 0, fits = true;
    for (struct reader in = reader_of(buffer_slice(&entries)); in.left > 0;)
        fits &= cell->engine->add_revocations(cell->engine, reader_slice(&in));
    buffer_release(&entries);
    if (any && cell->lacks_room == fits) {
        cell->lacks_room = !fits;
        r->lacking_count = fits ? r->lacking_count - 1 : r->lacking_count + 1;
    }
    return any;
}

bool reloader_round(struct reloader *r, struct reloader_cell *cell)
{
    pass_lists(r, cell);
    return cell->offered != r->outgoing_version && offer_lists(r, cell);
}

/* Warns of each member that tls_members lacks. That includes an invited member, so the warning
 * comes before it uses its token. */
static void warn_of_unlisted(struct reloader *r, const struct reloader_cell *cell,
                             struct tls_report *report)
{
    const struct cell_config *list = engine_members(cell->engine);
    for (int i = 0; i < CELL_MEMBERS_MAX; i++) {
        const struct cell_member *m = &list->members[i];
        if (m->role != MEMBER_NONE && !tls_knows_member(r->tls, member_seat(m)))
            tls_report_warn(report, "its setting tls_members lacks member %u; add %u=NAME %s",
                            member_seat(m), member_seat(m), "to its configuration file");
    }
}

void reloader_look(struct reloader *r, const struct reloader_cell *cell,
                   struct transport_status *status)
{
    (void)pthread_mutex_lock(&r->mutex);
    struct tls_report report = r->report;
    (void)pthread_mutex_unlock(&r->mutex);
    warn_of_unlisted(r, cell, &report);
    status->has_certificate = true;
    status->certificate_fresh = !tls_ends_soon(r->tls);
    status->certificate_days = tls_days_left(r->tls);
    (void)snprintf(status->revocations_hash, sizeof status->revocations_hash, "%016" PRIx64,
                   report.lists_hash);
    status->revoked_count = report.revoked_count;
    memcpy(status->admitted_hash, report.admitted_hash, sizeof status->admitted_hash);
    memcpy(status->warnings, report.warnings, sizeof status->warnings);
    status->warnings_count = report.warnings_count;
}

/* ---- starting and stopping ---- */

struct reloader *reloader_new(struct tls *tls, const struct serve_config *config)
{
    struct reloader *r = check_calloc(1, sizeof *r);
    r->tls = tls;
    r->config = config;
    r->members = config->tls.members;
    r->days = INT32_MAX;
    r->wake = eventfd(0, EFD_CLOEXEC);
    CHECK(pthread_mutex_init(&r->mutex, NULL) == 0);
    return r;
}

void reloader_load(struct reloader *r, struct reloader_cell *cell)
{
    CHECK(!r->started); /* after the start, only the thread may add lists */
    pass_lists(r, cell);
    take_cell_lists(r);
}

bool reloader_start(struct reloader *r)
{
    report(r);
    r->started = r->wake >= 0 && thread_start(&r->thread, "tls", run, r);
    return r->started;
}

void reloader_free(struct reloader *r)
{
    if (r == NULL)
        return;
    r->stops = true;
    if (r->started)
        CHECK(eventfd_write(r->wake, 1) == 0 && pthread_join(r->thread, NULL) == 0);
    if (r->wake >= 0)
        (void)close(r->wake);
    buffer_release(&r->incoming);
    buffer_release(&r->outgoing);
    (void)pthread_mutex_destroy(&r->mutex);
    free(r);
}
