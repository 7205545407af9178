/* seating.c - see seating.h. The work on the directory is in seating_tasks.c. */
#define _GNU_SOURCE
#include "coordd/seats/seating.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/host/exit_codes.h"
#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "coordd/os/random.h"
#include "coordd/os/scope.h"
#include "coordd/os/thread.h"
#include "coordd/replica/member_policy.h"
#include "coordd/seats/directory.h"
#include "coordd/seats/health.h"
#include "coordd/seats/seating_tasks.h"
#include "coordd/storage/stage.h"
#include "libcoord/base/check.h"
#include "libcoord/base/epoch.h"
#include "libcoord/base/units.h"

enum {
    PAUSE_MS_MIN = 20, /* between two passes; it doubles with each wait */
    PAUSE_MS_MAX = 500,
    OBSTACLE_MS = 2000, /* after a founding that was not possible */
    LOOK_MS = 100,      /* between two looks at a member's replica */
    STRANDED_MS = 1000, /* a member asks the seats after this time without a leader */
    COMPARE_MS = 5000,  /* between a leader's passes, while no seat's settings differ */
    CALLED_MS = 100,    /* replaces COMPARE_MS while `is_called` */
    TELL_FIRST_MS = 1000,
    TELL_EVERY_MS = 5000,
    REVIEW_MS = 1000, /* between two reviews of a seat on disk */
    REREAD_MS = 5000, /* between reads of the backups, while a new one may end the wait */
    STOP_MS = 2000,   /* for the task under way; after that the cell is abandoned */
    TEXT_BYTES = 700,
};

struct seating *seating_new(struct host *host, const struct serve_config *config,
                            const struct store_options *storage, const char *name)
{
    struct seating *m = check_calloc(1, sizeof *m);
    m->host = host;
    m->given = config;
    m->config = *config;
    m->storage = storage;
    m->scope.cell = name;
    m->claim.host = host;
    m->claim.config = &m->config;
    m->activity = ENDED; /* so that seating_step does nothing yet */
    return m;
}

void seating_free(struct seating *m)
{
    if (m != NULL && m->cell != NULL)
        unary_serve(m->cell, UNARY_SEAT, NULL, NULL);
    free(m);
}

/* ---- running a task ---- */

static void *run_task(void *context)
{
    struct seating *m = context;
    (void)scope_enter(&m->scope);
    m->status = m->task(m);
    m->task_done = true;
    port_wake(m->port);
    return NULL;
}

static void end(struct seating *m, int status)
{
    epoch_claim_pause(&m->claim, STANCE_STOPPED);
    m->activity = ENDED;
    if (host_fault(m->host) == 0) /* a halt reports the end itself, after positions_close */
        host_fail(m->host, status);
    if (!m->is_open)
        port_cell_set_down(m->cell, host_fault_text(host_fault(m->host)));
}

static void begin_task(struct seating *m, int (*task)(struct seating *m))
{
    m->task = task;
    m->task_done = false;
    m->activity = WORKING;
    if (thread_start(&m->thread, "coordd-seat", run_task, m))
        return;
    m->activity = PAUSING;
    if (task == seating_task_review)
        return;
    LOG_ERROR("thread", log_text("text", "cannot create a thread"));
    end(m, COORDD_EXIT_OTHER);
}

/* ---- phases ---- */

static void pause_for(struct seating *m, uint32_t ms)
{
    m->activity = PAUSING;
    m->due_ns = clock_now_ns() + ms_to_ns(ms);
}

static void restart_times(struct seating *m)
{
    m->led_ns = clock_now_ns();
    m->tell_ns = m->led_ns + ms_to_ns(TELL_FIRST_MS);
    m->pause_ms = PAUSE_MS_MIN;
}

static void become_empty(struct seating *m)
{
    epoch_claim_forget(&m->claim);
    m->seat.own = (struct seat_report){
        .phase = SEAT_EMPTY,
        .incarnation = random_incarnation(),
        .backup.rank = m->config.backup.dir[0] != '\0' ? SEAT_BACKUP_UNREAD : 0};
    m->order = (struct order){0};
    unary_serve(m->cell, UNARY_EXECUTE, order_take, &m->order);
    port_cell_explain_for(m->cell, REASON_SEAT_EMPTY,
                          "this server is empty, and looks for its leader");
    LOG_INFO("empty", log_number("seat", m->config.seat), log_text("listen", m->listen));
    restart_times(m);
    pause_for(m, 0);
}

