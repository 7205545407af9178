/* test_fork.c - a process forks while it has a client, and its child uses the library, against
 * five real servers. Inherited objects refuse every call, and the parent is not affected. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"

enum { DEADLINE_MS = 10000, CHILD_SECONDS = 10, FUNCTIONS_MAX = 256, FORKS = 100 };
enum { ROUNDS = 50 / RUNNER_ONE_IN };

static struct cell cell;

/* One of each kind. */
struct opened {
    coord_client *client, *loop;
    coord_session *session, *other_session;
    coord_node *node, *free_node;
    coord_lock *lock, *other_lock, *shares[2];
    coord_watch *watch;
    coord_election *election, *other_election;
    coord_observer *observer;
    coord_txn *txn;
    coord_keeper *keeper;
    coord_task *task;
    coord_command *command;
};

/* ---- in the child ---- */

static const char *tried[FUNCTIONS_MAX]; /* as in the source: "coord_get(o->session, ..." */
static int tried_count, wrong;

static void check(const char *text, bool good)
{
    tried[tried_count++] = text;
    if (good)
        return;
    wrong++;
    (void)fprintf(stderr, "\nin the child: %s: \"%s\"", text, coord_error_detail());
}

/* Says that it is because of the fork. */
#define REFUSED(call) \
    check(#call, (call) == COORD_ERR_INVALID && strstr(coord_error_detail(), "fork") != NULL)
/* Has no error to return, and answers as it does for NULL. */
#define NOTHING(condition) check(#condition, (condition))
/* Returns at all. */
#define DONE(call) ((call), check(#call, true))

static void on_event(void *context, const coord_event *event)
{
    (void)event;
    if (context != NULL)
        atomic_fetch_add((atomic_int *)context, 1);
}

static void on_leader(void *context, const coord_leadership *leadership)
{
    (void)context, (void)leadership;
}

static void on_view(void *context, const coord_view *view)
{
    (void)context, (void)view;
}

static void on_done(void *context, const coord_result *result)
{
    (void)context, (void)result;
}

static void on_start(void *context, coord_session *session)
{
    (void)context, (void)session;
}

static void use_nodes(const struct opened *o)
{
    coord_session *s = o->session;
    void *content = NULL;
    size_t length = 0;
    coord_stat stat;
    uint64_t revision = 0;
    char *path = NULL;
    coord_node *node = NULL;
    coord_listing *listing = NULL;
    coord_read_options cached = COORD_READ_OPTIONS_INIT;
    cached.freshness = COORD_CACHED;
    REFUSED(coord_open(s, "/fork", 0, DEADLINE_MS, &node));
    REFUSED(coord_get(s, "/fork", DEADLINE_MS, &content, &length, &stat));
    REFUSED(coord_stat_get(s, "/fork", DEADLINE_MS, &stat));
    REFUSED(coord_set(s, "/fork", "x", 1, NULL, DEADLINE_MS, &stat));
    REFUSED(coord_create(s, "/fork/new", "x", 1, NULL, DEADLINE_MS, &stat));
    REFUSED(coord_create_sequential(s, "/fork/n", "", 0, NULL, DEADLINE_MS, &stat, &path));
    REFUSED(coord_delete(s, "/fork", NULL, DEADLINE_MS));
    REFUSED(coord_get_with(s, "/fork", &cached, DEADLINE_MS, &content, &length, &stat, &revision));
    REFUSED(coord_stat_get_with(s, "/fork", &cached, DEADLINE_MS, &stat, &revision));
    REFUSED(coord_get_stale(o->client, "/fork", DEADLINE_MS, &content, &length, &stat, &revision));
    REFUSED(coord_list(s, "/", NULL, 0, DEADLINE_MS, &listing));
    REFUSED(coord_list_with(s, "/", NULL, 0, &cached, DEADLINE_MS, &listing));
    REFUSED(coord_list_stale(o->client, "/", NULL, 0, DEADLINE_MS, &listing));
    REFUSED(coord_node_get(o->node, DEADLINE_MS, &content, &length, &stat));
    REFUSED(coord_node_set(o->node, "x", 1, NULL, DEADLINE_MS, &stat));
    REFUSED(coord_node_delete(o->node, DEADLINE_MS));
    REFUSED(coord_set_async(s, "/fork", "x", 1, NULL, DEADLINE_MS, on_done, NULL));
    REFUSED(coord_get_async(s, "/fork", DEADLINE_MS, on_done, NULL));
    coord_children *children = NULL;
    REFUSED(coord_children_get(s, "/", DEADLINE_MS, &children));
    NOTHING(coord_node_path(o->node)[0] == '\0');
}

static void use_transactions(const struct opened *o)
{
    const char *sequencer = "00000000000000000000000000000000:1:x:1:/a";
    coord_txn *txn = NULL;
    coord_txn_result *result = NULL;
    REFUSED(coord_txn_new(o->session, &txn));
    REFUSED(coord_txn_check_exists(o->txn, "/fork", 0));
    REFUSED(coord_txn_check_absent(o->txn, "/fork"));
    REFUSED(coord_txn_check_generation(o->txn, "/fork", 1));
    REFUSED(coord_txn_check_sequencer(o->txn, sequencer));
    REFUSED(coord_txn_create(o->txn, "/fork/t", "", 0, NULL));
    REFUSED(coord_txn_set(o->txn, "/fork", "", 0, NULL));
    REFUSED(coord_txn_delete(o->txn, "/fork", NULL));
    REFUSED(coord_txn_commit(o->txn, DEADLINE_MS, &result));
}

static void use_locks(const struct opened *o)
{
    const char *sequencer = "00000000000000000000000000000000:1:x:1:/a";
    coord_lock *lock = NULL;
    coord_lock_listing *locks = NULL;
    REFUSED(coord_lock_acquire(o->free_node, DEADLINE_MS, &lock));
    REFUSED(coord_lock_acquire_with(o->free_node, NULL, DEADLINE_MS, &lock));
    REFUSED(coord_trylock(o->free_node, DEADLINE_MS, &lock));
    REFUSED(coord_trylock_with(o->free_node, NULL, DEADLINE_MS, &lock));
    REFUSED(coord_lock_adopt(o->free_node, 0, DEADLINE_MS, &lock));
    const char *path = "/fork";
    REFUSED(coord_lock_path(o->session, path, NULL, DEADLINE_MS, &lock));
    REFUSED(coord_lock_path_async(o->session, path, NULL, DEADLINE_MS, on_done, NULL));
    REFUSED(coord_lock_acquire_all(o->session, &path, 1, NULL, DEADLINE_MS, &lock));
    REFUSED(coord_lock_acquire_all_async(o->session, &path, 1, NULL, DEADLINE_MS, on_done, NULL));
    REFUSED(coord_semaphore_acquire(o->session, path, 2, NULL, DEADLINE_MS, &lock));
    REFUSED(coord_semaphore_acquire_async(o->session, path, 2, NULL, DEADLINE_MS, on_done, NULL));
    NOTHING(coord_lock_sequencer_at(o->lock, 0) == NULL);
    REFUSED(coord_check_sequencer(o->session, sequencer, DEADLINE_MS));
    REFUSED(coord_locks(o->session, "/", NULL, 0, DEADLINE_MS, &locks));
    REFUSED(coord_kept_renew(o->session, sequencer, 1, NULL, DEADLINE_MS));
    REFUSED(coord_kept_release(o->session, sequencer, DEADLINE_MS));
    REFUSED(coord_unlock_force(o->session, "/fork", DEADLINE_MS));
    REFUSED(coord_unlock_force_only(o->session, sequencer, DEADLINE_MS));
    NOTHING(coord_lock_sequencer(o->lock)[0] == '\0');
    REFUSED(coord_lock_sleep(o->lock, 0));
    NOTHING(coord_lock_session(o->lock) == NULL);
    NOTHING(coord_lock_token(o->lock) == 0);
    NOTHING(coord_lock_safe_ms(o->lock) == 0);
    coord_command *command = NULL;
    coord_command_end end;
    REFUSED(coord_command_start(o->lock, NULL, NULL, &command));
    REFUSED(coord_command_wait(o->command, DEADLINE_MS, &end));
    REFUSED(coord_command_wait_async(o->command, DEADLINE_MS, on_done, NULL));
    DONE(coord_command_signal(o->command, 9));
    NOTHING(coord_command_survivor(o->command) == 0);
    NOTHING(coord_command_awaited(o->command, NULL) == 0);
    NOTHING(coord_command_killed_session(o->command, 0, NULL) == 0);
    NOTHING(coord_lock_lost(o->lock));
}

static bool on_work(void *context, coord_lock *lock, int64_t tick_ms)
{
    (void)context, (void)lock, (void)tick_ms;
    wrong++;
    return true;
}

static void use_scheduled_jobs(const struct opened *o)
{
    const char *sequencer = "00000000000000000000000000000000:1:x:1:/a";
    coord_once_options daily = COORD_ONCE_OPTIONS_INIT;
    daily.period_ms = 86400000;
    int64_t tick_ms = 0;
    REFUSED(coord_once(o->session, "/fork", &daily, DEADLINE_MS, on_work, NULL, NULL));
    REFUSED(coord_once_check(o->session, sequencer, 0, 1, 1, DEADLINE_MS, &tick_ms));
    REFUSED(coord_once_check_async(o->session, sequencer, 0, 1, 1, DEADLINE_MS, on_done, NULL));
    REFUSED(coord_once_record(o->session, sequencer, 1, 1, DEADLINE_MS));
    REFUSED(coord_once_record_async(o->session, sequencer, 1, 1, DEADLINE_MS, on_done, NULL));
}

static void use_watches_and_elections(const struct opened *o)
{
    coord_session *s = o->session;
    coord_watch *watch = NULL;
    coord_election *election = NULL;
    coord_observer *observer = NULL;
    coord_watch_options all = COORD_WATCH_OPTIONS_INIT;
    void *value = NULL;
    size_t length = 0;
    REFUSED(coord_watch_open(s, "/fork", COORD_WATCH_CONTENT, on_event, NULL, DEADLINE_MS, NULL,
                             &watch));
    REFUSED(coord_watch_open_with(s, "/fork", &all, on_event, NULL, DEADLINE_MS, NULL, &watch));
    REFUSED(coord_campaign(s, "/fork/led", "", 0, DEADLINE_MS, &election));
    REFUSED(coord_campaign_with(s, "/fork/led", "", 0, NULL, DEADLINE_MS, &election));
    REFUSED(coord_leader(s, "/fork/led", DEADLINE_MS, &value, &length, NULL));
    REFUSED(coord_observe(s, "/fork/led", on_leader, NULL, DEADLINE_MS, &observer));
    NOTHING(coord_election_sequencer(o->election)[0] == '\0');
    NOTHING(coord_election_lock(o->election) == NULL);
    NOTHING(coord_election_safe_ms(o->election) == 0);
}

static coord_error on_lead(void *context, coord_lock *lock)
{
    (void)context, (void)lock;
    return COORD_OK;
}

static void use_sessions(const struct opened *o)
{
    uint8_t secret[COORD_SECRET_BYTES] = {0}, none[COORD_SECRET_BYTES] = {0};
    coord_session *s = NULL;
    coord_status *status = NULL;
    coord_session_listing *sessions = NULL;
    NOTHING(coord_client_fd(o->loop) == -1);
    DONE(coord_client_cell(o->client));
    REFUSED(coord_cells(o->client, DEADLINE_MS, &(coord_cell_listing *){NULL}));
    REFUSED(coord_found(o->client, false, DEADLINE_MS));
    REFUSED(coord_found_async(o->client, false, DEADLINE_MS, on_done, NULL));
    REFUSED(coord_cells_async(o->client, DEADLINE_MS, on_done, NULL));
    DONE(coord_client_dispatch(o->loop));
    REFUSED(coord_session_open(o->client, NULL, &s));
    REFUSED(coord_sessionless_open(o->client, &s));
    REFUSED(coord_session_attach(o->client, NULL, 1, secret, &s));
    REFUSED(coord_session_kill(o->session, 1, DEADLINE_MS));
    REFUSED(coord_history(o->session, "/", true, NULL, 1, &(coord_history_page *){NULL}));
    REFUSED(coord_changes(o->session, "/", true, NULL, 1, &(coord_change_page *){NULL}));
    REFUSED(coord_changes_with(o->session, "/", true, NULL, NULL, 1, &(coord_change_page *){NULL}));
    REFUSED(coord_past(o->session, "/", 0, (coord_moment){.revision = 1}, NULL, 1,
                       &(coord_past_page *){NULL}));
    REFUSED(coord_past_with(o->session, "/", 0, (coord_moment){.revision = 1}, NULL, NULL, 1,
                            &(coord_past_page *){NULL}));
    REFUSED(coord_forget(o->session, "/", true, 1));
    REFUSED(coord_history_limits_get(o->session, 1, &(coord_history_limits){0}));
    REFUSED(coord_history_limits_set(o->session, 1, 1, 1));
    REFUSED(coord_znode_get(o->session, "/", NULL, 1, &(coord_znode *){NULL}));
    REFUSED(coord_acl_set(o->session, "/", NULL, 0, 0, DEADLINE_MS));
    REFUSED(coord_acl_get(o->session, "/", NULL, DEADLINE_MS, &(coord_acl_listing *){NULL}));
    REFUSED(coord_acls(o->session, "/", DEADLINE_MS, &(coord_acl_listing *){NULL}));
    REFUSED(coord_quota_set(o->session, "/", NULL, &(coord_quota_limit){0}, 1, DEADLINE_MS));
    REFUSED(coord_quotas(o->session, "/", NULL, DEADLINE_MS, &(coord_quota_listing *){NULL}));
    REFUSED(coord_session_exists(o->session, 1, DEADLINE_MS));
    REFUSED(coord_sessions(o->session, 0, 0, DEADLINE_MS, &sessions));
    REFUSED(coord_status_get(o->client, DEADLINE_MS, &status));
    coord_member_list *members = NULL;
    const coord_member_change change = {.size = sizeof change};
    REFUSED(coord_evidence_get(o->client, 1, DEADLINE_MS, &(coord_evidence *){NULL}));
    REFUSED(coord_evidence_get_async(o->client, 1, DEADLINE_MS, on_done, NULL));
    REFUSED(coord_activity_get(o->client, DEADLINE_MS, &(coord_activity *){NULL}));
    REFUSED(coord_activity_get_async(o->client, DEADLINE_MS, on_done, NULL));
    REFUSED(coord_members_get(o->client, DEADLINE_MS, &members));
    REFUSED(coord_members_get_async(o->client, DEADLINE_MS, on_done, NULL));
    REFUSED(coord_members_change(o->client, &change, DEADLINE_MS, &members));
    REFUSED(coord_members_change_async(o->client, &change, DEADLINE_MS, on_done, NULL));
    REFUSED(coord_step_down(o->client, 0, DEADLINE_MS));
    DONE(coord_session_cancel(o->session));
    DONE(coord_session_interrupt(o->session));
    DONE(coord_session_resume(o->session));
    coord_keeper *keeper = NULL;
    REFUSED(coord_keeper_open(o->client, NULL, on_start, NULL, &keeper));
    REFUSED(coord_keeper_error(o->keeper));
    REFUSED(coord_keeper_borrow(o->keeper, DEADLINE_MS, &(coord_session *){NULL}));
    REFUSED(coord_keeper_lock(o->keeper, "/fork", NULL, DEADLINE_MS, &(coord_lock *){NULL}));
    REFUSED(coord_lead(o->keeper, "/fork", "", 0, NULL, on_lead, NULL));
    REFUSED(coord_keeper_follow(o->keeper, "/fork", on_view, NULL, NULL));
    REFUSED(coord_keeper_observe(o->keeper, "/fork", on_leader, NULL, NULL));
    REFUSED(coord_keeper_register(o->keeper, "/fork", "", 0, NULL));
    REFUSED(coord_task_error(o->task));
    DONE(coord_task_close(o->task));
    DONE(coord_keeper_return(o->session));
    DONE(coord_keeper_stop(o->keeper));
    DONE(coord_keeper_on_retry(o->keeper, NULL, NULL));
    REFUSED(coord_client_tls_error(o->client));
    REFUSED(coord_client_connect_error(o->client));
    REFUSED(coord_keeper_close(o->keeper, DEADLINE_MS));
    NOTHING(coord_session_id(o->session) == 0);
    NOTHING(coord_session_safe_ms(o->session) == 0);
    NOTHING(coord_session_state_now(o->session) == COORD_SESSION_ENDED);
    DONE(coord_session_secret(o->session, secret));
    NOTHING(memcmp(secret, none, sizeof secret) == 0);
}

static void use_async_forms(const struct opened *o)
{
    REFUSED(coord_get_with_async(o->session, "/fork", NULL, 1, on_done, NULL));
    REFUSED(coord_stat_get_async(o->session, "/fork", 1, on_done, NULL));
    REFUSED(coord_stat_get_with_async(o->session, "/fork", NULL, 1, on_done, NULL));
    REFUSED(coord_get_stale_async(o->client, "/fork", 1, on_done, NULL));
    REFUSED(coord_create_async(o->session, "/fork", "", 0, NULL, 1, on_done, NULL));
    REFUSED(coord_create_sequential_async(o->session, "/fork", "", 0, NULL, 1, on_done, NULL));
    REFUSED(coord_delete_async(o->session, "/fork", NULL, 1, on_done, NULL));
    REFUSED(coord_open_async(o->session, "/fork", 0, 1, on_done, NULL));
    REFUSED(coord_node_get_async(o->free_node, 1, on_done, NULL));
    REFUSED(coord_node_set_async(o->free_node, "", 0, NULL, 1, on_done, NULL));
    REFUSED(coord_node_delete_async(o->free_node, 1, on_done, NULL));
    REFUSED(coord_list_async(o->session, "/fork", NULL, 0, 1, on_done, NULL));
    REFUSED(coord_list_with_async(o->session, "/fork", NULL, 0, NULL, 1, on_done, NULL));
    REFUSED(coord_list_stale_async(o->client, "/fork", NULL, 0, 1, on_done, NULL));
    REFUSED(coord_locks_async(o->session, "/fork", NULL, 0, 1, on_done, NULL));
    REFUSED(coord_history_async(o->session, "/", true, NULL, 1, on_done, NULL));
    REFUSED(coord_changes_async(o->session, "/", true, NULL, 1, on_done, NULL));
    REFUSED(coord_changes_with_async(o->session, "/", true, NULL, NULL, 1, on_done, NULL));
    REFUSED(coord_past_async(o->session, "/", 0, (coord_moment){.revision = 1}, NULL, 1, on_done,
                             NULL));
    REFUSED(coord_past_with_async(o->session, "/", 0, (coord_moment){.revision = 1}, NULL, NULL, 1,
                                  on_done, NULL));
    REFUSED(coord_forget_async(o->session, "/", true, 1, on_done, NULL));
    REFUSED(coord_history_limits_get_async(o->session, 1, on_done, NULL));
    REFUSED(coord_history_limits_set_async(o->session, 1, 1, 1, on_done, NULL));
    REFUSED(coord_znode_get_async(o->session, "/", NULL, 1, on_done, NULL));
    REFUSED(
        coord_quota_set_async(o->session, "/", NULL, &(coord_quota_limit){0}, 1, 1, on_done, NULL));
    REFUSED(coord_acl_set_async(o->session, "/", NULL, 0, 0, 1, on_done, NULL));
    REFUSED(coord_acl_get_async(o->session, "/", NULL, 1, on_done, NULL));
    REFUSED(coord_acls_async(o->session, "/", 1, on_done, NULL));
    REFUSED(coord_quotas_async(o->session, "/", NULL, 1, on_done, NULL));
    REFUSED(coord_session_exists_async(o->session, 1, 1, on_done, NULL));
    REFUSED(coord_sessions_async(o->session, 0, 0, 1, on_done, NULL));
    REFUSED(coord_children_get_async(o->session, "/fork", 1, on_done, NULL));
    REFUSED(coord_txn_commit_async(o->txn, 1, on_done, NULL));
    REFUSED(coord_kept_renew_async(o->session, "", 1, NULL, 1, on_done, NULL));
    REFUSED(coord_kept_release_async(o->session, "", 1, on_done, NULL));
    REFUSED(coord_unlock_force_async(o->session, "/fork", 1, on_done, NULL));
    REFUSED(coord_unlock_force_only_async(o->session, "", 1, on_done, NULL));
    REFUSED(coord_session_kill_async(o->session, 1, 1, on_done, NULL));
    REFUSED(coord_check_sequencer_async(o->session, "", 1, on_done, NULL));
    REFUSED(coord_lock_acquire_async(o->free_node, 1, on_done, NULL));
    REFUSED(coord_lock_acquire_with_async(o->free_node, NULL, 1, on_done, NULL));
    REFUSED(coord_trylock_async(o->free_node, 1, on_done, NULL));
    REFUSED(coord_trylock_with_async(o->free_node, NULL, 1, on_done, NULL));
    REFUSED(coord_lock_adopt_async(o->free_node, 0, 1, on_done, NULL));
    REFUSED(coord_watch_open_async(o->session, "/fork", 0, on_event, 1, on_done, NULL));
    REFUSED(coord_watch_open_with_async(o->session, "/fork", NULL, on_event, 1, on_done, NULL));
    REFUSED(coord_campaign_async(o->session, "/fork", "", 0, 1, on_done, NULL));
    REFUSED(coord_campaign_with_async(o->session, "/fork", "", 0, NULL, 1, on_done, NULL));
    REFUSED(coord_leader_async(o->session, "/fork", 1, on_done, NULL));
    REFUSED(coord_observe_async(o->session, "/fork", on_leader, 1, on_done, NULL));
    REFUSED(coord_session_open_async(o->client, NULL, on_done, NULL));
    REFUSED(coord_session_attach_async(o->client, NULL, 1, "", on_done, NULL));
    REFUSED(coord_backup(o->client, false, NULL, NULL, 1));
    REFUSED(coord_backup_async(o->client, false, NULL, NULL, 1, on_done, NULL));
    REFUSED(coord_step_down_async(o->client, 0, 1, on_done, NULL));
    REFUSED(coord_status_get_async(o->client, 1, on_done, NULL));
    DONE(coord_cancel(o->session, NULL));
    DONE(coord_client_cancel(o->client, NULL));
}

static void close_everything(const struct opened *o)
{
    DONE(coord_observe_close(o->observer));
    DONE(coord_watch_close(o->watch));
    DONE(coord_command_close(o->command));
    DONE(coord_txn_free(o->txn));
    REFUSED(coord_resign(o->election, DEADLINE_MS));
    REFUSED(coord_unlock(o->lock, DEADLINE_MS));
    REFUSED(coord_lock_keep(o->shares[0], 1, NULL, DEADLINE_MS, NULL));
    REFUSED(coord_lock_keep_async(o->shares[1], 1, NULL, DEADLINE_MS, on_done, NULL));
    REFUSED(coord_resign_async(o->other_election, DEADLINE_MS, on_done, NULL));
    REFUSED(coord_unlock_async(o->other_lock, DEADLINE_MS, on_done, NULL));
    REFUSED(coord_session_close_async(o->other_session, DEADLINE_MS, on_done, NULL));
    REFUSED(coord_keeper_close_async(o->keeper, DEADLINE_MS, on_done, NULL));
    DONE(coord_node_close(o->node));
    DONE(coord_node_close(o->free_node));
    REFUSED(coord_session_close(o->session, DEADLINE_MS));
    DONE(coord_client_close(o->client));
    DONE(coord_client_close(o->loop));
}

static bool was_tried(const char *function)
{
    for (int i = 0; i < tried_count; i++)
        if (strncmp(tried[i], function, strlen(function)) == 0 && tried[i][strlen(function)] == '(')
            return true;
    return false;
}

/* These need nothing that was opened. */
static bool is_free_of_clients(const char *function)
{
    static const char *const names[] = {
        "coord_error_detail",         "coord_error_name",
        "coord_error_text",           "coord_free",
        "coord_listing_free",         "coord_lock_listing_free",
        "coord_sequencer_compare",    "coord_sequencer_parse",
        "coord_history_page_free",    "coord_quota_listing_free",
        "coord_session_listing_free", "coord_status_free",
        "coord_txn_result_free",      "coord_version",
        "coord_member_list_free",     "coord_children_free",
        "coord_client_open",          "coord_keeper_connect",
        "coord_client_open_loop",     "coord_guardian_main",
        "coord_lock_info_kept",       "coord_cell_listing_free",
        "coord_activity_free",        "coord_evidence_free",
        "coord_acl_listing_free",     "coord_quota_limit_of",
        "coord_znode_free",           "coord_change_page_free",
        "coord_past_page_free",
    };
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strcmp(names[i], function) == 0)
            return true;
    return false;
}

