/* test_every_form.c - each asynchronous form, on a threaded client and on a loop client: its
 * answer, and each way in which it ends without one. */
#define _GNU_SOURCE
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"
#include "tests/unit/libcoord/future.h"

enum { MS = 30000, SHORT_MS = 50, PATH_BYTES = 32 };

/* What must exist before a call. */
enum needs { CLIENT, NOTHING, NODE, ELECTION, SESSION, LOCK, KEPT };

/* One call, with its own path. It is the context of all its callbacks. */
struct trial {
    struct future future;
    char path[PATH_BYTES];
    coord_node *node;
    const coord_lock *lock; /* of the election */
    coord_election *election;
    coord_session *other;
    coord_txn *txn;
    coord_lock *own; /* until a call takes it */
    char kept[128];  /* a sequencer */
    atomic_bool notified;
    char detail[256];
};

static struct cell cell;
static coord_client *client;
static coord_session *s;

static void on_done(void *context, const coord_result *result)
{
    struct trial *t = context;
    (void)snprintf(t->detail, sizeof t->detail, "%s", result->detail);
    future_done(&t->future, result);
}

static void on_event(void *context, const coord_event *event)
{
    if (event->kind == COORD_EVENT_PRESENT && event->exists)
        ((struct trial *)context)->notified = true;
}

static void on_leader(void *context, const coord_leadership *leader)
{
    if (leader->sequencer != NULL && strcmp(leader->value, "v") == 0)
        ((struct trial *)context)->notified = true;
}

static bool on_piece(void *context, const coord_backup_piece *piece)
{
    if (piece->length > 0)
        ((struct trial *)context)->notified = true;
    return true;
}

static bool is_set(void *flag)
{
    return *(atomic_bool *)flag;
}

/* Dispatches only when the descriptor is readable, so that a lost wake-up fails the test. */
static bool comes(atomic_bool *flag)
{
    struct pollfd p = {coord_client_fd(client), POLLIN, 0};
    if (p.fd < 0)
        return eventually(is_set, flag, MS);
    for (int64_t until = now_ms() + MS; !*flag && now_ms() < until && poll(&p, 1, MS) > 0;)
        coord_client_dispatch(client);
    return *flag;
}

static coord_error outcome(struct future *f, coord_error started)
{
    if (started == COORD_OK && coord_client_fd(client) >= 0)
        CHECK(comes(&f->done));
    return future_wait(f, started);
}
#define RUN(f, function, ...) outcome(f, function(__VA_ARGS__, future_done, f))

static bool is_shared(const coord_lock *lock)
{
    coord_sequencer parsed;
    return coord_sequencer_parse(coord_lock_sequencer(lock), &parsed) == COORD_OK &&
           !parsed.exclusive;
}

static bool is_gone(const char *path)
{
    static struct future f;
    return RUN(&f, coord_stat_get_async, s, path, MS) == COORD_ERR_NO_NODE;
}

static bool removes_list(const char *path)
{
    static struct future f;
    return RUN(&f, coord_acl_set_async, s, path, NULL, 0, 0, MS) == COORD_OK;
}

static bool is_full(const char *path)
{
    static struct future f;
    return RUN(&f, coord_create_async, s, path, "", 0, NULL, MS) == COORD_ERR_QUOTA;
}

/* The answer follows the news of a revocation. */
static bool is_revoked(const coord_lock *lock)
{
    static struct future f;
    return RUN(&f, coord_check_sequencer_async, s, coord_lock_sequencer(lock), MS) ==
               COORD_ERR_STALE_SEQUENCER ||
           coord_lock_lost((coord_lock *)(uintptr_t)lock);
}

static coord_lock *take_own(struct trial *t)
{
    coord_lock *lock = t->own;
    t->own = NULL;
    return lock;
}

static bool is_kept(const struct trial *t)
{
    static struct future f;
    return RUN(&f, coord_kept_release_async, s, t->kept, MS) == COORD_OK;
}

static void on_sessions(void *context, const coord_result *result)
{
    struct trial *t = context;
    const coord_session_listing *l = result->sessions;
    t->notified = l != NULL && (l->count == 0 || l->sessions[0].killed ||
                                l->sessions[0].session != coord_session_id(t->other));
}

static bool is_killed(struct trial *t)
{
    uint64_t after = coord_session_id(t->other) - 1;
    return coord_sessions_async(s, after, 1, MS, on_sessions, t) == COORD_OK && comes(&t->notified);
}

static const coord_session_options *within(int64_t ms)
{
    static coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    options.ttl_ms = 60000;
    options.deadline_ms = ms;
    return &options;
}

