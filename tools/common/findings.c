/* findings.c - see findings.h. */
#include "tools/common/findings.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/clock/lease_clock.h"
#include "libcoord/src/api/cause.h"
#include "tools/common/json_forms.h"
#include "tools/common/kind.h"
#include "tools/common/memory.h"
#include "tools/common/roster.h"
#include "tools/common/slowness.h"
#include "tools/common/standing.h"
#include "tools/common/text.h"
#include "tools/common/units.h"

enum { WARNING = false, CRITICAL = true, BACKUP_SLACK_MS = 60 * 1000, REPLACEMENT_BYTES = 80 };
enum { LEADER_SILENT_MS = 1000 };
enum { HEARD_MS_MAX = 10500 }; /* the largest heartbeat_ms, and a round trip */

#define REPAIR_THE_WAY                                                               \
    "repair the network from here, or run 'coordctl doctor' where the members' own " \
    "addresses can be reached"

struct finding *findings_add(struct findings *f, bool critical, const char *check, uint32_t member,
                             const char *format, ...)
{
    char text[FINDINGS_TEXT_BYTES];
    va_list list;
    va_start(list, format);
    vsnprintf(text, sizeof(text), format, list);
    va_end(list);
    f->list = memory_grow(f->list, f->count, sizeof(*f->list));
    size_t at = f->count++;
    for (; critical && at > 0 && !f->list[at - 1].critical; at--)
        f->list[at] = f->list[at - 1];
    f->list[at] = (struct finding){critical, false, check, member, memory_join(text, "", ""), NULL};
    return &f->list[at];
}

void findings_remedy(struct finding *f, const char *format, ...)
{
    char text[FINDINGS_TEXT_BYTES];
    va_list list;
    va_start(list, format);
    vsnprintf(text, sizeof(text), format, list);
    va_end(list);
    f->remedy = memory_join(text, "", "");
}

void findings_add_json(cJSON *object, const struct findings *f)
{
    cJSON *array = cJSON_AddArrayToObject(object, "findings");
    for (size_t i = 0; i < f->count; i++) {
        cJSON *item = json_append_object(array);
        json_add_text(item, "severity", f->list[i].critical ? "critical" : "warning");
        json_add_bool(item, "remark", f->list[i].remark);
        json_add_text(item, "check", f->list[i].check);
        json_add_u64(item, "member", f->list[i].member);
        json_add_text(item, "cause", f->list[i].cause);
        json_add_text(item, "remedy", f->list[i].remedy);
    }
}

void findings_release(struct findings *f)
{
    for (size_t i = 0; i < f->count; i++) {
        free(f->list[i].cause);
        free(f->list[i].remedy);
    }
    free(f->list);
    *f = (struct findings){0};
}

/* ---- the cell ---- */

static bool is_nearly_used(uint64_t used, uint64_t limit)
{
    return (double)used * 100 >= (double)limit * FINDINGS_QUOTA_PERCENT;
}

/* Whether it answered in neither look, but the leader takes it to be alive. */
static bool is_out_of_sight(const coord_status *s, const coord_status *earlier,
                            const coord_member *m)
{
    const coord_member_info *listed = roster_find(s->list, m->id);
    if (m->pid != 0 || earlier == NULL || listed == NULL || !s->list->from_leader ||
        !listed->alive || listed->silent_ms > HEARD_MS_MAX)
        return false;
    for (size_t i = 0; i < earlier->servers_count; i++)
        if (earlier->members[i].id == m->id)
            return earlier->members[i].pid == 0;
    return false;
}

/* The time since any follower heard the leader; 0 if none says. */
static uint64_t leader_silent_ms(const coord_status *s)
{
    uint64_t least = 0;
    for (size_t i = 0; i < s->list->count; i++) {
        uint64_t own = s->list->members[i]->leader_silent_ms;
        if (own != 0 && (least == 0 || own < least))
            least = own;
    }
    return least;
}

