/* serve.c - `coordd serve`: puts one replica together, runs it until a signal
 * asks for the end, and takes it apart.
 *
 *   load_directory -> rpc_new, the threads of the disk -> rounds
 *
 * The port is opened last: who cannot serve yet is better refused than kept
 * waiting, and whoever stands on the port finds nothing half done. */
#define _GNU_SOURCE
#include "coordd/main/serve.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "coordd/host/audit.h"
#include "coordd/host/backup/backups.h"
#include "coordd/host/connection_quotas.h"
#include "coordd/host/driver.h"
#include "coordd/host/exit_codes.h"
#include "coordd/host/load.h"
#include "coordd/host/reloader.h"
#include "coordd/host/security.h"
#include "coordd/host/watchdog.h"
#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "coordd/os/relay.h"
#include "coordd/replica/member_admin.h"
#include "coordd/state/acl.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "tools/progress/progress.h"

enum {
    STOP_LOOK_MS = 100, /* how often is there a signal? */
    FAREWELL_MS = 20,
};
static const char stopping_text[] = "the server is stopping";

struct serve {
    const struct serve_config *config; /* borrowed */
    struct loaded loaded;
    struct tls *tls;
    struct reloader *reloader;
    struct transport_status transport;
    struct connection_quotas *connection_quotas;
    struct rpc *rpc;
    struct journal *journal;
    struct saver *saver;
    struct backups *backups;
    struct watchdog *watchdog;
    struct driver driver;
    struct progress transfer;
    bool exposed; /* at the last look */
    char listed_at_start[CELL_ADDRESS_BYTES_MAX + 1];
    char listed[CELL_ADDRESS_BYTES_MAX + 1]; /* this member's address when it was last looked at */
};

/* ---- signals ---- */

/* They stay blocked in every thread and are asked for between rounds: no
 * handler, hence no state outside of the struct. What a script runs in the background
 * ignores Ctrl-C, and goes on doing so. */
static sigset_t stop_signals(void)
{
    struct sigaction now;
    sigset_t set;
    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGTERM);
    if (sigaction(SIGINT, NULL, &now) != 0 || now.sa_handler != SIG_IGN)
        (void)sigaddset(&set, SIGINT);
    return set;
}

static bool stop_asked(void)
{
    const struct timespec at_once = {0};
    sigset_t set = stop_signals();
    return sigtimedwait(&set, NULL, &at_once) > 0;
}

/* ---- beginning ---- */

static int fail(const char *event, int status, const char *why)
{
    LOG_ERROR(event, log_text("text", why));
    return status;
}

/* From a thread of the disk. */
static void wake(void *context)
{
    rpc_wake(((struct serve *)context)->rpc);
}

static bool is_alone(const struct serve *s)
{
    return s->driver.alone;
}

/* What is durable is not known any more, so nobody may hear another word of this
 * process. If it is damage, the next start finds it and asks the others for the state. */
_Noreturn static void end_for_disk(const struct serve *s, enum store_result result, const char *why)
{
    const char *so = "exiting, because recent writes may not be durable";
    if (result == STORE_CORRUPT)
        so = is_alone(s)
                 ? "exiting; keep the directory, because the cell has no other copy of the data"
                 : "exiting; after a restart this member recovers the data from the other members";
    LOG_ERROR("storage", log_text("problem", store_result_text(result)), log_text("text", why),
              log_text("so", so));
    relay_flush();
    _exit(exit_for_store(result));
}

/* From the log thread. */
static void log_failed(void *context, enum store_result result)
{
    const struct serve *s = context;
    end_for_disk(s, result, store_why(s->loaded.store));
}

/* From the checkpoint thread. Damage that only writing meets, the next start would load
 * beside, and meet again: so the file goes now. Not the only one that there is. */
