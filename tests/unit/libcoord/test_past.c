/* test_past.c - the calls of <coord/past.h>, against real servers. test_every_form.c cancels their
 * asynchronous forms. */
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"
#include "tests/unit/libcoord/future.h"

enum {
    MS = 30000,
    LARGE_BYTES = 200 * 1024,
    LARGE_COUNT = 8 /* over a page, and over a command */
};

static struct cell cell;
static struct future f;
static coord_client *client;
static coord_session *s; /* each test has its own, because the cell does not record a busy one */

static void begin(const struct cell *c)
{
    client = open_client(c);
    s = open_session(client);
}

static coord_moment put(const char *path, const char *value)
{
    const coord_write_options create = {.size = sizeof create,
                                        .flags = COORD_CREATE | COORD_PARENTS};
    coord_stat stat = {0};
    CU_ASSERT_EQUAL(coord_set(s, path, value, strlen(value), &create, MS, &stat), COORD_OK);
    return (coord_moment){.revision = stat.modified_revision};
}

/* Gives `folder` the children a, b, c and so on, each filled with its name. */
static coord_moment put_large(const char *folder)
{
    static char value[LARGE_BYTES + 1];
    coord_moment last = {0};
    for (int name = 'a'; name < 'a' + LARGE_COUNT; name++) {
        char path[32];
        (void)snprintf(path, sizeof path, "%s/%c", folder, name);
        last = put(path, memset(value, name, LARGE_BYTES));
    }
    return last;
}

static void overwrite_large(const char *folder)
{
    for (int name = 'a'; name < 'a' + LARGE_COUNT; name++) {
        char path[32];
        (void)snprintf(path, sizeof path, "%s/%c", folder, name);
        put(path, "small");
    }
}

static bool is(coord_value value, const char *text)
{
    return value.status == COORD_VALUE_KNOWN && value.length == strlen(text) &&
           strcmp(value.data, text) == 0;
}

static bool fails(coord_error error, coord_error expected, const char *words)
{
    bool is_right = error == expected && strstr(coord_error_detail(), words) != NULL;
    if (!is_right)
        fprintf(stderr, "%s: %s\n", coord_error_name(error), coord_error_detail());
    return is_right;
}

static void test_past__changes_have_their_author_and_both_values(void)
{
    coord_change_page *page = NULL;
    begin(&cell);
    coord_moment created = put("/port", "8080"), written = put("/port", "8081");
    OK(coord_delete(s, "/port", NULL, MS));
    OK(coord_changes(s, "/port", false, NULL, MS, &page));
    CU_ASSERT_EQUAL_FATAL(page->count, 3);
    const coord_change *c = page->changes;
    CU_ASSERT(c[0].kind == COORD_CHANGE_CREATED && c[0].revision == created.revision);
    CU_ASSERT(c[0].before.status == COORD_VALUE_NONE && is(c[0].after, "8080"));
    CU_ASSERT(c[1].kind == COORD_CHANGE_WRITTEN && c[1].revision == written.revision);
    CU_ASSERT(is(c[1].before, "8080") && is(c[1].after, "8081") && !c[1].follows_gap);
    CU_ASSERT(c[2].kind == COORD_CHANGE_DELETED && is(c[2].before, "8081"));
    CU_ASSERT_EQUAL(c[2].after.status, COORD_VALUE_NONE);
    CU_ASSERT_STRING_EQUAL(c[1].path, "/port");
    CU_ASSERT(c[1].author.pid == (uint32_t)getpid() && c[1].author.session == coord_session_id(s));
    CU_ASSERT(c[1].author.principal[0] != '\0' && c[1].author.host[0] != '\0');
    CU_ASSERT(!page->more && page->revision >= c[2].revision);
    CU_ASSERT(page->since.time_ms != 0 && page->since.time_ms <= c[0].time_ms);
    coord_change_page_free(page);
    close_all(client, s);
}

static void test_past__an_ended_grant_is_a_change(void)
{
    coord_changes_options grants = COORD_CHANGES_OPTIONS_INIT;
    coord_change_page *page = NULL;
    coord_election *election = NULL;
    begin(&cell);
    put("/post", "");
    OK(coord_campaign(s, "/post", "a:80", 4, MS, &election));
    uint64_t token = coord_lock_token(coord_election_lock(election));
    OK(coord_resign(election, MS));
    grants.kinds = 1U << COORD_CHANGE_GRANT;
    OK(coord_changes_with(s, "/post", false, &grants, NULL, MS, &page));
    CU_ASSERT_EQUAL_FATAL(page->count, 1);
    const coord_change *c = page->changes;
    CU_ASSERT(c->token == token && c->end == COORD_GRANT_RELEASED && !c->shared);
    CU_ASSERT(is(c->before, "a:80") && c->granted_ms != 0 && c->granted_ms <= c->time_ms);
    CU_ASSERT_STRING_EQUAL(c->ended_by.principal, "");
    coord_change_page_free(page);
    close_all(client, s);
}

