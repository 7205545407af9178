/* byzantine.c - see byzantine.h. */
#include "libcoord/src/byzantine/byzantine.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/byzantine/jury/agreed_status.h"
#include "libcoord/src/byzantine/outvoted.h"
#include "libcoord/src/ops/download.h"
#include "libcoord/src/ops/member_list.h"
#include "libcoord/src/ops/survey.h"

enum { OWN_WARNINGS_MAX = 8 }; /* TLS warnings shown per member; further ones are dropped */

typedef Coord__V1__MemberStatus status;

/* ---- status ---- */

#define FIGURE(name, value)               \
    static uint64_t name(const status *m) \
    {                                     \
        return value;                     \
    }
FIGURE(applied_of, m->applied)
FIGURE(revision_of, m->revision)
FIGURE(level_of, m->level)
FIGURE(rise_of, m->level_rise_ms)
FIGURE(wait_of, m->epoch_wait_ms)
FIGURE(bytes_of, m->state_bytes)
FIGURE(bytes_max_of, m->state_bytes_max)
FIGURE(key_set_of, m->byzantine != NULL ? m->byzantine->term : 0)
FIGURE(view_of, m->byzantine != NULL ? m->byzantine->view : 0)

/* What is known of the cell, in the form of one honest server's status. */
struct consensus {
    status cell;
    uint8_t id[CELL_ID_BYTES];
    Coord__V1__MemberInfo members[JURY_MEMBERS], *list[JURY_MEMBERS];
};

static void find_consensus(struct consensus *k, const struct coord_client *client,
                           const struct agreed_status *t,
                           const char *const reached_at[JURY_MEMBERS])
{
    const uint64_t applied = agreed_floor(t, applied_of);
    CHECK(hex_decode(client->cell, k->id, sizeof k->id));
    k->cell = (status)COORD__V1__MEMBER_STATUS__INIT;
    k->cell.cell = (ProtobufCBinaryData){sizeof k->id, k->id};
    k->cell.cell_name = unconst(client->cell_name);
    k->cell.epoch = (uint64_t)ns_max(1, (int64_t)atomic_load(&client->epoch));
    k->cell.leader = agreed_leader(t);
    for (uint32_t i = 0; i < JURY_MEMBERS; i++) {
        Coord__V1__MemberInfo *m = k->list[i] = &k->members[i];
        const char *address = agreed_address(t, i + 1);
        *m = (Coord__V1__MemberInfo)COORD__V1__MEMBER_INFO__INIT;
        m->id = i + 1;
        m->role = COORD__V1__MEMBER_INFO__ROLE__VOTER;
        m->address = unconst(address != NULL ? address : reached_at[i]);
        m->alive = m->ready = t->of[i] != NULL;
        m->program_level = m->alive ? t->of[i]->program_level : 0;
        k->cell.level_hold |= m->alive && t->of[i]->level_hold; /* one member can hold the level */
        m->behind = m->alive && t->of[i]->applied < applied ? applied - t->of[i]->applied : 0;
    }
}

/* Returns a copy of a member's status for survey_note, which trusts it. So the member's claims
 * about the cell's identity, leader, member list, level and size are replaced. */
static status own_word(const status *said, uint32_t id, struct consensus *k,
                       const struct agreed_status *t)
{
    status m = *said;
    m.id = id;
    m.address = k->members[id - 1].address;
    m.cell = k->cell.cell;
    m.cell_name = k->cell.cell_name;
    m.epoch = k->cell.epoch;
    m.leader = k->cell.leader;
    m.role = unconst(id == m.leader                       ? "leader"
                     : strcmp(said->role, "waiting") == 0 ? "waiting"
                                                          : "follower");
    m.list = k->list;
    m.n_list = JURY_MEMBERS;
    m.n_members = m.n_awaited = 0;
    m.n_tls_warnings = m.n_tls_warnings < OWN_WARNINGS_MAX ? m.n_tls_warnings : OWN_WARNINGS_MAX;
    m.list_version = m.auto_after_ms = m.leader_silent_ms = m.quorum_trip_us = 0;
    m.configuration = 0;
    m.byzantine = NULL;
    m.memory = m.crowded = false;
    m.level_hold = k->cell.level_hold;
    m.level_rise_ms = m.level_hold ? 0 : agreed_floor(t, rise_of);
    m.level = (uint32_t)agreed_floor(t, level_of);
    m.epoch_wait_ms = agreed_floor(t, wait_of);
    m.state_bytes = agreed_floor(t, bytes_of);
    m.state_bytes_max = agreed_floor(t, bytes_max_of);
    return m;
}

