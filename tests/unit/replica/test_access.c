/* test_access.c - access lists in the service: reads, listings, watches, caches and sessions. */
#include <stdio.h>
#include <string.h>

#include "coordd/state/acl.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/bench.h"

static struct bench *b;
static struct bench_session root, alice;
static uint64_t seq;
static Coord__V1__SessionReply *reply; /* the last that was taken */

#define DENIED(answer) CU_ASSERT_EQUAL((answer)->status, COORD__V1__STATUS__PERMISSION)

static const Coord__V1__Answer *take(const struct bench_session *s, bool read)
{
    coord__v1__session_reply__free_unpacked(reply, NULL);
    reply = bench_replies(b, s->stream);
    return bench_answered(reply, seq, read);
}

static void give(const char *path, uint32_t right)
{
    Coord__V1__AclEntry entry = COORD__V1__ACL_ENTRY__INIT, *entries = &entry;
    Coord__V1__Acl list = COORD__V1__ACL__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;

    entry.who = (char *)"alice";
    entry.right = right;
    list.path = (char *)path;
    list.entries = &entries;
    list.n_entries = 1;
    write.op_case = COORD__V1__WRITE__OP_SET_ACL;
    write.set_acl = &list;
    bench_write(b, root.stream, ++seq, &write);
}

static void put(const char *path)
{
    CU_ASSERT_EQUAL(bench_put(b, &root, ++seq, path, path), ERR_OK);
}

static void lock(const char *path)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Acquire acquire = COORD__V1__ACQUIRE__INIT;

    acquire.path = (char *)path;
    acquire.handle = ++seq;
    acquire.mode = COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE;
    write.op_case = COORD__V1__WRITE__OP_ACQUIRE;
    write.acquire = &acquire;
    bench_write(b, root.stream, seq, &write);
}

/* Alice may read /a and /a/open. The operator holds all locks. */
static void begin(void)
{
    static const char *const paths[] = {"/a", "/a/hidden", "/a/open", "/a/secret"};

    b = bench_new(1);
    b->principal = "member:1";
    root = bench_session(b, 1);
    b->principal = "alice";
    alice = bench_session(b, 2);
    for (uint32_t i = 0; i < 4; i++) {
        put(paths[i]);
        lock(paths[i]);
        give(paths[i], i % 2 == 0 ? ACL_READ : ACL_NONE);
    }
    give("/", ACL_NONE);
}

static const Coord__V1__Answer *ask(Coord__V1__Request__KindCase kind, void *body)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request q = COORD__V1__REQUEST__INIT, *list = &q;

    q.seq = ++seq;
    q.kind_case = kind;
    q.read = body;
    m.requests = &list;
    m.n_requests = 1;
    bench_send(b, alice.stream, &m.base);
    const Coord__V1__Answer *answer = take(&alice, kind != COORD__V1__REQUEST__KIND_WRITE);
    CU_ASSERT_PTR_NOT_NULL_FATAL(answer);
    return answer;
}

static const Coord__V1__Answer *read_op(Coord__V1__Read__OpCase op, void *body)
{
    Coord__V1__Read read = COORD__V1__READ__INIT;

    read.op_case = op;
    read.get = body;
    read.cache = true;
    return ask(COORD__V1__REQUEST__KIND_READ, &read);
}
#define READ(op, body) read_op(COORD__V1__READ__OP_##op, body)

static void test_access__listings_and_their_pages_leave_out_what_is_hidden(void)
{
    Coord__V1__List list = COORD__V1__LIST__INIT;
    Coord__V1__ListLocks locks = COORD__V1__LIST_LOCKS__INIT;
    Coord__V1__GetHistory history = COORD__V1__GET_HISTORY__INIT;
    Coord__V1__GetAcl lists = COORD__V1__GET_ACL__INIT;

    begin();
    history.path = list.path = (char *)"/a";
    for (list.limit = 0; list.limit < 2; list.limit++) {
        list.contents = list.limit == 0;
        const Coord__V1__Listing *listing = READ(LIST, &list)->listing;
        CU_ASSERT(listing->n_children == 1 && listing->n_contents == 1 - list.limit &&
                  !listing->more);
        CU_ASSERT_STRING_EQUAL(listing->children[0]->path, "/a/open");
    }
    lists.path = locks.path = (char *)"/";
    locks.limit = 2;
    CU_ASSERT_STRING_EQUAL(READ(LOCKS, &locks)->locks->locks[1]->path, "/a/open");
    CU_ASSERT_FALSE(READ(LOCKS, &locks)->locks->more);
    history.subtree = lists.subtree = true;
    CU_ASSERT_EQUAL(READ(ACL, &lists)->acl->n_lists, 2);
    CU_ASSERT_EQUAL(READ(HISTORY, &history)->history->n_events, 4);
    history.path = lists.path = locks.path = list.path = (char *)"/a/secret";
    DENIED(READ(LIST, &list));
    DENIED(READ(LOCKS, &locks));
    DENIED(READ(ACL, &lists));
    DENIED(READ(HISTORY, &history));
    lists.subtree = false;
    lists.who = (char *)"alice";
    CU_ASSERT_EQUAL(READ(ACL, &lists)->acl->n_lists, 0);
    lists.path = locks.path = list.path = (char *)"no path";
    CU_ASSERT_EQUAL(READ(LIST, &list)->status, COORD__V1__STATUS__INVALID);
    CU_ASSERT_EQUAL(READ(LOCKS, &locks)->status, COORD__V1__STATUS__INVALID);
    CU_ASSERT_EQUAL(READ(ACL, &lists)->status, COORD__V1__STATUS__INVALID);
    bench_free(b);
}

