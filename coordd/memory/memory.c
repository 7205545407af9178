/* memory.c - see memory.h. */
#define _GNU_SOURCE
#include "coordd/memory/memory.h"

#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "coordd/host/exit_codes.h"
#include "coordd/memory/directory.h"
#include "coordd/memory/pass.h"
#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "coordd/os/random.h"
#include "coordd/os/scope.h"
#include "coordd/os/thread.h"
#include "coordd/storage/memory_mark.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum {
    PAUSE_MS_MIN = 20, /* between two passes; it doubles while nothing changes */
    PAUSE_MS_MAX = 500,
    OBSTACLE_MS = 2000, /* after a founding that was not possible */
    LOOK_MS = 100,      /* at a member's replica */
    STRANDED_MS = 1000, /* a member asks the seats after this time without a leader */
    TELL_FIRST_MS = 1000,
    TELL_EVERY_MS = 5000,
    /* Two founders that are each this close to a majority differ by less than the default wait. */
    CLOCK_SKEW_MS_MAX = 30 * 1000,
    STOP_MS = 2000, /* for the task under way; after that the cell is abandoned */
    TEXT_BYTES = 700,
};

/* Reported until backup_dir has been read. That happens only when this seat would found. */
#define BACKUP_UNKNOWN UINT64_MAX

enum activity { PAUSING, ASKING, REJOINING, WORKING, ENDED };

struct memory {
    /* All borrowed. */
    struct host *host;
    const struct serve_config *config;
    const struct store_options *storage;
    struct port *port;
    struct port_cell *cell;
    struct reloader *reloader;
    const char *listen;

    struct scope scope;
    struct seat seat;
    struct pass pass;
    enum activity activity;
    uint32_t leader, pause_ms;
    int64_t due_ns, led_ns, tell_ns;
    bool is_open; /* the host */

    /* The task's thread owns the host and the last four fields while the activity is WORKING. */
    int (*task)(struct memory *m);
    pthread_t thread;
    atomic_bool task_done;
    int status;
    bool is_loaded;
    struct rejoin_answer answer;
    struct founding founding;
};

struct memory *memory_new(struct host *host, const struct serve_config *config,
                          const struct store_options *storage, const char *name)
{
    struct memory *m = check_calloc(1, sizeof *m);
    m->host = host;
    m->config = config;
    m->storage = storage;
    m->scope.cell = name;
    m->seat = (struct seat){.count = config->memory.seats_count, .self = config->memory.own};
    m->activity = ENDED; /* until it is opened */
    return m;
}

void memory_free(struct memory *m)
{
    free(m);
}

/* ---- tasks: they return an exit status ---- */

static int load_member(struct memory *m)
{
    int status = host_load(m->host);
    m->is_loaded = status == COORDD_EXIT_OK;
    return status;
}

static int clear(struct memory *m)
{
    host_close(m->host);
    m->is_loaded = false;
    return memory_directory_clear(m->config);
}

static int rejoin(struct memory *m)
{
    int status =
        memory_directory_rejoin(m->config, m->storage, &m->answer.list, m->seat.own.incarnation);
    return status == COORDD_EXIT_OK ? load_member(m) : status;
}

static int found(struct memory *m)
{
    int status = memory_directory_found(m->config, m->storage, &m->founding);
    return m->founding.done ? load_member(m) : status;
}

int memory_load(struct memory *m, bool *ret_empty)
{
    struct scope *outer = scope_enter(&m->scope);
    bool has_member = memory_mark_exists(m->config->dir) && memory_mark_has_member(m->config->dir);
    int status = has_member ? load_member(m) : COORDD_EXIT_REMOVED;
    if (status == COORDD_EXIT_REMOVED)
        status = clear(m);
    *ret_empty = !m->is_loaded;
    (void)scope_enter(outer);
    return status;
}

static void *run_task(void *context)
{
    struct memory *m = context;
    (void)scope_enter(&m->scope);
    m->status = m->task(m);
    m->task_done = true;
    port_wake(m->port);
    return NULL;
}

static void end(struct memory *m, int status)
{
    m->activity = ENDED;
    host_fail(m->host, status);
    if (!m->is_open)
        port_cell_set_down(m->cell, host_fault_text(host_fault(m->host)));
}

static void begin_task(struct memory *m, int (*task)(struct memory *m))
{
    m->task = task;
    m->task_done = false;
    m->activity = WORKING;
    if (thread_start(&m->thread, "coordd-seat", run_task, m))
        return;
    LOG_ERROR("thread", log_text("text", "cannot create a thread"));
    end(m, COORDD_EXIT_OTHER);
}

/* ---- phases ---- */

static void pause_for(struct memory *m, uint32_t ms)
{
    m->activity = PAUSING;
    m->due_ns = clock_now_ns() + ms_to_ns(ms);
}

static void restart_times(struct memory *m)
{
    m->led_ns = clock_now_ns();
    m->tell_ns = m->led_ns + ms_to_ns(TELL_FIRST_MS);
    m->pause_ms = PAUSE_MS_MIN;
}