static const coord_read_options quorum = {sizeof quorum, COORD_QUORUM};
static const coord_read_options cached = {sizeof cached, COORD_CACHED};
static const coord_read_options stale = {sizeof stale, COORD_STALE};
static const coord_write_options ephemeral = {.size = sizeof ephemeral,
                                              .flags = COORD_CREATE | COORD_EPHEMERAL};
static const coord_lock_options shared = {sizeof shared, true, 0, 0, false, 0};
static const coord_lock_options delayed = {sizeof delayed, false, 1, 0, false, 0};
static const coord_watch_options present = {sizeof present,
                                            COORD_WATCH_CONTENT | COORD_WATCH_PRESENT, 0};
static const coord_acl_entry all = {"anyone", COORD_RIGHT_ADMIN};
static const coord_quota_limit no_nodes = {.kind = COORD_QUOTA_NODES};
static const coord_member_change hold = {.size = sizeof hold, .kind = COORD_LEVEL_HOLD};
static const coord_past_options partial = {sizeof partial, true, COORD_WHOLE_VALUES};
static coord_moment recently; /* a revision of the last set_up */

/* The name, what it needs, whether it may end as MAYBE_APPLIED, what is true after its answer, and
 * its arguments. */
#define FORMS(X)                                                                                  \
    X(session_open, CLIENT, false, coord_session_id(r->session) != 0, client, within(ms))         \
    X(get_stale, CLIENT, false, r->stat.size != 0, client, "/", ms)                               \
    X(list_stale, CLIENT, false, r->listing != NULL, client, "/", NULL, 0, ms)                    \
    X(status_get, CLIENT, false, t->future.count == CELL_MEMBERS, client, ms)                     \
    X(members_get, CLIENT, false, r->members != NULL, client, ms)                                 \
    X(members_change, CLIENT, true, r->members != NULL, client, &hold, ms)                        \
    X(backup, CLIENT, false, t->notified, client, false, on_piece, t, ms)                         \
    X(get, ELECTION, false, r->length == 1, s, t->path, ms)                                       \
    X(get_with, ELECTION, false, r->length == 1, s, t->path, &cached, ms)                         \
    X(stat_get, ELECTION, false, r->stat.lock_exclusive, s, t->path, ms)                          \
    X(stat_get_with, ELECTION, false, r->stat.lock_exclusive, s, t->path, &quorum, ms)            \
    X(list, NODE, false, t->future.count == 1, s, "/", NULL, 1, ms)                               \
    X(list_with, NOTHING, false, r->listing != NULL, s, "/", NULL, 1, &stale, ms)                 \
    X(children_get, NODE, false, t->future.count > 0, s, "/", ms)                                 \
    X(set, NOTHING, true, r->stat.owner_session != 0, s, t->path, "v", 1, &ephemeral, ms)         \
    X(create, NOTHING, true, r->stat.content_bytes == 1, s, t->path, "v", 1, NULL, ms)            \
    X(create_sequential, NOTHING, true, !is_gone(t->future.text), s, t->path, "", 0, NULL, ms)    \
    X(delete, NODE, true, is_gone(t->path), s, t->path, NULL, ms)                                 \
    X(txn_commit, NODE, true, is_gone(t->path), t->txn, ms)                                       \
    X(open, NODE, false, strcmp(coord_node_path(r->node), t->path) == 0, s, t->path, 0, ms)       \
    X(node_get, NODE, false, r->content != NULL, t->node, ms)                                     \
    X(node_set, NODE, true, r->stat.content_bytes == 1, t->node, "v", 1, NULL, ms)                \
    X(node_delete, NODE, true, is_gone(t->path), t->node, ms)                                     \
    X(lock_acquire, NODE, false, !is_revoked(r->lock), t->node, ms)                               \
    X(lock_acquire_with, NODE, false, is_shared(r->lock), t->node, &shared, ms)                   \
    X(trylock, NODE, false, !is_revoked(r->lock), t->node, ms)                                    \
    X(trylock_with, NODE, false, is_shared(r->lock), t->node, &shared, ms)                        \
    X(lock_acquire_all, NOTHING, false, !is_revoked(r->lock), s, &(const char *){t->path}, 1,     \
      NULL, ms)                                                                                   \
    X(lock_path, NOTHING, false, is_shared(r->lock), s, t->path, &shared, ms)                     \
    X(semaphore_acquire, NOTHING, false, !is_revoked(r->lock), s, t->path, 2, NULL, ms)           \
    X(lock_keep, LOCK, true, is_kept(t), take_own(t), COORD_KEEP_MS_MAX, "why", ms)               \
    X(kept_renew, KEPT, true, is_kept(t), s, t->kept, 0, NULL, ms)                                \
    X(kept_release, KEPT, true, !is_kept(t), s, t->kept, ms)                                      \
    X(check_sequencer, ELECTION, false, r->revision > 0, s, coord_lock_sequencer(t->lock), ms)    \
    X(campaign, NOTHING, false, r->election != NULL, s, t->path, "v", 1, ms)                      \
    X(campaign_with, NODE, false, r->election != NULL, s, t->path, "v", 1, &delayed, ms)          \
    X(leader, ELECTION, false, r->length == 1 && r->sequencer != NULL, s, t->path, ms)            \
    X(observe, ELECTION, false, comes(&t->notified), s, t->path, on_leader, ms)                   \
    X(watch_open, NODE, false, comes(&t->notified), s, t->path, present.what, on_event, ms)       \
    X(watch_open_with, NODE, false, comes(&t->notified), s, t->path, &present, on_event, ms)      \
    X(locks, ELECTION, false, t->future.count == 1, s, t->path, NULL, 0, ms)                      \
    X(history, NOTHING, false, r->history != NULL, s, t->path, true, NULL, ms)                    \
    X(changes, NODE, false, r->changes != NULL, s, t->path, true, NULL, ms)                       \
    X(changes_with, NODE, false, r->changes != NULL, s, t->path, true, NULL, NULL, ms)            \
    X(past, NOTHING, false, r->past != NULL, s, t->path, 0, recently, NULL, ms)                   \
    X(past_with, NOTHING, false, r->past != NULL, s, t->path, 0, recently, &partial, NULL, ms)    \
    X(forget, NODE, true, !is_gone(t->path), s, t->path, true, ms)                                \
    X(history_limits_get, NOTHING, false, r->history_limits != NULL, s, ms)                       \
    X(history_limits_set, NOTHING, true, r->error == COORD_OK, s, 7, COORD_HISTORY_UNCHANGED, ms) \
    X(acl_set, NOTHING, true, removes_list(t->path), s, t->path, &all, 1, 0, ms)                  \
    X(acl_get, NOTHING, false, r->acls != NULL, s, t->path, NULL, ms)                             \
    X(acls, NOTHING, false, r->acls != NULL, s, t->path, ms)                                      \
    X(quota_set, NOTHING, true, is_full(t->path), s, t->path, NULL, &no_nodes, 1, ms)             \
    X(quotas, NOTHING, false, r->quotas != NULL, s, t->path, NULL, ms)                            \
    X(sessions, NOTHING, false, t->future.count == 1, s, 0, 1, ms)                                \
    X(session_exists, NOTHING, false, r->error == COORD_OK, s, coord_session_id(s), ms)           \
    X(unlock_force, ELECTION, true, is_revoked(t->lock), s, t->path, ms)                          \
    X(unlock_force_only, ELECTION, true, is_revoked(t->lock), s, coord_lock_sequencer(t->lock),   \
      ms)                                                                                         \
    X(session_kill, SESSION, true, is_killed(t), s, coord_session_id(t->other), ms)