/* Sets this server's report from the member list. The list decides whether it is a voter, because a
 * directory from before a restart may not have replayed its vote yet. */
static void report_as_member(struct seating *m)
{
    const struct store_identity *own = host_identity(m->host);
    const struct cell_config *list = host_members(m->host);
    const struct cell_member *self = cell_find(list, own->self);
    m->order = (struct order){0};
    m->names = (struct backup_names){0};
    m->seat.own = (struct seat_report){
        .phase = self != NULL && self->role == MEMBER_LEARNER ? SEAT_LEARNER : SEAT_VOTER,
        .incarnation = own->incarnation,
        .epoch = list->epoch};
}

/* Begins a pass. A new leader first forgets the resolved addresses: a follower seldom makes passes,
 * so it may know a name by the address of a retired machine. */
static void begin_asking(struct seating *m)
{
    if (m->seat.own.leads && !m->has_asked_as_leader) {
        pass_release(&m->pass);
        pass_init(&m->pass, &m->config, &m->claim.epoch_poll);
    }
    m->has_asked_as_leader = m->seat.own.leads;
    m->activity = ASKING;
    m->asked_ns = clock_now_ns();
    m->is_called = false;
    pass_begin(&m->pass);
}

static void become_member(struct seating *m)
{
    report_as_member(m);
    seat_directory_warn_if_on_disk(&m->config);
    pause_for(m, LOOK_MS);
    m->claim.is_misplaced = m->is_misplaced;
    m->claim.later_epoch = m->later_epoch;
    epoch_claim_begin(&m->claim);
}

static void bound_leases(struct seating *m)
{
    const struct seats_config *c = &m->config.seating;
    host_epoch_status(m->host)->ttl_ms_max = c->founding != FOUNDING_NEVER ? c->wait_ms : 0;
}

static int open_host(struct seating *m)
{
    bound_leases(m);
    restart_times(m);
    m->is_open = true;
    return host_open(m->host, m->port, m->cell, m->reloader, m->listen);
}

/* Brings the report of an open member up to date. Returns whether its cell has a leader and awaits
 * no seats. */
static bool look(struct seating *m)
{
    if (!m->is_open)
        return false;
    const struct host_counters c = host_counters(m->host);
    const struct cell_config *list = host_members(m->host);
    const struct cell_member *self = cell_find(list, c.self);
    if (self != NULL && self->role == MEMBER_VOTER && c.view.applied >= list->voters_slot)
        m->seat.own.phase = SEAT_VOTER;
    m->seat.own.leads = c.view.serving;
    /* It may have lost and regained the lead between two looks. */
    if (m->has_asked_as_leader && (!c.view.serving || c.view.ballot != m->seen_ballot)) {
        CHECK(seating_list_seats(m, NULL));
        m->has_asked_as_leader = false;
    }
    m->seen_ballot = c.view.ballot;
    char *warning = host_epoch_status(m->host)->seats_warning;
    warning[0] = '\0';
    if (c.view.serving && seating_has_seats(m))
        seats_warn(&m->config.seating, list, m->differing, warning);
    return c.view.led && cell_awaited_seats(list) == 0;
}

/* The operator may have moved files since the last order. */
static void forget_backups_if_ordered(struct seating *m)
{
    if (m->order.is_new && m->config.backup.dir[0] != '\0')
        m->seat.own.backup.rank = SEAT_BACKUP_UNREAD;
}

static bool put_report(void *context, const struct unary_request *request, struct buffer *bytes)
{
    struct seating *m = context;
    Coord__V1__SeatReport answer = COORD__V1__SEAT_REPORT__INIT;
    Coord__V1__EpochReport standing;
    answer.standing = &standing;
    bool is_empty;
    if (host_fault(m->host) != 0)
        return false;
    epoch_claim_answer(&m->claim, request, &answer, &is_empty);
    m->is_called |= is_empty && request->of_operator && m->seat.on_disk;
    if (seating_has_seats(m) && m->activity != ENDED) {
        (void)look(m);
        forget_backups_if_ordered(m);
        m->seat.own.order = order_in_force(&m->order);
        pass_fill_report(&m->pass, &m->seat.own, &m->names, &answer);
    }
    put_message(&answer.base, bytes);
    return true;
}

static void apply_settings(struct seating *m)
{
    const struct seats_config *c = &m->config.seating;
    m->seat = (struct seat){.count = c->seats_count,
                            .self = c->own,
                            .founding = c->founding,
                            .on_disk = seating_has_seats(m) && !c->in_memory,
                            .own = m->seat.own};
    pass_release(&m->pass);
    pass_init(&m->pass, &m->config, &m->claim.epoch_poll);
    m->differed = m->differing = 0;
}