static const struct {
    const char *kind, *text, *remedy;
} absences[] = {
    [ABSENCE_OTHER_CELL] = {"address", "names another cell or epoch than the others",
                            "restore it like them, or replace it"},
    [ABSENCE_OTHER_START] =
        {"state",
         "takes no part, because it began with another members.pem, backup, wait or release than "
         "the "
         "others",
         "keep DIR/tls, which has its only key; delete the rest of DIR, and make it again with "
         "their files"},
    [ABSENCE_NO_STATE] = {"state", "takes no part until it has fetched the state",
                          "if this lasts, read its log"},
    [ABSENCE_CUT_OFF] = {"network", "runs, but three members have no link to it",
                         "repair the network, or look for `link-rejected` in its log"},
};

static const char *admitted_by(const status *m)
{
    return m != NULL && m->byzantine != NULL ? m->byzantine->admitted_hash : "";
}

static void add_verdicts(coord_status *s, const struct agreed_status *t)
{
    s->revision = agreed_floor(t, revision_of);
    s->state_bytes = agreed_floor(t, bytes_of);
    s->state_bytes_max = agreed_floor(t, bytes_max_of);
    s->list->byzantine = true;
    s->list->term = agreed_floor(t, key_set_of);
    s->list->view = agreed_floor(t, view_of);
    for (uint32_t id = 1; id <= JURY_MEMBERS; id++) {
        const enum agreed_absence absence = agreed_absence(t, id);
        coord_member_info *m = member_list_find(s->list, id);
        m->lied = agreed_liar(t, id);
        m->enforces_admitted = admitted_by(t->of[id - 1])[0] != '\0';
        if (absence == ABSENCE_NONE)
            continue;
        survey_warn(s, absences[absence].kind, id, absences[absence].remedy, "member %u %s", id,
                    absences[absence].text);
        m->ready = false;
        m->unfit = "it takes no part";
        s->cut_off_count += !m->lied;
    }
}

/* Compares each member's admitted.txt with the most common one. */
static void warn_of_admission(coord_status *s, const struct agreed_status *t)
{
    uint32_t model = 0, most = 0;
    for (uint32_t i = 0; i < JURY_MEMBERS; i++) {
        uint32_t equal = 0;
        for (uint32_t k = 0; admitted_by(t->of[i])[0] != '\0' && k < JURY_MEMBERS; k++)
            equal += strcmp(admitted_by(t->of[i]), admitted_by(t->of[k])) == 0;
        if (equal > most) {
            most = equal;
            model = i;
        }
    }
    for (uint32_t i = 0; most > 0 && i < JURY_MEMBERS; i++) {
        const char *own = admitted_by(t->of[i]);
        if (t->of[i] == NULL || strcmp(own, admitted_by(t->of[model])) == 0)
            continue;
        if (own[0] == '\0')
            survey_warn(s, "tls", i + 1, "give it the file",
                        "member %u has no admitted.txt, unlike member %u, so it admits anybody "
                        "whom the CA certifies",
                        i + 1, model + 1);
        else
            survey_warn(s, "tls", i + 1, "if this lasts, let their parties compare the files",
                        "the files admitted.txt of members %u and %u differ", i + 1, model + 1);
    }
}

/* Adds an answer to `t`. A replaced machine may still run and answer, so of two answers for one
 * member, the one with the later key set is kept. */
static bool add_latest(struct agreed_status *t, uint32_t id, const Coord__V1__Answer *answer)
{
    if (!agreed_status_add(t, id, answer))
        return false;
    if (key_set_of(t->of[id - 1]) < key_set_of(answer->member))
        t->of[id - 1] = answer->member;
    return true;
}

