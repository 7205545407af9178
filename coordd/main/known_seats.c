/* known_seats.c - see known_seats.h. */
#include "coordd/main/known_seats.h"

#include "coordd/main/process.h"

static bool cell_has_seat(const struct process_cell *c, uint32_t seat)
{
    return config_seats_has(&c->config->seating, seat) || host_lists_seat(c->host, seat);
}

bool known_seats_has(void *process, uint32_t seat)
{
    const struct process *p = process;
    /* With tls_members, only a name in the settings makes a certificate that of a member. */
    bool is_known = seat == p->seat || p->config->tls.members.count > 0;
    for (uint32_t i = 0; i < p->count && !is_known; i++)
        is_known = cell_has_seat(&p->cells[i], seat);
    return is_known;
}
