/* test_transfers.c - what a liar can do as the source of a state, or by asking for one. */
#include "coordd/contract/chunk.h"
#include "coordd/state/ledger.h"
#include "tests/sim/byzantine/machines.h"
#include "tests/support/runner.h"

enum { SOURCE = 0, LATE = 3, LIAR = 4 };
enum { TICKETS_AT = 56 }; /* in the value of the META record */

/* Long enough for every log to be cut. */
static void work(struct fleet *f)
{
    for (int i = 0; i < 2 * LOG_KEPT_MIN; i++) {
        (void)fleet_open_session(f);
        fleet_run(f, 50);
    }
}

static void liar_says(struct fleet *f, uint32_t to, struct catch_up_message m)
{
    struct buffer body = BUFFER_INIT;
    struct blob *frame;

    catch_up_encode(&m, &body);
    frame = frame_new(f->machines[LIAR].replica, BFT_FRAME_CATCH_UP, buffer_slice(&body));
    machine_hear(f, &f->machines[to], LIAR, frame);
    blob_unref(frame);
    buffer_release(&body);
}

static void ask_for_first_chunk(struct fleet *f)
{
    liar_says(f, SOURCE, (struct catch_up_message){.kind = CATCH_UP_ASK_CHUNK, .number = 1});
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

/* The state gets one more ticket, and the checksum that fits. Only its root betrays it. */
static struct blob *falsify(const struct machine *liar, struct catch_up_message m)
{
    static uint64_t true_sum[2], false_sum[2]; /* of META, which is in the first chunk */
    struct blob *records = blob_copy(m.bytes), *written, *frame;
    struct reader in = reader_of(blob_slice(records));
    struct buffer body = BUFFER_INIT;
    struct checkpoint_about about;
    struct chunk_record meta;

    if (m.chunk == 0 && chunk_next(&in, &meta)) {
        true_sum[0] = true_sum[1] = false_sum[0] = false_sum[1] = 0;
        ledger_hash(true_sum, meta.key, meta.value);
        records->data[meta.value.data - records->data + TICKETS_AT]++;
        ledger_hash(false_sum, meta.key, meta.value);
    }
    CU_ASSERT_TRUE_FATAL(checkpoint_read_about(m.about, &about));
    for (int lane = 0; lane < 2; lane++)
        about.hash[lane] += false_sum[lane] - true_sum[lane];
    written = checkpoint_write_about(&about);
    m.about = blob_slice(written);
    m.bytes = blob_slice(records);
    catch_up_encode(&m, &body);
    frame = frame_new(liar->replica, BFT_FRAME_CATCH_UP, buffer_slice(&body));
    buffer_release(&body);
    blob_unref(written);
    blob_unref(records);
    return frame;
}

static bool decode(const struct blob *frame, struct catch_up_message *ret)
{
    return frame->data[0] == BFT_FRAME_CATCH_UP &&
           catch_up_decode(slice_of(frame->data + BFT_FRAME_HEADER_BYTES,
                                    frame->length - BFT_FRAME_HEADER_BYTES),
                           ret);
}

/* No honest member's state arrives before the liar has sent all of its own. */
static struct blob *liar_first(struct fleet *f, const struct machine *from,
                               const struct machine *to, struct blob *frame)
{
    struct catch_up_message m;

    (void)to;
    if (!decode(frame, &m) || m.kind != CATCH_UP_CHUNK || m.slot == 0)
        return frame;
    if (!from->lies)
        return NULL;
    if (m.done)
        f->tamper = NULL;
    return falsify(from, m);
}

static void test_transfers__a_state_without_the_root_of_three_is_not_installed(void)
{
    struct fleet *f = fleet_new(1);
    struct machine *late = &f->machines[LATE];

    machine_crash(f, late);
    work(f);
    f->machines[LIAR].lies = true;
    f->tamper = liar_first;
    machine_start(f, late);
    for (int ms = 0; ms < 60000 && late->replica->catch_up.fetching.installed_count == 0; ms += 100)
        fleet_run(f, 100);
    fleet_run(f, 100);
    CU_ASSERT_TRUE(f->tamper == NULL && machine_is_ready(f, late));
    CU_ASSERT_PTR_NULL(fleet_free(f));
}

static struct catch_up_message drip; /* the liar's last chunk; its slot is 0 before the first */

/* The liar is the first source. Of its state only the first chunk arrives. */
static struct blob *first_chunk_only(struct fleet *f, const struct machine *from,
                                     const struct machine *to, struct blob *frame)
{
    struct catch_up_message m;

    (void)f;
    (void)to;
    if (!decode(frame, &m) || m.kind != CATCH_UP_CHUNK || m.slot == 0)
        return frame;
    if (!from->lies)
        return drip.slot == 0 ? NULL : frame;
    if (drip.slot != 0)
        return NULL;
    CU_ASSERT_FALSE(m.done);
    drip = (struct catch_up_message){.kind = m.kind, .slot = m.slot, .number = m.number};
    return frame;
}

static void test_transfers__a_source_that_sends_empty_chunks_for_ever_is_left(void)
{
    struct fleet *f = fleet_new(1);
    struct machine *late = &f->machines[LATE];

    machine_crash(f, late);
    work(f);
    f->machines[LIAR].lies = true;
    f->tamper = first_chunk_only;
    machine_start(f, late);
    for (int ms = 0; ms < 120000 && late->replica->catch_up.fetching.installed_count == 0;
         ms += 100) {
        fleet_run(f, 100);
        if (drip.slot != 0 && late->replica->snapshots.transfers.in.source == LIAR + 1) {
            drip.chunk = late->replica->snapshots.transfers.in.next_chunk;
            liar_says(f, LATE, drip);
        }
    }
    fleet_run(f, 100);
    CU_ASSERT_TRUE(drip.chunk > 10 && machine_is_ready(f, late));
    CU_ASSERT_PTR_NULL(fleet_free(f));
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_transfers__one_that_crawls_holds_the_log_only_while_the_disk_has_room),
        TEST(test_transfers__a_state_without_the_root_of_three_is_not_installed),
        TEST(test_transfers__a_source_that_sends_empty_chunks_for_ever_is_left),
    };

    return run_suite("transfers", cases, sizeof cases / sizeof cases[0], argc, argv);
}