bool findings_are_premature(const coord_status *s, const coord_status *earlier, uint64_t apart_ms)
{
    for (const coord_member *m = s->members; m < s->members + s->servers_count; m++)
        if (is_out_of_sight(s, earlier, m) && roster_find(s->list, m->id)->silent_ms >= apart_ms)
            return true;
    return s->unreachable_leader != 0 && leader_silent_ms(s) >= apart_ms;
}

/* Whether the others still follow a leader that answers nobody. */
static bool leader_hangs(const coord_status *s)
{
    return s->unreachable_leader != 0 && leader_silent_ms(s) > LEADER_SILENT_MS;
}

/* Whether in both looks the others heard and followed this member, which did not answer. */
static bool leads_out_of_sight(const coord_status *s, const coord_status *earlier, uint32_t id)
{
    return id != 0 && s->unreachable_leader == id && earlier != NULL &&
           earlier->unreachable_leader == id && !leader_hangs(s);
}

/* A network that fails does not accept a connection first. */
static bool turns_away(const coord_member *m)
{
    return (m->cause & CAUSE_HUNG_UP) != 0;
}

static const char *way_to(const coord_status *s, uint32_t id)
{
    for (size_t i = 0; i < s->servers_count; i++)
        if (s->members[i].id == id && turns_away(&s->members[i]))
            return "make room for connections at that member";
    return REPAIR_THE_WAY;
}

/* Returns the remedy if a member's admitted.txt keeps this client out, or NULL. */
static const char *way_to_admission(unsigned cause)
{
    if ((cause & CAUSE_ADMISSIONS_UNUSABLE) != 0)
        return "correct admitted.txt, which the member rereads by itself; a restart would fail";
    if ((cause & CAUSE_NOT_ADMITTED) != 0)
        return "send the output of 'coordctl cert pin' to the party of that member";
    return NULL;
}

static const char *way_to_service(const coord_status *s, const coord_status *earlier)
{
    for (size_t i = 0; i < s->members_count; i++)
        if (s->members[i].pid == 0 && way_to_admission(s->members[i].cause) != NULL)
            return way_to_admission(s->members[i].cause);
    return leads_out_of_sight(s, earlier, s->unreachable_leader) ? way_to(s, s->unreachable_leader)
                                                                 : kind_of(s->list)->stopped;
}

static int failures_tolerated(const coord_status *s, const coord_status *earlier)
{
    uint32_t hidden = 0;
    for (size_t i = 0; i < s->members_count && i < FITNESS_MEMBERS_MAX; i++)
        hidden |= (uint32_t)is_out_of_sight(s, earlier, &s->members[i]) << i;
    return standing_failures_tolerated(s, hidden);
}

static bool all_answer(const coord_status *s)
{
    for (size_t i = 0; i < s->members_count; i++)
        if (s->members[i].pid == 0)
            return false;
    return true;
}

static void check_service(struct findings *f, const coord_status *s, const coord_status *earlier)
{
    const struct kind *kind = kind_of(s->list);
    char text[STANDING_BYTES];
    if (leader_hangs(s)) {
        findings_remedy(
            findings_add(f, CRITICAL, "leader", 0,
                         "member %u leads, but hangs: no member has heard it for %" PRIu64 " ms",
                         s->unreachable_leader, leader_silent_ms(s)),
            "kill its process, or wait until its lease ends");
    } else if (!standing_serves(s)) {
        standing_text(s, text);
        findings_remedy(findings_add(f, CRITICAL, "leader", 0, "%s", text), "%s",
                        way_to_service(s, earlier));
    } else if (s->members_count > 1 && failures_tolerated(s, earlier) <= 0) {
        findings_remedy(findings_add(f, CRITICAL, "majority", 0,
                                     "one more failure stops the cell of %zu voters",
                                     s->members_count),
                        "%s",
                        s->members_count == 2 ? kind->pair
                        : all_answer(s)       ? "stop no member until the other findings are mended"
                                              : kind->fragile);
    }
    if (s->list->epoch_wait_ms != 0)
        findings_remedy(findings_add(f, WARNING, "epoch", 0,
                                     "no client is served for %" PRIu64
                                     " s, until the leases from before the %s have ended",
                                     (s->list->epoch_wait_ms + 999) / 1000,
                                     s->list->memory ? "founding" : "restore"),
                        "wait; 'coordctl status' shows the time left");
    if (s->state_bytes_max != 0 && is_nearly_used(s->state_bytes, s->state_bytes_max))
        findings_remedy(findings_add(f, s->state_bytes >= s->state_bytes_max, "memory", 0,
                                     "the state takes %" PRIu64 " of its %" PRIu64
                                     " MiB; at the limit, writes are refused",
                                     s->state_bytes >> 20, s->state_bytes_max >> 20),
                        "delete nodes with 'coordctl rm -r PATH', or restart the members with a "
                        "larger --state-mib");
}