/* Adds the agreed address of each missing or outdated member to the addresses to ask. Returns
 * whether any was new. */
static bool ask_more(struct survey *survey, const struct agreed_status *t)
{
    const uint64_t key_set = agreed_floor(t, key_set_of);
    uint32_t before = survey->asked.count;
    for (uint32_t id = 1; id <= JURY_MEMBERS; id++) {
        const char *address = agreed_address(t, id);
        if ((t->of[id - 1] == NULL || key_set_of(t->of[id - 1]) < key_set) && address != NULL)
            (void)address_list_add(&survey->asked, address);
    }
    return survey->asked.count > before;
}

static coord_error surveyed(struct call *c, coord_error e)
{
    struct survey *survey = c->state;
    struct agreed_status t = {0};
    const char *reached_at[JURY_MEMBERS] = {"", "", "", "", ""}, *why;
    if (e != COORD_OK)
        return e;
    for (uint32_t i = 0; i < survey->asked.count; i++) {
        uint32_t id = call_reply_member(c, i);
        if (add_latest(&t, id, call_reply(c, i, &why)))
            reached_at[id - 1] = survey->asked.list[i];
        else if (why[0] == '\0')
            why = "the server sent an invalid answer";
        (void)snprintf(survey->why[i], sizeof survey->why[i], "%s", why);
        survey->causes[i] = call_reply_cause(c, i);
    }
    if (c->tries++ == 0 && ask_more(survey, &t))
        return survey_ask(c, surveyed);
    if (agreed_cell(&t) != NULL)
        client_raise_epoch(c->client, agreed_cell(&t)->epoch);
    struct consensus k;
    find_consensus(&k, c->client, &t, reached_at);
    for (uint32_t i = 0; i < survey->asked.count; i++) {
        uint32_t id = call_reply_member(c, i);
        if (id == 0 || t.of[id - 1] == NULL)
            continue;
        const status m = own_word(t.of[id - 1], id, &k, &t);
        survey_note(survey, i, &m);
    }
    e = survey_end(c);
    if (e == COORD_OK) {
        add_verdicts(survey->status, &t);
        warn_of_admission(survey->status, &t);
        outvoted_warn(c->client, survey->status);
        c->result.revision = survey->status->revision;
    }
    return e;
}

/* Gets the status of a Byzantine cell. Most facts about the cell need three answers, whereas a
 * member's own figures rest on its answer alone. */
static coord_error byzantine_status(struct call *c, int64_t wait_ms)
{
    survey_begin(c, wait_ms);
    c->tries = 0;
    return survey_ask(c, surveyed);
}

static coord_error take_list(struct call *c, coord_error e)
{
    coord_status *s = unconst(c->result.status);
    if (e == COORD_OK) {
        c->result.members = s->list;
        s->list = NULL;
    }
    coord_status_free(s);
    c->result.status = NULL;
    return e;
}

static coord_error ask_members(struct call *c, const Coord__V1__Admin *change, const uint8_t *key,
                               const char *address)
{
    if (change == NULL) { /* no change: return the member list from the status */
        call_then(c, take_list);
        return byzantine_status(c, ns_max(0, unary_wait_ms(c->deadline_ns, INT64_MAX)));
    }
    if (change->op_case == COORD__V1__ADMIN__OP_RAISE_LEVEL && change->raise_level->n_without > 0)
        return fail(COORD_ERR_UNSUPPORTED, "the level of a Byzantine cell rises only with all five "
                                           "members; replace one that is lost");
    if (change->op_case == COORD__V1__ADMIN__OP_RAISE_LEVEL ||
        change->op_case == COORD__V1__ADMIN__OP_HOLD)
        return byzantine_level(c, change->op_case == COORD__V1__ADMIN__OP_HOLD);
    if (key != NULL)
        return byzantine_replace(c, change->replace->id, key, address);
    if (change->op_case == COORD__V1__ADMIN__OP_REPLACE)
        return fail(COORD_ERR_UNSUPPORTED,
                    "a Byzantine cell needs the new machine's key and "
                    "address; `coordctl member replace` takes --cert and --address");
    return fail(COORD_ERR_UNSUPPORTED,
                "a Byzantine cell keeps its five members and their roles; "
                "`coordctl member replace` gives a member another machine or address");
}

