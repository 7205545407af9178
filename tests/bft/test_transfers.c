/* test_transfers.c - what a liar can cost the member that it asks for a state. */
#include "tests/sim/byzantine/machines.h"
#include "tests/support/runner.h"

enum { SOURCE = 0, LIAR = 4 };

/* Long enough for every log to be cut. */
static void work(struct fleet *f)
{
    for (int i = 0; i < 2 * LOG_KEPT_MIN; i++) {
        (void)fleet_open_session(f);
        fleet_run(f, 50);
    }
}

static void ask_for_first_chunk(struct fleet *f)
{
    struct buffer body = BUFFER_INIT;
    struct blob *frame;

    catch_up_encode(&(struct catch_up_message){.kind = CATCH_UP_ASK_CHUNK, .number = 1}, &body);
    frame = frame_new(f->machines[LIAR].replica, BFT_FRAME_CATCH_UP, buffer_slice(&body));
    machine_hear(f, &f->machines[SOURCE], LIAR, frame);
    blob_unref(frame);
    buffer_release(&body);
}

static void test_transfers__one_that_crawls_holds_the_log_only_while_the_disk_has_room(void)
{
    struct fleet *f = fleet_new(1);
    const struct machine *source = &f->machines[SOURCE];
    struct snapshots *snapshots = &source->replica->snapshots;
    uint64_t held;

    work(f);
    ask_for_first_chunk(f);
    fleet_run(f, 20000);
    ask_for_first_chunk(f);
    fleet_run(f, 15000);
    held = transfer_holds(snapshots);
    CU_ASSERT_TRUE_FATAL(held <= source->replica->applied);
    work(f);
    CU_ASSERT_TRUE(source->disk.durable.floor <= held);
    checkpoint_space(snapshots, true, UINT32_MAX);
    work(f);
    CU_ASSERT_TRUE(source->disk.durable.floor > held);
    CU_ASSERT_PTR_NULL(fleet_free(f));
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_transfers__one_that_crawls_holds_the_log_only_while_the_disk_has_room),
    };

    return run_suite("transfers", cases, sizeof cases / sizeof cases[0], argc, argv);
}
