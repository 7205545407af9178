/* test_giving_up.c - an operator gives a replacement up, and liars keep the others' receipts. */
#include "tests/sim/byzantine/machines.h"
#include "tests/support/runner.h"

enum { OLD = 0, LEADER = 1, HONEST = 2, FOLLOWER = 4, NEW = 5, SCRAPPED_MS = 15000 };

static struct blob *hoard[BFT_MEMBERS]; /* each honest member's last relay of the request */

static struct body body_of(const struct blob *frame)
{
    struct body b;

    CU_ASSERT_TRUE_FATAL(body_decode(
        slice_of(frame->data + BFT_FRAME_HEADER_BYTES, frame->length - BFT_FRAME_HEADER_BYTES),
        &b));
    return b;
}

static struct blob *keep_receipts(struct fleet *f, const struct machine *from,
                                  const struct machine *to, struct blob *frame)
{
    (void)f;
    if (to->lies && frame->data[0] == BFT_FRAME_INPUTS) {
        blob_unref(hoard[from->seat]);
        hoard[from->seat] = blob_ref(frame);
    }
    return frame;
}

static struct bft_status status_of(const struct fleet *f, uint32_t machine)
{
    return bft_replica_agreement(f->machines[machine].replica);
}

static struct fleet *ask_beside(uint32_t liar, uint32_t level)
{
    struct fleet *f = fleet_of_level(1, level);

    CU_ASSERT_EQUAL(f->level, level);
    f->machines[liar].lies = true;
    f->tamper = keep_receipts;
    fleet_replace(f, fleet_join(f, OLD), BFT_ALL & ~(1u << liar));
    fleet_run(f, 1000);
    f->tamper = NULL;
    return f;
}

/* What the step sends is lost, and sent again. */
static void force(struct machine *m, struct bft_event event)
{
    m->replica->out = &m->effects;
    agreement_step(m->replica, event);
}

static void change_leader(struct fleet *f)
{
    force(&f->machines[bft_leader_of(status_of(f, HONEST).view)],
          (struct bft_event){.kind = BFT_EVENT_STEP_DOWN});
    fleet_run(f, 300);
}

/* The liar waits until it leads. Its own receipt then needs no signature. */
static void propose_hoard(struct fleet *f, uint32_t liar)
{
    struct body relays[BFT_MEMBERS];
    struct receipt receipts[BFT_MEMBERS];

    for (int i = 0; i < BFT_MEMBERS && !status_of(f, liar).may_propose; i++)
        change_leader(f);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        relays[m] = body_of(hoard[m == liar ? HONEST : m]);
        receipts[m] = relays[m].receipts[0];
        receipts[m].member = m;
    }
    struct blob *body = body_encode(&(struct body){.inputs_count = 1,
                                                   .inputs = relays[HONEST].inputs,
                                                   .receipts_count = BFT_MEMBERS,
                                                   .receipts = receipts});

    force(&f->machines[liar],
          (struct bft_event){.kind = BFT_EVENT_PROPOSE, .bytes = blob_slice(body)});
    fleet_run(f, 2000);
    blob_unref(body);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        body_release(&relays[m]);
}

/* The cell serves without the liar. */
static void end(struct fleet *f, uint32_t liar, uint64_t key_set)
{
    machine_crash(f, &f->machines[liar]);
    uint64_t session = fleet_open_session(f);

    fleet_run(f, 5000);
    CU_ASSERT_TRUE(machine_has_session(&f->machines[HONEST], session));
    CU_ASSERT_EQUAL(f->key_set.number, key_set);
    CU_ASSERT_EQUAL(status_of(f, HONEST).convicted & ~(1u << liar), 0);
    CU_ASSERT_PTR_NULL(fleet_free(f));
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        blob_unref(hoard[m]);
        hoard[m] = NULL;
    }
}

static void test_giving_up__the_kept_receipts_suffice_until_the_request_expires(void)
{
    struct fleet *f = ask_beside(LEADER, LEVEL_LATEST);

    propose_hoard(f, LEADER);
    fleet_run(f, SCRAPPED_MS);
    CU_ASSERT_EQUAL(status_of(f, HONEST).view, 1);
    end(f, LEADER, 2);
}

