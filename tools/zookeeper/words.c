/* words.c - the four-letter words, in the layout that ZooKeeper's monitoring tools parse. */
#define _GNU_SOURCE
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <time.h>

#include "coordd/daemon/usage.h"
#include "libcoord/base/check.h"
#include "tools/zookeeper/relay.h"

enum {
    LISTED_MAX = 1000, /* connections in `stat`; its count includes the others */
};

/* The release whose protocol is served, and the date of this program's file. */
static void print_version(FILE *out)
{
    struct stat program = {.st_mtime = 0};
    struct tm utc = {.tm_mday = 1};
    char date[64] = "";
    (void)stat("/proc/self/exe", &program);
    (void)gmtime_r(&program.st_mtime, &utc);
    (void)strftime(date, sizeof date, "%m/%d/%Y %H:%M", &utc);
    (void)fprintf(out, "3.8.0-coord, built on %s UTC\n", date);
}

static double average_ms(const struct counters *c)
{
    uint64_t count = histogram_count(&c->latency);
    return count == 0 ? 0 : (double)c->latency.sum_us / (double)count / 1000;
}

static void print_summary(const struct relay *r, FILE *out)
{
    const struct counters *c = &r->counters;
    (void)fprintf(out,
                  "Latency min/avg/max: %" PRId64 "/%.4f/%" PRId64 "\nReceived: %" PRIu64
                  "\nSent: %" PRIu64 "\nConnections: %" PRIu64 "\nOutstanding: %" PRIu64
                  "\nZxid: 0x%" PRIx64 "\nMode: standalone\nNode count: %" PRIu64 "\n",
                  c->latency_min_ns / NS_PER_MS, average_ms(c), c->latency_max_ns / NS_PER_MS,
                  c->received_count, c->sent_count, c->connections_count, c->unanswered_count,
                  r->figures.zxid, r->figures.nodes);
}

static void say_srvr(const struct relay *r, FILE *out)
{
    (void)fputs("Zookeeper version: ", out);
    print_version(out);
    print_summary(r, out);
}

static void say_stat(const struct relay *r, FILE *out)
{
    const struct list *at = r->connections.next;
    (void)fputs("Zookeeper version: ", out);
    print_version(out);
    (void)fputs("Clients:\n", out);
    for (int i = 0; i < LISTED_MAX && at != &r->connections; i++, at = at->next) {
        const struct connection *c = container_of(at, struct connection, link);
        (void)fprintf(out, " /%s:%u[%d](queued=%" PRIu64 ",recved=%" PRIu64 ",sent=%" PRIu64 ")\n",
                      c->address, c->port, c->phase == PHASE_OPEN,
                      c->passed_count - c->answered_count, c->passed_count, c->sent_count);
    }
    (void)fputc('\n', out);
    print_summary(r, out);
}

static void say_mntr(const struct relay *r, FILE *out)
{
    const struct counters *c = &r->counters;
    const struct {
        const char *name;
        uint64_t value;
    } rows[] = {
        {"min_latency", (uint64_t)(c->latency_min_ns / NS_PER_MS)},
        {"max_latency", (uint64_t)(c->latency_max_ns / NS_PER_MS)},
        {"packets_received", c->received_count},
        {"packets_sent", c->sent_count},
        {"num_alive_connections", c->connections_count},
        {"outstanding_requests", c->unanswered_count},
        {"znode_count", r->figures.nodes},
        {"watch_count", r->figures.watches},
        {"ephemerals_count", r->figures.ephemerals},
        {"approximate_data_size", r->figures.data_bytes},
        {"global_sessions", r->figures.sessions},
        {"open_file_descriptor_count", usage_open_descriptors()},
        {"max_file_descriptor_count", usage_descriptors_max()},
        {"uptime", (uint64_t)((now_ns() - r->started_ns) / NS_PER_MS)},
    };
    (void)fputs("zk_version\t", out);
    print_version(out);
    (void)fprintf(out, "zk_server_state\tstandalone\nzk_avg_latency\t%.4f\n", average_ms(c));
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        (void)fprintf(out, "zk_%s\t%" PRIu64 "\n", rows[i].name, rows[i].value);
}

static void say_envi(const struct relay *r, FILE *out)
{
    struct utsname system = {.sysname = ""};
    (void)r;
    (void)uname(&system);
    (void)fputs("Environment:\nzookeeper.version=", out);
    print_version(out);
    (void)fprintf(out, "coord.version=%s\nhost.name=%s\nos.name=%s\nos.arch=%s\nos.version=%s\n",
                  coord_version(), system.nodename, system.sysname, system.machine, system.release);
}

/* maxClientCnxns is per address, and 0 is no limit. */
static void say_conf(const struct relay *r, FILE *out)
{
    int port = r->listeners.port;
    (void)fprintf(out,
                  "clientPort=%d\nsecureClientPort=%d\nmaxClientCnxns=0\nminSessionTimeout=%d\n"
                  "maxSessionTimeout=%d\nserverId=0\n",
                  r->security == NULL ? port : -1, r->security == NULL ? -1 : port,
                  (int)r->options->timeout_min_ms, (int)r->options->timeout_max_ms);
}

static void say_ruok(const struct relay *r, FILE *out)
{
    (void)r;
    (void)fputs("imok", out);
}

static void say_isro(const struct relay *r, FILE *out)
{
    (void)fputs(uplink_any(r) != NULL ? "rw" : "null", out);
}

static const struct word {
    const char *name;
    void (*say)(const struct relay *r, FILE *out);
    bool needs_stats;
} words[] = {
    {"ruok", say_ruok, false}, {"isro", say_isro, false}, {"envi", say_envi, false},
    {"srvr", say_srvr, true},  {"stat", say_stat, true},  {"mntr", say_mntr, true},
    {"conf", say_conf, true},
};

static const struct word *find(const uint8_t *word)
{
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (memcmp(words[i].name, word, WORD_BYTES) == 0)
            return &words[i];
    return NULL;
}

bool word_is(const uint8_t *start)
{
    for (int i = 0; i < WORD_BYTES; i++)
        if (start[i] < 'a' || start[i] > 'z')
            return false;
    return true;
}

bool word_needs_stats(const uint8_t *word)
{
    const struct word *w = find(word);
    return w != NULL && w->needs_stats;
}

void word_answer(const struct relay *r, const uint8_t *word, struct buffer *out)
{
    const struct word *w = find(word);
    char *text = NULL;
    size_t length = 0;
    FILE *stream = open_memstream(&text, &length);
    CHECK(stream != NULL);
    if (w == NULL)
        (void)fprintf(stream,
                      "%.4s is not served; try ruok, isro, envi, conf, srvr, stat or mntr.\n",
                      (const char *)word);
    else if (w->needs_stats && uplink_any(r) == NULL)
        (void)fputs("This ZooKeeper instance is not currently serving requests\n", stream);
    else
        w->say(r, stream);
    CHECK(fclose(stream) == 0);
    buffer_put(out, text, length);
    free(text);
}