/* So that no function that is added later is forgotten here. */
static void check_all_were_tried(void)
{
    char line[128], name[64];
    FILE *map = fopen(COORD_MAP, "re");
    int count = 0;
    while (map != NULL && fgets(line, sizeof line, map) != NULL) {
        if (sscanf(line, " %63[a-z_];", name) != 1 || strncmp(name, "coord_", 6) != 0)
            continue;
        count++;
        if (!is_free_of_clients(name) && !was_tried(name)) {
            wrong++;
            (void)fprintf(stderr, "\n%s is not tried in the child", name);
        }
    }
    wrong += count < 50;
}

static void use_and_close(const struct opened *o)
{
    use_nodes(o);
    use_transactions(o);
    use_locks(o);
    use_scheduled_jobs(o);
    use_watches_and_elections(o);
    use_sessions(o);
    use_async_forms(o);
    close_everything(o);
    check_all_were_tried();
}

/* ---- in the parent ---- */

static pid_t begin_child(void (*run)(const struct opened *), const struct opened *o)
{
    (void)fflush(NULL);
    pid_t pid = fork();
    CU_ASSERT_FATAL(pid >= 0);
    if (pid == 0) {
        (void)alarm(CHILD_SECONDS);
        run(o);
        _exit(wrong == 0 ? EXIT_SUCCESS : EXIT_FAILURE);
    }
    return pid;
}

