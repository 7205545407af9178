/* test_root_list.c - a new cell that requires TLS gets a list on "/" before it serves. */
#include <stdio.h>
#include <string.h>

#include "coordd/state/acl.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/admin_cell.h"

enum { PATIENCE_MS = 3000 };

/* Its members do not run yet. */
static struct cell *new_cell(const char *first_admin)
{
    struct cell *c = cell_new();

    c->config.level = LEVEL_LATEST;
    c->config.requires_tls = c->config.is_new = true;
    c->config.first_admin = first_admin;
    for (int i = 0; i < CELL_MEMBERS; i++)
        (void)snprintf(c->config.members[i].address, REPLICA_ADDRESS_BYTES_MAX, "h%d:1", i + 1);
    return c;
}

static const struct acl *root_list(const struct cell *c, int i)
{
    return acl_find(replica_state(c->members[i].replica), slice_of_string("/"));
}

static int put_as(struct cell *c, const char *principal)
{
    c->principal = principal;
    return cell_put_done(c, cell_leader(c), "/a", "mine");
}

static int stale_read_as(struct cell *c, int i, const char *principal)
{
    Coord__V1__ExecuteRequest request = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Get get = COORD__V1__GET__INIT;

    c->principal = principal;
    uint64_t stream = cell_open(c, i, REPLICA_STREAM_EXECUTE);
    get.path = TEXT("/");
    read.freshness = COORD__V1__FRESHNESS__STALE;
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &get;
    request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
    request.read = &read;
    cell_send(c, stream, &request.base);
    return cell_put_answer(c, stream);
}

static int remove_root_list(struct cell *c)
{
    Coord__V1__ExecuteRequest request = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Acl list = COORD__V1__ACL__INIT;

    c->principal = "member:1";
    uint64_t stream = cell_open(c, cell_leader(c), REPLICA_STREAM_EXECUTE);
    list.path = TEXT("/");
    write.op_case = COORD__V1__WRITE__OP_SET_ACL;
    write.set_acl = &list;
    request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE;
    request.write = &write;
    cell_send(c, stream, &request.base);
    return (int)admin_answer(c, stream)->status;
}

static void restart_all(struct cell *c)
{
    for (int i = 0; i < CELL_MEMBERS; i++)
        cell_crash(c, i);
    cell_start_all(c);
    (void)cell_leader(c);
    cell_settle(c);
}

/* Runs until a member serves, but not a millisecond longer. Its list is not chosen yet. */
static int first_leader(struct cell *c)
{
    struct replica_view view;

    c->delay_ms = 5;
    for (int t = 0; t < PATIENCE_MS; t++, cell_run(c, 1))
        for (int i = 0; i < CELL_MEMBERS; i++)
            if (cell_view(c, i, &view), view.serving)
                return i;
    CU_FAIL_FATAL("nobody serves");
    return 0;
}

static void test_root_list__a_new_cell_admits_only_operators_and_its_first_admin(void)
{
    static const char *const admins[] = {NULL, "", "alice"};

    for (size_t k = 0; k < sizeof admins / sizeof admins[0]; k++) {
        struct cell *c = new_cell(admins[k]);

        cell_start_all(c);
        (void)cell_leader(c);
        cell_settle(c);
        CU_ASSERT_EQUAL(put_as(c, "bob"), ERR_PERMISSION);
        CU_ASSERT_EQUAL(put_as(c, "alice"), k == 2 ? ERR_OK : ERR_PERMISSION);
        CU_ASSERT_EQUAL(put_as(c, "member:2"), ERR_OK);
        cell_free(c);
    }
}

static void test_root_list__nobody_is_served_before_it_is_applied(void)
{
    struct cell *c = new_cell(NULL);

    cell_start_all(c);
    CU_ASSERT_EQUAL(stale_read_as(c, 0, "bob"), ERR_UNAVAILABLE);
    int leader = first_leader(c);
    CU_ASSERT_PTR_NULL_FATAL(root_list(c, leader));
    c->principal = "bob";
    CU_ASSERT_EQUAL(cell_put_answer(c, cell_put(c, leader, "/a", "mine")), ERR_UNAVAILABLE);
    CU_ASSERT_EQUAL(admin_answer(c, admin_send(c, leader, HOLD()))->status, ERR_UNAVAILABLE);
    CU_ASSERT_EQUAL(stale_read_as(c, (leader + 1) % CELL_MEMBERS, "bob"), ERR_UNAVAILABLE);
    cell_settle(c);
    for (int i = 0; i < CELL_MEMBERS; i++)
        CU_ASSERT_EQUAL(stale_read_as(c, i, "bob"), ERR_PERMISSION);
    cell_free(c);
}

