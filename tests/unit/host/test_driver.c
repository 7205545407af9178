/* The driver between a replica, a network and a log thread that this file makes
 * up: effects in order, other members first, then the disk, the time of each event read anew. */
#define _GNU_SOURCE
#include "coordd/host/driver.h"

#include <stdio.h>
#include <string.h>

#include "coordd/host/exit_codes.h"
#include "coordd/os/clock.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"

enum { STORY_BYTES = 1024 };

/* What was done, one word after the other. */
static char story[STORY_BYTES];

static void tell(const char *word)
{
    size_t length = strlen(story);
    (void)snprintf(story + length, sizeof story - length, "%s%s", length == 0 ? "" : " ", word);
}

/* ---- the replica: asks for what the test put down ---- */

static struct effects asked;
static int64_t asked_wake_ns;
static int64_t stepped_ns;
static enum replica_event_kind stepped;
static unsigned steps;
static uint8_t stepped_random[16];

static void step(struct engine *r, const struct replica_event *event, struct effects *out)
{
    (void)r;
    steps++;
    stepped = event->kind;
    memcpy(stepped_random, event->random, sizeof stepped_random);
    CU_ASSERT_TRUE(event->now_ns >= stepped_ns);
    CU_ASSERT_TRUE(event->wall_ms > 0);
    stepped_ns = event->now_ns;
    effects_clear(out);
    for (uint32_t i = 0; i < asked.count; i++)
        *effects_add(out, asked.list[i].kind) = asked.list[i];
    asked.count = 0;
    out->wake_at_ns = asked_wake_ns;
}

static bool view_led;

static void view(const struct engine *r, int64_t now_ns, struct replica_view *ret)
{
    (void)r;
    CU_ASSERT_EQUAL(now_ns, stepped_ns);
    *ret = (struct replica_view){.role = "follower", .led = view_led};
}

/* ---- network and log thread: tell what they were told ---- */

enum line_speed port_line_speed(struct port *port, int64_t now_ns)
{
    (void)port;
    (void)now_ns;
    return LINE_UNKNOWN;
}

int64_t port_unread_ns(const struct port *port, int64_t now_ns)
{
    (void)port;
    (void)now_ns;
    return 0;
}

void rpc_send_peer(struct rpc *rpc, uint32_t peer, struct blob *bytes)
{
    (void)rpc;
    (void)bytes;
    tell(peer == 2 ? "peer2" : "peer3");
}

void rpc_flush_peers(struct rpc *rpc)
{
    (void)rpc;
    tell("leave");
}

void rpc_send_stream(struct rpc *rpc, uint64_t stream, const struct blob *bytes)
{
    (void)rpc;
    (void)stream;
    (void)bytes;
    tell("stream");
}

void rpc_hurry_stream(struct rpc *rpc, uint64_t stream)
{
    (void)rpc;
    (void)stream;
    tell("hurry");
}

void rpc_close_stream(struct rpc *rpc, uint64_t stream, enum stream_status status,
                      enum reason reason, const char *text)
{
    (void)reason;
    (void)rpc;
    (void)stream;
    CU_ASSERT_EQUAL(status, STREAM_STATUS_INVALID_ARGUMENT);
    tell(text);
}

void rpc_set_leader(struct rpc *rpc, uint32_t leader)
{
    (void)rpc;
    (void)leader;
}

void rpc_set_leading(struct rpc *rpc, bool leading)
{
    (void)rpc;
    (void)leading;
}

static const struct cell_config *list_members(const struct engine *r)
{
    static const struct cell_config list;
    (void)r;
    return &list;
}

void rpc_pin_key(struct rpc *rpc, uint32_t id, const uint8_t key[TLS_KEY_BYTES])
{
    (void)rpc, (void)id, (void)key;
    tell("key");
}

void rpc_set_members(struct rpc *rpc, const struct cell_config *members)
{
    (void)rpc;
    (void)members;
    tell("members");
}

void rpc_set_founded(struct rpc *rpc)
{
    (void)rpc;
}

void rpc_set_serving(struct rpc *rpc, bool serving)
{
    (void)rpc;
    tell(serving ? "serving" : "not-serving");
}

void journal_persist(struct journal *j, const struct effects *step)
{
    (void)j;
    (void)step;
    tell("persist");
}

void journal_read(struct journal *j, const struct effect *read)
{
    (void)j;
    (void)read;
    tell("read");
}

void journal_take(struct journal *j, worker_take_event *take, void *context)
{
    (void)j;
    (void)take;
    (void)context;
    tell("take");
}

void saver_write(struct saver *s, const struct effect *e)
{
    (void)s;
    (void)e;
    tell("save");
}

void saver_read(struct saver *s, const struct effect *e)
{
    (void)s;
    (void)e;
    tell("piece");
}

void saver_take(struct saver *s, worker_take_event *take, void *context)
{
    (void)s;
    (void)take;
    (void)context;
    tell("saved");
}

/* ---- tests ---- */

static struct driver driver;

static void open_driver(void)
{
    story[0] = '\0';
    steps = 0;
    asked_wake_ns = NEVER_NS;
    view_led = false;
    static struct engine engine = {.step = step, .view = view, .members = list_members};
    driver_init(&driver, &engine);
}

static struct effect *ask(enum effect_kind kind)
{
    return effects_add(&asked, kind);
}

static void give(enum replica_event_kind kind)
{
    struct replica_event event = {.kind = kind};
    driver_take_event(&driver, &event);
}