#define FUNCTIONS(name, needs, writes, holds, ...)                   \
    static coord_error start_##name(struct trial *t, int64_t ms)     \
    {                                                                \
        return coord_##name##_async(__VA_ARGS__, on_done, t);        \
    }                                                                \
    static bool holds_##name(struct trial *t, const coord_result *r) \
    {                                                                \
        return (void)t, (void)r, (holds);                            \
    }
FORMS(FUNCTIONS)

#define ROW(name, needs, writes, ...) {#name, needs, writes, start_##name, holds_##name},
static const struct form {
    const char *name;
    enum needs needs;
    bool writes;
    coord_error (*start)(struct trial *t, int64_t ms);
    bool (*holds)(struct trial *t, const coord_result *r);
} forms[] = {FORMS(ROW)};
enum { FORMS_COUNT = sizeof forms / sizeof forms[0] };

enum ending { DEADLINE, CANCEL, CLOSE, ENDINGS };
enum { ROUNDS = 2 * ENDINGS }; /* odd ones use a loop client */
static struct trial trials_by_round[ROUNDS][FORMS_COUNT];
static struct trial *trials = trials_by_round[0];

static void start_preparing(struct trial *t, enum needs needs)
{
    static int count;
    (void)snprintf(t->path, sizeof t->path, "/%d-", ++count);
    if (needs >= NODE)
        OK(needs == NODE || needs >= LOCK
               ? coord_open_async(s, t->path, COORD_CREATE, MS, future_done, t)
           : needs == ELECTION ? coord_campaign_async(s, t->path, "v", 1, MS, future_done, t)
                               : coord_session_open_async(client, within(MS), future_done, t));
}