/* ---- step-down ---- */

const Coord__V1__Answer *byzantine_verdict(const struct call *c, uint32_t asked_count)
{
    const Coord__V1__Answer *said[JURY_MEMBERS] = {0};
    for (uint32_t i = 0; i < asked_count; i++) {
        const char *why;
        const Coord__V1__Answer *a = call_reply(c, i, &why);
        if (a != NULL && call_reply_member(c, i) != 0)
            said[call_reply_member(c, i) - 1] = a;
    }
    for (int i = 0; i < JURY_MEMBERS; i++) {
        int equal = 0;
        for (int k = 0; said[i] != NULL && k < JURY_MEMBERS; k++)
            equal += said[k] != NULL && said[k]->status == said[i]->status &&
                     said[k]->reason == said[i]->reason &&
                     strcmp(said[k]->message, said[i]->message) == 0;
        if (equal >= AGREED_QUORUM)
            return said[i];
    }
    return NULL;
}

/* Judges the answers to a step-down. The view ends once three servers suspect the leader. */
static coord_error suspected(struct call *c, coord_error e)
{
    const struct address_list *asked = c->state;
    char reasons[DETAIL_BYTES] = "";
    if (e != COORD_OK)
        return fail(COORD_ERR_MAYBE_APPLIED, "cancelled");
    const Coord__V1__Answer *verdict = byzantine_verdict(c, asked->count);
    if (verdict != NULL) {
        e = call_take_answer(c, verdict, NULL);
        c->result.revision = 0;
        return e;
    }
    for (uint32_t i = 0; i < asked->count; i++) {
        const char *why;
        const Coord__V1__Answer *a = call_reply(c, i, &why);
        if (a == NULL || client_status_of(a) != ERR_OK)
            reason_add(reasons, asked->list[i], a != NULL ? a->message : why);
    }
    return fail(COORD_ERR_MAYBE_APPLIED, "fewer than three servers confirmed: %s", reasons);
}

/* Sends the step-down to all servers. It names the next leader, so that a server that gets it late
 * does not depose that one too. */
static coord_error leader_known(struct call *c, coord_error e)
{
    Coord__V1__StepDown m = COORD__V1__STEP_DOWN__INIT;
    const struct survey *survey = c->state;
    const uint32_t leader = survey->named_leader, to = c->flags;
    coord_status_free(unconst(c->result.status));
    c->result.status = NULL;
    c->result.revision = 0;
    if (e != COORD_OK || (to != 0 && to == leader))
        return e;
    if (leader == 0)
        return fail(COORD_ERR_UNAVAILABLE, "no three servers name the same leader");
    m.to = leader % JURY_MEMBERS + 1;
    if (to != 0 && to != m.to)
        return fail(COORD_ERR_UNSUPPORTED,
                    "the members of a Byzantine cell lead in turn, and member %u is next", m.to);
    return call_ask_all(c, EXECUTE_OF(STEP_DOWN, step_down, &m), &survey->asked, 0,
                        unary_wait_ms(c->deadline_ns, client_patience_ms(c->client)), suspected);
}

static coord_error byzantine_step_down(struct call *c, uint32_t to)
{
    c->flags = to;
    call_then(c, leader_known);
    return byzantine_status(c, ns_max(0, unary_wait_ms(c->deadline_ns, INT64_MAX) / 2));
}

const struct cell_kind byzantine_cell = {
    .transport = &byzantine_transport,
    .status = byzantine_status,
    .step_down = byzantine_step_down,
    .backup = download_check_begin,
    .members = ask_members,
    /* These limits are low, because a hostile message can grow sixty times when it is unpacked. */
    .answer_bytes_max = 4 << 20,
    .status_bytes_max = 64 << 10,
    .beats_bytes_max = 2 << 20,
    .addresses_max = 0, /* status_poll.c takes them from three equal answers */
    .silence = "the Byzantine cell did not answer",
    .no_sessionless = "a Byzantine cell serves no request without a session",
    .no_activity = "a Byzantine cell reports no activity",
};