static void checkpoint_failed(void *context, enum store_result result)
{
    struct serve *s = context;
    char why[SETTINGS_WHY_BYTES] = "";
    if (result == STORE_CORRUPT && !is_alone(s) &&
        checkpoint_set_aside(s->config->dir, why, sizeof why) != STORE_OK)
        LOG_ERROR("checkpoint", log_text("text", why));
    end_for_disk(s, result, checkpoint_why(s->loaded.checkpoint));
}

/* From the checkpoint thread. */
static void look_for_space(void *context)
{
    journal_look(((struct serve *)context)->journal);
}

static const char *listen_address(const struct serve *s)
{
    const struct cell_member *self = cell_find(replica_members(s->loaded.replica), s->driver.self);
    const char *listed = self == NULL ? "" : self->address, *given = s->config->join_address;
    if (given != NULL && strcmp(given, listed) != 0)
        LOG_WARNING("listen", log_text("listed", listed),
                    log_text("text", "--address is ignored, because this member has joined "
                                     "already; change its address with `coordctl member move`"));
    return s->config->listen[0] != '\0' ? s->config->listen : listed;
}

/* Debian maps a machine's own name to 127.0.1.1. Listening on all interfaces instead would expose
 * the server on networks that the operator did not choose. */
static void warn_about_addresses(const char *listen, const struct rpc_addresses *addresses)
{
    if (addresses->loopback_only)
        LOG_WARNING("listen", log_text("listen", listen), log_text("bound", addresses->bound),
                    log_text("text", "the name resolves only to loopback, so other machines cannot "
                                     "connect; correct /etc/hosts, or set --listen"));
    if (addresses->absent[0] != '\0')
        LOG_WARNING("listen", log_text("listen", listen), log_text("absent", addresses->absent),
                    log_text("text", "no interface has these addresses of the name; the server "
                                     "accepts connections on them when they appear"));
}

/* Before the port opens, so that the revocations in the state hold for the first connection. */
static int start_tls(struct serve *s)
{
    int status = security_load(
        s->config,
        cell_seat(replica_members(s->loaded.replica), store_identity(s->loaded.store)->self),
        &s->tls);
    if (s->tls == NULL)
        return status;
    s->reloader = reloader_new(s->tls, s->config, s->loaded.replica);
    return s->reloader != NULL ? status
                               : fail("thread", COORDD_EXIT_OTHER, "cannot create a thread");
}

static int open_network(struct serve *s)
{
    const struct store_identity *own = store_identity(s->loaded.store);
    const struct cell_config *members = replica_members(s->loaded.replica);
    char why[RPC_WHY_BYTES] = "", cell[2 * REPLICA_CELL_ID_BYTES + 1];
    driver_init(&s->driver, s->loaded.replica);
    s->driver.self = own->self;
    s->driver.slow_rounds.limit_ns = ms_to_ns(s->config->slow_round_ms);
    s->driver.alone = mask_count(cell_servers(members)) == 1;
    const char *listen = listen_address(s);
    s->connection_quotas = connection_quotas_new();
    struct rpc_options options = {
        .self = own->self,
        .incarnation = own->incarnation,
        .members = members,
        .founding = s->config->compares_members && !s->loaded.founded,
        .cell_name = own->cell_name,
        .listen = listen,
        .tls = s->tls,
        .local_users = s->config->tls.local_users != 0,
        .connections_max = (uint32_t)s->config->connections,
        .connection_quota = connection_quotas_limit,
        .quota_context = s->connection_quotas,
        .take_refusal = security_log_refusal,
        .take_event = driver_take_event,
        .take_note = driver_take_note,
        .context = &s->driver,
    };
    memcpy(options.cell, own->cell, sizeof options.cell);
    enum rpc_result result = rpc_new(&options, &s->rpc, why);
    if (result != RPC_OK)
        return fail(result == RPC_GRPC_UNFIT ? "grpc" : "listen", exit_for_rpc(result), why);
    const struct rpc_addresses *addresses = rpc_addresses(s->rpc);
    warn_about_addresses(listen, addresses);
    hex_encode(own->cell, sizeof own->cell, cell);
    LOG_INFO("started", log_number("member", own->self), log_text("cell", cell),
             log_text("listen", listen), log_number("pid", (uint64_t)getpid()),
             log_number("checkpoint", checkpoint_slot(s->loaded.checkpoint)),
             log_number("records", s->loaded.records), log_number("entries", s->loaded.entries),
             log_number("load_ms", s->loaded.took_ms), log_text("version", COORD_VERSION),
             log_text("bound", addresses->bound), log_number("epoch", members->epoch),
             log_number("level", members->level));
    return COORDD_EXIT_OK;
}