static void check_zones(struct findings *f, const coord_member_list *list)
{
    size_t count;
    const char *zone = roster_critical_zone(list, &count);
    if (zone != NULL)
        findings_remedy(
            findings_add(f, WARNING, "zone", 0,
                         "%zu of %zu voters are in zone %s; losing it leaves no majority", count,
                         roster_voters_count(list), zone),
            list->memory
                ? "start a seat on a machine in another zone, then: coordctl member set ID --zone "
                  "ZONE"
                : "start a seat on a machine in another zone; without seats: coordctl member "
                  "replace ID --force --zone ZONE");
}

static const char *version_of(const coord_status *s, uint32_t id)
{
    for (size_t i = 0; i < s->servers_count; i++)
        if (s->members[i].id == id)
            return s->members[i].version;
    return "";
}

static void check_versions(struct findings *f, const coord_status *s)
{
    uint32_t newest = roster_level_offered(s->list);
    const coord_member_info *model = NULL;
    for (size_t i = 0; i < s->list->count; i++) {
        const coord_member_info *m = s->list->members[i];
        if (version_of(s, m->id)[0] != '\0' && m->program_level == newest &&
            (model == NULL || m->id == s->leader))
            model = m;
    }
    for (size_t i = 0; model != NULL && i < s->list->count; i++) {
        const coord_member_info *m = s->list->members[i];
        const char *own = version_of(s, m->id), *other = version_of(s, model->id);
        if (own[0] != '\0' && (m->program_level != newest || strcmp(own, other) != 0))
            findings_remedy(
                findings_add(
                    f, WARNING, "version", m->id,
                    "member %u runs %s (feature level %u), but member %u runs %s (level %u)", m->id,
                    own, m->program_level, model->id, other, newest),
                "install the same coordd everywhere and restart one member at a time; 'coordctl "
                "level' shows the progress");
    }
}

static bool is_of_outvoted(const coord_status *s, size_t warning)
{
    return strcmp(s->warning_kinds[warning], "outvoted") == 0;
}

static void check_warning(struct findings *f, const coord_status *s, size_t i)
{
    const char *kind = s->warning_kinds[i], *text = s->warnings[i],
               *remedy = s->warning_remedies[i];
    size_t length = strlen(text) - (remedy != NULL ? strlen("; ") + strlen(remedy) : 0);
    findings_remedy(
        findings_add(f, is_of_outvoted(s, i) ? CRITICAL : WARNING, kind, s->warning_members[i],
                     "%.*s", (int)length, text),
        "%s",
        remedy != NULL ? remedy
        : strcmp(kind, "network") == 0
            ? "repair the network between the members; if its address has changed: coordctl "
              "member move ID HOST:PORT"
            : "correct the files in its tls_dir; 'coordctl cert show DIR' examines them");
}

bool findings_of_outvoted(struct findings *f, const coord_status *status)
{
    bool any = false;
    for (size_t i = 0; i < status->warnings_count; i++) {
        bool is_new = is_of_outvoted(status, i);
        any |= is_new;
        for (size_t k = 0; is_new && k < f->count; k++)
            is_new = f->list[k].member != status->warning_members[i] ||
                     strcmp(f->list[k].check, status->warning_kinds[i]) != 0;
        if (is_new)
            check_warning(f, status, i);
    }
    return any;
}

