/* test_acl.c - access lists in the state machine. The lab checks all invariants after each command.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/state/acl.h"
#include "coordd/state/command_table.h"
#include "coordd/state/epoch.h"
#include "coordd/state/node.h"
#include "tests/support/runner.h"
#include "tests/unit/state/lab.h"

static struct lab lab, *const l = &lab;

#define TAKEN(call)  CU_ASSERT_EQUAL(call, ERR_OK)
#define DENIED(call) CU_ASSERT_EQUAL(call, ERR_PERMISSION)
#define OPERATOR     "member:1"

static struct lab *as(const char *principal)
{
    l->principal = principal;
    return l;
}

static int run(uint64_t session, Coord__V1__Command__OpCase op, void *message)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    c.session = session;
    c.seq = session == 0 ? 0 : ++l->seq[session];
    c.op_case = op;
    c.create = message;
    return lab_run(l, &c);
}

struct grant {
    const char *who;
    uint32_t right;
};

static int set_if(const char *path, const struct grant *grants, uint64_t revision)
{
    static Coord__V1__AclEntry entries[ACL_ENTRIES_MAX + 1], *pointers[ACL_ENTRIES_MAX + 1];
    Coord__V1__Acl list = COORD__V1__ACL__INIT;
    for (size_t i = 0; grants != NULL && grants[i].who != NULL; i++) {
        coord__v1__acl_entry__init(&entries[i]);
        entries[i].who = (char *)grants[i].who;
        entries[i].right = grants[i].right;
        pointers[list.n_entries++] = &entries[i];
    }
    list.path = (char *)path;
    list.entries = pointers;
    list.only_if_none = revision == UINT64_MAX;
    list.revision = list.only_if_none ? 0 : revision;
    return run(0, COORD__V1__COMMAND__OP_SET_ACL, &list);
}
#define SET(by, path, ...) (as(by), set_if(path, (struct grant[]){__VA_ARGS__, {0}}, 0))

static enum acl_right right_of(const char *who, const char *path)
{
    return acl_judge(l->state, who, slice_of_string(path)).right;
}

static int quota(const char *path, const char *who)
{
    Coord__V1__QuotaLimit limit = COORD__V1__QUOTA_LIMIT__INIT, *limits = &limit;
    Coord__V1__Quota q = COORD__V1__QUOTA__INIT;
    limit.kind =
        *who == '\0' ? COORD__V1__QUOTA_LIMIT__KIND__NODES : COORD__V1__QUOTA_LIMIT__KIND__RATE;
    limit.limit = 100;
    q.path = (char *)path;
    q.who = (char *)who;
    q.limits = &limits;
    q.n_limits = 1;
    return run(0, COORD__V1__COMMAND__OP_SET_QUOTA, &q);
}

static int sequential(const char *prefix)
{
    Coord__V1__Create create = COORD__V1__CREATE__INIT;
    create.path = (char *)prefix;
    create.sequential = true;
    return run(0, COORD__V1__COMMAND__OP_CREATE, &create);
}

/* Checks that one node exists, and makes one change unless `op` is 0. */
static int transact(const char *checked, Coord__V1__Change__OpCase op, const char *changed)
{
    Coord__V1__Transaction t = COORD__V1__TRANSACTION__INIT;
    Coord__V1__Check check = COORD__V1__CHECK__INIT, *checks = &check;
    Coord__V1__Change change = COORD__V1__CHANGE__INIT, *changes = &change;
    Coord__V1__Create create = COORD__V1__CREATE__INIT;
    Coord__V1__Put put = COORD__V1__PUT__INIT;
    Coord__V1__Delete delete = COORD__V1__DELETE__INIT;
    void *bodies[] = {NULL, &create, &put, &delete};
    check.path = (char *)checked;
    check.exists = true;
    create.path = put.path = delete.path = (char *)changed;
    change.op_case = op;
    change.create = bodies[op];
    t.checks = &checks;
    t.n_checks = 1;
    t.changes = &changes;
    t.n_changes = op != 0;
    return run(0, COORD__V1__COMMAND__OP_TRANSACTION, &t);
}

static int resign(uint64_t session, const char *path, uint64_t instance)
{
    Coord__V1__Release release = COORD__V1__RELEASE__INIT;
    release.path = (char *)path;
    release.handle = 1;
    release.instance = instance;
    release.clear_content = true;
    return run(session, COORD__V1__COMMAND__OP_RELEASE, &release);
}

/* ---- every command ---- */

enum { ALICE = 1, BOB = 2 }; /* sessions */