static void test_access__a_force_of_one_grant_does_not_reveal_the_holder(void)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__ForceUnlock force = COORD__V1__FORCE_UNLOCK__INIT;

    begin();
    force.path = (char *)"/a/secret";
    write.op_case = COORD__V1__WRITE__OP_FORCE_UNLOCK;
    write.force_unlock = &force;
    for (; force.generation <= state_revision(replica_state(b->replica)); force.generation++)
        DENIED(ask(COORD__V1__REQUEST__KIND_WRITE, &write));
    bench_free(b);
}

static void test_access__a_force_of_one_grant_is_judged_by_the_list_ordered_before_it(void)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__ForceUnlock force = COORD__V1__FORCE_UNLOCK__INIT;
    uint64_t holder;

    begin();
    force.path = (char *)"/a/secret";
    CU_ASSERT_TRUE_FATAL(state_lock_holder(replica_state(b->replica), slice_of_string(force.path),
                                           &holder, &force.generation));
    write.op_case = COORD__V1__WRITE__OP_FORCE_UNLOCK;
    write.force_unlock = &force;
    b->disk_stuck = true;
    give(force.path, ACL_ADMIN);
    bench_write(b, alice.stream, ++seq, &write);
    bench_unstick(b);
    CU_ASSERT_EQUAL(take(&alice, false)->status, COORD__V1__STATUS__OK);
    CU_ASSERT_EQUAL(bench_beat(b, &root), COORD__V1__STATUS__NOT_HELD);
    bench_free(b);
}

/* ---- watches and caches ---- */

static const Coord__V1__Answer *watch(const char *path, bool subtree, uint64_t known, bool resumed)
{
    Coord__V1__Watch w = COORD__V1__WATCH__INIT;

    w.id = 1;
    w.path = (char *)path;
    w.content = true;
    w.subtree = subtree;
    w.children = !subtree;
    w.known_revision = known;
    w.resumed = resumed;
    return ask(COORD__V1__REQUEST__KIND_WATCH, &w);
}

/* Those of the last reply: the kind's number and the path of each. RESYNC is 9. */
static const char *events(void)
{
    static char text[256];
    size_t at = 0;

    for (size_t i = 0; i < reply->n_items; i++)
        if (reply->items[i]->kind_case == COORD__V1__ITEM__KIND_EVENT)
            at += (size_t)snprintf(text + at, sizeof text - at, "%d%s ",
                                   (int)reply->items[i]->event->kind, reply->items[i]->event->path);
    text[at] = '\0';
    return text;
}

static void test_access__events_are_judged_and_a_changed_list_resyncs_live_and_in_a_replay(void)
{
    for (int subtree = 0; subtree < 2; subtree++) {
        const char *expected = subtree ? "9 1/a/shown 9 9 " : "9 6/a/shown 9 ";

        begin();
        uint64_t known = watch("/a", subtree, 0, false)->revision;
        give("/a/new", ACL_NONE);
        put("/a/new");
        put("/a/shown");
        give("/a/new/deep", ACL_READ);
        give("/ab", ACL_READ);
        give("/", ACL_READ);
        take(&alice, true);
        CU_ASSERT_STRING_EQUAL(events(), expected);
        watch("/a", subtree, known, false);
        CU_ASSERT_STRING_EQUAL(events(), expected);
        bench_free(b);
    }
}

static void test_access__only_a_resumed_watch_outlasts_a_denial(void)
{
    for (int resumed = 0; resumed < 2; resumed++) {
        begin();
        DENIED(watch("/a/secret", false, 0, resumed));
        DENIED(watch("/a/secret", false, 1, resumed));
        CU_ASSERT_STRING_EQUAL(events(), resumed ? "9 9 9 " : "");
        put("/a/secret");
        give("/a/secret", ACL_READ);
        put("/a/secret");
        take(&alice, true);
        CU_ASSERT_STRING_EQUAL(events(), resumed ? "9 2 " : "");
        bench_free(b);
    }
}

static void renew_cache(uint64_t invalidated)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__CacheRequest cache = COORD__V1__CACHE_REQUEST__INIT;

    cache.stamp = 1;
    cache.invalidated = invalidated;
    m.cache = &cache;
    bench_send(b, alice.stream, &m.base);
}

static bool is_cached(const char *path)
{
    Coord__V1__Get get = COORD__V1__GET__INIT;

    get.path = (char *)path;
    READ(GET, &get);
    return reply->items[reply->n_items - 1]->answered->cached;
}

