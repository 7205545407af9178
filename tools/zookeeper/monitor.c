/* monitor.c - see monitor.h. The threads of the HTTP connections format a copy of the counters. */
#include "tools/zookeeper/monitor.h"

#include <coord/coord.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/daemon/http.h"
#include "coordd/daemon/usage.h"
#include "coordd/os/clock.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum { STUCK_MS = 10000 }; /* without an update; then every path answers 503 */

struct monitor {
    struct http *http; /* owned */
    pthread_mutex_t mutex;
    struct counters counters;
    int64_t updated_ns;
};

const char *cause_name(enum cause cause)
{
    static const char *const names[CAUSES_COUNT] = {
        [CAUSE_CLIENT] = "client", [CAUSE_BAD_INPUT] = "bad_input", [CAUSE_TLS] = "tls",
        [CAUSE_LIMIT] = "limit",   [CAUSE_NO_LEADER] = "no_leader", [CAUSE_LEADER] = "leader",
        [CAUSE_SASL] = "sasl",
    };
    return names[cause];
}

static void print_metrics(const struct counters *c, FILE *body)
{
    struct page *p = check_calloc(1, sizeof *p);
    page_gauge(page_with(p, "version", coord_version()), "coord_zookeeper_build_info", 1,
               "The version of the relay.");
    page_gauge(p, "coord_zookeeper_has_leader", c->has_leader,
               "1 while the leader serves the relay's tree.");
    page_gauge(p, "coord_zookeeper_connections", (double)c->connections_count,
               "Open connections of clients.");
    page_gauge(p, "coord_zookeeper_connections_max", (double)c->connections_max,
               "The limit on connections.");
    page_counter(p, "coord_zookeeper_accepted_total", (double)c->accepted_count,
                 "Connections accepted.");
    for (enum cause cause = 0; cause < CAUSES_COUNT; cause++)
        page_counter(page_with(p, "cause", cause_name(cause)), "coord_zookeeper_closed_total",
                     (double)c->closed_counts[cause], "Connections closed.");
    page_counter(p, "coord_zookeeper_requests_total", (double)c->received_count,
                 "Requests passed to the leader, with handshakes and pings.");
    page_gauge(p, "coord_zookeeper_requests_unanswered", (double)c->unanswered_count,
               "Requests that wait for the leader's answer.");
    page_histogram(p, "coord_zookeeper_request_seconds", &c->latency,
                   "The time to the leader's answer, of one request per connection at a time.");
    page_counter(p, "coord_zookeeper_received_bytes_total", (double)c->received_bytes,
                 "Bytes read from clients.");
    page_counter(p, "coord_zookeeper_sent_bytes_total", (double)c->sent_bytes,
                 "Bytes written to clients.");
    page_gauge(p, "coord_zookeeper_streams", (double)c->streams_count, "Streams to the leader.");
    page_counter(p, "coord_zookeeper_streams_lost_total", (double)c->lost_streams_count,
                 "Streams to a leader that ended, each with its connections.");
    usage_describe(p);
    page_finish(p, body);
    free(p);
}

static enum http_status answer(void *context, const char *path, const char *cell, FILE *body)
{
    struct monitor *m = context;
    bool of_metrics = strcmp(path, "/metrics") == 0, of_readiness = strcmp(path, "/readyz") == 0;
    (void)cell;
    if (!of_metrics && !of_readiness && strcmp(path, "/healthz") != 0) {
        (void)fputs("a relay serves /metrics, /healthz and /readyz\n", body);
        return HTTP_NOT_FOUND;
    }
    (void)pthread_mutex_lock(&m->mutex);
    struct counters c = m->counters;
    bool is_stuck = clock_now_ns() - m->updated_ns > ms_to_ns(STUCK_MS);
    (void)pthread_mutex_unlock(&m->mutex);
    if (is_stuck || (of_readiness && !c.has_leader)) {
        (void)fputs(is_stuck ? "the relay is stuck\n" : "no leader serves the tree\n", body);
        return HTTP_UNAVAILABLE;
    }
    if (of_metrics)
        print_metrics(&c, body);
    else
        (void)fputs("ok\n", body);
    return HTTP_OK;
}

int monitor_start(const char *listen, struct monitor **ret)
{
    struct monitor *m = check_calloc(1, sizeof *m);
    CHECK(pthread_mutex_init(&m->mutex, NULL) == 0);
    m->updated_ns = clock_now_ns();
    int status = http_start(listen, answer, m, &m->http);
    if (status == 0)
        *ret = m;
    else
        monitor_stop(m);
    return status;
}

void monitor_update(struct monitor *m, const struct counters *now)
{
    if (m == NULL || pthread_mutex_trylock(&m->mutex) != 0)
        return;
    m->counters = *now;
    m->updated_ns = clock_now_ns();
    (void)pthread_mutex_unlock(&m->mutex);
}

void monitor_stop(struct monitor *m)
{
    if (m == NULL)
        return;
    http_stop(m->http);
    (void)pthread_mutex_destroy(&m->mutex);
    free(m);
}