static int start_threads(struct serve *s)
{
    struct journal_options journal = {
        .store = s->loaded.store,
        .reserve = store_reserve(s->loaded.store),
        .wake = wake,
        .fail = log_failed,
        .context = s,
    };
    struct saver_options saver = {.checkpoint = s->loaded.checkpoint,
                                  .wake = wake,
                                  .fail = checkpoint_failed,
                                  .look = look_for_space,
                                  .context = s};
    s->journal = journal_new(&journal);
    if (s->journal != NULL)
        s->saver = saver_new(&saver);
    if (s->saver == NULL)
        return fail("thread", COORDD_EXIT_OTHER, "cannot create a thread");
    s->driver.rpc = s->rpc;
    s->driver.journal = s->journal;
    s->driver.saver = s->saver;
    s->driver.positions = s->loaded.positions;
    s->backups = backups_new(&s->driver, s->loaded.store, s->config);
    if (s->backups == NULL)
        return fail("thread", COORDD_EXIT_OTHER, "cannot create a thread");
    return COORDD_EXIT_OK;
}

/* ---- middle and end ---- */

/* Only for `coordd join`: `coordd serve` writes nothing but log lines. */
static void show_transfer(struct serve *s, int64_t now_ns)
{
    struct replica_view view;
    replica_view(s->loaded.replica, now_ns, &view);
    if (view.lost && view.transfer_bytes > 0) {
        progress_update(&s->transfer, view.transfer_bytes, s->config->join_state_bytes);
        if (s->transfer.columns > 0)
            (void)fputc('\r', stderr); /* a log line overwrites the bar */
    } else if (!view.lost && s->transfer.shown) {
        progress_update(&s->transfer, view.state_bytes, view.state_bytes);
        progress_end(&s->transfer);
    }
}

/* The listening sockets do not follow `coordctl member move`. */
static void notice_move(struct serve *s)
{
    const struct cell_member *self = cell_find(replica_members(s->loaded.replica), s->driver.self);
    if (self == NULL || strcmp(self->address, s->listed) == 0)
        return;
    if (s->listed[0] == '\0')
        (void)snprintf(s->listed_at_start, sizeof s->listed_at_start, "%s", self->address);
    bool displaced = strcmp(self->address, s->listed_at_start) != 0 &&
                     strcmp(self->address, s->config->listen) != 0;
    member_admin_set_displaced(s->loaded.replica, displaced);
    if (displaced)
        LOG_WARNING("listen", log_text("listed", self->address),
                    log_text("bound", rpc_addresses(s->rpc)->bound),
                    log_text("text", "this member was moved; it avoids leading until it is "
                                     "restarted at the listed address"));
    (void)snprintf(s->listed, sizeof s->listed, "%s", self->address);
}

static void report_transport(struct serve *s)
{
    s->transport.plain_connections = rpc_plain_connections(s->rpc);
    s->transport.connections_of = rpc_connections_of;
    s->transport.context = s->rpc;
    if (s->reloader != NULL)
        reloader_look(s->reloader, &s->transport);
    replica_report_transport(s->loaded.replica, &s->transport);
}