static void become_empty(struct memory *m)
{
    m->seat.own =
        (struct seat_report){.phase = SEAT_EMPTY,
                             .incarnation = random_incarnation(),
                             .backup = m->config->backup.dir[0] != '\0' ? BACKUP_UNKNOWN : 0};
    port_cell_explain(m->cell, "this server of a memory cell is empty, and looks for its leader");
    LOG_INFO("empty", log_number("seat", m->config->seat), log_text("listen", m->listen));
    restart_times(m);
    pause_for(m, 0);
}

/* A directory from before a restart may not have replayed its vote yet, so the list decides. */
static int become_member(struct memory *m)
{
    const struct store_identity *own = host_identity(m->host);
    const struct cell_config *list = host_members(m->host);
    const struct cell_member *self = cell_find(list, own->self);
    m->seat.own = (struct seat_report){
        .phase = self != NULL && self->role == MEMBER_LEARNER ? SEAT_LEARNER : SEAT_VOTER,
        .incarnation = own->incarnation,
        .epoch = list->epoch};
    memory_directory_warn_if_on_disk(m->config);
    restart_times(m);
    pause_for(m, LOOK_MS);
    m->is_open = true;
    return host_open(m->host, m->port, m->cell, m->reloader, m->listen);
}

/* Brings a member's report up to date. Returns whether its cell works. */
static bool look(struct memory *m)
{
    if (!m->is_open)
        return false;
    const struct host_counters c = host_counters(m->host);
    const struct cell_config *list = host_members(m->host);
    const struct cell_member *self = cell_find(list, c.self);
    if (self != NULL && self->role == MEMBER_VOTER && c.view.applied >= list->voters_slot)
        m->seat.own.phase = SEAT_VOTER;
    m->seat.own.leads = c.view.serving;
    return c.view.led && cell_awaited_seats(list) == 0;
}

static bool put_report(void *context, struct buffer *bytes)
{
    struct memory *m = context;
    if (host_fault(m->host) != 0)
        return false;
    (void)look(m);
    pass_put_report(&m->pass, &m->seat.own, bytes);
    return true;
}

int memory_open(struct memory *m, struct port *port, struct port_cell *cell,
                struct reloader *reloader, const char *listen)
{
    struct scope *outer = scope_enter(&m->scope);
    int status = COORDD_EXIT_OK;
    m->port = port;
    m->cell = cell;
    m->reloader = reloader;
    m->listen = listen;
    pass_init(&m->pass, m->config, cell, put_report, m);
    if (m->is_loaded)
        status = become_member(m);
    else
        become_empty(m);
    (void)scope_enter(outer);
    return status;
}

/* ---- moves ---- */

/* Clients that come to an empty server are told the reason too. */
static void wait_because(struct memory *m, const char *text, const char *so)
{
    char explanation[RPC_WHY_BYTES];
    if (!m->is_open) {
        (void)snprintf(explanation, sizeof explanation,
                       "this server of a memory cell is empty, and waits: %.200s", text);
        port_cell_explain(m->cell, explanation);
    }
    if (clock_now_ns() >= m->tell_ns) {
        LOG_WARNING("waiting", log_text("text", text), log_text("so", so));
        m->tell_ns = clock_now_ns() + ms_to_ns(TELL_EVERY_MS);
    }
    pause_for(m, m->pause_ms);
    m->pause_ms = m->pause_ms < PAUSE_MS_MAX / 2 ? 2 * m->pause_ms : PAUSE_MS_MAX;
}

static void wait_for_seats(struct memory *m, uint32_t mask)
{
    char text[TEXT_BYTES];
    bool has_survivor = false, has_leader = false;
    for (uint32_t i = 0; i < m->seat.count; i++) {
        has_survivor |= m->pass.reports[i].phase == SEAT_VOTER;
        has_leader |= m->pass.reports[i].leads;
    }
    pass_describe(&m->pass, mask, text, sizeof text);
    wait_because(m, mask != 0 ? text : "all seats are members, and none leads",
                 has_leader     ? "a new epoch serves clients when all seats have joined"
                 : has_survivor ? "if a majority has lost its memory, stop a survivor and run "
                                  "`coordd recover --force` on it, or reboot the survivors"
                                : "the cell is founded when all seats are empty");
}

static void give_up(struct memory *m, const char *why)
{
    LOG_WARNING("emptying", log_text("text", why),
                log_text("so", "this member's data is deleted, and the server joins anew"));
    host_disconnect(m->host, "this server of a memory cell joins anew");
    m->is_open = m->seat.own.leads = false;
    begin_task(m, clear);
}

