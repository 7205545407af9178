/* serve.c - `coord-zookeeper serve`: starts the relay, runs its rounds, and stops it. */
#define _GNU_SOURCE
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "coordd/daemon/exit_codes.h"
#include "coordd/os/log.h"
#include "coordd/os/notify.h"
#include "coordd/os/relay.h"
#include "tools/zookeeper/cell.h"
#include "tools/zookeeper/relay.h"

enum {
    OTHER_DESCRIPTORS = 128, /* for servers, listeners, HTTP and files */
    INIT_PAUSE_MS = 200,
};

/* The limit on connections that the system allows. */
static uint64_t reserve_descriptors(uint64_t wanted)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return wanted;
    const struct rlimit raised = {limit.rlim_max, limit.rlim_max};
    uint64_t have = setrlimit(RLIMIT_NOFILE, &raised) == 0 ? limit.rlim_max : limit.rlim_cur;
    uint64_t most = have / 2 > OTHER_DESCRIPTORS ? have - OTHER_DESCRIPTORS : have / 2;
    if (most >= wanted)
        return wanted;
    LOG_WARNING("connections", log_number("limit", most),
                log_text("text", "the limit on open files allows no more"));
    return most;
}

/* One attempt, which blocks. Returns 0 or an exit status. */
static int provide_tree(struct relay *r)
{
    enum tree found;
    coord_error e = cell_provide_tree(r->options, &found);
    if (e == COORD_ERR_UNAVAILABLE || e == COORD_ERR_TIMEOUT) {
        leader_explain(r, coord_error_detail());
        return EXIT_UNREACHABLE;
    }
    if (e != COORD_OK) {
        LOG_ERROR("init", log_text("root", r->options->root),
                  log_text("text", coord_error_detail()));
        return e == COORD_ERR_INVALID ? EXIT_USAGE : EXIT_REFUSED;
    }
    if (found == TREE_NONE)
        LOG_INFO("init", log_text("root", r->options->root));
    return 0;
}

/* Waits for the cell. Signals still end the process at once. */
static int provide_first_tree(struct relay *r)
{
    int status;
    while ((status = provide_tree(r)) == EXIT_UNREACHABLE)
        (void)poll(NULL, 0, INIT_PAUSE_MS);
    return status;
}

/* A memory cell begins a new epoch without its nodes. Within an epoch, somebody has deleted the
 * tree on purpose. No client is served meanwhile, so the round may block. */
static void provide_lost_tree(struct relay *r)
{
    if (!r->options->init || r->leader_epoch == r->tree_epoch)
        return;
    if (provide_tree(r) == EXIT_UNREACHABLE)
        r->leader_epoch = r->tree_epoch; /* the next leader's answer repeats it */
    else
        r->tree_epoch = r->leader_epoch;
}

static void reload_certificates(struct relay *r)
{
    char why[SECURITY_WHY_BYTES];
    enum security_change change = security_reload(r->security, why);
    if (change == SECURITY_UNUSABLE)
        LOG_WARNING("client_tls", log_text("text", why),
                    log_text("so", "the previous files stay in use"));
    if (change != SECURITY_LOADED)
        return;
    LOG_INFO("client_tls", log_text("loaded", r->options->client_tls));
    for (struct list *at = r->connections.next; at != &r->connections; at = at->next) {
        struct connection *c = container_of(at, struct connection, link);
        if (c->socket.ssl != NULL && security_is_revoked(r->security, c->socket.ssl))
            connection_cut(c, CAUSE_TLS, "the certificate is revoked");
    }
}

static void on_second(struct timer *timer)
{
    struct relay *r = container_of(timer, struct relay, second);
    connections_end_warnings(r);
    acceptor_reload();
    if (r->security != NULL)
        reload_certificates(r);
    timer_set(timer, now_ns() + NS_PER_S);
}

static void on_signal(struct source *source, uint32_t events)
{
    struct signalfd_siginfo info;
    (void)events;
    if (read(source->fd, &info, sizeof info) == sizeof info && info.ssi_signo != SIGHUP)
        container_of(source, struct relay, signals)->stops = true;
}

/* SIGHUP has no effect, as the TLS files are watched. An ignored SIGINT stays ignored. */
static int poll_signals(struct relay *r)
{
    sigset_t set;
    struct sigaction now;
    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGTERM);
    (void)sigaddset(&set, SIGHUP);
    if (sigaction(SIGINT, NULL, &now) != 0 || now.sa_handler != SIG_IGN)
        (void)sigaddset(&set, SIGINT);
    (void)pthread_sigmask(SIG_BLOCK, &set, NULL);
    r->signals = (struct source){signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC), on_signal};
    return r->signals.fd < 0 ? errno : poller_add(r->poller, &r->signals, EPOLLIN);
}

