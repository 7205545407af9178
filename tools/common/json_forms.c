/* json_forms.c - see json_forms.h. */
#include "tools/common/json_forms.h"

#include "tools/common/roster.h"
#include "tools/common/standing.h"

const char *quota_kind_word(uint32_t kind)
{
    static const char *const names[QUOTA_KINDS_COUNT] = {
        "nodes", "bytes", "sessions", "watches", "rate", "connections", "waits", "memory", "lists"};
    return names[kind];
}

const char *mode_word(const coord_claim *c)
{
    return c->exclusive ? "exclusive" : "shared";
}

void locks_claims_json(cJSON *object, const char *name, const coord_claim *claims, size_t count)
{
    cJSON *array = cJSON_CreateArray();
    for (size_t i = 0; i < count; i++) {
        const coord_claim *c = &claims[i];
        cJSON *claim = cJSON_CreateObject();
        json_add_u64(claim, "session", c->session);
        json_add_u64(claim, "handle", c->handle);
        json_add_text(claim, "mode", mode_word(c));
        json_add_u64(claim, "since_ms", c->since_ms);
        json_add_text(claim, "host", c->host);
        json_add_u64(claim, "pid", c->pid);
        json_add_u64(claim, "generation", c->generation);
        json_add_u64(claim, "lease_left_ms", c->lease_left_ms);
        json_add_bool(claim, "revoking", c->revoking);
        cJSON_AddItemToArray(array, claim);
    }
    cJSON_AddItemToObject(object, name, array);
}

static void kept_json(cJSON *holders, const coord_lock_info *lock)
{
    size_t index = 0;
    for (cJSON *holder = holders->child; holder != NULL; holder = holder->next) {
        const coord_kept *kept = coord_lock_info_kept(lock, index++);
        json_add_bool(holder, "kept", kept != NULL);
        if (kept == NULL)
            continue;
        json_add_text(holder, "principal", kept->principal);
        json_add_text(holder, "note", kept->note);
        json_add_u64(holder, "until_ms", kept->until_ms);
        json_add_text(holder, "sequencer", kept->sequencer);
    }
}

cJSON *lock_json(const char *path, const coord_lock_info *lock)
{
    cJSON *object = cJSON_CreateObject();
    json_add_text(object, "path", path);
    json_add_text(object, "sequencer", lock->sequencer);
    json_add_u64(object, "delay_left_ms", lock->delay_left_ms);
    locks_claims_json(object, "holders", lock->holders, lock->holders_count);
    kept_json(cJSON_GetObjectItem(object, "holders"), lock);
    locks_claims_json(object, "waiters", lock->waiters, lock->waiters_count);
    return object;
}

cJSON *session_json(const coord_session_info *s, bool own)
{
    cJSON *object = cJSON_CreateObject();
    json_add_u64(object, "session", s->session);
    json_add_text(object, "host", s->host);
    json_add_u64(object, "pid", s->pid);
    json_add_text(object, "principal", s->principal);
    json_add_u64(object, "opened_ms", s->opened_ms);
    json_add_u64(object, "ttl_ms", s->ttl_ms);
    json_add_u64(object, "lease_left_ms", s->lease_left_ms);
    json_add_u64(object, "locks_count", s->locks_count);
    json_add_u64(object, "waits_count", s->waits_count);
    json_add_u64(object, "ephemerals_count", s->ephemerals_count);
    json_add_bool(object, "killed", s->killed);
    json_add_bool(object, "kept", s->kept);
    json_add_bool(object, "own", own);
    return object;
}

static void add_byzantine(cJSON *object, const coord_member_list *list)
{
    json_add_u64(object, "term", list->term);
    json_add_u64(object, "view", list->view);
    cJSON *liars = cJSON_AddArrayToObject(object, "lied");
    cJSON *enforcing = cJSON_AddArrayToObject(object, "enforces_admitted");
    for (size_t i = 0; i < list->count; i++) {
        if (list->members[i]->lied)
            cJSON_AddItemToArray(liars, cJSON_CreateNumber(list->members[i]->id));
        if (list->members[i]->enforces_admitted)
            cJSON_AddItemToArray(enforcing, cJSON_CreateNumber(list->members[i]->id));
    }
}