static void test_giving_up__no_honest_leader_carries_it_out_later(void)
{
    for (uint32_t level = LEVEL_BOUNDS; level <= LEVEL_LATEST; level++) {
        struct fleet *f = ask_beside(FOLLOWER, level);

        fleet_run(f, SCRAPPED_MS);
        machine_crash(f, &f->machines[NEW]);
        fleet_run(f, 60000);
        uint64_t view = status_of(f, HONEST).view;

        for (uint32_t m = 0; m < FOLLOWER; m++)
            machine_hear(f, &f->machines[bft_leader_of(view)], FOLLOWER, hoard[m]);
        fleet_replace(f, &f->machines[NEW], 1u << FOLLOWER);
        fleet_run(f, SCRAPPED_MS);
        CU_ASSERT_EQUAL(status_of(f, HONEST).view, level == LEVEL_BOUNDS ? 1 : 2);
        end(f, FOLLOWER, 1);
    }
}

static void expect_proof(struct fleet *f, uint32_t liar)
{
    machine_crash(f, &f->machines[NEW]);
    propose_hoard(f, liar);
    CU_ASSERT_EQUAL(status_of(f, HONEST).convicted, 1u << liar);
    end(f, liar, 1);
}

static void test_giving_up__a_leader_that_tries_it_later_is_convicted(void)
{
    for (uint32_t liar = LEADER; liar <= FOLLOWER; liar += FOLLOWER - LEADER) {
        struct fleet *f = ask_beside(liar, LEVEL_LATEST);

        fleet_run(f, SCRAPPED_MS);
        expect_proof(f, liar);
    }
}

static void test_giving_up__restarts_do_not_keep_it_alive(void)
{
    struct fleet *f = ask_beside(LEADER, LEVEL_LATEST);

    for (struct machine *m = f->machines; m < f->machines + BFT_MEMBERS; m++) {
        if (!m->lies) {
            machine_crash(f, m);
            machine_start(f, m);
        }
    }
    fleet_run(f, SCRAPPED_MS);
    expect_proof(f, LEADER);
}

static void test_giving_up__a_request_for_another_machine_does_not_keep_it_alive(void)
{
    struct fleet *f = ask_beside(LEADER, LEVEL_LATEST);
    const struct machine *other = fleet_join(f, OLD);

    for (int ms = 0; ms < SCRAPPED_MS; ms += 1000) {
        fleet_replace(f, other, BFT_ALL & ~(1u << LEADER));
        fleet_run(f, 1000);
    }
    expect_proof(f, LEADER);
}

static void test_giving_up__no_receipt_leaves_before_its_view_is_durable(void)
{
    struct fleet *f = fleet_new(1);

    f->machines[HONEST].disk_hangs = true;
    fleet_replace(f, fleet_join(f, OLD), BFT_ALL);
    fleet_run(f, 1000);
    CU_ASSERT_EQUAL(f->key_set.number, 1);
    f->machines[HONEST].disk_hangs = false;
    fleet_run(f, 2000);
    end(f, FOLLOWER, 2);
}

static void test_giving_up__a_request_outlasts_a_leader_and_can_be_made_again(void)
{
    struct fleet *f = ask_beside(FOLLOWER, LEVEL_LATEST);

    fleet_run(f, SCRAPPED_MS);
    fleet_replace(f, &f->machines[NEW], BFT_ALL & ~(1u << FOLLOWER));
    fleet_run(f, 1000);
    change_leader(f);
    fleet_replace(f, &f->machines[NEW], 1u << FOLLOWER);
    fleet_run(f, 2000);
    end(f, FOLLOWER, 2);
}

/* The next leader has all four receipts of the view before. */
static void test_giving_up__an_honest_leader_proposes_no_receipts_of_an_earlier_view(void)
{
    struct fleet *f = fleet_new(1);

    machine_crash(f, &f->machines[LEADER]);
    fleet_replace(f, fleet_join(f, LEADER), BFT_ALL);
    fleet_run(f, 3000);
    end(f, FOLLOWER, 2);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_giving_up__the_kept_receipts_suffice_until_the_request_expires),
        TEST(test_giving_up__no_honest_leader_carries_it_out_later),
        TEST(test_giving_up__a_leader_that_tries_it_later_is_convicted),
        TEST(test_giving_up__restarts_do_not_keep_it_alive),
        TEST(test_giving_up__a_request_for_another_machine_does_not_keep_it_alive),
        TEST(test_giving_up__no_receipt_leaves_before_its_view_is_durable),
        TEST(test_giving_up__a_request_outlasts_a_leader_and_can_be_made_again),
        TEST(test_giving_up__an_honest_leader_proposes_no_receipts_of_an_earlier_view),
    };

    return run_suite("giving_up", cases, sizeof cases / sizeof cases[0], argc, argv);
}