/* Alice holds /held, Bob waits for it, and /free is unlocked. Then Alice gets the right. */
static void begin(uint32_t right)
{
    lab_init(l);
    CU_ASSERT_EQUAL(lab_open(as("alice"), 1), ALICE);
    TAKEN(lab_create(l, 0, "/held", "x"));
    TAKEN(lab_create(l, 0, "/free", "x"));
    TAKEN(lab_acquire(l, ALICE, 1, "/held"));
    CU_ASSERT_EQUAL(lab_open(as("bob"), 2), BOB);
    CU_ASSERT_EQUAL(lab_acquire(l, BOB, 1, "/held"), LAB_WAITS);
    TAKEN(SET(OPERATOR, "/", {"alice", right}));
    as("alice");
}

/* Turns Alice's grant into a kept lock, as `keeper`. If that is the operator, she releases it. */
static int keep(const char *keeper)
{
    Coord__V1__Keep m = COORD__V1__KEEP__INIT;
    Coord__V1__KeepClock clock = COORD__V1__KEEP_CLOCK__INIT;
    Coord__V1__ReleaseKept release = COORD__V1__RELEASE_KEPT__INIT;
    clock.clock_ms = l->time_ms;
    m.clock = &clock;
    m.path = release.path = (char *)"/held";
    m.handle = 1;
    m.keep_ms = 5000;
    as(keeper);
    int status = run(ALICE, COORD__V1__COMMAND__OP_KEEP, &m);
    if (strcmp(keeper, OPERATOR) != 0)
        return status;
    release.sequencer = lab_sequencer(as("alice"));
    status = run(0, COORD__V1__COMMAND__OP_RELEASE_KEPT, &release);
    free(release.sequencer);
    return status;
}

static int make_tree(void)
{
    Coord__V1__ZooKeeperInit init = COORD__V1__ZOO_KEEPER_INIT__INIT;
    init.path = (char *)"/zk";
    init.importing = true;
    return run(0, COORD__V1__COMMAND__OP_ZOOKEEPER_INIT, &init);
}

/* The operator begins an import, and Alice ends it. */
static int end_import(void)
{
    Coord__V1__ZooKeeperImport import = COORD__V1__ZOO_KEEPER_IMPORT__INIT;
    import.root = (char *)"/zk";
    import.done = true;
    as(OPERATOR);
    TAKEN(make_tree());
    as("alice");
    return run(0, COORD__V1__COMMAND__OP_ZOOKEEPER_IMPORT, &import);
}

static int acknowledge(void)
{
    Coord__V1__AcknowledgeRevoked acknowledgement = COORD__V1__ACKNOWLEDGE_REVOKED__INIT;
    acknowledgement.handle = 1;
    acknowledgement.generation = node_find(l->state, slice_of_string("/held"))->lock_generation;
    TAKEN(lab_force(as(OPERATOR), 0, "/held"));
    as("alice");
    return run(ALICE, COORD__V1__COMMAND__OP_ACKNOWLEDGE_REVOKED, &acknowledgement);
}

static int set_history(void)
{
    Coord__V1__SetHistory limits = COORD__V1__SET_HISTORY__INIT;
    return run(0, COORD__V1__COMMAND__OP_SET_HISTORY, &limits);
}

static int forget(const char *path)
{
    Coord__V1__Forget forgetting = COORD__V1__FORGET__INIT;
    forgetting.path = (char *)path;
    return run(0, COORD__V1__COMMAND__OP_FORGET, &forgetting);
}

static void assert_decision(const char *call, uint32_t right, uint32_t needed, int status)
{
    bool denied = right < needed;
    if (status != (denied ? ERR_PERMISSION : ERR_OK)) {
        fprintf(stderr, "%s with %s: %d\n", call, acl_right_name(right), status);
        CU_FAIL("wrong decision");
    }
    if (denied) {
        CU_ASSERT_EQUAL(l->out.events_count + l->out.sessions_count, 0);
        CU_ASSERT(l->out.audits_count == 1 && l->out.audits[0].kind == STATE_AUDIT_DENIED);
    }
    lab_release(l);
}