/* ---- one member ---- */

/* The command that gives a member's place to another machine. A memory cell has none. */
static const char *replacement(const coord_member_list *list, uint32_t id, bool force,
                               char ret[REPLACEMENT_BYTES])
{
    const coord_member_info *m = roster_find(list, id);
    if (list->memory && m != NULL)
        snprintf(ret, REPLACEMENT_BYTES, "stop it, and start another machine with --seat %u",
                 m->seat);
    else
        snprintf(ret, REPLACEMENT_BYTES, "coordctl member replace %u%s", id,
                 force ? kind_of(list)->replace_running : kind_of(list)->replace_silent);
    return ret;
}

const char *findings_for_refusal(unsigned cause)
{
    if ((cause & CAUSE_SEAT_EMPTY) == 0)
        return way_to_admission(cause);
    if ((cause & CAUSE_ALL_SEATS_EMPTY) != 0)
        return "for a new cell, run 'coordctl found'; if it has served before, check the mounts, "
               "and then see 'coordd restore --help'";
    return "an empty seat needs a leader, or all other seats for a founding; its log says what to "
           "do";
}

/* The member's replacement follows. The status does not say whether a cell has seats, but one in
 * its first epoch comes from `coordd init`. */
static const char *remedy_for_silent(const coord_member_list *list)
{
    if (list->memory)
        return "start it with its usual 'coordd serve --memory'; if the machine is faulty";
    if (list->byzantine || list->epoch <= 1)
        return "start it with " FINDINGS_START "; if its data is lost";
    return "start it with " FINDINGS_START
           "; if its data is lost, a seat needs only an empty directory; without seats";
}

static void check_role(struct findings *f, const coord_status *s, const coord_status *earlier,
                       const coord_member *m)
{
    const coord_member_list *list = s->list;
    char how[REPLACEMENT_BYTES];
    if ((is_out_of_sight(s, earlier, m) || leads_out_of_sight(s, earlier, m->id)) && turns_away(m))
        findings_remedy(
            findings_add(f, WARNING, "descriptors", m->id,
                         "member %u at %s works, but closes new connections: it is probably out of "
                         "file descriptors, or at its limit of connections",
                         m->id, m->address),
            "its log names the limit; restart it with a higher LimitNOFILE, 'ulimit -n' or "
            "--connections");
    else if (is_out_of_sight(s, earlier, m))
        findings_remedy(findings_add(f, WARNING, "reach", m->id,
                                     "member %u at %s answered the leader %" PRIu64
                                     " ms ago, but does not answer this machine%s%s",
                                     m->id, m->address, roster_find(list, m->id)->silent_ms,
                                     m->unreached[0] != '\0' ? ": " : "", m->unreached),
                        REPAIR_THE_WAY);
    else if (m->pid == 0 && findings_for_refusal(m->cause) != NULL)
        findings_remedy(findings_add(f, WARNING, "member", m->id,
                                     "member %u at %s does not answer: %s", m->id, m->address,
                                     m->unreached),
                        "%s", findings_for_refusal(m->cause));
    else if (m->pid == 0 && !leads_out_of_sight(s, earlier, m->id))
        findings_remedy(findings_add(f, WARNING, "member", m->id,
                                     "member %u at %s does not answer%s%s", m->id, m->address,
                                     m->unreached[0] != '\0' ? ": " : "", m->unreached),
                        "%s: %s", remedy_for_silent(list), replacement(list, m->id, false, how));
    else if (strcmp(m->role, "quarantined") == 0)
        findings_remedy(
            findings_add(
                f, CRITICAL, "state", m->id,
                "the state of member %u differs from the majority's; it is fetching a snapshot",
                m->id),
            "check its memory and disk, and confirm the repair: coordctl hash");
    else if (m->crowded)
        findings_remedy(
            findings_add(f, CRITICAL, "state", m->id,
                         "member %u has no state, and has reached its unapplied-log limit", m->id),
            "let it reach a member that has a state; 'coordctl status' shows which run");
}

