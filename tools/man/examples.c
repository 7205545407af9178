/* examples.c - the examples of the man pages. An empty line separates two of them.
 * tests/e2e/docs/test_reference.py compiles and runs this file. */
#include <coord/coord.h>
#include <stdio.h>
#include <time.h>

static coord_error work_alone(coord_session *session)
{
    coord_lock *lock;
    coord_error e = coord_lock_path(session, "/job", NULL, 30000, &lock);
    if (e != COORD_OK)
        return e;
    if (coord_lock_safe_ms(lock) > 1000) /* longer than the work */
        printf("working with the token %llu\n", (unsigned long long)coord_lock_token(lock));
    return coord_unlock(lock, 5000);
}

static coord_error try_then_wait(coord_session *session)
{
    coord_node *node;
    coord_lock *lock;
    coord_error e = coord_open(session, "/job", COORD_CREATE, 5000, &node);
    if (e != COORD_OK)
        return e;
    if ((e = coord_lock_acquire_with(node, NULL, 0, &lock)) == COORD_ERR_LOCK_HELD) {
        puts("waiting for the holder");
        e = coord_lock_acquire_with(node, NULL, COORD_FOREVER, &lock);
    }
    if (e == COORD_OK)
        e = coord_unlock(lock, 5000);
    coord_node_close(node);
    return e;
}

static coord_error work_as_one_of_three(coord_session *session)
{
    coord_lock *permit;
    coord_error e = coord_semaphore_acquire(session, "/pool", 3, NULL, 30000, &permit);
    if (e != COORD_OK)
        return e;
    /* A resource can check the sequencer that it was sent. */
    if (coord_check_sequencer(session, coord_lock_sequencer(permit), 5000) == COORD_OK)
        puts("the permit is held");
    return coord_unlock(permit, 5000);
}

static bool send_report(void *context, coord_lock *lock, int64_t tick_ms)
{
    (void)context;
    if (coord_lock_safe_ms(lock) < 1000) /* less than the work takes */
        return false;
    return fprintf(stderr, "the report of %lld\n", (long long)tick_ms) > 0;
}
static coord_error report_once_a_day(coord_session *session)
{
    coord_once_options daily = COORD_ONCE_OPTIONS_INIT;
    daily.period_ms = INT64_C(24) * 60 * 60 * 1000;
    return coord_once(session, "/report", &daily, COORD_FOREVER, send_report, NULL, NULL);
}

static coord_error report_in_steps(coord_session *session)
{
    coord_lock *lock;
    int64_t tick_ms, hour_ms = 3600000, called_ms = (int64_t)time(NULL) * 1000;
    coord_error e = coord_lock_path(session, "/sums", NULL, COORD_FOREVER, &lock);
    if (e != COORD_OK)
        return e;
    const char *sequencer = coord_lock_sequencer(lock);
    e = coord_once_check(session, sequencer, hour_ms, 0, called_ms, 5000, &tick_ms);
    if (e == COORD_OK && tick_ms != 0 && send_report(NULL, lock, tick_ms))
        e = coord_once_record(session, sequencer, tick_ms, called_ms, 5000);
    coord_unlock(lock, 5000);
    return e;
}

static coord_error print_leader(coord_session *session)
{
    void *value;
    size_t length;
    coord_error e = coord_leader(session, "/leader", 5000, &value, &length, NULL);
    if (e != COORD_OK)
        return e;
    printf("the leader is %.*s\n", (int)length, (const char *)value);
    coord_free(value);
    return COORD_OK;
}

static coord_error lead_once(coord_session *session)
{
    coord_election *election;
    coord_error e =
        coord_campaign_with(session, "/leader", "a:80", 4, NULL, COORD_FOREVER, &election);
    if (e != COORD_OK)
        return e;
    if (coord_election_safe_ms(election) > 1000)
        print_leader(session); /* the leader's work */
    return coord_resign(election, 5000);
}

static coord_error store_colour(coord_session *session)
{
    coord_error e = coord_create(session, "/colour", "blue", 4, NULL, 5000, NULL);
    if (e == COORD_ERR_NODE_EXISTS)
        e = coord_set(session, "/colour", "blue", 4, NULL, 5000, NULL);
    return e;
}

static coord_error print_colour(coord_session *session)
{
    void *content;
    size_t length;
    coord_error e = coord_get(session, "/colour", 5000, &content, &length, NULL);
    if (e != COORD_OK)
        return e;
    printf("%.*s\n", (int)length, (const char *)content);
    coord_free(content);
    return COORD_OK;
}

static coord_error print_first_ten(coord_session *session)
{
    coord_listing *page;
    coord_error e = coord_list(session, "/", NULL, 10, 5000, &page);
    if (e != COORD_OK)
        return e;
    for (size_t i = 0; i < page->count; i++)
        puts(page->entries[i].name);
    coord_listing_free(page);
    return COORD_OK;
}

static coord_error print_writers(coord_session *session)
{
    coord_change_page *page = NULL;
    coord_error e;
    do {
        coord_change_page *next = NULL;
        e = coord_changes(session, "/colour", false, page, 5000, &next);
        coord_change_page_free(page);
        page = next;
        for (size_t i = 0; e == COORD_OK && i < page->count; i++)
            printf("changed by %s\n", page->changes[i].author.principal);
    } while (e == COORD_OK && page->more);
    coord_change_page_free(page);
    return e;
}

