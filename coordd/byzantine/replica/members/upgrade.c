/* upgrade.c - see upgrade.h. A LEVEL frame has the program's level (4), whether the sender wants it
 * (1), and whether it holds the rise back (1). A program that sends none has LEVEL_BOUNDS. */
#include "coordd/byzantine/replica/inner.h"
#include "libcoord/base/check.h"

enum {
    TELL_EVERY_MS = 500,
    ASKED_MS = 5000, /* a request to raise the level expires this long after its last repeat */
};

void upgrade_init(struct bft_replica *r, const struct replica_durable *durable)
{
    struct member_record record;
    bool has_record = member_record_decode(durable->record, &record);

    r->host.stored_level = has_record ? record.level : LEVEL_BOUNDS;
    r->host.holds_level = r->config.level_hold;
    r->host.program_levels[r->self] = record.level = r->config.level;
    r->upgrade = (struct upgrade){.founds = !has_record && durable->items_count == 0,
                                  .marked_level = r->host.stored_level,
                                  .able_since_ns = NEVER_NS,
                                  .asked_until_ns = INT64_MIN};
    if (r->host.stored_level < r->config.level)
        r->upgrade.record = member_record_encode(&record);
}

void upgrade_adopt(struct bft_replica *r)
{
    _Static_assert((int)LINKS_LEVEL_FIRST == (int)LEVEL_BOUNDS &&
                       (int)LINKS_LEVEL_MAX == (int)LEVEL_LATEST,
                   "the state does not see consensus");
    r->host.members.level = state_level(r->state);
}

/* ---- peers ---- */

void upgrade_link(struct bft_replica *r, uint32_t member)
{
    r->host.program_levels[member] = (r->host.linked >> member & 1) != 0 ? LEVEL_BOUNDS : 0;
    r->upgrade.wanting &= ~(1u << member);
    r->upgrade.tell_at_ns = r->now_ns;
}

void upgrade_take(struct bft_replica *r, uint32_t member, struct slice body)
{
    struct upgrade *u = &r->upgrade;
    struct reader in = reader_of(body);
    uint32_t level = reader_u32(&in), bit = 1u << member;
    bool wants = reader_u8(&in) != 0, holds = reader_u8(&in) != 0;

    if (in.failed)
        return;
    r->host.program_levels[member] = level;
    u->wanting = wants && level == r->config.level ? u->wanting | bit : u->wanting & ~bit;
    r->host.holds_level |= holds && (u->met & bit) == 0; /* so a hold outlasts a rolling restart */
    u->met |= bit;
}

static void send_level(struct bft_replica *r, bool wants)
{
    r->upgrade.tell_at_ns = r->now_ns + ms_to_ns(TELL_EVERY_MS);
    buffer_clear(&r->scratch);
    buffer_put_u32(&r->scratch, r->config.level);
    buffer_put_u8(&r->scratch, wants);
    buffer_put_u8(&r->scratch, r->host.holds_level);
    frame_send(r, r->host.linked, BFT_FRAME_LEVEL, buffer_slice(&r->scratch));
}

/* ---- operators ---- */

void upgrade_request(struct bft_replica *r, uint64_t stream, const Coord__V1__Admin *request)
{
    if (link_execute_denies_admin(&r->service, stream, request))
        return;
    bool holds = request->op_case == COORD__V1__ADMIN__OP_HOLD;
    if (!holds && r->config.level_hold && r->upgrade.record != NULL) {
        link_execute_refuse(&r->service, stream, ERR_UNSUPPORTED,
                            "its party holds the feature level with level_after = never");
        return;
    }
    r->host.holds_level = holds;
    r->upgrade.asked_until_ns = r->now_ns + ms_to_ns(ASKED_MS);
    link_execute_status(&r->service, stream);
}

/* ---- the rise ---- */

static bool all_are_able(const struct bft_replica *r)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (r->host.program_levels[m] < r->config.level)
            return false;
    return true;
}

/* Returns the time from which this member wants its program's level. */
static int64_t wanted_at(const struct bft_replica *r)
{
    const struct upgrade *u = &r->upgrade;
    uint64_t after_ms = r->config.level_after_ms;

    if (u->record == NULL) /* the directory is marked already */
        return r->now_ns;
    if (r->host.holds_level || u->able_since_ns == NEVER_NS)
        return NEVER_NS;
    if (u->founds || r->now_ns < u->asked_until_ns)
        return r->now_ns;
    return u->able_since_ns + ms_to_ns(after_ms == 0 ? LEVEL_AFTER_MS_DEFAULT : (int64_t)after_ms);
}

/* Raises the level that the directory is marked with. A new or restored machine takes the state's
 * level, which may be below that of its program. */
static void mark_directory(struct bft_replica *r, uint32_t level)
{
    struct upgrade *u = &r->upgrade;
    struct member_record record;

    if (u->record == NULL || level <= u->marked_level)
        return;
    CHECK(member_record_decode(blob_slice(u->record), &record));
    u->marked_level = record.level = level;
    storing_level(r, level, member_record_encode(&record));
    if (level >= r->config.level) {
        blob_unref(u->record);
        u->record = NULL;
    }
}

void upgrade_step(struct bft_replica *r)
{
    struct upgrade *u = &r->upgrade;
    uint32_t own = 1u << r->self, before = u->wanting;

    upgrade_adopt(r);
    u->able_since_ns = all_are_able(r) ? ns_min(u->able_since_ns, r->now_ns) : NEVER_NS;
    service_set_level_rise(&r->service, wanted_at(r));
    u->wanting = r->now_ns >= wanted_at(r) ? before | own : before & ~own;
    if (u->wanting != before || r->now_ns >= u->tell_at_ns)
        send_level(r, (u->wanting & own) != 0);
    mark_directory(r, u->wanting == BFT_ALL ? r->config.level : state_level(r->state));
    if (is_serving(r) && state_level(r->state) < r->host.stored_level)
        serving_offer(r, &(struct input){.kind = INPUT_LEVEL, .level = r->host.stored_level});
}