static void check_honesty(struct findings *f, const coord_member_list *list,
                          const coord_member_info *m)
{
    char how[REPLACEMENT_BYTES];
    if (m->lied)
        findings_remedy(findings_add(f, CRITICAL, "liar", m->id,
                                     "member %u has lied, and three members hold the proof", m->id),
                        "take its machine off the network; then: %s",
                        replacement(list, m->id, false, how));
}

static void check_lag(struct findings *f, const coord_member_list *list, const coord_member_info *m,
                      const coord_member_info *earlier)
{
    char how[REPLACEMENT_BYTES];
    if (m->alive && m->behind > FINDINGS_LAG_SLOTS && earlier->behind > FINDINGS_LAG_SLOTS)
        findings_remedy(findings_add(f, WARNING, "lag", m->id,
                                     "member %u is %" PRIu64 " log entries behind%s", m->id,
                                     m->behind,
                                     m->transfer_bytes != 0 ? ", and is receiving a snapshot" : ""),
                        "check its disk and network; if it does not catch up: %s",
                        replacement(list, m->id, true, how));
}

static void check_disk_latency(struct findings *f, const coord_status *s,
                               const coord_member_info *m)
{
    char how[REPLACEMENT_BYTES], move[SLOWNESS_COMMAND_BYTES];
    if (!slowness_of_disk(m))
        return;
    const bool moves = m->id == s->leader && slowness_hand_over(s, move) != NULL;
    findings_remedy(findings_add(f, WARNING, "disk-latency", m->id,
                                 "the disk of member %u is slow: a log commit takes %" PRIu64 " ms",
                                 m->id, m->vitals.sync_us / 1000),
                    "%s%s%sgive it a disk of its own, or a faster one: %s", moves ? "run '" : "",
                    moves ? move : "", moves ? "'; then " : "",
                    replacement(s->list, m->id, true, how));
}

static void check_machine(struct findings *f, const coord_status *s, const coord_member_info *m)
{
    const coord_vitals *v = &m->vitals;
    bool is_scarce = v->disk_free_bytes >> 30 < FINDINGS_DISK_GIB &&
                     v->disk_free_bytes < v->disk_bytes / 100 * (100 - FINDINGS_DISK_PERCENT);
    if (v->disk_full || is_scarce)
        findings_remedy(
            findings_add(f, v->disk_full, "disk-space", m->id,
                         "the disk of member %u is %sfull: %" PRIu64 " of %" PRIu64 " MiB are free",
                         m->id, v->disk_full ? "" : "nearly ", v->disk_free_bytes >> 20,
                         v->disk_bytes >> 20),
            "free space beside its data directory, or delete nodes: coordctl rm -r PATH");
    check_disk_latency(f, s, m);
    if (v->files_percent >= FINDINGS_FILES_PERCENT)
        findings_remedy(findings_add(f, WARNING, "descriptors", m->id,
                                     "member %u uses about %u %% of its %u file descriptors; near "
                                     "the limit it refuses clients",
                                     m->id, v->files_percent, v->files_max),
                        "restart it with a higher LimitNOFILE or 'ulimit -n', or limit the "
                        "clients: coordctl quota set --who anyone connections=N");
}

static void check_certificate(struct findings *f, const coord_member_info *m)
{
    if (m->certificate_ends_soon) {
        struct finding *found =
            m->certificate_days < 0
                ? findings_add(f, CRITICAL, "certificate", m->id,
                               "the certificate of member %u has expired", m->id)
                : findings_add(f, WARNING, "certificate", m->id,
                               "the certificate of member %u expires in %d days", m->id,
                               m->certificate_days);
        findings_remedy(found,
                        "coordctl cert renew DIR member-%u, and copy that folder to its tls_dir",
                        m->seat);
    }
    if (m->has_certificate && m->plain_connections > 0)
        findings_remedy(
            findings_add(f, WARNING, "tls", m->id,
                         "member %u has a certificate, but %u of its connections use none", m->id,
                         m->plain_connections),
            "set COORD_TLS for all clients, then restart it with 'tls = require' in its "
            "settings, or with 'coordd serve --tls require'");
}