static coord_error print_replaced_colour(coord_session *session)
{
    coord_stat stat;
    coord_past_page *page;
    coord_error e = coord_stat_get(session, "/colour", 5000, &stat);
    if (e != COORD_OK)
        return e;
    coord_moment before = {.revision = stat.content_generation - 1};
    if ((e = coord_past(session, "/colour", 0, before, NULL, 5000, &page)) != COORD_OK)
        return e;
    puts(page->count == 0 ? "it did not exist" : page->nodes[0].value.data);
    coord_past_page_free(page);
    return COORD_OK;
}

static coord_error delete_if_present(coord_session *session)
{
    coord_error e = coord_delete(session, "/colour", NULL, 5000);
    return e == COORD_ERR_NO_NODE ? COORD_OK : e;
}

/* Connects to the servers in COORD_ENDPOINTS. */
static coord_error in_session(coord_error (*work)(coord_session *))
{
    coord_client *client = NULL;
    coord_session *session = NULL;
    coord_error e = coord_client_open(NULL, NULL, &client);
    if (e == COORD_OK)
        e = coord_session_open(client, NULL, &session);
    if (e == COORD_OK)
        e = work(session);
    if (e != COORD_OK)
        fprintf(stderr, "%s: %s\n", coord_error_text(e), coord_error_detail());
    coord_session_close(session, 5000);
    coord_client_close(client);
    return e;
}

static coord_error schedule(void *keeper, coord_lock *lock)
{
    for (int step = 0; coord_lock_sleep(lock, 100) == COORD_OK; step++) {
        printf("leading as %s\n", coord_lock_sequencer(lock));
        if (step == 2)
            coord_keeper_stop(keeper); /* usually a signal handler calls this */
    }
    return COORD_OK;
}
static coord_error lead_until_stopped(coord_keeper *keeper)
{
    coord_error e = coord_lead(keeper, "/scheduler", "a:80", 4, NULL, schedule, keeper);
    return e == COORD_ERR_CANCELLED ? COORD_OK : e;
}

static coord_error serve_request(coord_keeper *keeper)
{
    coord_lock *lock;
    coord_error e = coord_keeper_lock(keeper, "/accounts/7", NULL, 30000, &lock);
    if (e != COORD_OK)
        return e;
    coord_write_options fenced = COORD_WRITE_OPTIONS_INIT;
    fenced.if_sequencer = coord_lock_sequencer(lock);
    e = coord_set(coord_lock_session(lock), "/accounts/7", "paid", 4, &fenced, 5000, NULL);
    coord_unlock(lock, 5000);
    return e;
}

static coord_error delete_from_any_thread(coord_keeper *keeper)
{
    coord_session *session;
    coord_error e = coord_keeper_borrow(keeper, 30000, &session);
    if (e != COORD_OK)
        return e;
    e = coord_delete(session, "/accounts/7", NULL, 5000);
    coord_keeper_return(session);
    return e;
}

static void print_members(void *context, const coord_view *folder)
{
    for (size_t i = 0; i < folder->children_count; i++)
        fprintf(context, "%s is at %s\n", folder->children[i].name,
                (const char *)folder->children[i].content);
}
static coord_error follow_members(coord_keeper *keeper)
{
    return coord_keeper_follow(keeper, "/members", print_members, stdout, NULL);
}

static void print_change(void *context, const coord_leadership *now)
{
    fprintf(context, "%s leads\n", now->value != NULL ? (const char *)now->value : "nobody");
}
static coord_error observe_scheduler(coord_keeper *keeper)
{
    return coord_keeper_observe(keeper, "/scheduler", print_change, stdout, NULL);
}

static coord_error serve_while_registered(coord_keeper *keeper)
{
    coord_task *registration;
    coord_error e = coord_keeper_register(keeper, "/members/a", "a:80", 4, &registration);
    if (e != COORD_OK)
        return e;
    if (coord_task_error(registration) != COORD_OK) /* as a health check would ask */
        printf("not registered: %s\n", coord_error_detail());
    coord_task_close(registration);
    return COORD_OK;
}

static void log_retry(void *file, coord_error error, const char *detail)
{
    fprintf(file, "warning: %s: %s\n", coord_error_name(error), detail);
}
static coord_error with_keeper(coord_error (*work)(coord_keeper *))
{
    coord_keeper *keeper;
    coord_error e = coord_keeper_connect(NULL, NULL, NULL, &keeper);
    if (e != COORD_OK)
        return e;
    coord_keeper_on_retry(keeper, log_retry, stderr);
    e = work(keeper);
    coord_keeper_close(keeper, 5000);
    return e;
}

int main(void)
{
    return in_session(work_alone) || in_session(try_then_wait) ||
           in_session(work_as_one_of_three) || in_session(lead_once) || in_session(store_colour) ||
           in_session(print_colour) || in_session(print_first_ten) || in_session(print_writers) ||
           in_session(print_replaced_colour) || in_session(delete_if_present) ||
           in_session(report_once_a_day) || in_session(report_in_steps) ||
           with_keeper(lead_until_stopped) || with_keeper(serve_request) ||
           with_keeper(delete_from_any_thread) || with_keeper(follow_members) ||
           with_keeper(observe_scheduler) || with_keeper(serve_while_registered);
}
