/* test_state_shares.c - no principal can take all of what the cell has, with or without a quota. */
#include <stdio.h>
#include <string.h>

#include "coordd/state/machine.h"
#include "coordd/state/session.h"
#include "coordd/state/who.h"
#include "libcoord/base/prng.h"
#include "tests/support/runner.h"
#include "tests/unit/state/lab.h"

#define OPERATOR      "member:1"
#define TAKEN(call)   CU_ASSERT_EQUAL(call, ERR_OK)
#define REFUSED(call) CU_ASSERT_EQUAL(call, ERR_QUOTA)
enum { PATH_BYTES = 32, LONG_WHO_BYTES = 200 };

static struct lab lab, *const l = &lab;

static void begin(void)
{
    lab_init(l);
    l->level = QUOTA_SHARES_LEVEL;
}

static void end(void)
{
    struct state *loaded = lab_reload(l->state);
    CU_ASSERT(lab_same_hash(loaded, l->state));
    state_free(loaded);
    lab_release(l);
}

static struct lab *as(const char *principal)
{
    l->principal = principal;
    return l;
}

static int run(const char *by, uint64_t session, Coord__V1__Command__OpCase op, void *message)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    c.session = session;
    c.seq = c.lowest = session == 0 ? 0 : ++l->seq[session];
    c.op_case = op;
    c.create = message;
    return lab_run(as(by), &c);
}

/* `admin`, and `padding` long entries. Without an admin the list is removed. */
static int set_list(const char *by, const char *path, const char *admin, size_t padding)
{
    static Coord__V1__AclEntry entries[ACL_ENTRIES_MAX], *pointers[ACL_ENTRIES_MAX];
    static char names[ACL_ENTRIES_MAX][LONG_WHO_BYTES + 1];
    Coord__V1__Acl list = COORD__V1__ACL__INIT;
    for (size_t i = 0; admin != NULL && i <= padding; i++) {
        snprintf(names[i], sizeof names[i], "%0*d", LONG_WHO_BYTES, (int)i);
        coord__v1__acl_entry__init(&entries[i]);
        entries[i].who = i == 0 ? (char *)admin : names[i];
        entries[i].right = COORD__V1__ACL_ENTRY__RIGHT__ADMIN;
        pointers[list.n_entries++] = &entries[i];
    }
    list.path = (char *)path;
    list.entries = pointers;
    return run(by, 0, COORD__V1__COMMAND__OP_SET_ACL, &list);
}

static int set_quota(const char *by, const char *name, uint32_t kind, uint64_t value)
{
    Coord__V1__QuotaLimit limit = COORD__V1__QUOTA_LIMIT__INIT, *limits = &limit;
    Coord__V1__Quota quota = COORD__V1__QUOTA__INIT;
    limit.kind = kind;
    limit.limit = value;
    quota.path = (char *)(name[0] == '/' ? name : "");
    quota.who = (char *)(name[0] == '/' ? "" : name);
    quota.limits = &limits;
    quota.n_limits = 1;
    return run(by, 0, COORD__V1__COMMAND__OP_SET_QUOTA, &quota);
}

/* carol administers the root, and the teams a and b their subtrees. */
static void begin_with_teams(void)
{
    begin();
    TAKEN(set_list(OPERATOR, "/", "carol", 0));
    TAKEN(set_list("carol", "/a", "a", 0));
    TAKEN(set_list("carol", "/b", "b", 0));
}

static const char *path_in(const char *team, int number)
{
    static char path[PATH_BYTES];
    snprintf(path, sizeof path, "/%s/%d", team, number);
    return path;
}

static int open_all(const char *principal)
{
    static uint64_t nonce;
    int count = 0;
    while (lab_open(as(principal), ++nonce) != 0)
        count++;
    return count;
}

static void limit_sessions(uint32_t count)
{
    l->state->limits.sessions = count; /* the next batch hashes it */
}

static void test_shares__each_principal_leaves_sessions_for_the_next(void)
{
    begin();
    limit_sessions(100);
    CU_ASSERT_EQUAL(open_all("a"), 75);
    CU_ASSERT_STRING_EQUAL(l->answer->message, "a has used up its share: it has 75 of the cell's "
                                               "100 sessions, and the rest is kept for others");
    CU_ASSERT_EQUAL(open_all("b"), 19);
    CU_ASSERT_EQUAL(open_all(OPERATOR), 6);
    end();
}

static void test_shares__anonymous_has_one_only_in_a_cell_with_lists(void)
{
    for (int has_list = 0; has_list <= 1; has_list++) {
        begin();
        limit_sessions(20);
        CU_ASSERT(!has_list || set_list(OPERATOR, "/", "carol", 0) == ERR_OK);
        CU_ASSERT_EQUAL(open_all("anonymous"), has_list ? 15 : 20);
        end();
    }
}