/* The poller is not made current, so a stream writes its message at once. */
static void run_rounds(struct relay *r)
{
    arena_init(&r->arena, CLIENT_SESSION_MESSAGE_BYTES_MAX);
    leader_init(r);
    timer_init(&r->second, &r->poller->timers, on_second, NULL);
    timer_set(&r->second, 0);
    while (!r->stops) {
        poller_poll(r->poller, true);
        while (poller_step(r->poller))
            continue;
        connections_settle(r);
        provide_lost_tree(r);
        leader_settle(r);
        uplinks_flush(r);
        monitor_update(r->monitor, &r->counters);
    }
    timer_cancel(&r->second);
    for (struct list *at = r->connections.next; at != &r->connections; at = at->next)
        connection_cut(container_of(at, struct connection, link), CAUSE_CLIENT, "");
    connections_settle(r);
    leader_release(r);
    arena_release(&r->arena);
}

static int serve(struct relay *r)
{
    r->poller = &r->client->engine->poller;
    int error = poll_signals(r);
    if (error == 0)
        error = listening_open(r);
    int status = error == 0 ? 0 : EXIT_REFUSED;
    if (error != 0)
        LOG_ERROR("start", log_text("text", strerror(error)));
    else if (r->options->metrics_listen[0] != '\0') /* its threads inherit the blocked signals */
        status = monitor_start(r->options->metrics_listen, &r->monitor);
    if (status == 0) {
        LOG_INFO("started", log_text("version", coord_version()),
                 log_text("listen", r->listeners.addresses.bound),
                 log_text("root", r->options->root), log_number("pid", (uint64_t)getpid()));
        notify_manager("READY=1");
        run_rounds(r);
        notify_manager("STOPPING=1");
        LOG_INFO("stopped", log_number("accepted", r->counters.accepted_count));
    }
    listening_close(r);
    poller_remove(r->poller, &r->signals);
    (void)close(r->signals.fd);
    return status;
}

static int prepare(struct relay *r)
{
    const struct options *o = r->options;
    char why[SECURITY_WHY_BYTES];
    r->counters.connections_max = reserve_descriptors(o->connections);
    if (o->client_tls[0] != '\0' &&
        (r->security = security_new(o->client_tls, o->client_auth, why)) == NULL) {
        LOG_ERROR("client_tls", log_text("text", why));
        return EXIT_TLS;
    }
    char sasl_why[SETTINGS_WHY_BYTES];
    if (!acceptor_start(o, sasl_why)) {
        LOG_ERROR("sasl", log_text("text", sasl_why));
        return EXIT_USAGE;
    }
    coord_error e = cell_open(o, true, &r->client);
    if (e != COORD_OK) {
        LOG_ERROR("cell", log_text("text", coord_error_detail()));
        return e == COORD_ERR_INVALID ? EXIT_USAGE : EXIT_REFUSED;
    }
    enum rpc_result result = listeners_open_tcp(o->listen, &r->listeners, why);
    if (result != RPC_OK) {
        LOG_ERROR("listen", log_text("text", why));
        return exit_for_rpc(result);
    }
    return o->init ? provide_first_tree(r) : 0;
}

int serve_run(const struct options *o)
{
    struct relay r = {.options = o, .started_ns = now_ns()};
    struct list *lists[] = {&r.connections, &r.due, &r.newcomers, &r.held, &r.asking, &r.uplinks};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        list_init(lists[i]);
    /* The memory holds keys and the passwords of sessions. */
    (void)setrlimit(RLIMIT_CORE, &(const struct rlimit){0, 0});
    log_begin(strcmp(o->log_format, "json") == 0 ? LOG_STYLE_JSON : LOG_STYLE_TEXT);
    if (!relay_begin(STDERR_FILENO)) /* a slow reader of the log delays no client */
        return complain(EXIT_REFUSED, "cannot create a thread or a file descriptor");
    int status = prepare(&r);
    if (status == 0)
        status = serve(&r);
    listeners_close(&r.listeners);
    monitor_stop(r.monitor);
    coord_client_close(r.client);
    security_free(r.security);
    acceptor_stop();
    relay_end();
    return status;
}