void json_add_cell(cJSON *object, const coord_member_list *list)
{
    size_t count;
    json_add_u64(object, "epoch", list->epoch);
    json_add_u64(object, "epoch_wait_ms", list->epoch_wait_ms);
    json_add_bool(object, "memory", list->memory);
    if (list->byzantine)
        add_byzantine(cJSON_AddObjectToObject(object, "byzantine"), list);
    json_add_u64(object, "configuration", list->configuration);
    json_add_u64(object, "list_version", list->version);
    json_add_u64(object, "voters_count", roster_voters_count(list));
    json_add_u64(object, "auto_after_ms", list->auto_after_ms);
    json_add_text(object, "critical_zone", roster_critical_zone(list, &count));
    json_add_u64(object, "level", list->level);
    json_add_bool(object, "level_hold", list->level_hold);
    json_add_u64(object, "level_rise_ms", list->level_rise_ms);
    cJSON *holders = cJSON_AddArrayToObject(object, "level_held_back_by");
    for (size_t i = 0; i < list->count; i++)
        if (roster_holds_level_back(list, list->members[i]))
            cJSON_AddItemToArray(holders, cJSON_CreateNumber(list->members[i]->id));
}

static cJSON *member_json(const coord_member_list *list, const coord_member_info *m)
{
    cJSON *object = cJSON_CreateObject();
    json_add_u64(object, "id", m->id);
    json_add_u64(object, "seat", m->seat);
    json_add_text(object, "role", roster_role(m));
    json_add_text(object, "address", m->address);
    json_add_text(object, "zone", m->zone);
    json_add_u64(object, "priority", m->priority);
    json_add_text(object, "pending", roster_pending(m));
    json_add_u64(object, "replaces", m->replaces);
    json_add_u64(object, "invited_until_ms", m->invited_until_ms);
    json_add_u64(object, "program_level", m->program_level);
    json_add_u64(object, "stored_level", m->stored_level);
    if (list->from_leader) {
        json_add_u64(object, "behind", m->behind);
        json_add_u64(object, "silent_ms", m->silent_ms);
        json_add_bool(object, "alive", m->alive);
        json_add_bool(object, "ready", m->ready);
    } else {
        static const char *const unknown[] = {"behind", "silent_ms", "alive", "ready"};
        for (size_t i = 0; i < sizeof(unknown) / sizeof(unknown[0]); i++)
            cJSON_AddNullToObject(object, unknown[i]);
    }
    return object;
}

void json_add_member_list(cJSON *object, const coord_member_list *list)
{
    json_add_cell(object, list);
    cJSON *members = cJSON_AddArrayToObject(object, "members");
    for (size_t i = 0; i < list->count; i++)
        cJSON_AddItemToArray(members, member_json(list, list->members[i]));
}

/* What a member says of itself. One that says nothing has null: 0 would be a
 * process id that `kill` takes for the caller's own group. */
static void add_own_words(cJSON *member, const coord_member *m)
{
    static const char *const names[] = {"pid",      "ballot",         "applied",    "chosen",
                                        "revision", "sessions_count", "nodes_count"};
    const uint64_t numbers[] = {m->pid,      m->ballot,         m->applied,    m->chosen,
                                m->revision, m->sessions_count, m->nodes_count};

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (m->pid == 0)
            cJSON_AddNullToObject(member, names[i]);
        else
            json_add_u64(member, names[i], numbers[i]);
    }
    json_add_text(member, "state_hash", m->state_hash);
    json_add_text(member, "version", m->version);
    json_add_u64(member, "compared", m->compared);
    json_add_bool(member, "crowded", m->crowded);
}

