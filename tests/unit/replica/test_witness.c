/* test_witness.c - the leader's side of a witness's report. */
#include <CUnit/CUnit.h>

#include "coordd/state/state.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/admin_cell.h"
#include "tests/unit/replica/message.h"

enum { TTL_MS = 60000, SOON_MS = 100, DELAY_MS = 700, NONCE = 7, OTHER_NONCE = 8 };
enum {
    OK = COORD__V1__STATUS__OK,
    EXPIRED = COORD__V1__STATUS__EXPIRED,
    UNSUPPORTED = COORD__V1__STATUS__UNSUPPORTED,
    SENT_AWAY = -1,
};

static int begin(struct cell *c, struct cell_session *s, const Coord__V1__SessionRequest *request)
{
    Coord__V1__SessionReply *reply;
    int status;

    s->stream = cell_open(c, cell_leader(c), REPLICA_STREAM_SESSION);
    cell_send(c, s->stream, &request->base);
    cell_run(c, SOON_MS);
    reply = cell_replies(c, s->stream);
    status = message_begun(reply, &s->session, s->secret);
    coord__v1__session_reply__free_unpacked(reply, NULL);
    return status;
}

static struct cell_session open_session(struct cell *c, uint8_t nonce, bool witnessed)
{
    struct cell_session s;
    struct message_open m;

    message_open_init(&m, nonce, TTL_MS);
    m.open.witnessed = witnessed;
    CU_ASSERT_EQUAL_FATAL(begin(c, &s, &m.request), OK);
    return s;
}

/* Nonce 0: none, as from a library before 0.3.0. */
static int attach(struct cell *c, struct cell_session *s, uint8_t nonce)
{
    Coord__V1__Attach asked = COORD__V1__ATTACH__INIT;
    struct message_open m;

    message_open_init(&m, nonce, TTL_MS);
    asked.session = s->session;
    asked.secret = (ProtobufCBinaryData){sizeof s->secret, s->secret};
    if (nonce != 0)
        asked.nonce = m.open.nonce;
    m.request.begin_case = COORD__V1__SESSION_REQUEST__BEGIN_ATTACH;
    m.request.attach = &asked;
    return begin(c, s, &m.request);
}

static int report_at(struct cell *c, int member, struct cell_session s)
{
    Coord__V1__ExecuteRequest m = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__ReportDeath death = COORD__V1__REPORT_DEATH__INIT;
    uint64_t stream = cell_open(c, member, REPLICA_STREAM_EXECUTE);

    death.session = s.session;
    death.secret = (ProtobufCBinaryData){sizeof s.secret, s.secret};
    m.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_DEATH;
    m.death = &death;
    cell_send(c, stream, &m.base);
    cell_run(c, SOON_MS);
    return cell_put_answer(c, stream);
}

static int report(struct cell *c, struct cell_session s)
{
    return report_at(c, cell_leader(c), s);
}

static bool exists(struct cell *c, struct cell_session s)
{
    return state_session_exists(replica_state(c->members[cell_leader(c)].replica), s.session);
}

static void restart_all(struct cell *c)
{
    for (int i = 0; i < CELL_MEMBERS; i++)
        cell_crash(c, i);
    cell_start_all(c);
}

static void test_witness__a_report_ends_the_session_at_once(void)
{
    struct cell *c = admin_cell_new(CELL_MEMBERS, LEVEL_LATEST);
    struct cell_session s = open_session(c, NONCE, true), wrong = s;

    wrong.secret[0] ^= 1;
    CU_ASSERT_EQUAL(report(c, wrong), EXPIRED);
    CU_ASSERT_EQUAL(report_at(c, (cell_leader(c) + 1) % CELL_MEMBERS, s),
                    COORD__V1__STATUS__NOT_LEADER);
    CU_ASSERT_TRUE(exists(c, s));
    CU_ASSERT_EQUAL(report(c, s), OK);
    CU_ASSERT_FALSE(exists(c, s));
    CU_ASSERT_EQUAL(report(c, s), EXPIRED);
    cell_settle(c);
    cell_free(c);
}

static bool is_answered(struct cell *c, struct cell_session s)
{
    return c->streams[s.stream].out.length > 0;
}