static void finish_preparing(struct trial *t)
{
    OK(outcome(&t->future, COORD_OK));
    t->node = t->future.result.node;
    t->election = t->future.result.election;
    t->lock = coord_election_lock(t->election);
    t->other = t->future.result.session;
    OK(coord_txn_new(s, &t->txn));
    OK(coord_txn_delete(t->txn, t->path, NULL));
}

static void prepare_lock(struct trial *t, enum needs needs)
{
    static struct future f;
    OK(RUN(&f, coord_trylock_async, t->node, MS));
    t->own = f.result.lock;
    (void)snprintf(t->kept, sizeof t->kept, "%s", coord_lock_sequencer(t->own));
    if (needs == KEPT)
        OK(RUN(&f, coord_lock_keep_async, take_own(t), COORD_KEEP_MS_MAX, NULL, MS));
}

static void set_up(bool loop)
{
    static struct future f;
    OK((loop ? coord_client_open_loop : coord_client_open)(cell.endpoints, NULL, &client));
    OK(RUN(&f, coord_session_open_async, client, within(MS)));
    s = f.result.session;
    for (int i = 0; i < FORMS_COUNT; i++)
        start_preparing(&trials[i], forms[i].needs);
    for (int i = 0; i < FORMS_COUNT; i++)
        if (forms[i].needs >= NODE)
            finish_preparing(&trials[i]);
    for (int i = 0; i < FORMS_COUNT; i++)
        if (forms[i].needs >= LOCK)
            prepare_lock(&trials[i], forms[i].needs);
    OK(RUN(&f, coord_stat_get_async, s, "/", MS));
    recently.revision = f.result.revision;
}

static void tear_down(void)
{
    coord_client_close(client);
    for (struct trial *t = trials; t < trials + FORMS_COUNT; t++) {
        const coord_result *r = &t->future.result;
        CU_ASSERT_FALSE(t->future.done); /* a second result */
        coord_watch_close(r->watch);
        coord_observe_close(r->observer);
        (void)coord_unlock(r->lock, 0);
        (void)coord_unlock(t->own, 0);
        (void)coord_resign(t->election != NULL ? t->election : r->election, 0);
        coord_node_close(t->node);
        coord_node_close(r->node);
        coord_txn_free(t->txn);
    }
    memset(trials, 0, sizeof trials_by_round[0]);
}

static void expect(int i, bool good)
{
    if (!good)
        fprintf(stderr, "coord_%s_async: wrong result: %s (%s)\n", forms[i].name,
                coord_error_name(trials[i].future.result.error), trials[i].detail);
    CU_ASSERT(good);
}

static void test_every_form__is_answered(void)
{
    for (int loop = 0; loop <= 1; loop++) {
        set_up(loop);
        for (int i = 0; i < FORMS_COUNT; i++)
            OK(forms[i].start(&trials[i], MS));
        for (int i = 0; i < FORMS_COUNT; i++) {
            struct trial *t = &trials[i];
            expect(i, outcome(&t->future, COORD_OK) == COORD_OK &&
                          forms[i].holds(t, &t->future.result));
        }
        tear_down();
    }
}

/* The forms of the client come first in the table, and are the only ones without a session. */
static void end_unanswered(enum ending ending)
{
    int count = 0;
    for (; count < FORMS_COUNT && (s != NULL || forms[count].needs == CLIENT); count++)
        OK(forms[count].start(&trials[count], ending == DEADLINE ? SHORT_MS : COORD_FOREVER));
    coord_client_dispatch(client);
    if (ending == CLOSE) {
        coord_client_close(client);
        client = NULL;
    }
    for (int i = 0; i < count; i++) {
        if (ending == CANCEL && forms[i].needs == CLIENT)
            coord_client_cancel(client, &trials[i]);
        else if (ending == CANCEL)
            coord_cancel(s, &trials[i]);
        else if (ending == CLOSE)
            expect(i, trials[i].future.done);
        coord_error e = outcome(&trials[i].future, COORD_OK);
        expect(i,
               e == (ending == DEADLINE ? COORD_ERR_TIMEOUT : COORD_ERR_CANCELLED) ||
                   (e == COORD_ERR_MAYBE_APPLIED && forms[i].writes && s != NULL) ||
                   (e == COORD_ERR_UNAVAILABLE && ending == DEADLINE && forms[i].needs == CLIENT));
        if (ending != DEADLINE)
            expect(i, strstr(trials[i].detail, "cancel") != NULL);
    }
    tear_down();
}