static void add_listed(cJSON *member, const coord_member_info *m)
{
    if (m == NULL)
        return;
    json_add_u64(member, "configuration", m->configuration);
    json_add_bool(member, "voter", m->role == COORD_ROLE_VOTER);
    json_add_text(member, "zone", m->zone);
    json_add_u64(member, "program_level", m->program_level);
    json_add_u64(member, "stored_level", m->stored_level);
    json_add_u64(member, "backup_time_ms", m->backup_time_ms);
    json_add_u64(member, "backup_every_ms", m->backup_every_ms);
    json_add_text(member, "backup_error", m->backup_error);
    json_add_u64(member, "plain_connections", m->plain_connections);
    json_add_text(member, "unfit", m->unfit != NULL ? m->unfit : "");
    cJSON_AddItemToObject(member, "certificate_days",
                          m->has_certificate ? cJSON_CreateNumber(m->certificate_days)
                                             : cJSON_CreateNull());
    json_add_u64(member, "revoked_count", m->revoked_count);
    json_add_text(member, "revocations_hash", m->revocations_hash);
}

static cJSON *client_certificate_json(const coord_connected_certificate *c)
{
    if (c == NULL)
        return cJSON_CreateNull();
    cJSON *object = cJSON_CreateObject();
    json_add_text(object, "principal", c->principal);
    cJSON_AddItemToObject(object, "days", cJSON_CreateNumber(c->days));
    json_add_bool(object, "ends_soon", c->ends_soon);
    return object;
}

cJSON *status_json(const coord_status *status)
{
    cJSON *object = cJSON_CreateObject(), *members = cJSON_CreateArray();
    cJSON *awaited = cJSON_CreateArray();
    json_add_text(object, "cell", status->cell);
    json_add_text(object, "name", status->cell_name);
    json_add_u64(object, "revision", status->revision);
    json_add_u64(object, "leader", status->leader);
    json_add_u64(object, "unreachable_leader", status->unreachable_leader);
    int tolerated = standing_failures_tolerated(status, 0);
    json_add_u64(object, "failures_tolerated", tolerated > 0 ? (uint64_t)tolerated : 0);
    json_add_u64(object, "state_bytes", status->state_bytes);
    json_add_u64(object, "state_bytes_max", status->state_bytes_max);
    json_add_cell(object, status->list);
    cJSON_AddItemToObject(object, "client_certificate",
                          client_certificate_json(status->client_certificate));
    cJSON *expiring = cJSON_CreateArray();
    for (size_t i = 0; i < status->expiring_clients_count; i++)
        cJSON_AddItemToArray(expiring, client_certificate_json(&status->expiring_clients[i]));
    cJSON_AddItemToObject(object, "expiring_clients", expiring);
    for (size_t i = 0; i < status->servers_count; i++) {
        const coord_member *m = &status->members[i];
        cJSON *member = cJSON_CreateObject();
        json_add_u64(member, "id", m->id);
        json_add_text(member, "address", m->address);
        json_add_text(member, "role", m->role);
        json_add_text(member, "unreached", m->unreached);
        add_own_words(member, m);
        add_listed(member, roster_find(status->list, m->id));
        cJSON_AddItemToArray(members, member);
    }
    for (size_t i = 0; i < status->awaited_count; i++)
        cJSON_AddItemToArray(awaited, cJSON_CreateNumber(status->awaited[i]));
    cJSON_AddItemToObject(object, "awaited", awaited);
    cJSON *warnings = cJSON_AddArrayToObject(object, "warnings");
    for (size_t i = 0; i < status->warnings_count; i++) {
        cJSON *warning = cJSON_CreateObject();
        json_add_text(warning, "kind", status->warning_kinds[i]);
        json_add_text(warning, "text", status->warnings[i]);
        cJSON_AddItemToArray(warnings, warning);
    }
    cJSON_AddItemToObject(object, "members", members);
    return object;
}