static void test_acl__every_command_needs_exactly_its_right(void)
{
    uint64_t tried = 0;
#define NEEDS(op, needed, call)                          \
    tried |= UINT64_C(1) << COORD__V1__COMMAND__OP_##op; \
    begin(right);                                        \
    assert_decision(#call, right, needed, call)
    for (uint32_t right = ACL_NONE; right <= ACL_ADMIN; right++) {
        NEEDS(CREATE, ACL_LOCK, lab_create_parents(l, 0, "/new/a"));
        NEEDS(CREATE, ACL_LOCK, sequential("/"));
        NEEDS(CREATE, ACL_WRITE, lab_create(l, 0, "/new", "x"));
        NEEDS(CREATE, ACL_WRITE, lab_create_ephemeral(l, ALICE, "/new"));
        NEEDS(PUT, ACL_WRITE, lab_put(l, ALICE, "/free", ""));
        NEEDS(DELETE, ACL_WRITE, lab_delete(l, 0, "/free"));
        NEEDS(TRANSACTION, ACL_READ, transact("/free", 0, ""));
        NEEDS(TRANSACTION, ACL_LOCK, transact("/free", COORD__V1__CHANGE__OP_CREATE, "/new"));
        NEEDS(TRANSACTION, ACL_WRITE, transact("/free", COORD__V1__CHANGE__OP_PUT, "/free"));
        NEEDS(TRANSACTION, ACL_WRITE, transact("/free", COORD__V1__CHANGE__OP_DELETE, "/free"));
        NEEDS(ACQUIRE, ACL_LOCK, lab_try(l, ALICE, 2, "/free"));
        NEEDS(ACQUIRE, ACL_LOCK, lab_share(l, ALICE, 2, "/free"));
        NEEDS(ACQUIRE, ACL_WRITE, lab_campaign(l, ALICE, 2, "/free", ""));
        NEEDS(KEEP, ACL_LOCK, keep("alice"));
        NEEDS(RELEASE_KEPT, ACL_LOCK, keep(OPERATOR));
        NEEDS(RELEASE, ACL_NONE, resign(ALICE, "/held", 0));
        NEEDS(CANCEL, ACL_NONE, lab_cancel(l, ALICE, 1));
        NEEDS(END_SESSION, ACL_NONE, lab_end(l, ALICE));
        NEEDS(OPEN_SESSION, ACL_NONE, lab_open(l, 3) == 0);
        NEEDS(EXPIRE_SESSION, ACL_NONE, lab_expire(as(""), BOB, 1));
        NEEDS(FORCE_UNLOCK, ACL_ADMIN, lab_force(l, 0, "/held"));
        NEEDS(KILL_SESSION, ACL_NONE, lab_kill(l, 0, ALICE));
        NEEDS(KILL_SESSION, ACL_ADMIN, lab_kill(l, ALICE, BOB));
        NEEDS(SET_ACL, ACL_ADMIN, SET("alice", "/free", {"alice", ACL_ADMIN}));
        NEEDS(SET_ACL, ACL_ADMIN, set_if("/", NULL, 0));
        NEEDS(SET_QUOTA, ACL_ADMIN, quota("/free", ""));
        NEEDS(SET_QUOTA, ACL_ADMIN, quota("", "bob"));
        NEEDS(ACKNOWLEDGE_REVOKED, ACL_NONE, acknowledge());
        NEEDS(SET_HISTORY, ACL_ADMIN, set_history());
        NEEDS(FORGET, ACL_WRITE, forget("/free"));
        NEEDS(ZOOKEEPER_INIT, ACL_ADMIN, make_tree());
        NEEDS(ZOOKEEPER_IMPORT, ACL_ADMIN, end_import());
    }
    enum { LEADER, CLIENT };
#define ROW(op, field, sender) CU_ASSERT(((sender) & ~(tried >> COORD__V1__COMMAND__OP_##op)) == 0);
    COMMAND_TABLE(ROW)
}

static void test_acl__a_denial_names_its_cause_and_hides_what_exists(void)
{
    static const char *const paths[] = {"/held", "/missing", "/missing/too"};
    begin(ACL_NONE);
    for (int i = 0; i < 3; i++) {
        DENIED(lab_put_if(l, 0, paths[i], "y", 9, 9, ""));
        CU_ASSERT_STRING_EQUAL(l->answer->message, "alice has none, this needs write (list of /)");
        DENIED(lab_create(l, 0, paths[i], ""));
        DENIED(lab_force(l, 0, paths[i]));
        CU_ASSERT_EQUAL(resign(BOB, paths[i], 2), ERR_NOT_HELD);
    }
    TAKEN(SET(OPERATOR, "/missing", {"alice", ACL_READ}));
    as("alice");
    DENIED(transact("/missing", COORD__V1__CHANGE__OP_PUT, "/free"));
    CU_ASSERT_EQUAL(l->answer->done->failed, 2);
    lab_release(l);
}

static void test_acl__holders_and_waiters_outlast_their_right_but_clear_no_content(void)
{
    for (uint32_t right = ACL_NONE; right <= ACL_WRITE; right++) {
        begin(right);
        TAKEN(resign(ALICE, "/held", 0));
        TAKEN(lab_answered(l, BOB, 1));
        char *content = lab_content(l, "/held");
        CU_ASSERT_STRING_EQUAL(content, right == ACL_WRITE ? "" : "x");
        free(content);
        lab_release(l);
    }
}

/* ---- which list, which entry ---- */

static void test_acl__the_nearest_list_and_its_best_match_decide(void)
{
    lab_init(l);
    TAKEN(SET(OPERATOR, "/", {"anyone", ACL_WRITE}));
    TAKEN(SET(OPERATOR, "/a", {"a*", ACL_WRITE}, {"abc", ACL_NONE}, {"anyone", ACL_READ},
              {"ab*", ACL_READ}, {"known", ACL_LOCK}));
    TAKEN(SET(OPERATOR, "/a/b", {"bob", ACL_READ}));
    CU_ASSERT_EQUAL(right_of("abc", "/a/x/y"), ACL_NONE);
    CU_ASSERT_EQUAL(right_of("abcd", "/a"), ACL_READ);
    CU_ASSERT_EQUAL(right_of("ax", "/a/bb"), ACL_WRITE);
    CU_ASSERT_EQUAL(right_of("uid:7", "/a"), ACL_LOCK);
    CU_ASSERT_EQUAL(right_of("anonymous", "/a"), ACL_READ);
    CU_ASSERT_EQUAL(right_of("ax", "/a/b/c"), ACL_NONE);
    TAKEN(lab_create_parents(l, 0, "/a/b"));
    TAKEN(lab_delete(l, 0, "/a/b"));
    CU_ASSERT_EQUAL(right_of("ax", "/a/b"), ACL_NONE);
    TAKEN(set_if("/a/b", NULL, 0));
    CU_ASSERT_EQUAL(right_of("ax", "/a/b"), ACL_WRITE);
    lab_release(l);
}

static void test_acl__operators_and_admins_above_cannot_be_locked_out(void)
{
    begin(ACL_ADMIN);
    TAKEN(SET("alice", "/a", {"bob", ACL_ADMIN}));
    TAKEN(SET("bob", "/a/b", {"alice", ACL_NONE}, {"member:*", ACL_NONE}));
    DENIED(SET("bob", "/ab", {"bob", ACL_ADMIN}));
    DENIED(lab_kill(l, BOB, ALICE));
    TAKEN(lab_create_parents(as("alice"), 0, "/a/b/c"));
    TAKEN(lab_put(as("member:2"), 0, "/a/b/c", "x"));
    DENIED(lab_put(as("member://2"), 0, "/a/b/c", "x"));
    TAKEN(lab_put(as("operator:carol"), 0, "/a/b/c", "x"));
    DENIED(lab_put(as("operator://carol"), 0, "/a/b/c", "x"));
    lab_release(l);
}

static void test_acl__an_uncovered_path_is_open_but_gives_no_power_over_others(void)
{
    lab_init(l);
    uint64_t one = lab_open(as("anonymous"), 1), two = lab_open(l, 2);
    DENIED(SET("alice", "/a", {"alice", ACL_ADMIN}));
    TAKEN(SET(OPERATOR, "/a", {"bob", ACL_READ}));
    DENIED(SET("anonymous", "/", {"anyone", ACL_ADMIN}));
    DENIED(quota("/", ""));
    DENIED(lab_kill(l, one, two));
    TAKEN(lab_create(l, 0, "/b", "x"));
    TAKEN(lab_try(l, two, 1, "/b"));
    TAKEN(lab_force(l, one, "/b"));
    TAKEN(lab_kill(l, one, one));
    lab_release(l);
}

static void test_acl__a_sequential_name_is_judged_by_its_parent(void)
{
    begin(ACL_WRITE);
    TAKEN(SET(OPERATOR, "/job", {"bob", ACL_WRITE}));
    TAKEN(SET(OPERATOR, "/job00000000000000000001", {"bob", ACL_WRITE}));
    as("bob");
    DENIED(sequential("/job"));
    as("alice");
    DENIED(sequential("/job/"));
    TAKEN(sequential("/job"));
    CU_ASSERT_STRING_EQUAL(l->answer->stat->path, "/job00000000000000000002");
    lab_release(l);
}

/* ---- the lists themselves ---- */

static void test_acl__a_bad_or_unchanged_list_changes_nothing(void)
{
    begin(ACL_READ);
    uint64_t revision = state_revision(l->state);
    CU_ASSERT_EQUAL(SET(OPERATOR, "/", {"a", ACL_READ}, {"a", ACL_LOCK}), ERR_INVALID);
    CU_ASSERT_EQUAL(SET(OPERATOR, "/", {"a", ACL_NAMED_ADMIN}), ERR_INVALID);
    CU_ASSERT_EQUAL(SET(OPERATOR, "/", {"a*b", ACL_READ}), ERR_INVALID);
    CU_ASSERT_EQUAL(SET(OPERATOR, "/", {"", ACL_READ}), ERR_INVALID);
    CU_ASSERT_EQUAL(SET(OPERATOR, "/a/", {"a", ACL_READ}), ERR_INVALID);
    CU_ASSERT_EQUAL(set_if("/a", NULL, 0), ERR_NO_NODE);
    CU_ASSERT_EQUAL(set_if("/", NULL, revision - 1), ERR_BAD_GENERATION);
    CU_ASSERT_EQUAL(set_if("/", (struct grant[]){{"a", ACL_READ}, {0}}, UINT64_MAX),
                    ERR_BAD_GENERATION);
    TAKEN(SET(OPERATOR, "/", {"alice", ACL_READ}));
    CU_ASSERT_EQUAL(state_revision(l->state), revision);
    TAKEN(set_if("/", NULL, revision));
    CU_ASSERT_FALSE(acl_any(l->state));
    lab_release(l);
}

static void test_acl__lists_are_bounded(void)
{
    static char names[ACL_ENTRIES_MAX + 1][256];
    static struct grant grants[ACL_ENTRIES_MAX + 2];
    char path[] = "/@";
    begin(ACL_ADMIN);
    for (int i = 0; i <= ACL_ENTRIES_MAX; i++) {
        snprintf(names[i], sizeof names[i], "%0255d", i);
        grants[i] = (struct grant){names[i], ACL_READ};
    }
    CU_ASSERT_EQUAL(set_if(path, grants, 0), ERR_TOO_LARGE);
    for (int i = 0; i < 28; i++, path[1]++)
        TAKEN(set_if(path, grants + 1, 0));
    CU_ASSERT_EQUAL(set_if(path, grants + 1, 0), ERR_QUOTA);
    TAKEN(set_if("/@", grants + 2, 0));
    TAKEN(set_if("/@", NULL, 0));
    TAKEN(set_if(path, grants + 1, 0));
    lab_release(l);
}

static void test_acl__lists_are_hashed_and_survive_a_checkpoint_and_a_restore(void)
{
    begin(ACL_LOCK);
    struct state *other = lab_reload(l->state);
    lab_release(l);
    begin(ACL_READ);
    CU_ASSERT_FALSE(lab_same_hash(l->state, other));
    state_free(other);
    TAKEN(SET(OPERATOR, "/a-", {"alice", ACL_LOCK}));
    TAKEN(SET(OPERATOR, "/a/b", {"bob", ACL_NONE}, {"a*", ACL_WRITE}));
    other = lab_reload(l->state);
    CU_ASSERT(lab_same_hash(l->state, other));
    (void)state_begin_epoch(other, &(struct epoch_terms){.cell = lab_cell, .epoch = 2});
    CU_ASSERT_PTR_NULL(state_check(other));
    CU_ASSERT_EQUAL(acl_judge(other, "alice", slice_of_string("/a/b")).right, ACL_WRITE);
    state_free(other);
    lab_release(l);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_acl__every_command_needs_exactly_its_right),
        TEST(test_acl__a_denial_names_its_cause_and_hides_what_exists),
        TEST(test_acl__holders_and_waiters_outlast_their_right_but_clear_no_content),
        TEST(test_acl__the_nearest_list_and_its_best_match_decide),
        TEST(test_acl__operators_and_admins_above_cannot_be_locked_out),
        TEST(test_acl__an_uncovered_path_is_open_but_gives_no_power_over_others),
        TEST(test_acl__a_sequential_name_is_judged_by_its_parent),
        TEST(test_acl__a_bad_or_unchanged_list_changes_nothing),
        TEST(test_acl__lists_are_bounded),
        TEST(test_acl__lists_are_hashed_and_survive_a_checkpoint_and_a_restore),
    };
    return run_suite("acl", cases, sizeof cases / sizeof cases[0], argc, argv);
}
