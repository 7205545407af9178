/* commands.c - see commands.h. */
#include "tests/unit/state/hashes/commands.h"

#include <string.h>

#include "coordd/state/keep.h"
#include "coordd/state/revocations.h"
#include "libcoord/base/check.h"

#define COUNT(array)     (sizeof(array) / sizeof((array)[0]))
#define ONE_OF(d, array) ((char *)(array)[below(d, COUNT(array))])
/* A new message, as the command's op. */
#define OP(d, choice, name) op(d, COORD__V1__COMMAND__OP_##choice, &coord__v1__##name##__descriptor)
#define NEW(d, name)        message(d, &coord__v1__##name##__descriptor)

struct draw {
    struct script *script;
    const struct state *state;
    uint32_t level;
    Coord__V1__Command *command;
};

/* A holder of a lock. Without one, the path is "/a" and the rest is empty. */
struct holder {
    char *path, *sequencer;
    uint64_t session, handle, generation;
};

static const char *const principals[] = {"member:1", "member:1", "member:2",
                                         "alice",    "alice",    "shop/bob"};
static const char *const patterns[] = {"alice", "shop/*", "known", "anyone"};
static const char *const tops[] = {"/", "/a", "/b", "/a/b", "/a-"};
static const char *const roots[] = {"/zk", "/zk", "/zk", "/b/zk"};
static const char *const znodes[] = {"/x", "/y", "/x/x", "/x/y", "/y/x"};

static uint64_t below(const struct draw *d, uint64_t bound)
{
    return prng_below(&d->script->prng, bound);
}

static bool chance(const struct draw *d, uint64_t percent)
{
    return prng_chance(&d->script->prng, percent, 100);
}

static void *take(const struct draw *d, size_t size)
{
    return memset(arena_take(&d->script->arena, size), 0, size);
}

static char *joined(const struct draw *d, const char *head, const char *tail)
{
    size_t head_bytes = strlen(head), tail_bytes = strlen(tail) + 1;
    char *text = take(d, head_bytes + tail_bytes);
    memcpy(text, head, head_bytes + 1);
    memcpy(text + head_bytes, tail, tail_bytes);
    return text;
}

static ProtobufCBinaryData random_bytes(const struct draw *d, size_t length)
{
    uint8_t *bytes = take(d, length + 1);
    prng_fill(&d->script->prng, bytes, length);
    return (ProtobufCBinaryData){.data = bytes, .len = length};
}

static void *message(const struct draw *d, const ProtobufCMessageDescriptor *descriptor)
{
    void *m = take(d, descriptor->sizeof_message);
    protobuf_c_message_init(descriptor, m);
    return m;
}

static void *op(const struct draw *d, Coord__V1__Command__OpCase choice,
                const ProtobufCMessageDescriptor *descriptor)
{
    d->command->op_case = choice;
    return d->command->create = message(d, descriptor);
}

static void sign(const struct draw *d, uint64_t session)
{
    d->command->session = session;
    d->command->seq = session == 0 ? 0 : ++d->script->seq[session % LAB_SESSIONS_MAX];
    d->command->lowest = 0;
}

/* 0 if there is none of that kind. */
static uint64_t random_session(const struct draw *d, bool zookeeper)
{
    struct state_session each = {.session = 0};
    uint64_t found = 0, count = 0;
    while (state_session_next(d->state, each.session, &each))
        if (each.zookeeper == zookeeper && below(d, ++count) == 0)
            found = each.session;
    return found;
}

static struct holder random_claim(const struct draw *d, bool kept, bool only_revoked)
{
    Coord__V1__Read read = COORD__V1__READ__INIT;
    struct holder found = {.path = (char *)"/a", .sequencer = (char *)""};
    struct buffer packed = BUFFER_INIT;
    uint64_t count = 0;

