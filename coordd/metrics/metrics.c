/* metrics.c - see metrics.h. */
#define _GNU_SOURCE
#include "coordd/metrics/metrics.h"

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/daemon/http.h"
#include "coordd/host/exit_codes.h"
#include "coordd/metrics/catalog.h"
#include "coordd/os/clock.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum {
    WAIT_MS_MAX = 5000, /* for a sample; then the answer is 503 */
    WAIT_LOOK_MS = 5,
    /* A sample is taken this often even if nobody asks, because it also makes the log thread look
     * at the disk for the next sample. */
    UNASKED_MS = 1000,
};

struct metrics {
    struct http *http; /* owned */
    struct histogram rounds;
    int64_t sample_at_ns;
    /* Requests draw rising numbers from `asked`. The sample was taken after all requests up to
     * `served`. */
    atomic_uint_least64_t asked, served;
    atomic_bool is_running, is_stopping;
    pthread_mutex_t mutex; /* guards *sample */
    struct sample *sample; /* owned; has room for all cells */
};

static size_t sample_bytes(uint32_t cells_count)
{
    return sizeof(struct sample) + cells_count * sizeof(struct cell_sample);
}

/* ---- the network thread ---- */

void metrics_count_round(struct metrics *m, int64_t took_ns)
{
    histogram_add(&m->rounds, took_ns);
}

/* A certificate with a short life may end first without ending soon. It must not hide one that
 * does, or the alert would stay silent. */
static void sample_client(const struct client_certificates *all, struct cell_sample *to)
{
    const struct client_certificate *c = all->expiring_count > 0 ? &all->expiring[0] : &all->first;
    to->client_start_s = c->start_s;
    to->client_end_s = c->end_s;
}

static void sample_cell(const struct host *host, struct cell_sample *to)
{
    to->host = host_counters(host);
    if (to->host.open)
        sample_client(to->host.clients, to);
    to->host.clients = NULL;
    if (to->host.open) {
        to->host.engine->stats(to->host.engine, &to->stats);
        if (to->host.journal != NULL)
            journal_disk(to->host.journal, &to->disk);
    }
    to->host.engine = NULL;
    to->host.journal = NULL;
}

void metrics_look(struct metrics *m, const struct metrics_source *source)
{
    uint64_t asked = m->asked;
    int64_t now_ns = clock_now_ns();
    if ((asked == m->served && now_ns < m->sample_at_ns) || pthread_mutex_trylock(&m->mutex) != 0)
        return;
    struct sample *s = m->sample;
    s->connections = port_client_connections(source->port);
    s->connections_max = port_client_connections_max(source->port);
    s->certificate_start_s = source->tls == NULL ? 0 : tls_not_before(source->tls);
    s->certificate_end_s = source->tls == NULL ? 0 : tls_not_after(source->tls);
    s->rounds = m->rounds;
    s->cpu_waits = *source->cpu_waits;
    s->cells_count = source->cells_count;
    for (uint32_t i = 0; i < s->cells_count; i++) {
        struct cell_sample *c = memset(&s->cells[i], 0, sizeof *c);
        if (source->cells[i].name[0] != '\0')
            (void)snprintf(c->name, sizeof c->name, "%s", source->cells[i].name);
        else
            (void)snprintf(c->name, sizeof c->name, "#%u", i + 1);
        sample_cell(source->cells[i].host, c);
        c->has_expired = tls_mode(source->tls) == TLS_REQUIRE && tls_days_left(source->tls) < 0;
    }
    (void)pthread_mutex_unlock(&m->mutex);
    m->sample_at_ns = now_ns + ms_to_ns(UNASKED_MS);
    m->served = asked;
    m->is_running = true;
}

/* ---- the connections' threads ---- */

/* Returns a copy of a fresh sample, which the caller frees, or NULL. While the server starts, the
 * sample has no cells. It polls, because waking this thread could block the network thread. */
static struct sample *wait_for_sample(struct metrics *m)
{
    uint64_t number = ++m->asked;
    int64_t until_ns = clock_now_ns() + ms_to_ns(WAIT_MS_MAX);
    while (m->is_running && m->served < number) {
        if (m->is_stopping || clock_now_ns() > until_ns)
            return NULL;
        (void)poll(NULL, 0, WAIT_LOOK_MS);
    }
    (void)pthread_mutex_lock(&m->mutex);
    size_t bytes = sample_bytes(m->sample->cells_count);
    struct sample *copy = memcpy(check_malloc(bytes), m->sample, bytes);
    (void)pthread_mutex_unlock(&m->mutex);
    return copy;
}

