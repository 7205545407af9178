/* supervisor.c - see supervisor.h. */
#define _GNU_SOURCE
#include "coordd/main/supervisor.h"

#include <dirent.h>
#include <errno.h>
#include <libgen.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

#include "coordd/host/exit_codes.h"
#include "coordd/main/default_cell.h"
#include "coordd/os/clock.h"
#include "coordd/os/thread.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum { LOOK_MS = 500, WAIT_MS = 5, STOP_MS = 5000 };

/* Has the network thread run `errand`, and waits for it. Returns false if the process ends
 * first. */
static bool hand_over(struct process *p, struct supervisor *k, supervisor_errand *errand)
{
    k->errand = errand;
    while (k->errand != NULL && !p->is_ending)
        (void)poll(NULL, 0, WAIT_MS);
    return k->errand == NULL;
}

/* Pauses until the next look. Returns false if the process is ending. */
static bool rest(const struct process *p)
{
    (void)poll(&(struct pollfd){.fd = p->ending_fd, .events = POLLIN}, 1, LOOK_MS);
    return !p->is_ending;
}

/* ---- errands for a cell ---- */

static void step_down(void *cell)
{
    host_stop(((struct process_cell *)cell)->host);
}

static void disconnect(void *cell)
{
    struct process_cell *c = cell;
    seating_stop(c->seating);
    host_disconnect(c->host, "the cell is stopping on this server");
    c->is_loaded = false;
    c->wish = CELL_STOP;
    cell_publish(c);
}

static void take_wish(void *cell)
{
    struct process_cell *c = cell;
    c->wish = c->next_wish;
    cell_publish(c);
}

static void renew(void *cell)
{
    struct process_cell *c = cell;
    c->wish = CELL_RUN;
    if (!cell_renew(c))
        c->status = COORDD_EXIT_OTHER;
}

static void admit(void *cell)
{
    struct process_cell *c = cell;
    c->status = cell_identify(c, cell_identity(c));
    if (c->status == COORDD_EXIT_OK)
        c->status = default_cell_admit(c);
    if (c->status == COORDD_EXIT_OK)
        c->status = cell_check_seat(c);
    if (c->status == COORDD_EXIT_OK)
        c->status = cell_check_address(c);
}

static void open_or_fail(void *cell)
{
    struct process_cell *c = cell;
    c->is_loaded = c->status == COORDD_EXIT_OK;
    if (!c->is_loaded)
        host_fail(c->host, c->status);
    int status = cell_open(c);
    if (status != COORDD_EXIT_OK)
        host_fail(c->host, status);
}

/* ---- a cell's supervisor ---- */

static void stop(struct process_cell *c)
{
    if (hand_over(c->process, &c->supervisor, step_down) &&
        hand_over(c->process, &c->supervisor, disconnect) && host_fault(c->host) == 0)
        cell_close(c);
    LOG_INFO("stopped", log_text("cell", c->name), log_text("dir", c->dir));
}

static void start(struct process_cell *c)
{
    struct process *p = c->process;
    if (c->is_loaded && !hand_over(p, &c->supervisor, disconnect))
        return;
    cell_read_settings(c);
    if (!hand_over(p, &c->supervisor, renew))
        return;
    cell_check(c);
    cell_load(c);
    if (c->status == COORDD_EXIT_OK && !hand_over(p, &c->supervisor, admit))
        return;
    if (c->status == COORDD_EXIT_OK) {
        default_cell_record(c);
        (void)cell_file_delete(c->dir, CELL_FILE_REMOVED);
    } else if (!c->is_closed && host_fault(c->host) == 0) {
        cell_close(c);
    }
    (void)hand_over(p, &c->supervisor, open_or_fail);
}

/* Starts or stops the cell as its directory asks. A failed start is repeated only on request, or
 * when the directory gets a member. Returns false if the directory has left cells_dir and its cell
 * does not run. */
static bool follow_directory(struct process_cell *c)
{
    char text[CELL_FILE_BYTES];
    bool is_asked = cell_file_read(c->dir, CELL_FILE_REQUEST, text) && text[0] == '\0';
    bool runs = c->is_loaded && host_fault(c->host) == 0;
    bool is_gone = c->is_found && !runs && !cell_file_exists(c->dir, ".") && errno == ENOENT;
    bool has_member = cell_file_exists(c->dir, CELL_FILE_MEMBER);
    c->next_wish = is_gone ? CELL_REMOVE : cell_wish_of(c->dir);
    if (c->next_wish != CELL_RUN) {
        if (c->is_loaded)
            stop(c);
        if (c->wish != c->next_wish)
            (void)hand_over(c->process, &c->supervisor, take_wish);
    } else if (!runs && (is_asked || c->wish == CELL_STOP || (has_member && !c->had_member))) {
        if (!is_asked && cell_is_locked(c->dir))
            return true; /* a command may still be writing it */
        start(c);
    }
    c->had_member = has_member && c->next_wish == CELL_RUN;
    if (is_asked && !c->process->is_ending) {
        (void)snprintf(text, sizeof text, "%d", c->wish == CELL_RUN ? host_fault(c->host) : 0);
        (void)cell_file_write(c->dir, CELL_FILE_REQUEST, text);
    }
    return !is_gone;
}