    read.op_case = COORD__V1__READ__OP_LOCKS;
    read.locks = NEW(d, list_locks);
    read.locks->path = (char *)"/";
    CHECK(state_read(d->state, &read, NULL, NULL, NULL, &packed) == ERR_OK);
    Coord__V1__Answer *answer = coord__v1__answer__unpack(NULL, packed.length, packed.data);
    CHECK(answer != NULL);
    for (size_t i = 0; i < answer->locks->n_locks; i++) {
        const Coord__V1__LockState *lock = answer->locks->locks[i];
        for (size_t j = 0; j < lock->n_holders; j++) {
            const Coord__V1__LockClaim *claim = lock->holders[j];
            if ((claim->kept != NULL) != kept || (only_revoked && !claim->revoking) ||
                below(d, ++count) != 0)
                continue;
            found = (struct holder){joined(d, lock->path, ""),
                                    joined(d, kept ? claim->kept->sequencer : lock->sequencer, ""),
                                    claim->session, claim->handle, claim->generation};
        }
    }
    coord__v1__answer__free_unpacked(answer, NULL);
    buffer_release(&packed);
    return found;
}

static struct holder random_holder(const struct draw *d, bool kept)
{
    return random_claim(d, kept, false);
}

/* ---- sessions and members ---- */

static void draw_open(const struct draw *d)
{
    Coord__V1__OpenSession *m = OP(d, OPEN_SESSION, open_session);
    m->nonce = random_bytes(d, STATE_NONCE_BYTES);
    m->secret = random_bytes(d, STATE_SECRET_BYTES);
    m->ttl_ms = LIMIT_SESSION_TTL_MIN_MS + (uint32_t)below(d, 1000);
    m->zookeeper = chance(d, 20);
    m->witnessed = !m->zookeeper && chance(d, 50);
}

static void draw_expire(const struct draw *d)
{
    Coord__V1__ExpireSession *m = OP(d, EXPIRE_SESSION, expire_session);
    m->session = random_session(d, chance(d, 20));
    m->ballot = state_leader_ballot(d->state) - chance(d, 10);
}

static void draw_begin_caching(const struct draw *d)
{
    Coord__V1__BeginCaching *m = OP(d, BEGIN_CACHING, begin_caching);
    m->session = random_session(d, false);
}

static void draw_drop_witness(const struct draw *d)
{
    Coord__V1__DropWitness *m = OP(d, DROP_WITNESS, drop_witness);
    m->session = random_session(d, false);
}

static void draw_compare(const struct draw *d)
{
    Coord__V1__CompareStates *m = OP(d, COMPARE_STATES, compare_states);
    m->slot = below(d, 100);
    m->encoding = 2;
}

static void draw_revocations(const struct draw *d)
{
    Coord__V1__RevocationList *m = OP(d, ADD_REVOCATIONS, revocation_list);
    m->entry = random_bytes(d, REVOCATION_HEADER_BYTES + (size_t)below(d, 20));
    memset(m->entry.data, (int)below(d, 3), REVOCATION_SERIES_BYTES);
}

/* ---- access lists and quotas ---- */

static void draw_acl(const struct draw *d)
{
    Coord__V1__Acl *m = OP(d, SET_ACL, acl);
    m->path = ONE_OF(d, tops);
    m->revision = chance(d, 10) ? 1 + below(d, 50) : 0;
    m->only_if_none = d->level >= 8 && m->revision == 0 && chance(d, 30);
    m->entries = take(d, COUNT(patterns) * sizeof(Coord__V1__AclEntry *));
    for (size_t i = chance(d, 40) ? COUNT(patterns) : 0; i < COUNT(patterns); i++) {
        if (chance(d, 40))
            continue;
        Coord__V1__AclEntry *entry = m->entries[m->n_entries++] = NEW(d, acl_entry);
        entry->who = (char *)patterns[i];
        entry->right = (Coord__V1__AclEntry__Right)(1 + below(d, 4));
    }
}

