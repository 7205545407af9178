/* log.c - see log.h. */
#include "tests/unit/state/hashes/log.h"

#include "coordd/state/command_table.h"
#include "coordd/state/quota.h"
#include "coordd/state/zookeeper/zookeeper.h"
#include "libcoord/base/check.h"
#include "tests/unit/state/hashes/commands.h"

enum { BATCHES = 1000, BYZANTINE_EVERY = 4 };

static bool names_later_kind(const Coord__V1__Quota *c)
{
    bool later = false;
    for (size_t i = 0; i < c->n_limits; i++)
        later |= (uint32_t)c->limits[i]->kind >= QUOTA_FIRST_KINDS;
    return later;
}

/* What the released leaders do in coordd/service/level.c. False: they refuse the command. */
static bool fit_to_level(Coord__V1__Command *c, uint32_t level)
{
    Coord__V1__Command__OpCase op = c->op_case;
    if (!command_is_known(c) || command_traits(c)->level > level)
        return false;
    if (c->level > level || (level >= 8 && command_traits(c)->stamped_from != NOT_STAMPED))
        c->level = level;
    if (level >= 4 &&
        (op == COORD__V1__COMMAND__OP_OPEN_SESSION || op == COORD__V1__COMMAND__OP_KEEP ||
         op == COORD__V1__COMMAND__OP_SET_ACL || op == COORD__V1__COMMAND__OP_SET_QUOTA))
        c->level = 4;
    c->pins =
        level >= 6 && (op == COORD__V1__COMMAND__OP_PUT || op == COORD__V1__COMMAND__OP_CREATE ||
                       op == COORD__V1__COMMAND__OP_TRANSACTION);
    c->creates_node &= level >= 6;
    if (level < 4)
        c->answered_above = c->answered_below = 0;
    if (level < 4 && op == COORD__V1__COMMAND__OP_OPEN_SESSION)
        c->open_session->witnessed = c->open_session->zookeeper = false;
    if (level < 3 && op == COORD__V1__COMMAND__OP_FORCE_UNLOCK)
        c->force_unlock->generation = 0;
    return level >= 4 || op != COORD__V1__COMMAND__OP_SET_QUOTA || !names_later_kind(c->set_quota);
}

static void apply(struct log_run *run, struct replay *r, enum entry_kind kind, struct slice entry)
{
    if (run->see != NULL)
        run->see(run->context, kind, entry);
    replay_apply(r, kind, entry);
}

static void count_successes(struct log_run *run, const struct state_output *out,
                            Coord__V1__Command *const *commands)
{
    for (uint32_t i = 0; i < out->answers_count; i++) {
        const struct state_answer *a = &out->answers[i];
        const Coord__V1__Command *c = commands[a->index];
        Coord__V1__Answer *answer =
            coord__v1__answer__unpack(NULL, a->encoded.length, a->encoded.data);
        CHECK(answer != NULL && (int)c->op_case < (int)LOG_OPS_MAX);
        run->succeeded[c->op_case] += a->seq == c->seq && answer->status == COORD__V1__STATUS__OK;
        coord__v1__answer__free_unpacked(answer, NULL);
    }
    const struct zk_result *result = out->zookeeper.results;
    for (; result != NULL; result = result->next)
        run->succeeded[COORD__V1__COMMAND__OP_ZOOKEEPER_WRITE] +=
            !result->is_void && result->error == ZK_OK;
}

/* From level 8 on, a batch starts the history, and says whether the disks are full. The history's
 * rules also need pauses of minutes and of days. */
static struct buffer batch_with_history(struct script *s, Coord__V1__Command **commands,
                                        size_t count)
{
    enum { MINUTE_MS = 60 * 1000, DAY_MS = 24 * 60 * MINUTE_MS };
    Coord__V1__Batch batch = COORD__V1__BATCH__INIT;

    if (prng_chance(&s->prng, 1, 200)) {
        uint64_t most_ms = prng_chance(&s->prng, 1, 5) ? 2 * DAY_MS : 20 * MINUTE_MS;
        s->time_ms += prng_below(&s->prng, most_ms);
    }
    batch.time_ms = s->time_ms;
    batch.commands = commands;
    batch.n_commands = count;
    batch.history_bytes = prng_chance(&s->prng, 1, 20) ? COMMANDS_HISTORY_BYTES : 0;
    batch.short_of_space = prng_chance(&s->prng, 1, 300);
    return lab_pack(&batch);
}

static void play_batch(struct log_run *run, struct replay *r, struct script *s)
{
    Coord__V1__Command *commands[SCRIPT_BATCH_MAX];
    size_t count = 0, wanted = 1 + (size_t)prng_below(&s->prng, SCRIPT_BATCH_MAX);
    char why[200];

    arena_reset(&s->arena);
    while (count < wanted) {
        Coord__V1__Command *c = command_at_random(s, r->state, run->level);
        if (fit_to_level(c, run->level) && state_check_command(c, why, sizeof why) == ERR_OK)
            commands[count++] = c;
    }
    s->time_ms += prng_below(&s->prng, 50);
    struct buffer batch = run->level >= 8 ? batch_with_history(s, commands, count)
                                          : lab_batch(s->time_ms, commands, count);
    apply(run, r, ENTRY_BATCH, buffer_slice(&batch));
    buffer_release(&batch);
    script_learn(s, &r->out);
    count_successes(run, &r->out, commands);
    if (commands[count - 1]->op_case == COORD__V1__COMMAND__OP_HAND_OVER ||
        prng_chance(&s->prng, 1, 100))
        apply(run, r, ENTRY_LEADER, slice_of(NULL, 0));
}

/* The first command of a cell from `coordd init`. */
static void begin_cell(struct log_run *run, struct replay *r, struct script *s, uint32_t wait_ms)
{
    Coord__V1__BeginCell begin = COORD__V1__BEGIN_CELL__INIT;
    Coord__V1__Command command = COORD__V1__COMMAND__INIT, *commands[] = {&command};
    begin.wait_ms = wait_ms;
    command.op_case = COORD__V1__COMMAND__OP_BEGIN_CELL;
    command.begin_cell = &begin;
    struct buffer batch = lab_batch(s->time_ms, commands, 1);
    apply(run, r, ENTRY_BATCH, buffer_slice(&batch));
    buffer_release(&batch);
    count_successes(run, &r->out, commands);
}

void log_play(struct log_run *run)
{
    struct replay r;
    struct script s;

    replay_init(&r);
    script_init(&s, 1000 * run->seed + run->level);
    s.locks_make_nodes = run->level >= 5;
    s.uses_level_7 = run->level >= 7;
    if (run->level >= 5 && run->seed % BYZANTINE_EVERY == 0)
        apply(run, &r, ENTRY_BYZANTINE, slice_of(&(uint8_t){(uint8_t)run->level}, 1));
    apply(run, &r, ENTRY_LEADER, slice_of(NULL, 0));
    if (run->level >= 7 && run->seed % 2 == 1)
        begin_cell(run, &r, &s, run->seed % 4 == 1 ? 0 : LIMIT_SESSION_TTL_MIN_MS);
    for (int i = 0; i < BATCHES; i++)
        play_batch(run, &r, &s);
    run->digest = r.digest;
    script_release(&s);
    replay_release(&r);
}
