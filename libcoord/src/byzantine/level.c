/* level.c - holds or raises the feature level of a Byzantine cell.
 *
 * The call gets the member list, and fails if a member's program prevents the rise. Then it sends
 * the request to all, pauses and gets the list again, until the list is as asked for.
 *
 * c->flags says whether the call holds, and whether it has sent its request. */
#include "libcoord/src/byzantine/byzantine.h"
#include "libcoord/src/byzantine/jury/jury.h"
#include "libcoord/src/ops/member_list.h"
#include "libcoord/src/ops/survey.h"

enum { HOLDS = 1, SENT = 2 };
enum { PAUSE_MS = 200 };

static call_step get_list;

static coord_error give_up(const struct call *c, coord_error e)
{
    return (c->flags & SENT) == 0
               ? e
               : fail(COORD_ERR_MAYBE_APPLIED, "the members have not confirmed the request; "
                                               "`coordctl level` shows each one's level");
}

/* Judges the answers to the request. One upgraded member is enough to hold the level, so the
 * refusal of a hold by older programs is final only if no member has accepted it. */
static coord_error requested(struct call *c, coord_error e)
{
    const struct survey *survey = c->state;
    const Coord__V1__Answer *denial = NULL;
    uint32_t taken = 0;
    if (e != COORD_OK)
        return give_up(c, e);
    const Coord__V1__Answer *verdict = byzantine_verdict(c, survey->asked.count);
    for (uint32_t i = 0; i < survey->asked.count; i++) {
        const char *why;
        const Coord__V1__Answer *a = call_reply(c, i, &why);
        if (a != NULL && client_status_of(a) == ERR_UNSUPPORTED && (c->flags & HOLDS) == 0)
            return fail(COORD_ERR_UNSUPPORTED,
                        "the feature level cannot rise: the member at %s has level_after = never; "
                        "its party must restart it without that",
                        survey->asked.list[i]);
        taken += a != NULL && client_status_of(a) == ERR_OK;
        denial = a != NULL && client_status_of(a) == ERR_PERMISSION ? a : denial;
    }
    if (verdict != NULL && client_status_of(verdict) == ERR_PERMISSION)
        return call_take_answer(c, verdict, NULL);
    if (verdict != NULL && taken == 0)
        return call_take_answer(c, denial != NULL ? denial : verdict, NULL);
    return call_pause(c, PAUSE_MS, get_list);
}

static coord_error send_request(struct call *c)
{
    const struct survey *survey = c->state;
    Coord__V1__LevelHold hold = COORD__V1__LEVEL_HOLD__INIT;
    Coord__V1__LevelRaise raise = COORD__V1__LEVEL_RAISE__INIT;
    Coord__V1__Admin m = COORD__V1__ADMIN__INIT;
    if ((c->flags & HOLDS) != 0) {
        m.op_case = COORD__V1__ADMIN__OP_HOLD;
        m.hold = &hold;
    } else {
        m.op_case = COORD__V1__ADMIN__OP_RAISE_LEVEL;
        m.raise_level = &raise;
    }
    c->flags |= SENT;
    return call_ask_all(c, EXECUTE_OF(ADMIN, admin, &m), &survey->asked, 0,
                        unary_wait_ms(c->deadline_ns, client_patience_ms(c->client)), requested);
}

static uint32_t highest_level(coord_member_list *list)
{
    uint32_t level = list->level;
    for (uint32_t id = 1; id <= JURY_MEMBERS; id++)
        level = (uint32_t)ns_max(level, member_list_find(list, id)->program_level);
    return level;
}

static coord_error check_programs(coord_member_list *list, uint32_t level)
{
    for (uint32_t id = 1; id <= JURY_MEMBERS && list->level < level; id++) {
        uint32_t own = member_list_find(list, id)->program_level;
        if (own < level)
            return fail(
                COORD_ERR_UNSUPPORTED,
                "the feature level cannot rise: member %u %s it, then run `coordctl level raise`",
                id,
                own == 0 ? "does not answer; start or replace" : "runs an older program; upgrade");
    }
    return COORD_OK;
}

static coord_error listed(struct call *c, coord_error e)
{
    coord_member_list *list = unconst(c->result.members);
    const bool holds = (c->flags & HOLDS) != 0;
    if (e != COORD_OK)
        return give_up(c, e);
    const uint32_t level = holds ? list->level : highest_level(list);
    if ((c->flags & SENT) != 0 && list->level == level && list->level_hold == holds)
        return COORD_OK;
    if ((c->flags & SENT) == 0)
        e = check_programs(list, level);
    coord_member_list_free(list);
    c->result.members = NULL;
    return e != COORD_OK ? e : send_request(c);
}

static coord_error get_list(struct call *c, coord_error e)
{
    if (e != COORD_OK)
        return give_up(c, e);
    call_then(c, listed);
    return byzantine_cell.members(c, NULL, NULL, NULL);
}

coord_error byzantine_level(struct call *c, bool holds)
{
    c->flags = holds ? HOLDS : 0;
    return get_list(c, COORD_OK);
}