/* Only a remark, because the client may have a renewed certificate for its next connection. */
static void check_client(struct findings *f, const coord_connected_certificate *c)
{
    struct finding *found =
        c->days < 0 ? findings_add(f, WARNING, "client-certificate", 0,
                                   "client %s is connected with a certificate that has expired",
                                   c->principal)
                    : findings_add(f, WARNING, "client-certificate", 0,
                                   "client %s is connected with a certificate that expires in %d "
                                   "days",
                                   c->principal, c->days);
    found->remark = true;
    findings_remedy(found, "coordctl cert renew DIR NAME, and copy that folder to each machine of "
                           "this client; the warning ends when they have reconnected");
}

void findings_of_clients(struct findings *f, const coord_status *status)
{
    for (size_t i = 0; i < status->expiring_clients_count; i++)
        check_client(f, &status->expiring_clients[i]);
}

static void check_backup(struct findings *f, const coord_member_info *m, int64_t now_ms)
{
    char age[UNITS_TIME_BYTES], every[UNITS_TIME_BYTES];
    uint64_t own_now_ms = (uint64_t)now_ms + (uint64_t)m->vitals.clock_offset_ms;
    uint64_t age_ms = m->backup_time_ms != 0 && own_now_ms > m->backup_time_ms
                          ? own_now_ms - m->backup_time_ms
                          : 0;
    struct finding *found = NULL;
    units_format_span(age_ms, age);
    units_format_span(m->backup_every_ms, every);
    if (m->backup_error[0] != '\0')
        found = findings_add(f, WARNING, "backup", m->id, "the last backup of member %u failed: %s",
                             m->id, m->backup_error);
    else if (m->backup_every_ms != 0 && age_ms > 2 * m->backup_every_ms + BACKUP_SLACK_MS)
        found = findings_add(f, WARNING, "backup", m->id,
                             "the newest backup of member %u is %s old, but one is due every %s",
                             m->id, age, every);
    if (found != NULL)
        findings_remedy(found,
                        "check its backup_dir and its log; until then: coordctl backup FILE");
}

/* ---- clocks ---- */

static int64_t distance(int64_t a, int64_t b)
{
    uint64_t gap = a > b ? (uint64_t)a - (uint64_t)b : (uint64_t)b - (uint64_t)a;
    return gap > INT64_MAX ? INT64_MAX : (int64_t)gap;
}

/* The offset that most clocks agree with. This machine's is 0, and wins a tie. */
static int64_t common_offset(const coord_member_list *list)
{
    int64_t best = 0;
    size_t most = 0;
    for (size_t i = 0; i <= list->count; i++) {
        int64_t offset = i == 0 ? 0 : list->members[i - 1]->vitals.clock_offset_ms;
        size_t agreeing = distance(offset, 0) <= FINDINGS_CLOCK_MS;
        for (size_t k = 0; k < list->count; k++)
            agreeing +=
                list->members[k]->vitals.known &&
                distance(offset, list->members[k]->vitals.clock_offset_ms) <= FINDINGS_CLOCK_MS;
        if (agreeing > most) {
            most = agreeing;
            best = offset;
        }
    }
    return best;
}

static void add_clock(struct findings *f, uint32_t member, int64_t offset, int64_t common)
{
    char span[UNITS_TIME_BYTES], whose[UNITS_TIME_BYTES] = "this machine";
    units_format_span((uint64_t)distance(offset, common), span);
    if (member != 0)
        snprintf(whose, sizeof(whose), "member %u", member);
    findings_remedy(findings_add(f, WARNING, "clock", member, "the clock of %s is %s %s the others",
                                 whose, span, offset > common ? "ahead of" : "behind"),
                    "synchronise it there: timedatectl set-ntp true");
}

