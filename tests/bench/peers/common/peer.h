/* peer.h - what the C load generators of other services share.
 *
 * They write their service's frames themselves and send all requests that are ready in one
 * system call, so that the shared CPUs go to the servers. This folder has the options, the
 * servers' processes, and the reads and writes. Each service supplies its connections. */
#ifndef BENCH_PEER_H
#define BENCH_PEER_H

#include "tools/bench/measure.h"

enum {
    PATIENCE_MS = 30000, /* for a connection, a leader or an answer */
    LINKS_MAX = SESSIONS_COUNT + 1,
    PATH_BYTES = 256,
};

/* ---- options.c ---- */

struct peer_options {
    bool has_keys; /* an earlier run made them */
    const char *pids, *placement;
    /* Not 0: the endpoints are the relays of a cell that this server leads. Their pid files
     * follow those of the servers. */
    uint32_t cell_leader;
};
extern struct peer_options peer;
const char *peer_start(int argc, char **argv); /* reads the options, and returns the workload */

/* ---- servers.c; servers are numbered from 1 ---- */

uint32_t servers_count(void);
int server_pid(uint32_t number);
uint32_t server_leading(void);         /* waits for one */
uint32_t server_placed(uint32_t link); /* the server that --placement gives that link */
int server_dial(uint32_t number);      /* a blocking TCP socket, or -1 */
void servers_report_rss(void);

/* ---- flow.c ---- */

/* READ sees every earlier write. READ_STALE is answered by one server alone. */
enum operation { WRITE, READ, READ_STALE, MAKE };

struct call {
    enum operation what;
    uint32_t link;
    bool paced; /* by steady(): its answer frees it, and begins no other call */
    uint64_t began_ns;
    unsigned random;
    struct call *next; /* for the service: borrowed until flow_answered */
    size_t progress;   /* for the service; 0 when the call begins */
    char path[32];
};
void flow_answered(struct call *call);

void warm_up(void);
void one_by_one(enum operation what, uint32_t count, uint32_t pause_ms);
void many(enum operation what, uint32_t clients, uint32_t inflight);
void beside_readers(void); /* one writer, and stale reads */
void alternating(void);    /* stale reads and writes in turn, on one connection */
void make_nodes(uint32_t count);
void make_keys(uint32_t count);
void fill(void); /* --count new nodes of --bytes; a server may be down */
void steady(uint32_t per_second);

/* ---- supplied by each service ---- */

struct own_workload {
    const char *name;
    void (*run)(void);
};
extern const char service_name[];
extern const struct own_workload own_workloads[]; /* ends with a NULL name */
bool server_leads(uint32_t number);

void links_open(uint32_t count); /* links 0 to count - 1, each at server_placed() */
void links_close(uint32_t count);
int link_fd(uint32_t link);
void link_ask(struct call *call); /* queues its request; MAKE accepts an existing node */
void link_flush(uint32_t link);
void link_receive(uint32_t link); /* reads once, and calls flow_answered for each answer */
void link_nudge(uint32_t link);   /* no answer has come on any link for a while */

#endif