static void draw_quota(const struct draw *d)
{
    static const uint64_t scales[] = {60, 1000, 20, 20, 20, 20, 6, 40000, 4}; /* by kind */
    Coord__V1__Quota *m = OP(d, SET_QUOTA, quota);
    Coord__V1__QuotaLimit *limit = NEW(d, quota_limit);
    limit->kind = (Coord__V1__QuotaLimit__Kind)below(d, COUNT(scales));
    limit->limit = chance(d, 60) ? UINT64_MAX : below(d, scales[limit->kind]);
    if (limit->kind <= COORD__V1__QUOTA_LIMIT__KIND__BYTES ||
        limit->kind == COORD__V1__QUOTA_LIMIT__KIND__LISTS)
        m->path = ONE_OF(d, tops);
    else
        m->who = ONE_OF(d, patterns);
    m->limits = take(d, sizeof(Coord__V1__QuotaLimit *));
    m->limits[m->n_limits++] = limit;
}

/* ---- kept locks ---- */

static void set_clock(const struct draw *d, Coord__V1__KeepClock *clock)
{
    clock->clock_ms = d->script->time_ms - (chance(d, 5) ? 500 : 0);
    clock->wall_ms = d->script->time_ms + below(d, 10);
}

static void draw_keep(const struct draw *d)
{
    Coord__V1__Keep *m = OP(d, KEEP, keep);
    bool renews = chance(d, 30);
    struct holder holder = random_holder(d, renews);
    m->path = holder.path;
    if (renews) {
        m->sequencer = holder.sequencer;
    } else {
        m->handle = holder.handle;
        sign(d, holder.session);
    }
    m->keep_ms = chance(d, 20) ? 0 : 1 + below(d, 5000);
    m->note = (char *)(chance(d, 50) ? "disk swap" : "");
    m->clock = NEW(d, keep_clock);
    set_clock(d, m->clock);
}

static void draw_release_kept(const struct draw *d)
{
    Coord__V1__ReleaseKept *m = OP(d, RELEASE_KEPT, release_kept);
    struct holder holder = random_holder(d, chance(d, 50));
    m->path = holder.path;
    m->sequencer = holder.sequencer;
    if (chance(d, 50))
        sign(d, random_session(d, false));
}

static void draw_keep_clock(const struct draw *d)
{
    set_clock(d, OP(d, KEEP_CLOCK, keep_clock));
}

static void draw_expire_kept(const struct draw *d)
{
    Coord__V1__ExpireKept *m = OP(d, EXPIRE_KEPT, expire_kept);
    m->session = random_holder(d, true).session;
    const struct keep_end *end = state_keep_of(d->state, m->session);
    m->ends_ms = end != NULL && chance(d, 30) ? end->ends_ms : 1;
}

/* ---- ZooKeeper trees ---- */

static Coord__V1__ZooKeeperAcl **random_zookeeper_acl(const struct draw *d)
{
    Coord__V1__ZooKeeperAcl **list = take(d, sizeof(Coord__V1__ZooKeeperAcl *));
    bool is_open = chance(d, 85);
    list[0] = NEW(d, zoo_keeper_acl);
    list[0]->perms = chance(d, 90) ? 31 : 16 + (uint32_t)below(d, 16);
    list[0]->scheme = (char *)(is_open ? "world" : "digest");
    list[0]->id = (char *)(is_open ? "anyone" : "ann:hash");
    return list;
}

static void draw_init(const struct draw *d)
{
    Coord__V1__ZooKeeperInit *m = OP(d, ZOOKEEPER_INIT, zoo_keeper_init);
    m->path = ONE_OF(d, roots);
    m->importing = chance(d, 70);
}

static void draw_import(const struct draw *d)
{
    Coord__V1__ZooKeeperImport *m = OP(d, ZOOKEEPER_IMPORT, zoo_keeper_import);
    Coord__V1__ZooKeeperNode *node = NEW(d, zoo_keeper_node);
    m->root = ONE_OF(d, roots);
    m->above_zxid = chance(d, 20) ? state_revision(d->state) + 10 : 0;
    m->done = chance(d, 50);
    node->path = ONE_OF(d, znodes);
    node->data = random_bytes(d, (size_t)below(d, 10));
    node->acl = random_zookeeper_acl(d);
    node->n_acl = 1;
    node->ctime_ms = below(d, 1000);
    node->mtime_ms = node->ctime_ms + below(d, 1000);
    node->version = (int32_t)below(d, 5);
    node->aversion = (int32_t)below(d, 5);
    node->creations = (uint32_t)below(d, 5);
    m->nodes = take(d, sizeof(Coord__V1__ZooKeeperNode *));
    m->nodes[m->n_nodes++] = node;
}

