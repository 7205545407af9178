/* server_member.c - a server's directory, address and program, from founding or joining to
 * removal. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/age.h"
#include "tests/sim/sim.h"

#define ADDRESS_PREFIX "sim:"

/* ---- addresses ---- */

void server_format_address(char out[SERVER_ADDRESS_BYTES], uint32_t port)
{
    snprintf(out, SERVER_ADDRESS_BYTES, ADDRESS_PREFIX "%" PRIu32, port);
}

uint32_t server_parse_port(const char *address)
{
    if (address == NULL || strncmp(address, ADDRESS_PREFIX, strlen(ADDRESS_PREFIX)) != 0)
        return 0;
    return (uint32_t)strtoul(address + strlen(ADDRESS_PREFIX), NULL, 10);
}

uint32_t server_at(const struct sim *s, uint32_t port)
{
    for (uint32_t i = 0; i < s->servers_count; i++)
        if (s->servers[i].port == port)
            return i;
    return NET_NOBODY;
}

void server_list_peers(struct server *n)
{
    for (uint32_t peer = 0; peer < NET_NOBODY; peer++) {
        const struct cell_member *m = cell_find(replica_members(n->replica), peer + 1);
        if (peer != n->index)
            link_set_port(n->sim, n->index, peer, m == NULL ? 0 : server_parse_port(m->address));
    }
}

/* ---- membership ---- */

bool server_is_member(const struct server *n)
{
    return n->has_directory && !truth_is_removed(&n->sim->truth, n->id);
}

bool server_is_sound(const struct sim *s, uint32_t id)
{
    return id >= 1 && id <= s->servers_count && !s->servers[id - 1].is_sick &&
           server_is_member(&s->servers[id - 1]);
}

struct server *server_draw_member(struct sim *s, struct prng *random)
{
    for (;;) {
        struct server *n = &s->servers[prng_below(random, s->servers_count)];
        if (server_is_member(n))
            return n;
    }
}

void server_found(struct server *n)
{
    const struct swarm *w = &n->sim->swarm;
    struct replica_config *c = &n->config;
    n->has_directory = true;
    c->members_count = w->members;
    for (uint32_t i = 0; i < c->members_count; i++) {
        n->peer_ports[i] = c->members[i].id = i + 1;
        server_format_address(c->members[i].address, i + 1);
    }
    if (w->age_days != 0)
        n->disk.durable.promised = age_first_ballot(n->sim);
    c->level_oldest = w->old_programs != 0 || w->level_hold != 0 ? SERVER_OLD_LEVEL : LEVEL_OLDEST;
    if ((n->index + n->sim->seed) % w->members >= w->old_programs) {
        c->level = LEVEL_LATEST;
        c->level_hold = w->level_hold != 0;
    } else {
        c->level = SERVER_OLD_LEVEL;
    }
}

void server_join(struct sim *s, uint32_t id, const struct cell_config *list)
{
    while (s->servers_count < id)
        sim_add_server(s);
    struct server *n = &s->servers[id - 1];
    struct blob *record =
        member_record_encode(&(struct member_record){.level = list->level, .list = *list});
    disk_set_record(&n->disk, record, list->level);
    blob_unref(record);
    n->has_directory = true;
    n->config.incarnation = cell_find(list, id)->incarnation;
    n->config.level = LEVEL_LATEST;
    n->config.level_oldest = s->swarm.old_programs != 0 ? SERVER_OLD_LEVEL : LEVEL_OLDEST;
    s->journal.counts[COUNT_JOINS]++;
    server_start(n);
}

/* Sometimes a supervisor starts it again. */
void server_halt_removed(struct server *n)
{
    struct sim *s = n->sim;
    bool returns = s->phase == PHASE_FAULTS && prng_chance(&s->member_random, 1, 3);
    s->journal.counts[COUNT_REMOVED_HALTS]++;
    journal_trace(&s->journal, "%" PRIu32 " halts: it was removed", n->id);
    server_die(n, SERVER_CRASH,
               returns ? sim_around_ms(&s->member_random, s->swarm.restart_ms) : -1);
}

/* ---- programs ---- */

void server_switch_program(struct server *n)
{
    bool upgrade = server_is_old(n);
    if (prng_chance(&n->sim->member_random, 1, 2))
        server_take(n, &(struct server_input){.kind = REPLICA_EVENT_STOP});
    server_ends(n, upgrade ? "it is upgraded" : "it goes back to the old program if it can");
    if (!upgrade && n->disk.level > SERVER_OLD_LEVEL)
        return;
    n->sim->journal.counts[upgrade ? COUNT_UPGRADES : COUNT_DOWNGRADES]++;
    n->config.level = upgrade ? LEVEL_LATEST : SERVER_OLD_LEVEL;
    n->config.level_hold = false;
}
