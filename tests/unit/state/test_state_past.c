/* test_state_past.c - what the history records, what outlasts noise, and its limits. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/state/epoch.h"
#include "coordd/state/machine.h"
#include "coordd/state/past/trails.h"
#include "tests/support/runner.h"
#include "tests/unit/state/lab_past.h"

enum { BUDGET = 256 * 1024, TEXT_BYTES = 400 };
#define DAY_MS   VERSIONS_DAY_MS
#define OK(call) CU_ASSERT_EQUAL_FATAL(call, ERR_OK)

static struct lab lab, *const l = &lab;

static void begin(uint64_t budget)
{
    lab_init(l);
    l->level = VERSIONS_LEVEL;
    l->principal = LAB_OPERATOR;
    OK(lab_set_history(l, VERSIONS_DAYS, budget));
}

static uint64_t now(void)
{
    return state_revision(l->state);
}

/* Returns the subtree as "path=value path=value", or the refusal's message. */
static const char *past_as(const char *principal, const char *path, Coord__V1__Moment moment)
{
    static char text[TEXT_BYTES];
    Coord__V1__GetPast asked = COORD__V1__GET_PAST__INIT;
    asked.path = (char *)path;
    asked.depth = UINT32_MAX;
    asked.moment = &moment;
    Coord__V1__Answer *a = lab_past(l, principal, &asked);
    snprintf(text, sizeof text, "%s", a->message);
    for (size_t i = 0; a->status == COORD__V1__STATUS__OK && i < a->past->n_nodes; i++) {
        ProtobufCBinaryData value = a->past->nodes[i]->value->data;
        snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s=%.*s", i > 0 ? " " : "",
                 a->past->nodes[i]->path, (int)value.len, value.len > 0 ? (char *)value.data : "");
    }
    lab_answer_free(a);
    return text;
}

static Coord__V1__Moment moment_of(uint64_t revision, uint64_t time_ms)
{
    Coord__V1__Moment moment = COORD__V1__MOMENT__INIT;
    moment.revision = revision;
    moment.time_ms = time_ms;
    return moment;
}

#define PAST(path, revision, text) \
    CU_ASSERT_STRING_EQUAL(past_as(NULL, path, moment_of(revision, 0)), text)

/* Returns the ended grants as "HOLDER END by ENDER". */
static const char *grants(const char *path)
{
    static char text[TEXT_BYTES];
    Coord__V1__ListChanges asked = COORD__V1__LIST_CHANGES__INIT;
    asked.path = (char *)path;
    asked.kinds = 1U << COORD__V1__PAST_CHANGE__KIND__GRANT;
    Coord__V1__Answer *a = lab_changes(l, NULL, &asked);
    text[0] = '\0';
    for (size_t i = 0; i < a->changes->n_changes; i++) {
        const Coord__V1__PastChange *c = a->changes->changes[i];
        static const char *const ends[] = {"",     "released", "closed", "expired",
                                           "dead", "forced",   "killed", "restored"};
        snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s %s%s%s", i > 0 ? ", " : "",
                 c->author->principal, ends[c->end], c->ended_by != NULL ? " by " : "",
                 c->ended_by != NULL ? c->ended_by->principal : "");
    }
    lab_answer_free(a);
    return text;
}

static uint64_t lead_as(const char *principal)
{
    static uint64_t nonce;
    l->principal = principal;
    uint64_t session = lab_open(l, ++nonce);
    OK(lab_campaign(l, session, 1, "/leader", principal));
    return session;
}

static void restore(void)
{
    l->time_ms += 60000;
    struct epoch_terms terms = {
        .epoch = state_next_epoch_min(l->state), .time_s = l->time_ms / 1000, .cell = lab_cell};
    (void)state_begin_epoch(l->state, &terms);
}