void findings_of_skew(struct findings *f, uint32_t member, int64_t ppm)
{
    char whose[UNITS_TIME_BYTES] = "this machine";
    if (distance(ppm, 0) <= CLOCK_SKEW_PPM_MAX)
        return;
    if (member != 0)
        snprintf(whose, sizeof(whose), "member %u", member);
    findings_remedy(findings_add(f, WARNING, "clock", member,
                                 "the raw clock of %s runs %.1f %% %s than its corrected clock; "
                                 "leases are safe only while one of them is right",
                                 whose, (double)distance(ppm, 0) / 1e4,
                                 ppm > 0 ? "faster" : "slower"),
                    "check its clock source and its time daemon: chronyc tracking");
}

static void check_clocks(struct findings *f, const coord_member_list *list,
                         const coord_member_list *earlier)
{
    int64_t common = common_offset(list), common_before = common_offset(earlier);
    if (distance(common, 0) > FINDINGS_CLOCK_MS && distance(common_before, 0) > FINDINGS_CLOCK_MS)
        add_clock(f, 0, 0, common);
    for (size_t i = 0; i < list->count; i++) {
        const coord_member_info *m = list->members[i], *before = roster_find(earlier, m->id);
        if (m->vitals.known && distance(m->vitals.clock_offset_ms, common) > FINDINGS_CLOCK_MS &&
            before != NULL && before->vitals.known &&
            distance(before->vitals.clock_offset_ms, common_before) > FINDINGS_CLOCK_MS)
            add_clock(f, m->id, m->vitals.clock_offset_ms, common);
    }
}

/* ---- the quorum ---- */

/* Whether another finding says already why the member does not count. */
static bool is_explained(const coord_status *s, const coord_member *m)
{
    for (size_t i = 0; i < s->warnings_count; i++)
        if (s->warning_members[i] == m->id && strcmp(s->warning_kinds[i], "tls") != 0)
            return true;
    return m->crowded || strcmp(m->role, "quarantined") == 0;
}

static void check_links(struct findings *f, const coord_status *s, const coord_status *earlier)
{
    const struct mesh now = standing_mesh(s), before = standing_mesh(earlier);
    for (uint32_t a = 0; a < FITNESS_MEMBERS_MAX; a++)
        for (uint32_t b = a + 1; b < FITNESS_MEMBERS_MAX; b++)
            if (mesh_is_cut(&now, a, b) && mesh_is_cut(&before, a, b))
                findings_remedy(findings_add(f, WARNING, "network", s->members[a].id,
                                             "members %u and %u have no link to each other",
                                             s->members[a].id, s->members[b].id),
                                "repair the network between %s and %s before you stop the leader",
                                s->members[a].address, s->members[b].address);
}

void findings_of_quorum(struct findings *f, const coord_status *s, const coord_status *earlier)
{
    const coord_member_info *leader = roster_find(s->list, s->leader);
    const uint32_t lease_ms = leader != NULL ? leader->lease_ms : 0;
    for (const coord_member *m = s->members; m < s->members + s->members_count; m++) {
        const coord_member_info *listed = roster_find(s->list, m->id);
        if (listed != NULL && listed->unfit != NULL && !is_explained(s, m))
            findings_remedy(
                findings_add(f, WARNING, "quorum", m->id,
                             "member %u does not count towards the quorum: %s", m->id,
                             listed->unfit),
                "stop no other member meanwhile; if this lasts, read its log and check its disk");
        else if (slowness_of_link(leader, listed) &&
                 slowness_of_link(leader, roster_find(earlier->list, m->id))) /* false for NULL */
            findings_remedy(
                findings_add(f, WARNING, "link-latency", m->id,
                             "the link to member %u is slow: a round trip takes %" PRIu64
                             " ms, and the lease is %u ms",
                             /* NOLINTNEXTLINE(clang-analyzer-core.NullDereference) */
                             m->id, listed->round_trip_us / 1000, lease_ms),
                "repair the network; if the distance is intended, restart the members with a "
                "larger --lease-ms");
    }
    check_links(f, s, earlier);
}