static void test_root_list__the_next_leader_proposes_one_that_was_lost(void)
{
    struct cell *c = new_cell(NULL);

    cell_start_all(c);
    int leader = first_leader(c);
    c->members[leader].cut = true;
    cell_crash(c, leader);
    cell_run(c, CELL_SETTLE_MS);
    CU_ASSERT_PTR_NOT_NULL(root_list(c, cell_leader(c)));
    CU_ASSERT_EQUAL(put_as(c, "bob"), ERR_PERMISSION);
    cell_free(c);
}

static void test_root_list__a_majority_suffices(void)
{
    struct cell *c = new_cell("alice");

    cell_start_all(c);
    int leader = first_leader(c);
    cell_crash(c, (leader + 1) % CELL_MEMBERS);
    cell_crash(c, (leader + 2) % CELL_MEMBERS);
    cell_run(c, CELL_SETTLE_MS);
    CU_ASSERT_EQUAL(put_as(c, "bob"), ERR_PERMISSION);
    CU_ASSERT_EQUAL(put_as(c, "alice"), ERR_OK);
    cell_free(c);
}

/* A founder that was never started before is new, but its cell is not. */
static void test_root_list__a_cell_that_has_served_without_one_keeps_its_rights(void)
{
    for (int opens_session = 0; opens_session < 2; opens_session++) {
        struct cell *c = new_cell(NULL);

        c->config.requires_tls = c->config.is_new = false;
        cell_start_all(c);
        if (opens_session)
            (void)cell_session(c, cell_leader(c), 1);
        else
            CU_ASSERT_EQUAL(put_as(c, "bob"), ERR_OK);
        cell_settle(c);
        c->config.requires_tls = c->config.is_new = true;
        restart_all(c);
        CU_ASSERT_EQUAL(put_as(c, "bob"), ERR_OK);
        CU_ASSERT_PTR_NULL(root_list(c, cell_leader(c)));
        cell_free(c);
    }
}

static void test_root_list__a_cell_that_is_not_new_stays_open_even_if_it_was_only_read(void)
{
    struct cell *c = new_cell(NULL);

    c->config.is_new = false;
    cell_start_all(c);
    (void)cell_leader(c);
    cell_settle(c);
    CU_ASSERT_EQUAL(stale_read_as(c, 0, "bob"), ERR_OK);
    CU_ASSERT_EQUAL(put_as(c, "bob"), ERR_OK);
    cell_free(c);
}

static void test_root_list__a_newcomer_shows_nothing_before_it_has_caught_up(void)
{
    struct cell *c = new_cell(NULL);

    c->config.members_count = 3;
    for (int i = 0; i < 3; i++)
        cell_start(c, i);
    (void)cell_leader(c);
    cell_run(c, CELL_SETTLE_MS);
    c->principal = "member:1";
    (void)admin_do(c, ADD(4));
    c->config.is_new = false;
    admin_join(c, 4);
    int status = ERR_UNAVAILABLE;
    for (int t = 0; t < PATIENCE_MS / 20 && status != ERR_PERMISSION; t++, cell_run(c, 20))
        CU_ASSERT_NOT_EQUAL(status = stale_read_as(c, 3, "bob"), ERR_OK);
    CU_ASSERT_EQUAL(status, ERR_PERMISSION);
    cell_free(c);
}

static void test_root_list__it_can_be_removed_only_without_required_tls(void)
{
    struct cell *c = new_cell(NULL);

    cell_start_all(c);
    (void)cell_leader(c);
    cell_settle(c);
    CU_ASSERT_EQUAL(remove_root_list(c), ERR_PERMISSION);
    CU_ASSERT_EQUAL(put_as(c, "bob"), ERR_PERMISSION);
    c->config.requires_tls = c->config.is_new = false;
    restart_all(c);
    CU_ASSERT_EQUAL(remove_root_list(c), ERR_OK);
    CU_ASSERT_EQUAL(put_as(c, "bob"), ERR_OK);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_root_list__a_new_cell_admits_only_operators_and_its_first_admin),
        TEST(test_root_list__nobody_is_served_before_it_is_applied),
        TEST(test_root_list__the_next_leader_proposes_one_that_was_lost),
        TEST(test_root_list__a_majority_suffices),
        TEST(test_root_list__a_cell_that_has_served_without_one_keeps_its_rights),
        TEST(test_root_list__a_cell_that_is_not_new_stays_open_even_if_it_was_only_read),
        TEST(test_root_list__a_newcomer_shows_nothing_before_it_has_caught_up),
        TEST(test_root_list__it_can_be_removed_only_without_required_tls),
    };
    return run_suite("root_list", cases, sizeof cases / sizeof cases[0], argc, argv);
}