static void test_past__each_grant_says_why_it_ended(void)
{
    Coord__V1__Command report = COORD__V1__COMMAND__INIT;
    Coord__V1__ExpireSession death = COORD__V1__EXPIRE_SESSION__INIT;
    begin(BUDGET);
    OK(lab_release_lock(l, lead_as("a"), 1, "/leader"));
    OK(lab_end(l, lead_as("b")));
    OK(lab_expire(l, lead_as("c"), 1));
    death.session = lead_as("d");
    death.reported_dead = true;
    report.op_case = COORD__V1__COMMAND__OP_EXPIRE_SESSION;
    report.expire_session = &death;
    OK(lab_run(l, &report));
    uint64_t session = lead_as("e");
    l->principal = "oncall";
    OK(lab_force(l, 0, "/leader"));
    OK(lab_expire(l, session, 1));
    session = lead_as("f");
    l->principal = "admin";
    OK(lab_kill(l, 0, session));
    OK(lab_expire(l, session, 1));
    lead_as("g");
    restore();
    CU_ASSERT_STRING_EQUAL(grants("/leader"),
                           "a released, b closed, c expired, d dead, e forced by "
                           "oncall, f killed by admin, g restored");
    lab_release(l);
}

/* ---- noise ---- */

enum { NOISE_COUNT = 20000 / RUNNER_FEWER };

static void count_in_the_same_folder(uint64_t session, uint32_t i)
{
    OK(i == 0 ? lab_create(l, session, "/app/counter", "0")
              : lab_put(l, session, "/app/counter", "12345"));
}

static void lock_each_order(uint64_t session, uint32_t i)
{
    char path[32];
    snprintf(path, sizeof path, "/app/orders/%u", i);
    l->transient = true;
    OK(lab_acquire(l, session, 1, path));
    OK(lab_release_lock(l, session, 1, path));
}

static void create_and_delete(uint64_t session, uint32_t i)
{
    char path[32];
    snprintf(path, sizeof path, "/app/bench-%u", i);
    OK(lab_create(l, session, path, "x"));
    OK(lab_delete(l, session, path));
}

/* So slowly that every write is recorded. */
static void sweep_slowly(uint64_t session, uint32_t i)
{
    char path[32];
    snprintf(path, sizeof path, "/team-%u/%u", i % 20, i % 1000);
    l->time_ms += VERSIONS_PAUSE_MS;
    OK(i < 1000 ? lab_create_parents(l, session, path) : lab_put(l, session, path, "a value"));
}

static void test_past__a_setting_and_an_election_outlast_noise(void)
{
    void (*const noises[])(uint64_t, uint32_t) = {count_in_the_same_folder, lock_each_order,
                                                  create_and_delete, sweep_slowly};
    for (size_t kind = 0; kind < sizeof noises / sizeof noises[0]; kind++) {
        begin(BUDGET);
        OK(lab_create(l, 0, "/app", ""));
        OK(lab_create(l, 0, "/app/port", "8080"));
        uint64_t before = now(), session = lab_open(l, UINT32_MAX);
        OK(lab_put(l, 0, "/app/port", "8081"));
        OK(lab_expire(l, lead_as("night"), 1));
        l->unchecked = true;
        for (uint32_t i = 0; i < NOISE_COUNT; i++) {
            l->lowest[session] = l->seq[session];
            noises[kind](session, i);
            CU_ASSERT_FATAL(trails_bytes(&l->state->versions) <= BUDGET);
        }
        CU_ASSERT_PTR_NULL(state_check(l->state));
        PAST("/app/port", before, "/app/port=8080");
        CU_ASSERT_STRING_EQUAL(grants("/leader"), "night expired");
        lab_release(l);
    }
}

static void test_past__a_hot_node_is_refused_by_name(void)
{
    begin(BUDGET);
    OK(lab_create(l, 0, "/hot", "first"));
    uint64_t first = now();
    for (int i = 0; i < 2 * VERSIONS_RUN_MAX; i++)
        OK(lab_put(l, 0, "/hot", "next"));
    PAST("/", first, "/= /hot=first");
    PAST("/", now() - 1, "not kept for that moment: the value of /hot");
    lab_release(l);
}