static Coord__V1__ZooKeeperPart *random_part(const struct draw *d)
{
    Coord__V1__ZooKeeperPart *part = NEW(d, zoo_keeper_part);
    part->kind = chance(d, 30) ? COORD__V1__ZOO_KEEPER_PART__KIND__CREATE
                               : (Coord__V1__ZooKeeperPart__Kind)below(d, 5);
    part->path = ONE_OF(d, znodes);
    part->null_data = chance(d, 20);
    part->data = random_bytes(d, part->null_data ? 0 : (size_t)below(d, 10));
    part->version = chance(d, 70) ? -1 : (int32_t)below(d, 3);
    part->acl = random_zookeeper_acl(d);
    part->n_acl = 1;
    if (part->kind == COORD__V1__ZOO_KEEPER_PART__KIND__CREATE) {
        uint64_t mode = below(d, 6);
        part->ephemeral = mode == 0;
        part->container = mode == 1;
        part->ttl_ms = mode == 2 || mode == 3 ? 1 + below(d, 100) : 0;
        part->sequential = !part->container && chance(d, 5);
    }
    return part;
}

static void draw_write(const struct draw *d)
{
    enum { PARTS_MAX = 3 };
    Coord__V1__ZooKeeperWrite *m = OP(d, ZOOKEEPER_WRITE, zoo_keeper_write);
    m->session = random_session(d, true);
    m->number = state_session_last_seq(d->state, m->session) + 1;
    m->ballot = state_leader_ballot(d->state);
    m->root = ONE_OF(d, roots);
    m->close = chance(d, 1);
    m->identities = take(d, sizeof(Coord__V1__ZooKeeperId *));
    m->identities[0] = NEW(d, zoo_keeper_id);
    m->identities[0]->scheme = (char *)"digest";
    m->identities[0]->id = (char *)"ann:hash";
    m->n_identities = chance(d, 50);
    m->parts = take(d, PARTS_MAX * sizeof(Coord__V1__ZooKeeperPart *));
    while (!m->close && m->n_parts < PARTS_MAX && (m->n_parts == 0 || chance(d, 25)))
        m->parts[m->n_parts++] = random_part(d);
}

static void draw_reap(const struct draw *d)
{
    Coord__V1__ZooKeeperReap *m = OP(d, ZOOKEEPER_REAP, zoo_keeper_reap);
    const char *root = ONE_OF(d, roots);
    m->path = joined(d, root, ONE_OF(d, znodes));
}

/* ---- level 8 ---- */

static void draw_acknowledge_revoked(const struct draw *d)
{
    Coord__V1__AcknowledgeRevoked *m = OP(d, ACKNOWLEDGE_REVOKED, acknowledge_revoked);
    struct holder holder = random_claim(d, false, chance(d, 90));
    m->handle = holder.handle;
    m->generation = holder.generation;
    sign(d, holder.session);
}

static void draw_expire_revoked(const struct draw *d)
{
    Coord__V1__ExpireRevoked *m = OP(d, EXPIRE_REVOKED, expire_revoked);
    struct holder holder = random_claim(d, false, true);
    m->session = holder.session;
    m->handle = holder.handle;
    m->generation = holder.generation;
    m->ballot = state_leader_ballot(d->state) - chance(d, 10);
}

static void draw_set_history(const struct draw *d)
{
    Coord__V1__SetHistory *m = OP(d, SET_HISTORY, set_history);
    if (chance(d, 50)) {
        m->new_days_case = COORD__V1__SET_HISTORY__NEW_DAYS_DAYS;
        m->days = 1 + below(d, 3);
    } else {
        m->new_bytes_case = COORD__V1__SET_HISTORY__NEW_BYTES_BYTES;
        m->bytes = below(d, 8) * COMMANDS_HISTORY_BYTES / 2;
    }
}