/* Returns the new values of all pages, joined. */
static const char *written_values(const char *path, const coord_changes_options *options)
{
    static char all[64];
    coord_change_page *page = NULL;
    size_t length = 0;
    all[0] = '\0';
    do {
        coord_change_page *next = NULL;
        CU_ASSERT_EQUAL(coord_changes_with(s, path, true, options, page, MS, &next), COORD_OK);
        coord_change_page_free(page);
        page = next;
        CU_ASSERT(page != NULL && page->count <= options->limit);
        for (size_t i = 0; page != NULL && i < page->count && length < sizeof all; i++)
            length += (size_t)snprintf(all + length, sizeof all - length, "%s",
                                       page->changes[i].after.data);
    } while (page != NULL && page->more);
    coord_change_page_free(page);
    return all;
}

static void test_past__options_order_narrow_and_cut_the_pages_of_changes(void)
{
    coord_changes_options o = COORD_CHANGES_OPTIONS_INIT;
    begin(&cell);
    put("/o", "aA");
    coord_moment since = put("/o/x", "bB");
    put("/o/y", "cC");
    coord_moment until = put("/o/x", "dD");
    put("/other", "-");
    put("/o", "eE");
    o.limit = 2;
    CU_ASSERT_STRING_EQUAL(written_values("/o", &o), "aAbBcCdDeE");
    o.newest_first = true;
    o.value_bytes = 1;
    CU_ASSERT_STRING_EQUAL(written_values("/o", &o), "edcba");
    o.since = since;
    o.until = until;
    CU_ASSERT_STRING_EQUAL(written_values("/o", &o), "dc");
    o.kinds = 1U << COORD_CHANGE_WRITTEN;
    CU_ASSERT_STRING_EQUAL(written_values("/o", &o), "d");
    close_all(client, s);
}

static void test_past__a_subtree_is_read_as_it_was(void)
{
    coord_past_options cut = COORD_PAST_OPTIONS_INIT;
    coord_past_page *page = NULL;
    begin(&cell);
    coord_moment absent = put("/elsewhere", "");
    put("/t", "top");
    coord_moment then = put("/t/a/leaf", "old");
    OK(coord_delete(s, "/t/a/leaf", NULL, MS));
    put("/t/later", "");
    for (uint32_t depth = 0; depth <= 1; depth++) {
        OK(coord_past(s, "/t", depth, then, NULL, MS, &page));
        CU_ASSERT(page->count == depth + 1 && is(page->nodes[0].value, "top"));
        coord_past_page_free(page);
    }
    cut.value_bytes = 2;
    OK(coord_past_with(s, "/t", COORD_ANY_DEPTH, then, &cut, NULL, MS, &page));
    CU_ASSERT_EQUAL_FATAL(page->count, 3);
    CU_ASSERT_STRING_EQUAL(page->nodes[2].path, "/t/a/leaf");
    CU_ASSERT(is(page->nodes[2].value, "ol") && page->nodes[2].value.full_length == 3);
    CU_ASSERT(page->moment.revision == then.revision && page->revision > then.revision);
    coord_past_page_free(page);
    OK(coord_past(s, "/t", COORD_ANY_DEPTH, absent, NULL, MS, &page));
    CU_ASSERT(page->count == 0 && !page->more);
    coord_past_page_free(page);
    close_all(client, s);
}

static void test_past__all_pages_are_of_one_moment(void)
{
    coord_past_page *page = NULL;
    int pages = 0, name = 'a';
    begin(&cell);
    coord_moment then = put_large("/large");
    do {
        coord_past_page *next = NULL;
        OK(coord_past(s, "/large", 1, then, page, MS, &next));
        coord_past_page_free(page);
        page = next;
        for (size_t i = pages++ == 0 ? 1 : 0; i < page->count; i++, name++) {
            const coord_value *value = &page->nodes[i].value;
            CU_ASSERT(value->length == LARGE_BYTES && value->data[LARGE_BYTES - 1] == name);
        }
        overwrite_large("/large");
    } while (page->more);
    CU_ASSERT(pages > 1 && name == 'a' + LARGE_COUNT);
    coord_past_page_free(page);
    close_all(client, s);
}