static void test_shares__do_not_apply_to_commands_of_an_earlier_level(void)
{
    begin();
    l->level = 0;
    limit_sessions(20);
    CU_ASSERT_EQUAL(open_all("a"), 20);
    end();
}

static int keep_new_lock(const char *by, uint64_t session, int number)
{
    Coord__V1__Keep keep = COORD__V1__KEEP__INIT;
    Coord__V1__KeepClock clock = COORD__V1__KEEP_CLOCK__INIT;
    keep.path = (char *)path_in(by, number);
    keep.handle = 1;
    keep.keep_ms = 1000;
    keep.clock = &clock;
    CU_ASSERT_FATAL(lab_create_parents(as(by), session, keep.path) == ERR_OK &&
                    lab_acquire(l, session, 1, keep.path) == ERR_OK);
    return run(by, session, COORD__V1__COMMAND__OP_KEEP, &keep);
}

static void test_shares__one_principal_cannot_keep_all_locks(void)
{
    begin();
    l->unchecked = true;
    uint64_t a = lab_open(as("a"), 1), b = lab_open(as("b"), 2);
    int count = 0;
    while (keep_new_lock("a", a, count) == ERR_OK)
        count++;
    CU_ASSERT_EQUAL(count, KEEPS_MAX * 3 / 4);
    l->unchecked = false;
    TAKEN(keep_new_lock("b", b, 0));
    end();
}

/* Returns the number of the first list that was refused. */
static int fill_with_lists(const char *team, const char *below)
{
    int number = 0;
    for (size_t padding = 255; padding > 0; padding /= 4) {
        while (set_list(team, path_in(below, number), team, padding) == ERR_OK)
            number++;
    }
    REFUSED(l->answer->status);
    return number;
}

static void test_shares__the_admin_of_a_subtree_leaves_room_for_other_lists(void)
{
    begin_with_teams();
    int refused = fill_with_lists("a", "a");
    CU_ASSERT_PTR_NOT_NULL(strstr(l->answer->message, "/a has used up its share"));
    CU_ASSERT(l->state->acls.bytes > ACL_BYTES_MAX * 7 / 10);
    REFUSED(set_list("a", path_in("a", refused - 1), "a", 255));
    REFUSED(set_list("a", "/a/0/below", "a", 255)); /* a list of its own starts no new share */
    TAKEN(set_list("b", "/b/0", "b", 255));
    TAKEN(set_list("carol", path_in("a", refused), "a", 255));
    TAKEN(set_list("a", "/a/0", "a", 254)); /* above its share it can still shrink a list */
    end();
}

static void test_shares__a_reserve_of_lists_stays_for_the_admins_of_the_root(void)
{
    begin_with_teams();
    TAKEN(set_list("carol", "/c", "c", 0));
    (void)fill_with_lists("a", "a");
    (void)fill_with_lists("b", "b");
    (void)fill_with_lists("c", "c");
    TAKEN(set_list("carol", "/vault", "carol", 255));
    end();
}

static void test_shares__the_admin_of_a_subtree_leaves_room_for_other_quotas(void)
{
    begin_with_teams();
    l->unchecked = true;
    int count = 0;
    while (set_quota("a", path_in("a", count), QUOTA_NODES, 1) == ERR_OK)
        count++;
    CU_ASSERT_EQUAL(count, QUOTAS_MAX * 3 / 4);
    l->unchecked = false;
    TAKEN(set_quota("a", "/a/0", QUOTA_NODES, 2));
    TAKEN(set_quota("b", "/b/0", QUOTA_NODES, 1));
    end();
}

static void test_shares__a_quota_counts_the_lists_of_a_subtree(void)
{
    begin_with_teams();
    TAKEN(set_quota("carol", "/a", QUOTA_LISTS, 2));
    TAKEN(set_list("a", "/a/1", "a", 0));
    REFUSED(set_list("a", "/a/2", "a", 0));
    CU_ASSERT_STRING_EQUAL(l->answer->message,
                           "the quota of /a is lists=2 (2 used, this needs 1 more)");
    TAKEN(set_list("a", "/a/1", "a", 3));
    TAKEN(set_list("a", "/a/1", NULL, 0));
    TAKEN(set_list("a", "/a/2", "a", 0));
    end();
}