/* ---- giving way ---- */

/* Takes the cell out of service. The replica stops at once, and `task` closes the host. */
static void withdraw(struct seating *m, enum epoch_stance stance, const char *why,
                     int (*task)(struct seating *m))
{
    epoch_claim_pause(&m->claim, stance);
    host_disconnect(m->host, why);
    port_cell_explain(m->cell, why);
    m->is_open = m->seat.own.leads = false;
    apply_settings(m); /* ends the pass */
    if (m->activity == WORKING)
        m->next_task = task;
    else
        begin_task(m, task);
}

static void give_up(struct seating *m, const char *why)
{
    LOG_WARNING("emptying", log_text("text", why),
                log_text("so", m->seat.on_disk
                                   ? "its data has served nobody, and moves to " STAGE_KEPT
                                     "N; the server joins anew"
                                   : "this member's data is deleted, and the server joins anew"));
    withdraw(m, STANCE_STOPPED, "this server joins anew", seating_task_clear);
}

static void retire(struct seating *m, const char *why)
{
    LOG_ERROR("removed", log_text("text", why), log_text("dir", m->config.dir),
              log_text("so", "nothing was deleted; keep this directory until you have checked the "
                             "cell's data. With a new one the server can join anew"));
    end(m, COORDD_EXIT_REMOVED);
}

static void follow_claim(struct seating *m, int64_t now_ns)
{
    enum epoch_move move = epoch_claim_step(&m->claim, now_ns);
    int status = COORDD_EXIT_OK;
    if (move == EPOCH_EXIT && !m->config.seating.in_memory)
        retire(m, m->claim.text);
    else if (move != EPOCH_TAKE_STANCE)
        give_up(m, m->claim.text);
    else if (m->is_open && !epoch_claim_votes(&m->claim))
        withdraw(m, STANCE_WAITS, m->claim.text, seating_task_reload);
    else if (!m->is_open && epoch_claim_votes(&m->claim))
        status = open_host(m);
    if (status != COORDD_EXIT_OK)
        end(m, status);
}

/* ---- opening ---- */

void seating_answer(struct seating *m, struct port_cell *cell)
{
    m->cell = cell;
    epoch_claim_listen(&m->claim, cell);
    unary_serve(cell, UNARY_SEAT, put_report, m);
}

int seating_open(struct seating *m, struct port *port, struct port_cell *cell,
                 struct reloader *reloader, const char *listen)
{
    struct scope *outer = scope_enter(&m->scope);
    int status = COORDD_EXIT_OK;
    m->port = port;
    m->cell = cell;
    m->reloader = reloader;
    m->listen = listen;
    apply_settings(m);
    if (m->is_loaded && host_identity(m->host)->byzantine) {
        if (host_loaded(m->host)->is_copy)
            m->originals = originals_new(cell, host_members(m->host), host_identity(m->host)->self);
        else
            status = open_host(m);
    } else if (m->is_loaded) {
        seating_answer(m, cell);
        become_member(m);
        follow_claim(m, clock_now_ns());
    } else {
        seating_answer(m, cell);
        become_empty(m);
    }
    (void)scope_enter(outer);
    return status;
}

/* ---- moves ---- */

/* Pauses, and logs why this server waits, at most once in TELL_EVERY_MS. Clients that come to an
 * empty server are told the reason too. */
static void wait_because(struct seating *m, enum reason reason, const char *text, const char *so)
{
    char explanation[RPC_WHY_BYTES];
    if (!m->is_open) {
        (void)snprintf(explanation, sizeof explanation, "this server is empty, and waits: %.200s",
                       text);
        port_cell_explain_for(m->cell, reason, explanation);
        memcpy(m->order.awaited, explanation, sizeof explanation);
    }
    if (clock_now_ns() >= m->tell_ns) {
        LOG_WARNING("waiting", log_text("text", text), log_text("so", so));
        m->tell_ns = clock_now_ns() + ms_to_ns(TELL_EVERY_MS);
    }
    pause_for(m, m->pause_ms);
    m->pause_ms = m->pause_ms < PAUSE_MS_MAX / 2 ? 2 * m->pause_ms : PAUSE_MS_MAX;
}