static void test_past__forgotten_values_are_refused_or_marked(void)
{
    coord_past_options partial = COORD_PAST_OPTIONS_INIT;
    coord_past_page *page = NULL;
    begin(&cell);
    coord_moment then = put_large("/secret");
    overwrite_large("/secret");
    OK(coord_forget(s, "/secret", false, MS));
    OK(AWAIT(&f, coord_past_async, s, "/secret/a", 0, then, NULL, MS));
    OK(coord_forget(s, "/secret", true, MS));
    CU_ASSERT(fails(coord_past(s, "/secret", 1, then, NULL, MS, &page), COORD_ERR_FORGOTTEN,
                    "/secret/a"));
    CU_ASSERT_PTR_NULL(page);
    CU_ASSERT_STRING_EQUAL(coord_error_name(COORD_ERR_FORGOTTEN), "FORGOTTEN");
    partial.partial = true;
    OK(coord_past_with(s, "/secret", 1, then, &partial, NULL, MS, &page));
    CU_ASSERT_EQUAL(page->count, 1 + LARGE_COUNT);
    for (const coord_past_node *node = page->nodes + 1; node < page->nodes + page->count; node++)
        CU_ASSERT(node->value.status == COORD_VALUE_FORGOTTEN && node->value.data == NULL);
    coord_past_page_free(page);
    OK(AWAIT(&f, coord_get_async, s, "/secret/a", MS));
    CU_ASSERT_STRING_EQUAL(f.text, "small");
    close_all(client, s);
}

static char seen[16]; /* a value of the last result */

static void note_value(void *context, const coord_result *r)
{
    const char *value = NULL;
    if (r->changes != NULL && r->changes->count > 0)
        value = r->changes->changes[0].after.data;
    else if (r->past != NULL && r->past->count > 0)
        value = r->past->nodes[0].value.data;
    (void)snprintf(seen, sizeof seen, "%s", value != NULL ? value : "");
    future_done(context, r);
}
#define SEEN(function, ...) \
    (future_wait(&f, function(__VA_ARGS__, MS, note_value, &f)) == COORD_OK ? seen : "failed")

static void test_past__asynchronous_calls_give_the_same_pages(void)
{
    static struct future written;
    coord_changes_options newest = COORD_CHANGES_OPTIONS_INIT;
    coord_past_options cut = COORD_PAST_OPTIONS_INIT;
    newest.newest_first = true;
    cut.value_bytes = 2;
    begin(&cell);
    coord_moment then = put("/async", "first"), later = put("/async", "second");
    CU_ASSERT_EQUAL(strcmp(SEEN(coord_changes_async, s, "/async", false, NULL), "first"), 0);
    CU_ASSERT_EQUAL(
        strcmp(SEEN(coord_changes_with_async, s, "/async", false, &newest, NULL), "second"), 0);
    CU_ASSERT_EQUAL(strcmp(SEEN(coord_past_async, s, "/async", 0, then, NULL), "first"), 0);
    CU_ASSERT_EQUAL(strcmp(SEEN(coord_past_with_async, s, "/async", 0, then, &cut, NULL), "fi"), 0);
    OK(coord_set_async(s, "/async", "third", 5, NULL, MS, future_done, &written));
    OK(AWAIT(&f, coord_forget_async, s, "/async", false, MS)); /* it does not overtake the write */
    OK(future_wait(&written, COORD_OK));
    CU_ASSERT_EQUAL(AWAIT(&f, coord_past_async, s, "/async", 0, later, NULL, MS),
                    COORD_ERR_FORGOTTEN);
    CU_ASSERT_PTR_NULL(f.result.past);
    close_all(client, s);
}

static void test_past__each_limit_is_set_alone_and_0_purges(void)
{
    coord_history_limits first, now;
    coord_past_page *page = NULL;
    begin(&cell);
    coord_moment then = put("/limited", "old");
    put("/limited", "new");
    OK(coord_history_limits_get(s, MS, &first));
    CU_ASSERT(first.days == 30 && first.bytes == 16 << 20 && first.since.time_ms != 0);
    CU_ASSERT(first.changes_count >= 2 && first.used_bytes > 0);
    OK(coord_history_limits_set(s, 7, COORD_HISTORY_UNCHANGED, MS));
    OK(coord_history_limits_get(s, MS, &now));
    CU_ASSERT(now.days == 7 && now.bytes == first.bytes);
    OK(AWAIT(&f, coord_history_limits_set_async, s, COORD_HISTORY_UNCHANGED, 0, MS));
    OK(coord_history_limits_get(s, MS, &now));
    CU_ASSERT(now.days == 7 && now.bytes == 0 && now.since.time_ms == 0);
    OK(coord_history_limits_set(s, first.days, first.bytes, MS));
    CU_ASSERT_EQUAL(coord_past(s, "/limited", 0, then, NULL, MS, &page), COORD_ERR_FORGOTTEN);
    close_all(client, s);
}

