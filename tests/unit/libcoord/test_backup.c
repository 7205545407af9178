/* test_backup.c - coord_backup and its asynchronous form. */
#include <stdlib.h>

#include "libcoord/src/api/call.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"

enum { DEADLINE_MS = 30000 };

struct received {
    bool cancels;
    uint64_t bytes;
    coord_backup_info file;
    coord_error error;
    sem_t done;
};

static struct cell cell;
static uint64_t min_revision, min_slot; /* of the last request */

__typeof__(call_ask_one) __real_call_ask_one, __wrap_call_ask_one;
coord_error __wrap_call_ask_one(struct call *c, const Coord__V1__ExecuteRequest *request,
                                const char *address, int64_t timeout_ms, call_step *next)
{
    if (request->request_case == COORD__V1__EXECUTE_REQUEST__REQUEST_BACKUP) {
        min_revision = request->backup->min_revision;
        min_slot = request->backup->min_slot;
    }
    return __real_call_ask_one(c, request, address, timeout_ms, next);
}

static bool on_piece(void *context, const coord_backup_piece *piece)
{
    struct received *r = context;
    r->bytes = piece->offset + piece->length;
    r->file = piece->file;
    return !r->cancels;
}

static void on_done(void *context, const coord_result *result)
{
    struct received *r = context;
    r->error = result->error;
    (void)sem_post(&r->done);
}

static void test_backup__the_client_demands_the_last_acknowledged_revision(void)
{
    struct received r = {0};
    coord_status *status = NULL;
    coord_client *client = open_client(&cell);
    coord_session *session = open_session(client);
    CU_ASSERT_EQUAL(coord_create(session, "/a", "1", 1, NULL, DEADLINE_MS, NULL), COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_status_get(client, DEADLINE_MS, &status), COORD_OK);
    CU_ASSERT_EQUAL(coord_backup(client, false, on_piece, &r, DEADLINE_MS), COORD_OK);
    CU_ASSERT(min_revision >= status->revision);
    CU_ASSERT(min_slot > 0);
    CU_ASSERT(r.file.revision >= min_revision);
    CU_ASSERT_STRING_EQUAL(r.file.cell, status->cell);
    coord_status_free(status);
    close_all(client, session);
}

static void test_backup__an_asynchronous_one_completes_after_a_cancelled_one(void)
{
    struct received r = {.cancels = true};
    coord_client *client = open_client(&cell);
    CU_ASSERT_EQUAL(coord_backup(client, false, NULL, NULL, DEADLINE_MS), COORD_ERR_INVALID);
    CU_ASSERT_EQUAL(coord_backup(client, false, on_piece, &r, DEADLINE_MS), COORD_ERR_CANCELLED);
    r.cancels = false;
    (void)sem_init(&r.done, 0, 0);
    CU_ASSERT_EQUAL_FATAL(coord_backup_async(client, false, on_piece, &r, DEADLINE_MS, on_done, &r),
                          COORD_OK);
    CU_ASSERT_EQUAL(sem_wait(&r.done), 0);
    CU_ASSERT_EQUAL(r.error, COORD_OK);
    CU_ASSERT(r.bytes > 0 && r.bytes == r.file.bytes);
    coord_client_close(client);
    (void)sem_destroy(&r.done);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_backup__the_client_demands_the_last_acknowledged_revision),
        TEST(test_backup__an_asynchronous_one_completes_after_a_cancelled_one),
    };
    if (!cell_start_steady(&cell))
        return EXIT_FAILURE;
    int result = run_suite("backup", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