static void wait_for_seats(struct seating *m, uint32_t mask)
{
    char text[TEXT_BYTES];
    bool has_survivor = false, has_leader = false;
    for (uint32_t i = 0; i < m->seat.count; i++) {
        has_survivor |= m->pass.reports[i].phase == SEAT_VOTER;
        has_leader |= m->pass.reports[i].leads;
    }
    pass_describe(&m->pass, mask, text, sizeof text);
    wait_because(m, REASON_SEAT_EMPTY, mask != 0 ? text : "all seats are members, and none leads",
                 has_leader     ? "a new epoch serves clients when all seats have joined"
                 : has_survivor ? "if a majority has lost its data, run "
                                  "`coordd recover --force` on the best survivor"
                                : "the cell can be founded when all seats are empty");
}

static void begin_founding(struct seating *m, bool only_reads)
{
    enum seat_order order = seat_order_of(&m->seat, m->pass.reports);
    m->founding = (struct founding){.backup = m->seat.own.backup,
                                    .only_reads = only_reads,
                                    .level = pass_lowest_level(&m->pass),
                                    .is_ordered = order != ORDER_NONE,
                                    .skips_wait = order == ORDER_FOUND_WITHOUT_WAIT};
    begin_task(m, seating_task_found);
}

/* Waits instead of founding. If a founding is allowed, it rereads the backups now and then, because
 * one that is copied to this seat may end the wait. */
static void postpone_founding(struct seating *m, enum reason reason, const char *text,
                              const char *so)
{
    bool is_allowed = m->seat.founding != FOUNDING_NEVER ||
                      seat_order_of(&m->seat, m->pass.reports) != ORDER_NONE;
    wait_because(m, reason, text, so);
    if (!is_allowed && m->config.backup.dir[0] != '\0')
        m->seat.own.backup.rank = SEAT_BACKUP_UNREAD; /* the next order reads them again */
    if (is_allowed && clock_now_ns() >= m->reread_ns)
        begin_founding(m, true);
}

static void wait_for_clocks(struct seating *m, uint32_t mask)
{
    char text[TEXT_BYTES];
    uint32_t i = m->seat.self;
    while ((mask >> i & 1) == 0)
        i = (i + 1) % m->seat.count;
    (void)snprintf(
        text, sizeof text, "seat %u %s, but its clock %s", m->config.seating.seats[i].id,
        m->pass.reports[i].backup.rank != 0 ? "has the newest backup" : "could found the cell",
        m->pass.reports[i].clock_unset ? "is not set: it is before this program's build date"
                                       : "is not within 30 s of those of a majority of the seats");
    postpone_founding(m, REASON_SEAT_EMPTY, text, "the cell is founded when the clocks are set");
}

static void wait_for_choice(struct seating *m, struct seat_decision d)
{
    const struct replica_member *seats = m->config.seating.seats;
    uint64_t count = m->pass.reports[d.fullest].contents.fullest_size;
    char text[TEXT_BYTES];
    (void)snprintf(text, sizeof text,
                   "seat %u has %" PRIu64 " node%s in %s, but seat %u has %" PRIu64
                   " in the newer %s",
                   seats[d.fullest].id, count, count == 1 ? "" : "s",
                   m->pass.seats[d.fullest].names.fullest, seats[d.newest].id,
                   m->pass.reports[d.newest].contents.size, m->pass.seats[d.newest].names.newest);
    postpone_founding(m, REASON_SEAT_EMPTY, text, EPOCH_ADVICE_ON_BACKUPS);
    (void)snprintf(m->order.awaited, sizeof m->order.awaited, "%.255s", text);
    m->order.needs_choice = true;
}

static void wait_for_operator(struct seating *m)
{
    const struct serve_config *c = &m->config;
    char so[2 * TEXT_BYTES];
    if (m->seat.founding == FOUNDING_BACKUP) {
        postpone_founding(m, REASON_ALL_SEATS_EMPTY,
                          "all seats are empty, none has a backup, and founding = backup",
                          "check the mounts; then copy a scheduled backup to a seat's backup_dir, "
                          "or run `coordctl found`");
        return;
    }
    bool has_tls = c->tls.mode != TLS_OFF, has_file = c->file[0] != '\0';
    bool names_keys = has_file && has_tls && c->tls.dir[0] != '\0';
    (void)snprintf(
        so, sizeof so,
        "if the cell has served before, first check that its data volumes are mounted. "
        "Otherwise run `coordctl found`; or on one seat only, run `coordd restore --first --dir "
        "%.256s --seat %u --address %s%s%.256s%s%.256s "
        "FILE`, with --after EPOCH for --first if an epoch began after the backup",
        c->dir, c->seat, c->seating.seats[c->seating.own].address,
        has_file  ? " --config "
        : has_tls ? " --old-stopped"
                  : "",
        c->file, names_keys ? " --tls-dir " : "", names_keys ? c->tls.dir : "");
    postpone_founding(m, REASON_ALL_SEATS_EMPTY, "all seats are empty, and founding = never", so);
}

