/* seating_tasks.c - a seating's work on its directory. It blocks, so after seating_open,
 * seating.c runs each task in a thread of its own. */
#define _GNU_SOURCE
#include "coordd/seats/seating_tasks.h"

#include <string.h>

#include "coordd/admin/cell_files.h"
#include "coordd/admin/loan.h"
#include "coordd/host/exit_codes.h"
#include "coordd/os/log.h"
#include "coordd/replica/member_policy.h"
#include "coordd/seats/later_epoch.h"
#include "coordd/storage/stage.h"
#include "libcoord/base/check.h"

enum {
    /* `coordd recover` is refused after this many reviews in a row have found a leader. One is not
     * enough, because the leader may just have been lost. */
    REFUSALS_MAX = 3,
};

bool seating_list_seats(struct seating *m, const struct seat_report *reports)
{
    const struct seats_config *c = &m->config.seating;
    struct listed_seats seats = {.count = c->in_memory ? 0 : c->seats_count,
                                 .regrow = host_members(m->host)->epoch > CELL_EPOCH_FIRST &&
                                           !host_loaded(m->host)->epoch.founded};
    for (uint32_t i = 0; i < seats.count; i++) {
        seats.numbers[i] = c->seats[i].id;
        seats.addresses[i] = c->seats[i].address;
        seats.answering[i] = reports != NULL ? reports[i].incarnation : 0;
    }
    return host_set_seats(m->host, &seats);
}

static int check_member(struct seating *m)
{
    int status = seat_check_identity(&m->config, host_identity(m->host));
    CHECK(status != COORDD_EXIT_OK || seating_list_seats(m, NULL));
    return status;
}

static int load_member(struct seating *m)
{
    int status = host_load(m->host);
    if (status == COORDD_EXIT_OK && seating_has_seats(m))
        status = check_member(m);
    m->is_loaded = status == COORDD_EXIT_OK;
    if (!m->is_loaded || !seating_has_seats(m))
        return status;
    const struct cell_member *self = cell_find(host_members(m->host), host_identity(m->host)->self);
    m->self = self != NULL ? *self : (struct cell_member){0};
    m->is_misplaced = seat_is_misplaced(&m->config, &m->self);
    m->is_lent = false;
    /* The file tells `coordd recover` that this member has a seat. */
    if (!m->config.seating.in_memory && !cell_file_exists(m->config.dir, CELL_FILE_SEATED))
        (void)cell_file_write(m->config.dir, CELL_FILE_SEATED, "");
    return status;
}

/* A memory cell does not look for a later epoch, because it waits for no operator. */
int seating_task_load(struct seating *m)
{
    int status = load_member(m);
    if (m->is_loaded && !m->config.seating.in_memory && !host_identity(m->host)->byzantine)
        m->later_epoch = later_epoch_find(&m->config.backup, host_identity(m->host)->cell,
                                          host_members(m->host)->epoch);
    return status;
}

static bool is_filled(const struct seating *m)
{
    return seat_directory_has_member(&m->config) && !cell_is_locked(m->config.dir);
}

int seating_task_review(struct seating *m)
{
    m->has_new_settings = review_settings(&m->review, m->given, &m->config.seating);
    m->is_misplaced = m->is_misplaced && seat_is_misplaced(&m->config, &m->self);
    m->is_wanted = loan_is_wanted(m->config.dir, m->refusals_count >= REFUSALS_MAX);
    m->is_filled = !m->is_loaded && !m->is_wanted && is_filled(m);
    return COORDD_EXIT_OK;
}

static void unload(struct seating *m)
{
    host_close(m->host);
    m->is_loaded = false;
    m->later_epoch = 0;
}

int seating_task_reload(struct seating *m)
{
    unload(m);
    return load_member(m);
}

int seating_task_lend(struct seating *m)
{
    unload(m);
    m->is_lent = true;
    return COORDD_EXIT_OK;
}

int seating_task_clear(struct seating *m)
{
    bool keeps_data = m->is_loaded && !m->config.seating.in_memory;
    unload(m);
    return keeps_data ? seat_directory_set_aside(&m->config) : seat_directory_clear(&m->config);
}

int seating_task_rejoin(struct seating *m)
{
    int status = seat_directory_rejoin(&m->config, m->storage, &m->answer.list, &m->answer.epoch,
                                       m->seat.own.incarnation);
    return status == COORDD_EXIT_OK && is_filled(m) ? load_member(m) : status;
}

int seating_task_found(struct seating *m)
{
    int status = seat_directory_found(&m->config, m->storage, &m->founding);
    return m->founding.done ? load_member(m) : status;
}

int seating_load(struct seating *m, bool *ret_empty)
{
    struct scope *outer = scope_enter(&m->scope);
    if (seating_has_seats(m))
        stage_resume(m->config.dir);
    bool has_member = !seating_has_seats(m) || seat_directory_has_member(&m->config);
    int status = has_member ? seating_task_load(m) : COORDD_EXIT_OK;
    if (!has_member || (status == COORDD_EXIT_REMOVED && m->config.seating.in_memory))
        status = seating_task_clear(m);
    *ret_empty = !m->is_loaded;
    (void)scope_enter(outer);
    return status;
}

void seating_peek(struct seating *m)
{
    struct epoch_poll_entry *own = &m->claim.epoch_poll.own;
    struct store_identity identity;
    struct epoch_facts facts;
    struct cell_config list;
    if (store_peek(m->config.dir, &identity, &list) != STORE_OK)
        return;
    epoch_file_read(m->config.dir, list.epoch, &facts);
    own->incarnation = identity.incarnation;
    own->report = (struct epoch_report){.number = list.epoch,
                                        .stance = STANCE_STOPPED,
                                        .founded = facts.founded,
                                        .served = facts.mark == MARK_SERVED};
}