static void test_every_form__ends_while_the_cell_is_silent(void)
{
    static struct future f;
    coord_client *clients[ROUNDS];
    coord_session *sessions[ROUNDS];
    for (int round = 0; round < ROUNDS; round++) {
        trials = trials_by_round[round];
        set_up(round % 2 == 1);
        clients[round] = client;
        sessions[round] = s;
    }
    cell_signal_all(&cell, SIGSTOP);
    while (RUN(&f, coord_status_get_async, client, SHORT_MS) == COORD_OK)
        continue;
    for (int round = 0; round < ROUNDS; round++) {
        trials = trials_by_round[round];
        client = clients[round];
        s = sessions[round];
        end_unanswered(round / 2);
    }
    cell_signal_all(&cell, SIGCONT);
}

static void test_every_form__ends_before_the_cell_is_found(void)
{
    const coord_client_options no_wait = {sizeof no_wait, MS,   COORD_CLIENT_NO_WAIT,
                                          NULL,           NULL, NULL};
    char absent[128];
    (void)snprintf(absent, sizeof absent, "unix:%s/absent", cell.directory);
    s = NULL;
    for (int round = 0; round < ROUNDS; round++) {
        OK((round % 2 == 1 ? coord_client_open_loop : coord_client_open)(absent, &no_wait,
                                                                         &client));
        end_unanswered(round / 2);
    }
}

/* The forms that hand over or free an object; test_forms.c has them on a threaded client. */
static void test_every_form__a_loop_client_takes_over_a_session_and_ends_it(void)
{
    static struct future f;
    static struct trial waiter;
    uint8_t secret[COORD_SECRET_BYTES];
    coord_election *left = NULL;
    client = open_client(&cell);
    OK(coord_session_open(client, within(MS), &s));
    OK(coord_campaign(s, "/taken", "", 0, MS, &left));
    uint64_t id = coord_session_id(s);
    coord_session_secret(s, secret);
    coord_client_close(client);
    (void)coord_resign(left, 0);
    OK(coord_client_open_loop(cell.endpoints, NULL, &client));
    OK(RUN(&f, coord_step_down_async, client, 0, MS));
    OK(RUN(&f, coord_session_attach_async, client, within(MS), id, secret));
    s = f.result.session;
    OK(RUN(&f, coord_open_async, s, "/taken", 0, MS));
    coord_node *node = f.result.node;
    OK(RUN(&f, coord_lock_adopt_async, node, 0, MS));
    CU_ASSERT_EQUAL(coord_unlock(f.result.lock, MS), COORD_ERR_UNSUPPORTED); /* and not freed */
    OK(RUN(&f, coord_unlock_async, f.result.lock, MS));
    OK(RUN(&f, coord_campaign_async, s, "/taken", "", 0, 0));
    OK(RUN(&f, coord_resign_async, f.result.election, MS));
    OK(RUN(&f, coord_campaign_async, s, "/taken", "", 0, 0));
    left = f.result.election;
    OK(coord_lock_acquire_async(node, COORD_FOREVER, on_done, &waiter));
    OK(RUN(&f, coord_session_close_async, s, MS));
    CU_ASSERT(waiter.future.done && strstr(waiter.detail, "closed") != NULL);
    (void)coord_resign(left, 0);
    coord_node_close(node);
    coord_client_close(client);
}

static void test_every_form__of_the_client_waits_for_its_cell(void)
{
    enum { LONGER_THAN_A_ROUND_MS = 2500 };
    static struct future f;
    char one[32];
    (void)snprintf(one, sizeof one, "127.0.0.1:%d", cell.port);
    cell_kill(&cell, 1);
    OK(coord_client_open_loop(one, NULL, &client));
    for (int i = 0; forms[i].needs == CLIENT; i++)
        OK(forms[i].start(&trials[i], COORD_FOREVER));
    CU_ASSERT_EQUAL(RUN(&f, coord_get_stale_async, client, "/", LONGER_THAN_A_ROUND_MS),
                    COORD_ERR_TIMEOUT);
    CU_ASSERT_FATAL(cell_restart(&cell, 1));
    for (int i = 0; forms[i].needs == CLIENT; i++)
        expect(i, outcome(&trials[i].future, COORD_OK) == COORD_OK);
    tear_down();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_every_form__a_loop_client_takes_over_a_session_and_ends_it),
        TEST(test_every_form__of_the_client_waits_for_its_cell),
        TEST(test_every_form__is_answered),
        TEST(test_every_form__ends_before_the_cell_is_found),
        TEST(test_every_form__ends_while_the_cell_is_silent),
    };
    if (!cell_start(&cell))
        return EXIT_FAILURE;
    int result = run_suite("every_form", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