/* Waits, and returns true, if the cell runs on a server that is not among the seats. All seats can
 * be empty although the cell exists, because stale settings may lack the seats that have it. */
static bool is_overlooking(struct seating *m)
{
    const struct epoch_poll_entry *led = epoch_claim_find_led(&m->claim);
    char text[TEXT_BYTES];
    if (led == NULL)
        return false;
    (void)snprintf(text, sizeof text, "the cell runs at %s, which is not among --members",
                   led->address);
    m->seat.own.phase = SEAT_EMPTY;
    memset(m->seat.seen, 0, sizeof m->seat.seen);
    m->order = (struct order){.seats = SEATS_HAVE_CELL};
    wait_because(m, REASON_SEAT_EMPTY, text, "give this server the cell's present settings");
    return true;
}

static void decide(struct seating *m)
{
    static const char superseded[] = "the cell has lost all its voters";
    if (look(m))
        restart_times(m);
    forget_backups_if_ordered(m);
    m->order.is_new = false;
    struct seat_decision d = seat_decide(&m->seat, m->pass.reports);
    m->differing = m->differed & seats_differing(&m->pass);
    m->differed = seats_differing(&m->pass);
    if (m->is_open && m->has_asked_as_leader)
        CHECK(seating_list_seats(m, m->pass.reports));
    if (!m->is_loaded)
        order_note_pass(&m->order, &m->pass);
    if (m->order.seats == SEATS_ALL_EMPTY && d.move != SEAT_TAKEN && is_overlooking(m))
        return;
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
    case SEAT_READ_BACKUPS:
        begin_founding(m, d.move == SEAT_READ_BACKUPS);
        break;
    case SEAT_WAIT_FOR_CLOCKS:
        wait_for_clocks(m, d.mask);
        break;
    case SEAT_WAIT_FOR_CHOICE:
        wait_for_choice(m, d);
        break;
    case SEAT_WAIT_FOR_OPERATOR:
        wait_for_operator(m);
        break;
    case SEAT_GIVE_UP:
        give_up(m, superseded);
        break;
    case SEAT_RETIRE:
        retire(m, superseded);
        break;
    case SEAT_TAKEN:
        LOG_ERROR("memory", log_number("seat", m->config.seat),
                  log_text("address", m->config.seating.seats[m->seat.self].address),
                  log_text("text", "the seat is taken: another server answers at its address"),
                  log_text("so", "nothing was changed; stop that server, or correct --seat"));
        end(m, COORDD_EXIT_REFUSED);
    }
}

static void take_answer(struct seating *m)
{
    switch (m->answer.status) {
    case ERR_OK:
        begin_task(m, seating_task_rejoin);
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
        wait_because(m, REASON_SEAT_EMPTY, m->answer.why, "this server asks the leader again");
    }
}

static void take_settings(struct seating *m)
{
    m->config.seating = m->review.read;
    apply_settings(m);
    bound_leases(m);
    if (m->is_loaded)
        CHECK(seating_list_seats(m, NULL));
    LOG_INFO("seats", log_text("text", "reloaded the settings"),
             log_number("count", m->seat.count));
}

static void end_review(struct seating *m)
{
    int (*next)(struct seating * m) = m->is_filled ? seating_task_load : m->next_task;
    m->next_task = NULL;
    m->review_ns = clock_now_ns() + ms_to_ns(REVIEW_MS);
    m->claim.is_misplaced = m->is_misplaced = m->is_misplaced && m->claim.is_misplaced;
    m->refusals_count = m->is_wanted && look(m) ? m->refusals_count + 1 : 0;
    pause_for(m, 0);
    if (m->has_new_settings)
        take_settings(m);
    if (next != NULL)
        begin_task(m, next);
    else if (m->is_wanted && m->is_loaded && m->refusals_count == 0)
        withdraw(m, STANCE_STOPPED, "`coordd recover` is using this server's directory",
                 seating_task_lend);
}

