/* step_down.c - step-down: hands the leadership of the cell to another member. */
#include <inttypes.h>
#include <string.h>

#include "libcoord/base/units.h"
#include "libcoord/src/api/cause.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/cli/signals.h"

static const struct option_row option_to = {
    .name = "to", .kind = OPTION_NUMBER, .argument = "ID", .help = "the new leader (default: any)"};

enum { STEP_DOWN_TRIES_MAX = 3, STEP_DOWN_AGAIN_MS = 1000, LOOK_AGAIN_MS = 50 };

/* 0: nobody leads. Waits until `end_ms` for a server that answers. */
static coord_error leader_now(struct cell *cell, int64_t end_ms, uint32_t *ret)
{
    coord_status *status;
    coord_error error;
    while ((error = coord_status_get(cell->client, cell->deadline_ms, &status)) ==
               COORD_ERR_UNAVAILABLE &&
           signals_now_ms() < end_ms)
        signals_sleep(LOOK_AGAIN_MS);
    if (error != COORD_OK)
        return error;
    *ret = status->leader;
    coord_status_free(status);
    return COORD_OK;
}

/* Waits until `before` no longer leads, or until it has led again for STEP_DOWN_AGAIN_MS. */
static coord_error await_successor(struct cell *cell, uint32_t before, int64_t end_ms,
                                   uint32_t *ret_now)
{
    for (int64_t since_ms = signals_now_ms();; signals_sleep(LOOK_AGAIN_MS)) {
        coord_error error = leader_now(cell, end_ms, ret_now);
        int64_t now_ms = signals_now_ms();
        if (*ret_now == 0)
            since_ms = now_ms;
        if (error != COORD_OK || (*ret_now != 0 && *ret_now != before) || now_ms >= end_ms ||
            now_ms - since_ms >= STEP_DOWN_AGAIN_MS)
            return error;
    }
}

/* The request gets this part of the deadline in any case. Without a leader, its error names the
 * cause. And one silent member can make a status request last a whole short deadline. */
static int64_t reserved_ms(int64_t deadline_ms)
{
    enum { RESERVED_MS_MAX = 2000 };
    return ns_min((deadline_ms + 1) / 2, RESERVED_MS_MAX);
}

static coord_error hand_over(struct cell *cell, const struct arguments *a, uint32_t *ret_before,
                             uint32_t *ret_now)
{
    int64_t end_ms = signals_now_ms() + a->deadline_ms;
    coord_error error = leader_now(cell, end_ms, ret_before);
    while (error == COORD_OK && *ret_before == 0 &&
           signals_now_ms() < end_ms - reserved_ms(a->deadline_ms)) {
        signals_sleep(LOOK_AGAIN_MS);
        error = leader_now(cell, end_ms, ret_before);
    }
    *ret_now = *ret_before;
    if (error != COORD_OK ||
        (option_number(a, &option_to) != 0 && option_number(a, &option_to) == *ret_before))
        return error;
    /* If the successor is slow to stand, the old leader can be elected again. */
    int tries = option_number(a, &option_to) == 0 ? STEP_DOWN_TRIES_MAX : 1;
    int64_t left_ms = ns_max(end_ms - signals_now_ms(), reserved_ms(a->deadline_ms));
    do {
        if (tries-- > 0)
            error = coord_step_down(cell->client, (uint32_t)option_number(a, &option_to), left_ms);
        if (error == COORD_OK)
            error = await_successor(cell, *ret_before, end_ms, ret_now);
        left_ms = end_ms - signals_now_ms();
    } while (error == COORD_OK && *ret_now == *ret_before && left_ms > 0);
    return error;
}

static int force_step_down(struct cell *cell, const struct arguments *a)
{
    uint32_t before = 0, now = 0;
    if (option_number(a, &option_to) > UINT32_MAX)
        return text_fail(EXIT_USAGE, "step-down: --to: there is no such member");
    int code = cell_need_client(cell);
    if (code != EXIT_DONE)
        return code;
    coord_error error = hand_over(cell, a, &before, &now);
    unsigned cause = error == COORD_ERR_UNAVAILABLE ? detail_cause() : 0;
    if ((cause & (CAUSE_SUCCESSOR | CAUSE_UNSAID)) != 0 && option_number(a, &option_to) != 0)
        text_message("step-down: %s%s", cause == CAUSE_UNSAID ? "" : "--", coord_error_detail());
    else if ((cause & CAUSE_SUCCESSOR) != 0)
        text_message("step-down:%s", coord_error_detail() + strlen("to:"));
    else if (error != COORD_OK)
        return cell_refused(cell, "step-down", error);
    bool wanted =
        now != 0 &&
        (option_number(a, &option_to) != 0 ? now == option_number(a, &option_to) : now != before);
    if (a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_u64(object, "before", before);
        json_add_u64(object, "leader", now);
        json_finish(object, false, stdout);
    } else if (now != 0) {
        printf("leader  %" PRIu32 ", before %" PRIu32 "\n", now, before);
    }
    if (!wanted)
        fputs(
            now == 0
                ? "coordctl: step-down: the leader stepped down, but no new leader is elected yet\n"
                : "coordctl: step-down: the leadership did not move as requested\n",
            stderr);
    return wanted ? EXIT_DONE : EXIT_REFUSED;
}

static const struct command rows[] = {
    {.name = "step-down",
     .summary = "transfer the leadership of the cell to another member",
     .details =
         "Use it before maintenance on the leader's machine. No data or session is lost;\n"
         "requests may be delayed briefly. Returns when another member leads. If the member\n"
         "of --to is down or has not caught up, the leader stays. It also stays while the\n"
         "disks of a majority are slow, because holders could lose their locks in the\n"
         "election.\n",
     .example = "step-down --to 2",
     .form = {.operands = "", .options = {&option_to}},
     .run = force_step_down},
};

const struct topic topic_step_down = TOPIC("Cell", rows);