static void draw_forget(const struct draw *d)
{
    Coord__V1__Forget *m = OP(d, FORGET, forget);
    m->path = ONE_OF(d, tops);
    m->subtree = chance(d, 50);
}

/* So many writes of the oldest session make it and its node busy. */
static void draw_frequent_write(const struct draw *d)
{
    struct state_session oldest = {.session = 0};
    Coord__V1__Put *m = OP(d, PUT, put);
    m->path = (char *)"/";
    m->content = random_bytes(d, (size_t)below(d, 10));
    if (state_session_next(d->state, 0, &oldest) && !oldest.zookeeper)
        sign(d, oldest.session);
}

static void draw_of_level_8(const struct draw *d)
{
    uint64_t dice = below(d, 100);
    if (dice < 12)
        draw_acknowledge_revoked(d);
    else if (dice < 22)
        draw_expire_revoked(d);
    else if (dice < 23)
        draw_set_history(d);
    else if (dice < 26)
        draw_forget(d);
    else
        draw_frequent_write(d);
}

/* ---- the commands of script.h ---- */

/* A random path seldom has a lock or is in a tree, but stored answers describe such nodes too. */
static char *special_path(const struct draw *d)
{
    if (d->level >= 4 && chance(d, 20))
        return joined(d, "/zk", ONE_OF(d, znodes));
    return random_holder(d, d->level >= 3 && chance(d, 50)).path;
}

static void aim(const struct draw *d)
{
    Coord__V1__Command *c = d->command;
    if (c->op_case == COORD__V1__COMMAND__OP_PUT) {
        c->put->path = special_path(d);
    } else if (c->op_case == COORD__V1__COMMAND__OP_DELETE) {
        c->delete_->path = special_path(d);
    } else if (c->op_case == COORD__V1__COMMAND__OP_ACQUIRE && c->acquire->permits == 0) {
        c->acquire->path = special_path(d);
    } else if (c->op_case == COORD__V1__COMMAND__OP_FORCE_UNLOCK) {
        struct holder holder = random_holder(d, chance(d, 20));
        c->force_unlock->path = holder.path;
        c->force_unlock->generation = chance(d, 50) ? holder.generation + chance(d, 20) : 0;
    } else if (c->op_case == COORD__V1__COMMAND__OP_RELEASE) {
        struct holder holder = random_holder(d, false);
        c->release->path = holder.path;
        c->release->handle = holder.handle;
        sign(d, holder.session);
    }
}

Coord__V1__Command *command_at_random(struct script *s, const struct state *state, uint32_t level)
{
    static const struct {
        void (*draw)(const struct draw *d);
        uint64_t per_mille;
    } others[] = {
        {draw_open, 30},   {draw_expire, 15},      {draw_begin_caching, 5}, {draw_drop_witness, 5},
        {draw_compare, 3}, {draw_revocations, 5},  {draw_acl, 15},          {draw_quota, 15},
        {draw_keep, 30},   {draw_release_kept, 8}, {draw_keep_clock, 4},    {draw_expire_kept, 8},
        {draw_init, 8},    {draw_import, 10},      {draw_write, 100},       {draw_reap, 15},
    };
    struct draw d = {.script = s, .state = state, .level = level};
    uint64_t dice = below(&d, 1000);
    size_t i = 0;

    for (; i < COUNT(others) && dice >= others[i].per_mille; i++)
        dice -= others[i].per_mille;
    if (level >= 8 && chance(&d, 25)) { /* lower levels must keep their random numbers */
        d.command = NEW(&d, command);
        draw_of_level_8(&d);
    } else if (i < COUNT(others)) {
        d.command = NEW(&d, command);
        others[i].draw(&d);
    } else {
        d.command = script_command(s, state);
        if (chance(&d, 30))
            aim(&d);
    }
    d.command->principal = ONE_OF(&d, principals);
    if (d.command->session != 0 && d.command->seq > 4 && chance(&d, 5)) {
        d.command->answered_above = d.command->seq - 4;
        d.command->answered_below = d.command->seq - 1;
    }
    return d.command;
}