static void test_witness__the_lock_delay_applies(void)
{
    struct cell *c = admin_cell_new(CELL_MEMBERS, LEVEL_LATEST);
    struct cell_session holder = open_session(c, NONCE, true);
    struct cell_session waiter = open_session(c, OTHER_NONCE, false);
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request q = COORD__V1__REQUEST__INIT, *list[] = {&q};
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Acquire acquire = COORD__V1__ACQUIRE__INIT;
    char path[] = "/a";

    acquire.path = path;
    acquire.mode = COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE;
    acquire.handle = 1;
    acquire.lock_delay_ms = DELAY_MS;
    write.op_case = COORD__V1__WRITE__OP_ACQUIRE;
    write.acquire = &acquire;
    q.kind_case = COORD__V1__REQUEST__KIND_WRITE;
    q.write = &write;
    q.seq = m.n_requests = 1;
    m.requests = list;
    cell_send(c, holder.stream, &m.base);
    cell_acquire(c, &waiter, 1, path);
    cell_run(c, SOON_MS);
    CU_ASSERT_EQUAL(report(c, holder), OK);
    CU_ASSERT_FALSE(exists(c, holder));
    cell_run(c, DELAY_MS - 2 * SOON_MS);
    CU_ASSERT_FALSE(is_answered(c, waiter));
    cell_run(c, DELAY_MS);
    CU_ASSERT_TRUE(is_answered(c, waiter));
    cell_free(c);
}

static void test_witness__it_outlasts_leaders_and_the_attaches_of_its_holder(void)
{
    struct cell *c = admin_cell_new(CELL_MEMBERS, LEVEL_LATEST);
    struct cell_session s = open_session(c, NONCE, true);

    restart_all(c);
    CU_ASSERT_EQUAL(attach(c, &s, NONCE), OK);
    CU_ASSERT_EQUAL(report(c, s), OK);
    CU_ASSERT_FALSE(exists(c, s));
    cell_free(c);
}

static void test_witness__it_is_refused_once_another_process_has_attached(void)
{
    const uint8_t nonces[] = {0, OTHER_NONCE};

    for (size_t i = 0; i < sizeof nonces; i++) {
        struct cell *c = admin_cell_new(CELL_MEMBERS, LEVEL_LATEST);
        struct cell_session s = open_session(c, NONCE, true);

        (void)open_session(c, OTHER_NONCE, true);
        CU_ASSERT_EQUAL(attach(c, &s, nonces[i]), SENT_AWAY); /* until the log has it */
        CU_ASSERT_EQUAL(attach(c, &s, nonces[i]), OK);
        CU_ASSERT_EQUAL(report(c, s), UNSUPPORTED);
        restart_all(c);
        CU_ASSERT_EQUAL(attach(c, &s, NONCE), OK); /* the other one may still rely on its lease */
        CU_ASSERT_EQUAL(report(c, s), UNSUPPORTED);
        CU_ASSERT_TRUE(exists(c, s));
        cell_free(c);
    }
}

static void test_witness__it_needs_the_option(void)
{
    struct cell *c = admin_cell_new(CELL_MEMBERS, LEVEL_LATEST);
    struct cell_session s = open_session(c, NONCE, false);

    CU_ASSERT_EQUAL(report(c, s), UNSUPPORTED);
    CU_ASSERT_EQUAL(attach(c, &s, 0), OK);
    cell_free(c);
}

static void test_witness__only_the_user_that_opened_the_session_reports_its_death(void)
{
    struct cell *c = admin_cell_new(3, LEVEL_LATEST);

    c->principal = "alice";
    struct cell_session s = open_session(c, NONCE, true);

    c->principal = "bob";
    CU_ASSERT_EQUAL(report(c, s), COORD__V1__STATUS__PERMISSION);
    CU_ASSERT_TRUE(exists(c, s));
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_witness__a_report_ends_the_session_at_once),
        TEST(test_witness__the_lock_delay_applies),
        TEST(test_witness__it_outlasts_leaders_and_the_attaches_of_its_holder),
        TEST(test_witness__it_is_refused_once_another_process_has_attached),
        TEST(test_witness__it_needs_the_option),
        TEST(test_witness__only_the_user_that_opened_the_session_reports_its_death),
    };
    return run_suite("witness", cases, sizeof cases / sizeof cases[0], argc, argv);
}