static void end_task(struct seating *m)
{
    CHECK(pthread_join(m->thread, NULL) == 0);
    if (m->status != COORDD_EXIT_OK) {
        end(m, m->status);
    } else if (m->task == seating_task_clear) {
        become_empty(m);
    } else if (m->task == seating_task_review) {
        end_review(m);
    } else if (m->is_loaded) {
        become_member(m);
        if (m->task == seating_task_found)
            host_epoch_status(m->host)->founding = m->founding.status;
    } else if (m->task != seating_task_found) {
        pause_for(m, LOOK_MS);
    } else {
        m->reread_ns = clock_now_ns() + ms_to_ns(REREAD_MS);
        m->seat.own.phase = SEAT_EMPTY;
        m->seat.own.backup = m->founding.backup;
        m->seat.own.contents = m->founding.contents;
        m->names = m->founding.names;
        if (m->founding.why[0] != '\0')
            wait_because(m, REASON_SEAT_EMPTY, m->founding.why,
                         "the cell is not founded until that is corrected");
        pause_for(m, m->founding.why[0] != '\0' ? OBSTACLE_MS : 0);
    }
}

static bool needs_pass(const struct seating *m, int64_t now_ns)
{
    if (!m->is_open)
        return !m->is_loaded && !m->is_lent;
    int64_t every_ms = m->is_called ? CALLED_MS : m->differed != 0 ? 2 * REVIEW_MS : COMPARE_MS;
    return now_ns >= m->led_ns + ms_to_ns(STRANDED_MS) ||
           (m->seat.own.leads && now_ns >= m->asked_ns + ms_to_ns(every_ms));
}

static void end_pause(struct seating *m, int64_t now_ns)
{
    if (look(m))
        restart_times(m);
    if (m->is_open && host_is_removed(m->host)) {
        give_up(m, "the cell has removed this member");
    } else if (m->seat.on_disk && now_ns >= m->review_ns && m->seat.own.phase != SEAT_CLAIMING) {
        m->review_ns = now_ns + ms_to_ns(REVIEW_MS);
        begin_task(m, seating_task_review);
    } else if (!needs_pass(m, now_ns)) {
        pause_for(m, LOOK_MS);
    } else {
        begin_asking(m);
    }
}

/* ---- the loop ---- */

static void stop_asking_originals(struct seating *m)
{
    originals_free(m->originals);
    m->originals = NULL;
}

static void await_originals(struct seating *m, int64_t now_ns)
{
    if (!originals_poll(m->originals, now_ns))
        return;
    stop_asking_originals(m);
    positions_save(host_loaded(m->host)->positions, slice_of(NULL, 0));
    int status = open_host(m);
    if (status != COORDD_EXIT_OK)
        end(m, status);
}

int64_t seating_wake_at_ns(const struct seating *m)
{
    return ns_min(m->activity == PAUSING && seating_has_seats(m) ? m->due_ns : NEVER_NS,
                  m->claim.has_host ? epoch_claim_wake_at_ns(&m->claim) : NEVER_NS);
}

void seating_step(struct seating *m, int64_t now_ns)
{
    if (m->originals != NULL)
        await_originals(m, now_ns);
    if (m->activity == ENDED)
        return;
    struct scope *outer = scope_enter(&m->scope);
    if (host_fault(m->host) != 0)
        end(m, host_fault(m->host));
    if (m->claim.has_host)
        follow_claim(m, now_ns);
    if (m->activity == PAUSING && seating_has_seats(m) && now_ns >= m->due_ns)
        end_pause(m, now_ns);
    if (m->activity == ASKING && pass_poll(&m->pass))
        decide(m);
    if (m->activity == REJOINING && pass_poll_rejoin(&m->pass, m->leader, &m->answer))
        take_answer(m);
    if (m->activity == WORKING && m->task_done)
        end_task(m);
    (void)scope_enter(outer);
}

void seating_stop(struct seating *m)
{
    int64_t until_ns = clock_now_ns() + ms_to_ns(STOP_MS);
    while (m->activity == WORKING && !m->task_done && clock_now_ns() < until_ns)
        (void)poll(NULL, 0, PAUSE_MS_MIN);
    if (m->activity == WORKING && m->task_done) {
        CHECK(pthread_join(m->thread, NULL) == 0);
    } else if (m->activity == WORKING) {
        LOG_ERROR("memory", log_text("text", "the server stops before its directory is written"));
        host_fail(m->host, COORDD_EXIT_OTHER);
    }
    stop_asking_originals(m);
    epoch_claim_pause(&m->claim, STANCE_STOPPED);
    m->activity = ENDED;
    if (m->cell != NULL)
        unary_serve(m->cell, UNARY_EXECUTE, NULL, NULL);
    pass_release(&m->pass);
}