/* The child's exit status, or less than 0 if it crashed or hung. */
static int end_child(pid_t pid)
{
    int status = 0;
    CU_ASSERT_EQUAL_FATAL(waitpid(pid, &status, 0), pid);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static int in_child(void (*run)(const struct opened *), const struct opened *o)
{
    return end_child(begin_child(run, o));
}

static struct opened open_everything(atomic_int *events)
{
    struct opened o = {.client = open_client(&cell)};
    CU_ASSERT_EQUAL_FATAL(coord_client_open_loop(cell.endpoints, NULL, &o.loop), COORD_OK);
    o.session = open_session(o.client);
    o.node = open_node(o.session, "/fork");
    o.free_node = open_node(o.session, "/fork/free");
    CU_ASSERT_EQUAL_FATAL(coord_lock_acquire(o.node, DEADLINE_MS, &o.lock), COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_watch_open(o.session, "/fork", COORD_WATCH_CONTENT, on_event,
                                           events, DEADLINE_MS, NULL, &o.watch),
                          COORD_OK);
    CU_ASSERT_EQUAL_FATAL(
        coord_campaign(o.session, "/fork/election", "me", 2, DEADLINE_MS, &o.election), COORD_OK);
    CU_ASSERT_EQUAL_FATAL(
        coord_observe(o.session, "/fork/election", on_leader, NULL, DEADLINE_MS, &o.observer),
        COORD_OK);
    coord_session_options late = COORD_SESSION_OPTIONS_INIT;
    CU_ASSERT_EQUAL_FATAL(coord_session_open(o.client, &late, &o.other_session), COORD_OK);
    coord_node *other = open_node(o.other_session, "/fork/other");
    CU_ASSERT_EQUAL(coord_lock_acquire(other, DEADLINE_MS, &o.other_lock), COORD_OK);
    for (int i = 0; i < 2; i++) {
        const coord_lock_options shared = {sizeof shared, true, 0, 0, false, 0};
        coord_node *node;
        CU_ASSERT_FATAL(coord_open(o.session, "/shared", COORD_CREATE, DEADLINE_MS, &node) ==
                        COORD_OK);
        CU_ASSERT_FATAL(coord_trylock_with(node, &shared, DEADLINE_MS, &o.shares[i]) == COORD_OK);
        coord_node_close(node);
    }
    coord_node_close(other);
    char *argv[] = {(char[]){"sleep"}, (char[]){"600"}, NULL};
    CU_ASSERT_EQUAL(coord_command_start(o.other_lock, argv, NULL, &o.command), COORD_OK);
    CU_ASSERT_EQUAL(coord_campaign(o.session, "/fork/e", "", 0, DEADLINE_MS, &o.other_election),
                    COORD_OK);
    CU_ASSERT_EQUAL(coord_keeper_open(o.client, NULL, on_start, NULL, &o.keeper), COORD_OK);
    CU_ASSERT_EQUAL(coord_keeper_follow(o.keeper, "/fork", on_view, NULL, &o.task), COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_txn_new(o.session, &o.txn), COORD_OK);
    CU_ASSERT_EQUAL(coord_txn_check_exists(o.txn, "/fork", 0), COORD_OK);
    return o;
}

static bool one_came(void *events)
{
    return atomic_load((atomic_int *)events) == 1;
}

/* All of it works as if there had been no child, and is given back. */
static void expect_untouched(struct opened *o, atomic_int *events)
{
    CU_ASSERT(coord_lock_safe_ms(o->lock) > 0);
    CU_ASSERT(coord_election_safe_ms(o->election) > 0);
    CU_ASSERT_EQUAL(coord_check_sequencer(o->session, coord_lock_sequencer(o->lock), DEADLINE_MS),
                    COORD_OK);
    CU_ASSERT_EQUAL(atomic_load(events), 0);
    CU_ASSERT_EQUAL(coord_set(o->session, "/fork", "y", 1, NULL, DEADLINE_MS, NULL), COORD_OK);
    CU_ASSERT(eventually(one_came, events, DEADLINE_MS));
    CU_ASSERT_EQUAL(coord_txn_commit(o->txn, DEADLINE_MS, NULL), COORD_OK);
    coord_observe_close(o->observer);
    coord_watch_close(o->watch);
    coord_txn_free(o->txn);
    coord_command_end end;
    CU_ASSERT_EQUAL(coord_command_wait(o->command, 0, &end), COORD_ERR_TIMEOUT);
    coord_command_close(o->command);
    coord_task_close(o->task);
    CU_ASSERT_EQUAL(coord_keeper_close(o->keeper, DEADLINE_MS), COORD_OK);
    CU_ASSERT_EQUAL(coord_resign(o->other_election, DEADLINE_MS), COORD_OK);
    for (int i = 0; i < 2; i++)
        CU_ASSERT_EQUAL(coord_unlock(o->shares[i], DEADLINE_MS), COORD_OK);
    CU_ASSERT_EQUAL(coord_unlock(o->other_lock, DEADLINE_MS), COORD_OK);
    CU_ASSERT_EQUAL(coord_session_close(o->other_session, DEADLINE_MS), COORD_OK);
    CU_ASSERT_EQUAL(coord_resign(o->election, DEADLINE_MS), COORD_OK);
    CU_ASSERT_EQUAL(coord_unlock(o->lock, DEADLINE_MS), COORD_OK);
    coord_node_close(o->node);
    coord_node_close(o->free_node);
    close_all(o->client, o->session);
    coord_client_close(o->loop);
}

static void test_fork__a_child_is_refused_everything_and_its_parent_goes_on(void)
{
    atomic_int events = 0;
    struct opened o = open_everything(&events);
    CU_ASSERT_EQUAL(in_child(use_and_close, &o), EXIT_SUCCESS);
    expect_untouched(&o, &events);
}

static void leave_by_exit(const struct opened *o)
{
    close_everything(o);
    if (RUNNER_ONE_IN > 1) /* a search for leaks finds what the other threads had on their stacks */
        _exit(EXIT_SUCCESS);
    exit(EXIT_SUCCESS);
}

/* With all that the C library has to say at the end of a process. */
static void test_fork__a_child_that_returns_from_main_disturbs_nobody(void)
{
    atomic_int events = 0;
    struct opened o = open_everything(&events);
    CU_ASSERT_EQUAL(in_child(leave_by_exit, &o), EXIT_SUCCESS);
    expect_untouched(&o, &events);
}

/* ---- in the midst of calls ---- */

static atomic_bool over;

static void *call_on_and_on(void *session)
{
    while (!atomic_load(&over))
        CU_ASSERT_EQUAL(coord_set(session, "/fork/busy", "z", 1, NULL, DEADLINE_MS, NULL),
                        COORD_OK);
    return NULL;
}

/* Some thread always holds one of the library's mutexes. */
static void test_fork__no_child_hangs_on_what_other_threads_were_doing(void)
{
    pthread_t threads[4];
    atomic_int events = 0;
    struct opened o = open_everything(&events);
    coord_node_close(open_node(o.session, "/fork/busy"));
    atomic_store(&over, false);
    for (int i = 0; i < 4; i++)
        CU_ASSERT_EQUAL_FATAL(pthread_create(&threads[i], NULL, call_on_and_on, o.session), 0);
    int good = 0;
    while (good < FORKS / RUNNER_ONE_IN && in_child(use_and_close, &o) == EXIT_SUCCESS)
        good++;
    CU_ASSERT_EQUAL(good, FORKS / RUNNER_ONE_IN);
    atomic_store(&over, true);
    for (int i = 0; i < 4; i++)
        pthread_join(threads[i], NULL);
    expect_untouched(&o, &events);
}

/* ---- a client of its own ---- */

static void open_its_own(const struct opened *o)
{
    coord_client *client = NULL;
    coord_session *s = NULL;
    coord_node *node = NULL;
    coord_lock *lock = NULL;
    check("open", coord_client_open(cell.endpoints, NULL, &client) == COORD_OK);
    check("session", coord_session_open(client, NULL, &s) == COORD_OK);
    if (o != NULL) /* the new client may have the numbers of its descriptors */
        close_everything(o);
    check("node", coord_open(s, "/children", COORD_CREATE, DEADLINE_MS, &node) == COORD_OK);
    check("lock", coord_lock_acquire(node, DEADLINE_MS, &lock) == COORD_OK);
    check("close", coord_session_close(s, DEADLINE_MS) == COORD_OK);
    coord_client_close(client);
}

static void run_children(const struct opened *o)
{
    pid_t children[4];
    for (int i = 0; i < 4; i++)
        children[i] = begin_child(open_its_own, o);
    for (int i = 0; i < 4; i++)
        CU_ASSERT_EQUAL(end_child(children[i]), EXIT_SUCCESS);
}

/* As daemons do: look at something, fork, and begin. */
static void test_fork__a_child_opens_a_client_if_its_parent_had_none_left(void)
{
    for (int round = 0; round < ROUNDS; round++) {
        coord_client *client = open_client(&cell);
        close_all(client, open_session(client));
        run_children(NULL);
    }
}

/* The sanitizers' runtimes do not support new threads after the fork of a threaded process. */
#if !defined RUNNER_SANITIZED && !defined __SANITIZE_THREAD__ && !defined __SANITIZE_ADDRESS__
#define THREADS_AFTER_FORK
static void test_fork__children_open_clients_beside_their_parents(void)
{
    atomic_int events = 0;
    struct opened o = open_everything(&events);
    for (int round = 0; round < ROUNDS; round++)
        run_children(&o);
    expect_untouched(&o, &events);
}
#endif

static int descriptors_before;

static int count_descriptors(void)
{
    int count = 0;
    for (int fd = 0; fd < 1024; fd++)
        count += fcntl(fd, F_GETFD) >= 0;
    return count;
}

static void expect_no_descriptor(const struct opened *o)
{
    (void)o;
    NOTHING(count_descriptors() == descriptors_before);
}

static void test_fork__a_child_keeps_no_descriptor_of_the_library(void)
{
    atomic_int events = 0;
    descriptors_before = count_descriptors();
    struct opened o = open_everything(&events);
    CU_ASSERT(count_descriptors() > descriptors_before);
    CU_ASSERT_EQUAL(in_child(expect_no_descriptor, &o), EXIT_SUCCESS);
    expect_untouched(&o, &events);
    CU_ASSERT_EQUAL(count_descriptors(), descriptors_before);
}

/* ---- the application's own fork handlers ---- */

static bool handlers_open_clients;
static int handlers_count;

static void open_and_close_a_client(void)
{
    coord_client *client;
    char nobody[64];
    if (!handlers_open_clients)
        return;
    (void)snprintf(nobody, sizeof nobody, "unix-abstract:coord-test-nobody-%d", (int)getpid());
    alarm(CHILD_SECONDS);
    if (coord_client_open_loop(nobody, NULL, &client) == COORD_OK) {
        coord_client_close(client);
        handlers_count++;
    }
    alarm(0);
}

/* The same holds for a handler that waits for a thread that is inside the library. */
static void test_fork__handlers_registered_before_the_first_client_may_use_the_library(void)
{
    int status = -1;
    handlers_open_clients = true;
    open_and_close_a_client();
    pid_t child = fork();
    if (child == 0)
        _exit(handlers_count == 3 ? EXIT_SUCCESS : EXIT_FAILURE);
    handlers_open_clients = false;
    CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
    CU_ASSERT_EQUAL(status, 0);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_fork__a_child_is_refused_everything_and_its_parent_goes_on),
        TEST(test_fork__a_child_that_returns_from_main_disturbs_nobody),
        TEST(test_fork__no_child_hangs_on_what_other_threads_were_doing),
        TEST(test_fork__a_child_opens_a_client_if_its_parent_had_none_left),
#ifdef THREADS_AFTER_FORK
        TEST(test_fork__children_open_clients_beside_their_parents),
#endif
        TEST(test_fork__a_child_keeps_no_descriptor_of_the_library),
        TEST(test_fork__handlers_registered_before_the_first_client_may_use_the_library),
    };
    coord_guardian_main(argc, argv);
    if (pthread_atfork(open_and_close_a_client, NULL, open_and_close_a_client) != 0 ||
        !cell_start(&cell))
        return EXIT_FAILURE;
    int result = run_suite("fork", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