/* Returns why the cell fails the probe, or NULL. */
static const char *objection(const struct cell_sample *cell, bool of_readiness)
{
    const struct host_counters *c = &cell->host;
    if (c->fault != 0)
        return host_fault_text(c->fault);
    if (of_readiness && cell->has_expired) /* old links work, but new TLS connections fail */
        return "the server's certificate has expired";
    if (of_readiness && c->awaits_vote) /* restarting another member could lose the majority */
        return "it does not vote yet";
    if (!of_readiness)
        return NULL;
    if (!c->open)
        return c->rivals_count > 0 ? "a server of another epoch answers" : "it has no state yet";
    return c->view.cell_open ? fitness_objection(c->view.fitness) : "it is not founded yet";
}

/* Returns whether a cell awaits members for its founding while another cell here is founded, as
 * when it is being added. It has no majority to lose, so it counts for readiness only if the
 * request names it. */
static bool is_being_added(const struct sample *s, const struct cell_sample *c)
{
    bool has_founded = false;
    for (uint32_t i = 0; i < s->cells_count; i++)
        has_founded |= s->cells[i].host.view.cell_open != 0;
    return has_founded && c->host.open && !c->host.view.cell_open && c->host.view.awaited_count > 0;
}

/* Answers /healthz or /readyz. /healthz looks at a cell only if the request names it, because a
 * restart for the fault of one cell would interrupt all others. */
static enum http_status probe(const struct sample *s, bool of_readiness, const char *name,
                              FILE *body)
{
    bool is_found = name == NULL, fails = false;
    if (s->cells_count == 0) {
        (void)fputs("the server is starting\n", body);
        return of_readiness ? HTTP_UNAVAILABLE : HTTP_OK;
    }
    for (const struct cell_sample *c = s->cells; c < s->cells + s->cells_count; c++) {
        if (name != NULL ? strcmp(name, c->name) != 0 : !of_readiness || is_being_added(s, c))
            continue;
        const char *why = objection(c, of_readiness);
        if (why != NULL)
            (void)fprintf(body, "cell %s: %s\n", c->name, why);
        fails |= why != NULL;
        is_found = true;
    }
    if (fails)
        return HTTP_UNAVAILABLE;
    (void)fputs(is_found ? "ok\n" : "this server has no such cell\n", body);
    return is_found ? HTTP_OK : HTTP_NOT_FOUND;
}

static enum http_status answer(void *context, const char *path, const char *cell, FILE *body)
{
    struct metrics *m = context;
    bool of_metrics = strcmp(path, "/metrics") == 0, of_readiness = strcmp(path, "/readyz") == 0;
    if (!of_metrics && !of_readiness && strcmp(path, "/healthz") != 0) {
        (void)fputs("this port serves /metrics, /healthz and /readyz\n", body);
        return HTTP_NOT_FOUND;
    }
    struct sample *s = wait_for_sample(m);
    if (s == NULL) {
        (void)fputs(m->is_stopping ? "the server is stopping\n" : "the network thread is stuck\n",
                    body);
        return HTTP_UNAVAILABLE;
    }
    enum http_status status = HTTP_OK;
    if (of_metrics)
        catalog_print(s, body);
    else
        status = probe(s, of_readiness, cell, body);
    free(s);
    return status;
}

/* ---- starting and stopping ---- */

int metrics_start(const struct serve_config *config, struct metrics **ret)
{
    *ret = NULL;
    if (config->metrics_listen[0] == '\0')
        return COORDD_EXIT_OK;
    struct metrics *m = check_calloc(1, sizeof *m);
    CHECK(pthread_mutex_init(&m->mutex, NULL) == 0);
    m->sample = check_calloc(1, sample_bytes(config->neighbours_count > 0 ? PORT_CELLS_MAX : 1));
    m->sample->start_ms = clock_wall_ms();
    int status = http_start(config->metrics_listen, answer, m, &m->http);
    if (status == COORDD_EXIT_OK)
        *ret = m;
    else
        metrics_stop(m);
    return status;
}

void metrics_stop(struct metrics *m)
{
    if (m == NULL)
        return;
    m->is_stopping = true;
    http_stop(m->http);
    (void)pthread_mutex_destroy(&m->mutex);
    free(m->sample);
    free(m);
}