static void *keep_cell(void *cell)
{
    struct process_cell *c = cell;
    while (follow_directory(c) && rest(c->process))
        continue;
    c->supervisor.has_ended = true;
    return NULL;
}

/* ---- cells_dir ---- */

static void join(struct supervisor *k)
{
    if (k->is_started)
        (void)pthread_join(k->thread, NULL);
    k->is_started = false;
    k->has_ended = false;
}

/* Returns whether the directory has a supervisor. The finder may read each cell's `dir`, because
 * only its own errands change that. */
static bool is_kept(const struct process *p, const char *dir)
{
    for (const struct process_cell *c = p->cells; c < p->cells + p->count; c++)
        if (!c->supervisor.has_ended && strcmp(c->dir, dir) == 0)
            return true;
    return false;
}

static void add_found(void *process)
{
    struct process *p = process;
    struct process_cell *c = p->cells;
    while (c < p->cells + p->count && !c->supervisor.has_ended)
        c++;
    bool is_full = c == p->cells + PORT_CELLS_MAX;
    if (is_full && !p->is_full)
        LOG_ERROR("cells", log_text("dir", p->found.text),
                  log_text("text", "not served: a process has at most 32 directories"));
    p->is_full = is_full;
    if (is_full)
        return;
    join(&c->supervisor);
    if (c->host == NULL && !process_add(p, p->config))
        return;
    free(c->dir);
    c->dir = check_strdup(p->found.text);
    c->is_found = true;
    c->is_known = c->had_member = false;
    c->name[0] = '\0';
    c->wish = CELL_REMOVE;
}

static bool takes_entry(const struct dirent *entry)
{
    return entry->d_name[0] != '.' && entry->d_type != DT_REG &&
           strcmp(entry->d_name, "lost+found") != 0;
}

static bool find(struct process *p)
{
    DIR *listing = opendir(p->cells_dir);
    if (listing == NULL)
        return false;
    for (const struct dirent *entry; !p->is_ending && (entry = readdir(listing)) != NULL;) {
        p->found = cell_file_path(p->cells_dir, entry->d_name);
        if (!takes_entry(entry) || is_kept(p, p->found.text))
            continue;
        if (p->port == NULL)
            add_found(p);
        else
            (void)hand_over(p, &p->finder, add_found);
    }
    (void)closedir(listing);
    return true;
}

static void *keep_finding(void *process)
{
    struct process *p = process;
    while (rest(p))
        (void)find(p);
    p->finder.has_ended = true;
    return NULL;
}

/* Resolves the path of a --dir in the way that find does, so that the two match if it is also in
 * cells_dir. */
static void resolve_parent(struct process_cell *c)
{
    char *parent = check_strdup(c->dir), *name = check_strdup(c->dir);
    char *resolved = realpath(dirname(parent), NULL);
    if (resolved != NULL) {
        free(c->dir);
        c->dir = check_strdup(cell_file_path(resolved, basename(name)).text);
    }
    free(resolved);
    free(parent);
    free(name);
}

int supervisors_find_cells(struct process *p)
{
    if (p->config->cells_dir[0] == '\0')
        return COORDD_EXIT_OK;
    for (uint32_t i = 0; i < p->count; i++)
        resolve_parent(&p->cells[i]);
    p->cells_dir = realpath(p->config->cells_dir, NULL);
    if (p->cells_dir != NULL && find(p))
        return COORDD_EXIT_OK;
    LOG_ERROR("cells", log_text("cells_dir", p->config->cells_dir),
              log_text("text", strerror(errno)));
    return COORDD_EXIT_USAGE;
}

/* ---- the network thread ---- */

static void attend(struct supervisor *k, void *(*run)(void *), void *context)
{
    supervisor_errand *errand = k->errand;
    if (!k->is_started)
        k->is_started = thread_start(&k->thread, "coordd-keeper", run, context);
    if (errand != NULL) {
        errand(context);
        k->errand = NULL;
    }
}

void keepers_look(struct process *p)
{
    if (p->cells_dir != NULL)
        attend(&p->finder, keep_finding, p);
    for (uint32_t i = 0; i < p->count && process_is_shared(p); i++)
        attend(&p->cells[i].supervisor, keep_cell, &p->cells[i]);
}

static bool await_end(struct process *p, struct supervisor *k, int64_t until_ns)
{
    while (k->is_started && !k->has_ended && clock_now_ns() < until_ns)
        (void)poll(NULL, 0, WAIT_MS);
    bool is_stuck = k->is_started && !k->has_ended;
    p->has_abandoned |= is_stuck;
    if (!is_stuck)
        join(k);
    return !is_stuck;
}

void keepers_stop(struct process *p)
{
    int64_t until_ns = clock_now_ns() + ms_to_ns(STOP_MS);
    p->is_ending = true;
    (void)eventfd_write(p->ending_fd, 1);
    (void)await_end(p, &p->finder, until_ns);
    for (struct process_cell *c = p->cells; c < p->cells + p->count; c++)
        if (!await_end(p, &c->supervisor, until_ns))
            host_fail(c->host, COORDD_EXIT_DISK_HUNG);
}