static void test_past__bad_arguments_are_named(void)
{
    const coord_moment now = {.revision = 1}, both = {1, 1}, future = {.revision = UINT64_MAX - 1};
    coord_changes_options o = COORD_CHANGES_OPTIONS_INIT;
    coord_change_page *changes = NULL;
    coord_past_page *past = NULL;
    begin(&cell);
#define INVALID(call, words) CU_ASSERT(fails(call, COORD_ERR_INVALID, words))
    INVALID(coord_changes(NULL, "/", false, NULL, MS, &changes), "session");
    INVALID(coord_changes(s, NULL, false, NULL, MS, &changes), "path");
    INVALID(coord_changes(s, "/", false, NULL, MS, NULL), "ret_page");
    INVALID(coord_changes_with(s, "/", false, &(coord_changes_options){0}, NULL, MS, &changes),
            "COORD_CHANGES_OPTIONS_INIT");
    o.until = both;
    INVALID(coord_changes_with(s, "/", false, &o, NULL, MS, &changes), "until");
    o.since = both;
    INVALID(coord_changes_with_async(s, "/", false, &o, NULL, MS, future_done, &f), "since");
    INVALID(coord_past(s, "relative", 0, now, NULL, MS, &past), "path");
    INVALID(coord_past(s, "/", 0, now, NULL, MS, NULL), "ret_page");
    INVALID(coord_past(s, "/", 0, both, NULL, MS, &past), "moment");
    INVALID(coord_past(s, "/", 0, (coord_moment){0}, NULL, MS, &past), "moment");
    INVALID(coord_past(s, "/", 0, future, NULL, MS, &past), "revision");
    INVALID(coord_past_with(s, "/", 0, now, &(coord_past_options){0}, NULL, MS, &past),
            "COORD_PAST_OPTIONS_INIT");
    INVALID(coord_past_async(s, "/", 0, now, NULL, MS, NULL, NULL), "done");
    INVALID(coord_forget(s, NULL, true, MS), "path");
    INVALID(coord_history_limits_get(s, MS, NULL), "ret_limits");
    INVALID(coord_history_limits_set(s, COORD_HISTORY_DAYS_MAX + 1, COORD_HISTORY_UNCHANGED, MS),
            "days");
    INVALID(coord_history_limits_set(s, COORD_HISTORY_UNCHANGED, COORD_HISTORY_BYTES_MAX + 1, MS),
            "GiB");
    CU_ASSERT(changes == NULL && past == NULL && !f.done);
    coord_change_page_free(NULL);
    coord_past_page_free(NULL);
    close_all(client, s);
}

static void test_past__below_level_8_each_call_is_unsupported(void)
{
    struct cell held;
    coord_change_page *changes = NULL;
    coord_past_page *past = NULL;
    coord_history_limits limits;
    CU_ASSERT_FATAL(cell_start_held(&held));
    begin(&held);
    coord_moment then = put("/n", "old");
#define UNSUPPORTED(call) CU_ASSERT(fails(call, COORD_ERR_UNSUPPORTED, "feature level 8"))
    UNSUPPORTED(coord_changes(s, "/n", false, NULL, MS, &changes));
    UNSUPPORTED(coord_past(s, "/n", 0, then, NULL, MS, &past));
    UNSUPPORTED(coord_forget(s, "/n", false, MS));
    UNSUPPORTED(coord_history_limits_get(s, MS, &limits));
    UNSUPPORTED(coord_history_limits_set(s, 1, 1, MS));
    CU_ASSERT_EQUAL(AWAIT(&f, coord_changes_async, s, "/n", false, NULL, MS),
                    COORD_ERR_UNSUPPORTED);
    CU_ASSERT_EQUAL(AWAIT(&f, coord_forget_async, s, "/n", false, MS), COORD_ERR_UNSUPPORTED);
    put("/n", "the session goes on");
    close_all(client, s);
    cell_stop(&held);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_past__changes_have_their_author_and_both_values),
        TEST(test_past__an_ended_grant_is_a_change),
        TEST(test_past__options_order_narrow_and_cut_the_pages_of_changes),
        TEST(test_past__a_subtree_is_read_as_it_was),
        TEST(test_past__all_pages_are_of_one_moment),
        TEST(test_past__forgotten_values_are_refused_or_marked),
        TEST(test_past__asynchronous_calls_give_the_same_pages),
        TEST(test_past__each_limit_is_set_alone_and_0_purges),
        TEST(test_past__bad_arguments_are_named),
        TEST(test_past__below_level_8_each_call_is_unsupported),
    };
    if (!cell_start_steady(&cell))
        return EXIT_FAILURE;
    int result = run_suite("past", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