static void test_shares__a_quota_counts_the_waiting_requests_of_all_sessions(void)
{
    begin();
    uint64_t holder = lab_open(as("b"), 1), one = lab_open(as("a"), 2), two = lab_open(l, 3);
    TAKEN(set_quota("a", "a", QUOTA_WAITS, 2));
    TAKEN(lab_create(l, 0, "/l", "") | lab_create(l, 0, "/free", ""));
    TAKEN(lab_acquire(as("b"), holder, 1, "/l"));
    CU_ASSERT_EQUAL(lab_acquire(as("a"), one, 1, "/l"), LAB_WAITS);
    CU_ASSERT_EQUAL(lab_acquire(l, two, 1, "/l"), LAB_WAITS);
    REFUSED(lab_acquire(l, two, 2, "/l"));
    TAKEN(lab_acquire(l, two, 2, "/free"));
    CU_ASSERT_EQUAL(lab_acquire(as("b"), holder, 2, "/l"), LAB_WAITS);
    TAKEN(lab_release_lock(l, holder, 1, "/l"));
    CU_ASSERT_EQUAL(lab_acquire(as("a"), two, 3, "/l"), LAB_WAITS);
    end();
}

static void test_shares__only_the_answers_between_two_numbers_are_forgotten(void)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    Coord__V1__Delete deletion = COORD__V1__DELETE__INIT;
    begin();
    uint64_t id = lab_open(as("a"), 1);
    for (int seq = 1; seq <= 5; seq++)
        (void)lab_delete(l, id, "/none");
    deletion.path = (char *)"/none";
    c.op_case = COORD__V1__COMMAND__OP_DELETE;
    c.delete_ = &deletion;
    c.session = id;
    c.seq = 6;
    c.answered_above = 1;
    c.answered_below = 5;
    (void)lab_run(l, &c);
    for (uint64_t seq = 1; seq <= 6; seq++)
        CU_ASSERT_EQUAL(kept_find(sessions_find(l->state, id), seq) == NULL, seq > 1 && seq < 5);
    end();
}

static void test_shares__a_quota_without_later_limits_is_stored_as_release_0_2_does(void)
{
    struct buffer value = BUFFER_INIT;
    begin();
    TAKEN(set_quota("a", "a", QUOTA_MEMORY, 1) | set_quota("a", "a", QUOTA_RATE, 1));
    TAKEN(set_quota("a", "a", QUOTA_MEMORY, QUOTA_NONE));
    quota_put_value(quota_first(l->state, QUOTA_WHO), &value);
    CU_ASSERT_EQUAL(value.length, 5 * 8);
    buffer_release(&value);
    end();
}

static void test_shares__the_quota_of_a_principal_is_its_best_match(void)
{
    static const char *const names[] = {"anyone", "known", "*",         "a",    "a*",  "an*",
                                        "ab",     "ab*",   "anonymous", "abc*", "abc", "b"};
    enum { NAMES = sizeof names / sizeof names[0] };
    struct prng prng;
    prng_init(&prng, 1);
    begin();
    for (int round = 0; round < 500; round++) {
        bool limits = prng_chance(&prng, 1, 2);
        (void)set_quota("a", names[prng_below(&prng, NAMES)], QUOTA_RATE, limits ? 1 : QUOTA_NONE);
        struct slice name = slice_of_string(names[prng_below(&prng, NAMES)]);
        const struct quota *best = NULL;
        for (const struct quota *q = quota_first(l->state, QUOTA_WHO); q != NULL; q = quota_next(q))
            if (who_rank(q->name, name) > (best == NULL ? 0 : who_rank(best->name, name)))
                best = q;
        CU_ASSERT_PTR_EQUAL(quota_of_principal(l->state, name), best);
    }
    end();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_shares__each_principal_leaves_sessions_for_the_next),
        TEST(test_shares__anonymous_has_one_only_in_a_cell_with_lists),
        TEST(test_shares__do_not_apply_to_commands_of_an_earlier_level),
        TEST(test_shares__one_principal_cannot_keep_all_locks),
        TEST(test_shares__the_admin_of_a_subtree_leaves_room_for_other_lists),
        TEST(test_shares__a_reserve_of_lists_stays_for_the_admins_of_the_root),
        TEST(test_shares__the_admin_of_a_subtree_leaves_room_for_other_quotas),
        TEST(test_shares__a_quota_counts_the_lists_of_a_subtree),
        TEST(test_shares__a_quota_counts_the_waiting_requests_of_all_sessions),
        TEST(test_shares__only_the_answers_between_two_numbers_are_forgotten),
        TEST(test_shares__a_quota_without_later_limits_is_stored_as_release_0_2_does),
        TEST(test_shares__the_quota_of_a_principal_is_its_best_match),
    };
    return run_suite("shares", cases, sizeof cases / sizeof cases[0], argc, argv);
}