/* A restored member is easily started without the settings of the old ones. */
static void warn_if_exposed(struct serve *s)
{
    bool exposed = s->config->tls.mode != TLS_REQUIRE && acl_any(replica_state(s->loaded.replica));
    if (exposed && !s->exposed)
        LOG_WARNING("tls",
                    log_text("text", "the state has access lists, but this member accepts "
                                     "connections without TLS"),
                    log_text("so", "anybody who reaches its port can read and change all data; "
                                   "start it with --tls require"));
    s->exposed = exposed;
}

static void run(struct serve *s)
{
    int64_t look_at_ns = 0;
    notice_move(s);
    driver_begin(&s->driver);
    for (;;) {
        int64_t now_ns = clock_now_ns();
        if (now_ns >= look_at_ns) {
            if (stop_asked())
                break;
            if (s->config->join_address != NULL)
                show_transfer(s, now_ns);
            warn_if_exposed(s);
            notice_move(s);
            report_transport(s);
            connection_quotas_update(s->connection_quotas, replica_state(s->loaded.replica));
            look_at_ns = now_ns + ms_to_ns(STOP_LOOK_MS);
        }
        driver_round(&s->driver, look_at_ns);
        backups_round(s->backups);
        if (s->reloader != NULL && reloader_round(s->reloader))
            s->driver.wake_at_ns = 0;
    }
    LOG_INFO("stopping", log_number("pid", (uint64_t)getpid()));
    watchdog_shorten(s->watchdog);
    /* A leader says that it leads no longer, and that gets a moment to leave. */
    struct replica_event stop = {.kind = REPLICA_EVENT_STOP};
    driver_take_event(&s->driver, &stop);
    int64_t end_ns = clock_now_ns() + ms_to_ns(FAREWELL_MS);
    while (clock_now_ns() < end_ns)
        driver_round(&s->driver, end_ns);
}

/* The transaction under way is finished; nobody hears of it any more. */
static void take_apart(struct serve *s)
{
    backups_free(s->backups);
    saver_free(s->saver); /* it speaks to the other */
    journal_free(s->journal);
    rpc_free(s->rpc, stopping_text);
    connection_quotas_free(s->connection_quotas);
    reloader_free(s->reloader);
    tls_free(s->tls);
    audit_close();
    driver_release(&s->driver);
    loaded_release(&s->loaded);
    watchdog_free(s->watchdog);
}

/* Each client is a socket: as many as the system lets us have. */
static void raise_file_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
        limit.rlim_cur = limit.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &limit);
    }
}

int serve_run(const struct serve_config *config, const struct store_options *storage)
{
    struct serve s = {.config = config};
    /* What core has to say about sockets is said here, in a line of our own. */
    (void)setenv("GRPC_VERBOSITY", "NONE", 0);
    raise_file_limit();
    sigset_t signals = stop_signals();
    CHECK(pthread_sigmask(SIG_BLOCK, &signals, NULL) == 0);
    /* A terminal that is closed, or a supervisor that means "read your settings again", must
     * not end a server. */
    (void)signal(SIGHUP, SIG_IGN);
    progress_begin(&s.transfer, "transfer", PROGRESS_BYTES); /* while stderr is the terminal */
    if (!relay_begin(STDERR_FILENO))
        return fail("thread", COORDD_EXIT_OTHER, "cannot create a thread or a file descriptor");
    driver_init(&s.driver, NULL);
    s.watchdog = watchdog_new(config->dir, config->disk_timeout_ms);
    int status = s.watchdog == NULL ? fail("thread", COORDD_EXIT_OTHER, "cannot create a thread")
                                    : load_directory(config, storage, &s.loaded);
    if (status == COORDD_EXIT_OK)
        status = start_tls(&s);
    if (status == COORDD_EXIT_OK && !audit_open(config->dir))
        status = fail("thread", COORDD_EXIT_OTHER, "cannot create a thread");
    if (status == COORDD_EXIT_OK)
        status = open_network(&s);
    if (status == COORDD_EXIT_OK)
        status = start_threads(&s);
    if (status == COORDD_EXIT_OK)
        run(&s);
    take_apart(&s);
    relay_end();
    return status;
}