static void test_past__a_refused_transaction_leaves_no_entry(void)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    Coord__V1__Transaction t = COORD__V1__TRANSACTION__INIT;
    Coord__V1__Change change = COORD__V1__CHANGE__INIT, *changes[] = {&change, &change};
    Coord__V1__Delete deletion = COORD__V1__DELETE__INIT;
    begin(BUDGET);
    OK(lab_create(l, 0, "/a", "x"));
    deletion.path = (char *)"/a";
    change.op_case = COORD__V1__CHANGE__OP_DELETE;
    change.delete_ = &deletion;
    t.changes = changes;
    t.n_changes = 2;
    c.op_case = COORD__V1__COMMAND__OP_TRANSACTION;
    c.transaction = &t;
    CU_ASSERT_EQUAL(lab_run(l, &c), ERR_NO_NODE);
    CU_ASSERT_EQUAL(l->state->versions.by_serial.count, 1);
    lab_release(l);
}

/* ---- rights ---- */

static void test_past__opening_a_path_shows_no_earlier_value(void)
{
    begin(BUDGET);
    OK(lab_allow(l, "/", ACL_NONE));
    OK(lab_create(l, 0, "/key", "secret"));
    Coord__V1__Moment then = moment_of(now(), 0);
    OK(lab_put(l, 0, "/key", "public"));
    OK(lab_allow(l, "/", ACL_READ));
    CU_ASSERT_STRING_EQUAL(past_as("alice", "/key", then),
                           "the caller could not read at that moment: /key");
    CU_ASSERT_STRING_EQUAL(past_as(LAB_OPERATOR, "/key", then), "/key=secret");
    lab_release(l);
}

static void test_past__forgetting_blanks_any_number_of_values_in_bounded_steps(void)
{
    enum { COUNT = 8, BYTES = 200000 };
    char *secret = calloc(BYTES + 1, 1), path[16];
    memset(secret, 's', BYTES);
    begin(VERSIONS_BUDGET_BYTES);
    OK(lab_create(l, 0, "/s", ""));
    OK(lab_create(l, 0, "/s-other", "stays"));
    uint64_t before = now();
    OK(lab_delete(l, 0, "/s-other"));
    for (int i = 0; i < COUNT; i++) {
        snprintf(path, sizeof path, "/s/%d", i);
        OK(lab_create(l, 0, path, secret));
        OK(lab_put(l, 0, path, "new"));
    }
    CU_ASSERT(lab_forget(l, "/s", true) > 1);
    for (const struct version *v = version_above_revision(&l->state->versions, before + 1);
         v != NULL; v = version_of(avl_next(&v->by_serial)))
        CU_ASSERT_PTR_NULL(memchr(version_value(v).data, 's', v->value_length));
    PAST("/s/7", now() - 1, "not kept for that moment: the forgotten value of /s/7");
    PAST("/s-other", before, "/s-other=stays");
    free(secret);
    lab_release(l);
}

/* ---- limits ---- */

/* Returns the revision at which /a had its first value. */
static uint64_t overwrite(void)
{
    OK(lab_create(l, 0, "/a", "old"));
    OK(lab_put(l, 0, "/a", "new"));
    return now() - 1;
}

static void test_past__an_entry_stays_for_its_days_even_if_the_clock_jumps(void)
{
    begin(BUDGET);
    uint64_t then = overwrite();
    lab_idle(l, 365 * DAY_MS, false);
    PAST("/a", then, "/a=old");
    lab_release(l);

    begin(BUDGET);
    then = overwrite();
    for (int hours = 0; hours < 24 * VERSIONS_DAYS; hours++) {
        PAST("/a", then, "/a=old");
        lab_idle(l, DAY_MS / 24, false);
    }
    CU_ASSERT(state_history_wants_batch(l->state, l->time_ms + DAY_MS / 24, false));
    lab_idle(l, DAY_MS / 24, false);
    PAST("/a", then, "not kept for that moment: the value of /a");
    CU_ASSERT_FALSE(state_history_wants_batch(l->state, l->time_ms + DAY_MS, false));
    lab_release(l);
}

static void fill(uint64_t bytes)
{
    char value[4000] = "";
    memset(value, 'v', sizeof value - 1);
    OK(lab_create(l, 0, "/big", value));
    l->unchecked = true;
    while (trails_bytes(&l->state->versions) < bytes) {
        l->time_ms += VERSIONS_PAUSE_MS;
        OK(lab_put(l, 0, "/big", value));
    }
}

