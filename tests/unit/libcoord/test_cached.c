/* test_cached.c - reads that mostly ask nobody, in a real cell: as good as any other. */
#include <coord/coord.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"

enum { DEADLINE_MS = 20000, CHANGES = 300, READS = 1000 };

static struct cell cell;
static coord_client *reading_client, *writing_client;
static coord_session *reader, *writer;

static void open_both(void)
{
    reading_client = open_client(&cell);
    writing_client = open_client(&cell);
    reader = open_session(reading_client);
    writer = open_session(writing_client);
}

static void close_both(void)
{
    close_all(reading_client, reader);
    close_all(writing_client, writer);
}

static coord_error put(const char *path, const char *content)
{
    coord_write_options make = COORD_WRITE_OPTIONS_INIT;
    make.flags = COORD_CREATE | COORD_PARENTS;
    return coord_set(writer, path, content, strlen(content), &make, DEADLINE_MS, NULL);
}

/* The content, to be freed; NULL: there is no such node. */
static char *get(const char *path)
{
    coord_read_options o = COORD_READ_OPTIONS_INIT;
    void *content = NULL;
    size_t length;
    o.freshness = COORD_CACHED;
    coord_error e = coord_get_with(reader, path, &o, DEADLINE_MS, &content, &length, NULL, NULL);
    CU_ASSERT_FATAL(e == COORD_OK || (e == COORD_ERR_NO_NODE && content == NULL));
    return content;
}

static void check_content(const char *path, const char *wanted)
{
    char *content = get(path);
    CU_ASSERT_PTR_NOT_NULL_FATAL(content);
    CU_ASSERT_STRING_EQUAL(content, wanted);
    coord_free(content);
}

static void test_cached__a_change_that_was_acknowledged_is_seen(void)
{
    open_both();
    for (int i = 0; i < CHANGES; i++) {
        char content[16];
        (void)snprintf(content, sizeof content, "%d", i);
        CU_ASSERT_EQUAL_FATAL(put("/cached/a", content), COORD_OK);
        check_content("/cached/a", content);
        check_content("/cached/a", content);
    }
    close_both();
}

/* Meanwhile nobody is there to answer. */
static bool is_kept(void *path)
{
    char *content = get(path);
    for (int i = 1; i <= CELL_MEMBERS; i++)
        cell_signal(&cell, (uint32_t)i, SIGSTOP);
    int64_t since_ms = now_ms();
    bool kept = true;
    coord_read_options o = COORD_READ_OPTIONS_INIT;
    o.freshness = COORD_CACHED;
    for (int i = 0; i < READS && kept; i++) {
        void *again = NULL;
        size_t length;
        coord_error e = coord_get_with(reader, path, &o, 100, &again, &length, NULL, NULL);
        kept = e == (content == NULL ? COORD_ERR_NO_NODE : COORD_OK);
        coord_free(again);
    }
    kept = kept && now_ms() - since_ms < 1000;
    for (int i = 1; i <= CELL_MEMBERS; i++)
        cell_signal(&cell, (uint32_t)i, SIGCONT);
    coord_free(content);
    return kept;
}

static void test_cached__what_was_read_is_read_again_without_asking(void)
{
    char there[] = "/cached/b", missing[] = "/cached/none";
    open_both();
    CU_ASSERT_EQUAL_FATAL(put(there, "x"), COORD_OK);
    CU_ASSERT_TRUE(eventually(is_kept, there, DEADLINE_MS));
    CU_ASSERT_TRUE(eventually(is_kept, missing, DEADLINE_MS));
    CU_ASSERT_EQUAL_FATAL(put(missing, "now it is"), COORD_OK);
    check_content(missing, "now it is");
    close_both();
}

static void test_cached__a_handle_reads_its_instance_and_nothing_of_the_lock(void)
{
    open_both();
    CU_ASSERT_EQUAL_FATAL(put("/cached/c", "x"), COORD_OK);
    coord_node *node, *locked;
    coord_lock *lock;
    void *content;
    size_t length;
    coord_stat stat;
    CU_ASSERT_EQUAL_FATAL(coord_open(reader, "/cached/c", COORD_CACHING, DEADLINE_MS, &node),
                          COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_open(writer, "/cached/c", 0, DEADLINE_MS, &locked), COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_lock_acquire(locked, DEADLINE_MS, &lock), COORD_OK);
    for (int i = 0; i < 3; i++) {
        CU_ASSERT_EQUAL_FATAL(coord_node_get(node, DEADLINE_MS, &content, &length, &stat),
                              COORD_OK);
        CU_ASSERT_STRING_EQUAL((char *)content, "x");
        CU_ASSERT_EQUAL(stat.lock_holders_count + stat.lock_generation, 0);
        CU_ASSERT_EQUAL(stat.modified_revision, stat.content_generation);
        coord_free(content);
    }
    CU_ASSERT_EQUAL(coord_unlock(lock, DEADLINE_MS), COORD_OK);
    coord_node_close(locked);
    CU_ASSERT_EQUAL_FATAL(coord_delete(writer, "/cached/c", NULL, DEADLINE_MS), COORD_OK);
    CU_ASSERT_EQUAL_FATAL(put("/cached/c", "y"), COORD_OK);
    for (int i = 0; i < 3; i++)
        CU_ASSERT_EQUAL(coord_node_get(node, DEADLINE_MS, &content, &length, &stat),
                        COORD_ERR_INSTANCE_GONE);
    coord_node_close(node);
    close_both();
}

/* The next leader does not know what is kept. */
static void test_cached__a_change_of_leader_makes_nothing_old(void)
{
    open_both();
    CU_ASSERT_EQUAL_FATAL(put("/cached/d", "before"), COORD_OK);
    CU_ASSERT_TRUE(eventually(is_kept, (char[]){"/cached/d"}, DEADLINE_MS));
    coord_status *status;
    CU_ASSERT_EQUAL_FATAL(coord_status_get(writing_client, DEADLINE_MS, &status), COORD_OK);
    uint32_t leader = status->leader;
    coord_status_free(status);
    CU_ASSERT_FATAL(leader != 0);
    check_content("/cached/d", "before");
    cell_kill(&cell, leader);
    CU_ASSERT_EQUAL_FATAL(put("/cached/d", "after"), COORD_OK);
    check_content("/cached/d", "after");
    CU_ASSERT_TRUE_FATAL(cell_restart(&cell, leader));
    close_both();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_cached__a_change_that_was_acknowledged_is_seen),
        TEST(test_cached__what_was_read_is_read_again_without_asking),
        TEST(test_cached__a_handle_reads_its_instance_and_nothing_of_the_lock),
        TEST(test_cached__a_change_of_leader_makes_nothing_old),
    };
    if (!cell_start(&cell))
        return EXIT_FAILURE;
    int status = run_suite("cached", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return status;
}