/* Fencing tokens start at the founder's time, and machines without disks often boot in 1970. */
static void found_if_clock_agrees(struct memory *m)
{
    uint32_t agreeing = 0;
    for (uint32_t i = 0; i < m->seat.count; i++) {
        int64_t ahead_ms = m->pass.seats[i].clock_ahead_ms;
        agreeing += ahead_ms >= -CLOCK_SKEW_MS_MAX && ahead_ms <= CLOCK_SKEW_MS_MAX;
    }
    if (2 * agreeing > m->seat.count) {
        m->founding = (struct founding){.backup = m->seat.own.backup};
        begin_task(m, found);
        return;
    }
    m->seat.own.phase = SEAT_EMPTY;
    wait_because(m, "this machine's clock is not within 30 s of those of a majority of the seats",
                 "the cell is founded when the clocks are set");
}

static void decide(struct memory *m)
{
    (void)look(m);
    struct seat_decision d = seat_decide(&m->seat, m->pass.reports);
    switch (d.move) {
    case SEAT_WAIT:
        wait_for_seats(m, d.mask);
        break;
    case SEAT_ASK_AGAIN:
        pause_for(m, 0);
        break;
    case SEAT_REJOIN:
        m->leader = d.leader;
        m->activity = REJOINING;
        pass_begin_rejoin(&m->pass, d.leader, m->seat.own.incarnation);
        break;
    case SEAT_FOUND:
        found_if_clock_agrees(m);
        break;
    case SEAT_GIVE_UP:
        give_up(m, "the cell has a later epoch, or has lost all its voters");
        break;
    case SEAT_TAKEN:
        LOG_ERROR("memory", log_number("seat", m->config->seat),
                  log_text("address", m->config->memory.seats[m->seat.self].address),
                  log_text("text", "the seat is taken: another server answers at its address"),
                  log_text("so", "nothing was changed; stop that server, or correct --seat"));
        end(m, COORDD_EXIT_REFUSED);
    }
}

static void take_answer(struct memory *m)
{
    switch (m->answer.status) {
    case ERR_OK:
        begin_task(m, rejoin);
        break;
    case ERR_INVALID:
    case ERR_NO_NODE:
    case ERR_PERMISSION:
    case ERR_UNSUPPORTED:
        LOG_ERROR("memory", log_text("text", m->answer.why),
                  log_text("so", "this server has not joined"));
        end(m, COORDD_EXIT_REFUSED);
        break;
    default:
        wait_because(m, m->answer.why, "this server asks the leader again");
    }
}

static void end_task(struct memory *m)
{
    CHECK(pthread_join(m->thread, NULL) == 0);
    if (m->status == COORDD_EXIT_OK && m->is_loaded)
        m->status = become_member(m);
    if (m->status != COORDD_EXIT_OK) {
        end(m, m->status);
    } else if (m->task == clear) {
        become_empty(m);
    } else if (!m->is_loaded) {
        m->seat.own.phase = SEAT_EMPTY;
        m->seat.own.backup = m->founding.backup;
        if (m->founding.why[0] != '\0')
            wait_because(m, m->founding.why, "the cell is not founded until that is corrected");
        pause_for(m, m->founding.why[0] != '\0' ? OBSTACLE_MS : 0);
    }
}

static void end_pause(struct memory *m, int64_t now_ns)
{
    if (look(m))
        restart_times(m);
    if (m->is_open && host_is_removed(m->host)) {
        give_up(m, "the cell has removed this member");
    } else if (m->is_open && now_ns < m->led_ns + ms_to_ns(STRANDED_MS)) {
        pause_for(m, LOOK_MS);
    } else {
        m->activity = ASKING;
        pass_begin(&m->pass);
    }
}

/* ---- the loop ---- */

int64_t memory_wake_at_ns(const struct memory *m)
{
    return m != NULL && m->activity == PAUSING ? m->due_ns : NEVER_NS;
}

void memory_step(struct memory *m, int64_t now_ns)
{
    if (m->activity == ENDED || (m->activity == PAUSING && now_ns < m->due_ns))
        return;
    struct scope *outer = scope_enter(&m->scope);
    if (host_fault(m->host) != 0)
        end(m, host_fault(m->host));
    if (m->activity == PAUSING)
        end_pause(m, now_ns);
    if (m->activity == ASKING && pass_poll(&m->pass))
        decide(m);
    if (m->activity == REJOINING && pass_poll_rejoin(&m->pass, m->leader, &m->answer))
        take_answer(m);
    if (m->activity == WORKING && m->task_done)
        end_task(m);
    (void)scope_enter(outer);
}

void memory_stop(struct memory *m)
{
    if (m == NULL)
        return;
    int64_t until_ns = clock_now_ns() + ms_to_ns(STOP_MS);
    while (m->activity == WORKING && !m->task_done && clock_now_ns() < until_ns)
        (void)poll(NULL, 0, PAUSE_MS_MIN);
    if (m->activity == WORKING && m->task_done) {
        CHECK(pthread_join(m->thread, NULL) == 0);
    } else if (m->activity == WORKING) {
        LOG_ERROR("memory", log_text("text", "the server stops before its directory is written"));
        host_fail(m->host, COORDD_EXIT_OTHER);
    }
    m->activity = ENDED;
    pass_release(&m->pass);
}