static void test_access__a_list_changes_only_after_its_subtree_has_left_all_caches(void)
{
    begin();
    renew_cache(0);
    CU_ASSERT(is_cached("/a/open-") && is_cached("/a/open/x") && !is_cached("/a/secret"));
    give("/a/open", ACL_NONE);
    CU_ASSERT_PTR_NULL(take(&root, false));
    take(&alice, true);
    CU_ASSERT_EQUAL_FATAL(reply->n_items, 1);
    CU_ASSERT_STRING_EQUAL(reply->items[0]->invalidate->path, "/a/open/x");
    b->disk_stuck = true;
    renew_cache(reply->items[0]->invalidate->number);
    CU_ASSERT_FALSE(is_cached("/a/open/x"));
    bench_unstick(b);
    CU_ASSERT_FALSE(is_cached("/a/open/x"));
    DENIED(bench_answered(reply, seq, true));
    bench_free(b);
}

/* ---- sessions ---- */

static void test_access__a_users_session_is_attached_only_by_that_user(void)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Attach attach = COORD__V1__ATTACH__INIT;
    Coord__V1__Open open = COORD__V1__OPEN__INIT;
    uint8_t nonce[16];

    memset(nonce, 2, sizeof nonce);
    begin();
    b->principal = "bob";
    attach.session = alice.session;
    attach.secret = (ProtobufCBinaryData){sizeof alice.secret, alice.secret};
    open.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
    open.ttl_ms = 2000;
    for (int opens = 0; opens < 2; opens++) {
        struct bench_session bob = {.stream = bench_open(b, REPLICA_STREAM_SESSION)};

        m.begin_case = opens ? COORD__V1__SESSION_REQUEST__BEGIN_OPEN
                             : COORD__V1__SESSION_REQUEST__BEGIN_ATTACH;
        m.open = opens ? (void *)&open : (void *)&attach;
        bench_send(b, bob.stream, &m.base);
        take(&bob, true);
        DENIED(reply->items[0]->begun);
        CU_ASSERT(b->streams[bob.stream].closed && !b->streams[alice.stream].closed);
    }
    (void)bench_attach(b, &root); /* the session does not bring its opener's rights along */
    CU_ASSERT_EQUAL(bench_put(b, &root, ++seq, "/a", "x"), ERR_PERMISSION);
    bench_free(b);
}

static void test_access__only_admins_of_the_root_see_the_sessions_of_others(void)
{
    Coord__V1__ListSessions list = COORD__V1__LIST_SESSIONS__INIT;

    begin();
    CU_ASSERT_EQUAL(READ(SESSIONS, &list)->sessions->n_sessions, 1);
    give("/", ACL_ADMIN);
    CU_ASSERT_EQUAL(READ(SESSIONS, &list)->sessions->n_sessions, 2);
    b->principal = "bob";
    alice = bench_session(b, 3);
    list.limit = 1;
    CU_ASSERT_EQUAL(READ(SESSIONS, &list)->sessions->sessions[0]->session, alice.session);
    list.probes = true; /* a keeper whose principal has changed */
    const Coord__V1__SessionInfo *info = READ(SESSIONS, &list)->sessions->sessions[0];
    CU_ASSERT(info->session == root.session && info->principal[0] == '\0');
    bench_free(b);
}

static uint64_t view_as(const char *principal, struct bench_session *session)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Attach attach = COORD__V1__ATTACH__INIT;

    attach.session = session->session;
    attach.secret = (ProtobufCBinaryData){sizeof session->secret, session->secret};
    m.begin_case = COORD__V1__SESSION_REQUEST__BEGIN_ATTACH;
    m.attach = &attach;
    b->principal = principal;
    session->stream = bench_open(b, REPLICA_STREAM_SESSION);
    bench_send(b, session->stream, &m.base);
    take(session, true);
    return reply->items[0]->begun->opened->view;
}

static void test_access__the_view_changes_with_the_rights_of_the_connection(void)
{
    begin();
    CU_ASSERT_EQUAL(view_as("alice", &alice), 0);
    CU_ASSERT_EQUAL(view_as("member:1", &root), view_as("member:2", &root));
    CU_ASSERT_NOT_EQUAL(view_as("uid:7", &root), 0);
    CU_ASSERT(reply->items[0]->begun->opened->has_lists);
    CU_ASSERT_NOT_EQUAL(view_as("uid:7", &root), view_as("anonymous", &root));
    bench_free(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_access__listings_and_their_pages_leave_out_what_is_hidden),
        TEST(test_access__a_force_of_one_grant_does_not_reveal_the_holder),
        TEST(test_access__a_force_of_one_grant_is_judged_by_the_list_ordered_before_it),
        TEST(test_access__events_are_judged_and_a_changed_list_resyncs_live_and_in_a_replay),
        TEST(test_access__only_a_resumed_watch_outlasts_a_denial),
        TEST(test_access__a_list_changes_only_after_its_subtree_has_left_all_caches),
        TEST(test_access__a_users_session_is_attached_only_by_that_user),
        TEST(test_access__the_view_changes_with_the_rights_of_the_connection),
        TEST(test_access__only_admins_of_the_root_see_the_sessions_of_others),
    };
    return run_suite("access", cases, sizeof cases / sizeof cases[0], argc, argv);
}