static void test_past__a_limit_of_0_purges_in_bounded_steps(void)
{
    begin(VERSIONS_BUDGET_BYTES);
    uint64_t then = overwrite();
    fill(8 * (uint64_t)VERSIONS_TRIM_BYTES);
    OK(lab_set_history(l, 0, VERSIONS_BUDGET_BYTES));
    PAST("/a", then, "the history is off; see `coordctl history-limit`");
    OK(lab_set_history(l, 1, VERSIONS_BUDGET_BYTES));
    PAST("/a", then, "the history begins after that moment; `coordctl history-limit` shows when");
    for (int batches = 0; l->state->versions.top != NULL; batches++) {
        uint64_t bytes = trails_bytes(&l->state->versions);
        CU_ASSERT_FATAL(batches < 8 && state_history_wants_batch(l->state, l->time_ms, false));
        lab_idle(l, 1, false);
        CU_ASSERT(bytes - trails_bytes(&l->state->versions) < 2 * (uint64_t)VERSIONS_TRIM_BYTES);
    }
    lab_release(l);
}

static void test_past__it_shrinks_while_the_disks_are_full_and_counts_against_no_limit(void)
{
    begin(BUDGET);
    fill(1);
    uint64_t counted = state_bytes(l->state);
    while (trails_bytes(&l->state->versions) < BUDGET / 2) {
        l->time_ms += VERSIONS_PAUSE_MS;
        OK(lab_create(l, 0, "/gone", "a value"));
        OK(lab_delete(l, 0, "/gone"));
    }
    CU_ASSERT_EQUAL(state_bytes(l->state), counted);
    for (int i = 0; state_history_wants_batch(l->state, l->time_ms, true); i++) {
        CU_ASSERT_FATAL(i < 8);
        lab_idle(l, 1, true);
    }
    CU_ASSERT(trails_bytes(&l->state->versions) <= BUDGET / VERSIONS_SHORT_SHARE);
    lab_release(l);
}

static void test_past__what_a_restore_has_lost_is_refused(void)
{
    const char *lost = "that moment was lost when the cell was restored from an earlier state";
    begin(BUDGET);
    uint64_t then = overwrite(), backup_ms = l->time_ms;
    restore();
    OK(lab_put(l, 0, "/a", "newer"));
    PAST("/a", then, "/a=old");
    PAST("/a", then + 2, lost);
    PAST("/a", now() - 1, "/a=new");
    CU_ASSERT_STRING_EQUAL(past_as(NULL, "/a", moment_of(0, backup_ms + 1000)), lost);
    lab_release(l);
}

static void test_past__a_time_is_refused_while_the_state_was_ahead_of_the_clock(void)
{
    begin(BUDGET);
    uint64_t then = overwrite();
    l->time_ms += DAY_MS;
    OK(lab_create(l, 0, "/ahead", ""));
    l->time_ms -= DAY_MS;
    OK(lab_put(l, 0, "/a", "newer"));
    CU_ASSERT_STRING_EQUAL(past_as(NULL, "/a", moment_of(0, l->time_ms + 1)),
                           "the cell's clock was wrong at that time; name a revision instead");
    PAST("/a", then, "/a=old");
    lab_release(l);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_past__each_grant_says_why_it_ended),
        TEST(test_past__a_setting_and_an_election_outlast_noise),
        TEST(test_past__a_hot_node_is_refused_by_name),
        TEST(test_past__a_refused_transaction_leaves_no_entry),
        TEST(test_past__opening_a_path_shows_no_earlier_value),
        TEST(test_past__forgetting_blanks_any_number_of_values_in_bounded_steps),
        TEST(test_past__an_entry_stays_for_its_days_even_if_the_clock_jumps),
        TEST(test_past__a_limit_of_0_purges_in_bounded_steps),
        TEST(test_past__it_shrinks_while_the_disks_are_full_and_counts_against_no_limit),
        TEST(test_past__what_a_restore_has_lost_is_refused),
        TEST(test_past__a_time_is_refused_while_the_state_was_ahead_of_the_clock),
    };

    return run_suite("past", cases, sizeof cases / sizeof cases[0], argc, argv);
}