static void test_driver__begins_with_the_others_and_the_disk(void)
{
    open_driver();
    struct blob *bytes = blob_copy(slice_of_string("x"));
    ask(EFFECT_SEND_PEER)->peer = 2;
    ask(EFFECT_SEND_PEER)->peer = 3;
    asked.list[0].bytes = blob_ref(bytes);
    asked.list[1].bytes = blob_ref(bytes);
    ask(EFFECT_PERSIST_ENTRY)->entry.value = blob_ref(bytes);
    ask(EFFECT_PERSIST_PROMISE);
    ask(EFFECT_SEND_STREAM)->bytes = blob_ref(bytes);
    struct effect *close = ask(EFFECT_CLOSE_STREAM);
    close->status = STREAM_STATUS_INVALID_ARGUMENT;
    (void)snprintf(close->text, sizeof close->text, "close");
    ask(EFFECT_READ_LOG);
    ask(EFFECT_CHECKPOINT_BEGIN);
    ask(EFFECT_CHECKPOINT_PUT);
    ask(EFFECT_READ_CHECKPOINT);
    ask(EFFECT_CHECKPOINT_COMMIT);
    ask(EFFECT_CHECKPOINT_ABORT);
    give(REPLICA_EVENT_STREAM_MESSAGE);
    CU_ASSERT_STRING_EQUAL(story,
                           "peer2 peer3 leave persist stream close read save save piece save save");
    CU_ASSERT_EQUAL(bytes->references, 1); /* the step's own are dropped */
    blob_unref(bytes);
    driver_release(&driver);
}

static void test_driver__every_persist_effect_wakes_the_log_thread(void)
{
    static const enum effect_kind kinds[] = {EFFECT_PERSIST_PROMISE, EFFECT_PERSIST_ENTRY,
                                             EFFECT_PERSIST_LEASE, EFFECT_PERSIST_FLOOR};
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        open_driver();
        ask(kinds[i]);
        give(REPLICA_EVENT_TIME);
        CU_ASSERT_STRING_EQUAL(story, "persist");
        driver_release(&driver);
    }
}

static void test_driver__a_step_that_persists_nothing_leaves_the_log_thread_alone(void)
{
    open_driver();
    ask(EFFECT_SEND_PEER)->peer = 2;
    give(REPLICA_EVENT_PEER_MESSAGE);
    CU_ASSERT_STRING_EQUAL(story, "peer2");
    driver_release(&driver);
}

static void test_driver__sends_the_time_first_and_when_it_is_due(void)
{
    open_driver();
    int64_t later_ns = clock_now_ns() + 3600 * NS_PER_S;
    asked_wake_ns = later_ns;
    driver_begin(&driver);
    CU_ASSERT_STRING_EQUAL(story, "");
    CU_ASSERT_EQUAL(steps, 1);
    CU_ASSERT_EQUAL(stepped, REPLICA_EVENT_TIME);
    CU_ASSERT_TRUE(driver_step(&driver) < later_ns);
    CU_ASSERT_STRING_EQUAL(story, "take saved");
    CU_ASSERT_EQUAL(steps, 1); /* not due */
    CU_ASSERT_EQUAL(driver.wake_at_ns, later_ns);
    driver.wake_at_ns = clock_now_ns();
    (void)driver_step(&driver);
    CU_ASSERT_EQUAL(steps, 2);
    driver_release(&driver);
}

/* A session's secret is made of them. */
static void test_driver__each_opened_stream_gets_random_bytes_of_its_own(void)
{
    uint8_t first[16], none[16] = {0};
    open_driver();
    give(REPLICA_EVENT_STREAM_OPENED);
    memcpy(first, stepped_random, sizeof first);
    give(REPLICA_EVENT_STREAM_OPENED);
    CU_ASSERT_NOT_EQUAL(memcmp(first, stepped_random, sizeof first), 0);
    CU_ASSERT_NOT_EQUAL(memcmp(first, none, sizeof first), 0);
    driver_release(&driver);
}

/* After what the step said, and only what is new. */
static void test_driver__tells_each_change_of_health_once(void)
{
    open_driver();
    give(REPLICA_EVENT_TIME);
    CU_ASSERT_STRING_EQUAL(story, "");
    view_led = true;
    ask(EFFECT_SEND_PEER)->peer = 2;
    give(REPLICA_EVENT_PEER_MESSAGE);
    give(REPLICA_EVENT_TIME);
    CU_ASSERT_STRING_EQUAL(story, "peer2 serving");
    view_led = false;
    give(REPLICA_EVENT_STOP);
    CU_ASSERT_STRING_EQUAL(story, "peer2 serving not-serving");
    driver_release(&driver);
}

static void test_driver__nothing_follows_a_halt(void)
{
    open_driver();
    struct effect *halt = ask(EFFECT_HALT);
    (void)snprintf(halt->text, sizeof halt->text, "two values for one slot");
    ask(EFFECT_READ_LOG);
    give(REPLICA_EVENT_TIME);
    CU_ASSERT_EQUAL(driver.fault, COORDD_EXIT_HALTED);
    give(REPLICA_EVENT_PEER_MESSAGE);
    CU_ASSERT_STRING_EQUAL(story, "leave");
    CU_ASSERT_EQUAL(steps, 1);
    driver_release(&driver);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_driver__begins_with_the_others_and_the_disk),
        TEST(test_driver__every_persist_effect_wakes_the_log_thread),
        TEST(test_driver__a_step_that_persists_nothing_leaves_the_log_thread_alone),
        TEST(test_driver__sends_the_time_first_and_when_it_is_due),
        TEST(test_driver__each_opened_stream_gets_random_bytes_of_its_own),
        TEST(test_driver__tells_each_change_of_health_once),
        TEST(test_driver__nothing_follows_a_halt),
    };
    effects_init(&asked);
    int status = run_suite("driver", cases, sizeof cases / sizeof cases[0], argc, argv);
    effects_release(&asked);
    return status;
}
