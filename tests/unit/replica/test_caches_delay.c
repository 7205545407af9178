/* test_caches_delay.c - the end of a lock's delay waits for a client that keeps the node, and
 * then leadership is handed over. */
#include <CUnit/CUnit.h>
#include <string.h>

#include "coordd/replica/inner.h"
#include "coordd/service/inner.h"
#include "coordd/state/state.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/cell.h"

enum { DELAY_MS = 8000, STEP_MS = 20, BEAT_MS = 500, PATIENCE_MS = 20000 };

static void send(struct cell *c, const struct cell_session *s, Coord__V1__Request *request,
                 Coord__V1__CacheRequest *cache)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;

    m.requests = &request;
    m.n_requests = 1;
    m.cache = cache;
    cell_send(c, s->stream, &m.base);
}

/* Stands for election on /l. */
static void stand(struct cell *c, const struct cell_session *s, uint32_t delay_ms,
                  const char *content)
{
    Coord__V1__Request request = COORD__V1__REQUEST__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Acquire op = COORD__V1__ACQUIRE__INIT;

    op.path = (char *)(uintptr_t) "/l";
    op.handle = 1;
    op.mode = COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE;
    op.wait = true;
    op.lock_delay_ms = delay_ms;
    op.on_grant_case = COORD__V1__ACQUIRE__ON_GRANT_CONTENT;
    op.content = (ProtobufCBinaryData){strlen(content), (uint8_t *)(uintptr_t)content};
    write.op_case = COORD__V1__WRITE__OP_ACQUIRE;
    write.acquire = &op;
    request.kind_case = COORD__V1__REQUEST__KIND_WRITE;
    request.write = &write;
    request.seq = 1;
    send(c, s, &request, NULL);
    cell_run(c, STEP_MS);
}

/* Reads /l and keeps it, and never forgets it. */
static void keep(struct cell *c, const struct cell_session *s)
{
    Coord__V1__Request request = COORD__V1__REQUEST__INIT;
    Coord__V1__CacheRequest cache = COORD__V1__CACHE_REQUEST__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Get op = COORD__V1__GET__INIT;

    op.path = (char *)(uintptr_t) "/l";
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &op;
    read.cache = true;
    request.kind_case = COORD__V1__REQUEST__KIND_READ;
    request.read = &read;
    request.seq = UINT64_C(1) << 50;
    cache.stamp = (uint64_t)c->now_ns;
    send(c, s, &request, &cache);
}

static bool leads(const struct cell *c, int i, const char *content)
{
    struct slice found;
    uint64_t generation;

    return state_content(replica_state(c->members[i].replica), slice_of_string("/l"), &found,
                         &generation) &&
           slice_equal(found, slice_of_string(content));
}

static void test_caches__a_delay_that_is_over_stays_over_when_leadership_is_handed_on(void)
{
    struct cell *c = cell_new();
    int status, ms = 0;

    cell_start_all(c);
    int leader = cell_leader(c), next = (leader + 1) % CELL_MEMBERS;
    const struct replica *r = c->members[leader].replica;
    CU_ASSERT_EQUAL(cell_put_done(c, leader, "/l", ""), 0);
    struct cell_session dies = cell_session(c, leader, 1), waits = cell_session(c, leader, 2),
                        reader = cell_session(c, leader, 3);
    stand(c, &dies, DELAY_MS, "first");
    stand(c, &waits, 0, "second");
    /* Until the delay is over, and its end waits for who keeps the node. */
    for (; ms < PATIENCE_MS && (r->service.blocked_count == 0 || r->service.delays.count == 0);
         ms += STEP_MS) {
        if (ms % BEAT_MS == 0) {
            (void)cell_beat(c, leader, &waits, STEP_MS, &status);
            (void)cell_beat(c, leader, &reader, STEP_MS, &status);
            keep(c, &reader);
        }
        cell_run(c, STEP_MS);
    }
    CU_ASSERT_TRUE(ms > DELAY_MS && ms < PATIENCE_MS);
    CU_ASSERT_TRUE(leads(c, leader, ""));
    cell_hand_over(c, leader, next);
    CU_ASSERT_EQUAL(cell_attach(c, next, &waits), 0);
    for (ms = 0; ms < CACHE_LEASE_MS + BEAT_MS; ms += BEAT_MS) {
        (void)cell_beat(c, next, &waits, STEP_MS, &status);
        cell_run(c, BEAT_MS - STEP_MS);
    }
    CU_ASSERT_TRUE(leads(c, next, "second"));
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_caches__a_delay_that_is_over_stays_over_when_leadership_is_handed_on),
    };

    return run_suite("caches_delay", cases, sizeof cases / sizeof cases[0], argc, argv);
}