void findings_of_status(struct findings *f, const coord_status *status, const coord_status *earlier,
                        int64_t now_unix_ms)
{
    const coord_member_list *list = status->list;
    check_service(f, status, earlier);
    for (size_t i = 0; i < status->servers_count; i++)
        check_role(f, status, earlier, &status->members[i]);
    check_versions(f, status);
    for (size_t i = 0; i < list->count; i++) {
        const coord_member_info *m = list->members[i];
        const coord_member_info *before =
            earlier != NULL ? roster_find(earlier->list, m->id) : NULL;
        if (before != NULL)
            check_lag(f, list, m, before);
        check_machine(f, status, m);
        findings_of_skew(f, m->id, m->clock_skew_ppm);
        check_honesty(f, list, m);
        check_certificate(f, m);
        check_backup(f, m, now_unix_ms);
    }
    if (earlier != NULL) {
        findings_of_quorum(f, status, earlier);
        check_clocks(f, list, earlier->list);
    }
    for (size_t i = 0; i < status->warnings_count; i++)
        check_warning(f, status, i);
    findings_of_clients(f, status);
    check_zones(f, list);
    slowness_find(f, status);
}

/* ---- several cells ---- */

static bool is_first_of_server(const coord_cell_listing *l, size_t row)
{
    return row == 0 || strcmp(l->cells[row - 1]->address, l->cells[row]->address) != 0;
}

/* Whether the server whose rows begin at `first` has the cell, but not as its first. */
static bool serves_later(const coord_cell_listing *l, size_t first, const char *id)
{
    for (size_t i = first + 1; i < l->count && !is_first_of_server(l, i); i++)
        if (id[0] != '\0' && strcmp(l->cells[i]->id, id) == 0)
            return true;
    return false;
}

/* Servers with different sets of cells may have to differ in the first, so only a swap counts. */
void findings_of_cells(struct findings *f, const coord_cell_listing *l)
{
    for (size_t i = 0; i < l->count; i++) {
        for (size_t k = i + 1; is_first_of_server(l, i) && k < l->count; k++) {
            const coord_cell_info *a = l->cells[i], *b = l->cells[k];
            if (!is_first_of_server(l, k) || !serves_later(l, i, b->id) ||
                !serves_later(l, k, a->id))
                continue;
            findings_remedy(
                findings_add(f, WARNING, "cells", 0,
                             "a client that names no cell reaches %s through %s, but %s through %s",
                             a->name, a->address, b->name, b->address),
                "restart one of them, so that all have the same default_cell");
            return;
        }
    }
}

/* ---- quotas ---- */

void findings_of_quotas(struct findings *f, const coord_quota_listing *listing)
{
    for (const coord_quota *q = listing->quotas; q < listing->quotas + listing->count; q++) {
        const char *subject = q->who != NULL ? q->who : q->path;
        for (uint32_t kind = 0; kind < QUOTA_KINDS_COUNT; kind++) {
            const coord_quota_limit *l = coord_quota_limit_of(q, kind);
            if (l == NULL || l->limit == COORD_QUOTA_NONE || l->used == 0 ||
                !is_nearly_used(l->used, l->limit))
                continue;
            char *word = text_for_shell(subject);
            findings_remedy(findings_add(f, l->used >= l->limit, "quota", 0,
                                         "%s uses %" PRIu64 " of its quota %s=%" PRIu64, subject,
                                         l->used, quota_kind_word(kind), l->limit),
                            "free some, or raise it: coordctl quota set %s%s %s=%" PRIu64,
                            q->who != NULL ? "--who " : "", word, quota_kind_word(kind),
                            2 * l->used);
            free(word);
        }
    }
}
