/* test_reconfiguration.c - replacing a machine. Unless a test says otherwise, machine OLD is
 * replaced, SLOW falls behind, and LIAR helps at first and then falls silent. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/byzantine/machines.h"
#include "tests/support/runner.h"

enum { A = 0, B = 1, SLOW = 2, OLD = 3, LIAR = 4, NEW = 5, EVERYBODY = (1 << MACHINES_MAX) - 1 };
enum { LONG_MS = 60000 };

#define AWAIT(f, condition)                                      \
    do {                                                         \
        for (int ms = 0; ms < LONG_MS && !(condition); ms += 10) \
            fleet_run(f, 10);                                    \
        CU_ASSERT_TRUE_FATAL(condition);                         \
    } while (0)

static void end(struct fleet *f)
{
    const char *failure = fleet_free(f);

    if (failure != NULL)
        puts(failure);
    CU_ASSERT_PTR_NULL(failure);
}

static uint64_t key_set_of(const struct fleet *f, uint32_t machine)
{
    return f->machines[machine].replica->key_set.number;
}

static void work(struct fleet *f)
{
    for (int i = 0; i < 5 * MACHINES_CUT_SLOTS; i++) {
        uint64_t session = fleet_open_session(f);

        AWAIT(f, machine_has_session(&f->machines[A], session));
    }
}

static void restart(struct fleet *f, uint32_t machine)
{
    fleet_run(f, 50);
    machine_crash(f, &f->machines[machine]);
    machine_start(f, &f->machines[machine]);
}

/* Every honest member applies one more input. */
static void expect_service(struct fleet *f)
{
    uint64_t session;

    for (const struct machine *m = f->machines; m < f->machines + f->count; m++)
        AWAIT(f, m->lies || !machine_is_member(f, m) || machine_is_ready(f, m));
    session = fleet_open_session(f);
    for (const struct machine *m = f->machines; m < f->machines + f->count; m++)
        AWAIT(f, m->lies || !machine_is_member(f, m) || machine_has_session(m, session));
}

static void fall_silent(struct fleet *f)
{
    f->machines[LIAR].lies = f->machines[LIAR].is_isolated = true;
}

/* Whether the frame can tell that a block is decided, apart from votes. */
static bool tells_decision(struct fleet *f, const struct machine *to, const struct blob *frame)
{
    struct bft_message m;
    bool tells;

    if (frame->data[0] != BFT_FRAME_AGREEMENT && frame->data[0] != BFT_FRAME_ENDING)
        return false;
    if (!bft_decode(
            &to->replica->signing, &f->scratch,
            slice_of(frame->data + BFT_FRAME_HEADER_BYTES, frame->length - BFT_FRAME_HEADER_BYTES),
            &m))
        return false;
    tells = m.kind == BFT_MESSAGE_FETCHED ||
            (m.kind == BFT_MESSAGE_STATEMENT && m.statement.kind == BFT_COMMIT);
    bft_message_release(&m);
    return tells;
}

/* ---- the change of key set ---- */

static void test_reconfiguration__a_lost_machine_is_replaced_and_the_sessions_stay(void)
{
    struct fleet *f = fleet_new(1);

    work(f);
    machine_crash(f, &f->machines[OLD]);
    fleet_replace(f, fleet_join(f, OLD), EVERYBODY);
    AWAIT(f, f->key_set.number == 2 && machine_is_ready(f, &f->machines[NEW]));
    CU_ASSERT_TRUE(machine_has_session(&f->machines[NEW], 1));
    CU_ASSERT_STRING_EQUAL(bft_replica_members(f->machines[A].replica)->members[OLD].address,
                           "sim:6");
    fall_silent(f); /* now the new machine is needed */
    expect_service(f);
    for (uint32_t m = A; m <= NEW; m++)
        if (m != OLD)
            restart(f, m);
    expect_service(f);
    end(f);
}

static void test_reconfiguration__the_replaced_machine_stops_serving_and_is_linked_with_nobody(void)
{
    struct fleet *f = fleet_new(1);
    struct machine *old = &f->machines[OLD];

    fleet_replace(f, fleet_join(f, OLD), EVERYBODY);
    AWAIT(f, key_set_of(f, OLD) == 2);
    expect_service(f);
    restart(f, OLD);
    fleet_run(f, 1000);
    CU_ASSERT_FALSE(is_serving(old->replica) || old->has_halted);
    CU_ASSERT_EQUAL(old->linked, 0);
    CU_ASSERT_EQUAL(old->replica->applied, f->key_set.slot);
    end(f);
}

static struct blob *decide_nothing(struct fleet *f, const struct machine *from,
                                   const struct machine *to, struct blob *frame)
{
    (void)from;
    return tells_decision(f, to, frame) ? NULL : frame;
}

/* Leaves a block undecided that ends the key set, and behind it one that opens session 1. */
static struct fleet *propose_behind_the_end(void)
{
    struct fleet *f = fleet_new(1);

    machine_crash(f, &f->machines[OLD]);
    f->tamper = decide_nothing;
    fleet_replace(f, fleet_join(f, OLD), EVERYBODY);
    fleet_run(f, 80);
    (void)fleet_open_session(f);
    fleet_run(f, 80);
    CU_ASSERT_EQUAL(f->key_set.number, 1);
    return f;
}

static void test_reconfiguration__a_block_behind_the_end_is_void_and_its_input_is_decided_anew(void)
{
    struct fleet *f = propose_behind_the_end();
    const struct machine *a = &f->machines[A];

    f->tamper = NULL;
    AWAIT(f, key_set_of(f, A) == 2);
    CU_ASSERT_TRUE(a->replica->reconfiguration.ending.count > 1);
    CU_ASSERT_FALSE(machine_has_session(a, 1));
    CU_ASSERT_EQUAL(a->disk.rows_count, f->key_set.slot);
    AWAIT(f, machine_has_session(a, 1));
    expect_service(f);
    end(f);
}

static void
test_reconfiguration__a_crash_between_the_last_block_and_the_next_term_loses_nothing(void)
{
    struct fleet *f = propose_behind_the_end();
    struct machine *a = &f->machines[A];

    f->tamper = NULL;
    while (key_set_of(f, A) == 1)
        fleet_run(f, MACHINES_TICK_MS);
    a->disk.committing = 0; /* nothing of the write that begins the key set is kept */
    machine_crash(f, a);
    a->keys.members[OLD] = f->keys[OLD]; /* it was given the new members.pem too */
    machine_start(f, a);
    CU_ASSERT_EQUAL(key_set_of(f, A), 2);
    CU_ASSERT_EQUAL(a->replica->applied, f->key_set.slot);
    expect_service(f);
    end(f);
}

static void test_reconfiguration__a_new_machine_stores_its_term_before_a_state(void)
{
    struct fleet *f = fleet_new(1);
    struct machine *newcomer = fleet_join(f, OLD);

    newcomer->disk_hangs = true;
    fleet_replace(f, newcomer, EVERYBODY);
    fleet_run(f, 2000);
    CU_ASSERT_EQUAL(key_set_of(f, NEW), 2);
    CU_ASSERT_EQUAL(saver_slot(&newcomer->saver), 0);
    newcomer->disk_hangs = false;
    expect_service(f);
    end(f);
}

/* ---- the four rules of the model ---- */

static void test_reconfiguration__the_end_needs_all_four_stayers_as_witnesses(void)
{
    struct fleet *f = fleet_new(1);
    const struct machine *newcomer = fleet_join(f, OLD);

    fleet_replace(f, newcomer, EVERYBODY & ~(1u << SLOW));
    fleet_run(f, 3000);
    CU_ASSERT_EQUAL(f->key_set.number, 1);
    CU_ASSERT_EQUAL(bft_status(f->machines[A].replica->bft).view, 1);
    fleet_replace(f, newcomer, 1u << SLOW);
    AWAIT(f, f->key_set.number == 2);
    end(f);
}

/* The others go on in the new key set, until A and B have neither its log nor its recent roots. A
 * restart ends the transfer that holds a log back. */
static void forget_the_end(struct fleet *f)
{
    AWAIT(f, f->key_set.number == 2 && machine_is_ready(f, &f->machines[NEW]));
    for (int i = 0; i < 2; i++) {
        work(f);
        for (uint32_t m = A; m <= LIAR; m++)
            if (m != SLOW && m != OLD)
                restart(f, m);
        AWAIT(f, machine_is_ready(f, &f->machines[A]) && machine_is_ready(f, &f->machines[B]));
    }
    CU_ASSERT_TRUE(f->machines[A].disk.durable.floor > f->key_set.slot);
    CU_ASSERT_TRUE(f->machines[B].disk.durable.floor > f->key_set.slot);
    CU_ASSERT_EQUAL(key_set_of(f, SLOW), 1);
}

static struct blob *slow_sees_no_decision(struct fleet *f, const struct machine *from,
                                          const struct machine *to, struct blob *frame)
{
    (void)from;
    return to->index == SLOW && (tells_decision(f, to, frame) || frame->data[0] == BFT_FRAME_HELLO)
               ? NULL
               : frame;
}

static void test_reconfiguration__two_members_with_cut_logs_prove_the_end_to_a_slow_one(void)
{
    struct fleet *f = propose_behind_the_end();

    f->tamper = slow_sees_no_decision;
    forget_the_end(f);
    fall_silent(f);
    f->tamper = NULL;
    expect_service(f);
    end(f);
}

static struct blob *hang_after_the_receipt(struct fleet *f, const struct machine *from,
                                           const struct machine *to, struct blob *frame)
{
    (void)to;
    f->machines[SLOW].disk_hangs |= from->index == SLOW && frame->data[0] == BFT_FRAME_INPUTS;
    return frame;
}

static void test_reconfiguration__a_member_that_waits_for_its_disk_keeps_its_state(void)
{
    struct fleet *f = fleet_new(1);

    f->tamper = hang_after_the_receipt;
    fleet_replace(f, fleet_join(f, OLD), EVERYBODY);
    AWAIT(f, f->key_set.number == 2);
    fleet_run(f, 5000);
    CU_ASSERT_TRUE(f->machines[SLOW].disk_hangs);
    CU_ASSERT_FALSE(f->machines[SLOW].replica->lost);
    f->tamper = NULL;
    f->machines[SLOW].disk_hangs = false;
    fall_silent(f);
    expect_service(f);
    end(f);
}

/* It can still sign receipts. */
static struct blob *slow_is_deaf(struct fleet *f, const struct machine *from,
                                 const struct machine *to, struct blob *frame)
{
    (void)f;
    (void)from;
    return to->index == SLOW ? NULL : frame;
}

/* The key set ends far ahead of SLOW. */
static struct fleet *leave_slow_behind(fleet_tamper *at_the_end)
{
    struct fleet *f = fleet_new(1);

    f->tamper = slow_is_deaf;
    while (f->machines[OLD].disk.durable.floor <= f->machines[SLOW].disk.rows_count)
        work(f);
    f->tamper = at_the_end;
    fleet_replace(f, fleet_join(f, OLD), EVERYBODY);
    return f;
}

static void
test_reconfiguration__the_old_machine_and_two_kept_roots_give_a_slow_member_its_state(void)
{
    struct fleet *f = leave_slow_behind(slow_is_deaf);

    forget_the_end(f);
    fall_silent(f);
    f->tamper = NULL;
    expect_service(f);
    end(f);
}

static void
test_reconfiguration__the_old_machine_gives_the_third_root_while_the_new_one_has_none(void)
{
    struct fleet *f = leave_slow_behind(slow_is_deaf);

    f->machines[NEW].is_isolated = true;
    AWAIT(f, key_set_of(f, A) == 2 && key_set_of(f, B) == 2);
    fall_silent(f);
    f->machines[NEW].is_isolated = false;
    f->tamper = NULL;
    expect_service(f);
    end(f);
}

static struct blob *b_misses_the_end(struct fleet *f, const struct machine *from,
                                     const struct machine *to, struct blob *frame)
{
    return to->index == B && key_set_of(f, B) == 1 && tells_decision(f, to, frame)
               ? NULL
               : slow_is_deaf(f, from, to, frame);
}

static void test_reconfiguration__a_member_that_fetched_the_last_state_keeps_its_root(void)
{
    struct fleet *f = leave_slow_behind(b_misses_the_end);

    forget_the_end(f);
    CU_ASSERT_EQUAL(f->machines[B].replica->reconfiguration.ending.count, 0);
    fall_silent(f);
    f->tamper = NULL;
    expect_service(f);
    end(f);
}

static void test_reconfiguration__a_crash_between_the_last_state_and_its_root_loses_nothing(void)
{
    struct fleet *f = leave_slow_behind(b_misses_the_end);
    struct machine *b = &f->machines[B];

    for (int ms = 0; ms < LONG_MS && b->replica->reconfiguration.ending.root_slot == 0;
         ms += MACHINES_TICK_MS)
        fleet_run(f, MACHINES_TICK_MS);
    CU_ASSERT_EQUAL_FATAL(saver_slot(&b->saver), f->key_set.slot);
    b->disk.committing = 0; /* the write of the root is lost */
    machine_crash(f, b);
    machine_start(f, b);
    forget_the_end(f);
    fall_silent(f);
    f->tamper = NULL;
    expect_service(f);
    end(f);
}

static struct blob *old_sees_no_decision(struct fleet *f, const struct machine *from,
                                         const struct machine *to, struct blob *frame)
{
    return to->index == OLD && tells_decision(f, to, frame) ? NULL
                                                            : slow_is_deaf(f, from, to, frame);
}

static void test_reconfiguration__a_slow_member_passes_the_proof_on_to_the_old_machine(void)
{
    struct fleet *f = leave_slow_behind(old_sees_no_decision);

    forget_the_end(f);
    CU_ASSERT_EQUAL(key_set_of(f, OLD), 1);
    fall_silent(f);
    f->tamper = NULL;
    expect_service(f);
    end(f);
}

static struct blob *slow_gets_no_state(struct fleet *f, const struct machine *from,
                                       const struct machine *to, struct blob *frame)
{
    (void)f;
    (void)from;
    return to->index == SLOW && frame->data[0] == BFT_FRAME_CATCH_UP &&
                   frame->data[BFT_FRAME_HEADER_BYTES] == CATCH_UP_CHUNK
               ? NULL
               : frame;
}

static void
test_reconfiguration__a_member_that_has_skipped_past_the_end_turns_to_the_new_machine(void)
{
    struct fleet *f = leave_slow_behind(slow_is_deaf);

    forget_the_end(f);
    f->tamper = slow_gets_no_state;
    AWAIT(f, machine_is_ready(f, &f->machines[NEW]) &&
                 f->machines[SLOW].disk.durable.floor > f->key_set.slot);
    fall_silent(f);
    f->tamper = NULL;
    expect_service(f);
    end(f);
}

/* ---- directories and lies ---- */

static void test_reconfiguration__a_second_directory_of_one_key_has_no_vote_and_stops(void)
{
    for (uint32_t wiped = LIAR; wiped <= NEW; wiped++) {
        struct fleet *f = fleet_new(1);
        struct machine *m = &f->machines[wiped];

        fleet_replace(f, fleet_join(f, OLD), EVERYBODY);
        AWAIT(f, f->key_set.number == 2);
        expect_service(f);
        restart(f, A);
        machine_wipe(f, m);
        AWAIT(f, m->has_halted);
        end(f);
    }
}

static void test_reconfiguration__two_members_ignore_a_second_directory_that_does_not_stop(void)
{
    struct fleet *f = fleet_new(1);
    struct machine *wiped = &f->machines[OLD];

    machine_crash(f, &f->machines[SLOW]);
    machine_crash(f, &f->machines[LIAR]);
    restart(f, A);
    restart(f, B);
    wiped->lies = true;
    machine_wipe(f, wiped);
    fleet_run(f, 3000);
    CU_ASSERT_FALSE(wiped->has_halted);
    CU_ASSERT_EQUAL(wiped->replica->applied, 0); /* nobody has answered its FETCH */
    end(f);
}

/* Names a later key set, and another directory for the receiver. */
static struct blob *false_hello(const struct machine *from, const struct machine *to)
{
    struct key_set key_set = from->replica->key_set;
    struct buffer body = BUFFER_INIT;
    struct blob *frame;

    key_set.number++;
    key_set.slot += 1000;
    key_set.incarnations[to->seat] = to->incarnation;
    buffer_put_u64(&body, from->incarnation);
    buffer_put(&body, &to->replica->reconfiguration.peers.keys[to->seat], BFT_KEY_BYTES);
    buffer_put_u64(&body, to->incarnation + 1);
    key_set_encode(&key_set, &body);
    frame = frame_new(from->replica, BFT_FRAME_HELLO, buffer_slice(&body));
    buffer_release(&body);
    return frame;
}

static struct blob *liars_greet_falsely(struct fleet *f, const struct machine *from,
                                        const struct machine *to, struct blob *frame)
{
    (void)f;
    return from->lies && frame->data[0] == BFT_FRAME_HELLO ? false_hello(from, to) : frame;
}

static void test_reconfiguration__two_liars_neither_invent_a_term_nor_stop_a_member(void)
{
    struct fleet *f = fleet_new(1);

    f->machines[OLD].lies = f->machines[LIAR].lies = true;
    f->tamper = liars_greet_falsely;
    fleet_run(f, 5000);
    CU_ASSERT_EQUAL_FATAL(f->key_set.number, 1);
    expect_service(f);
    end(f);
}

/* Returns how many bytes the receiver has sent at once because of it. */
static size_t tell_of_an_end(struct fleet *f, uint32_t to, const struct bft_message *m)
{
    struct blob *body = bft_encode(&f->scratch, m);
    struct blob *frame = frame_new(f->machines[LIAR].replica, BFT_FRAME_ENDING, blob_slice(body));
    size_t before = f->letters_count, bytes = 0;

    machine_hear(f, &f->machines[to], LIAR, frame);
    for (size_t i = before; i < f->letters_count; i++)
        bytes += f->letters[i].frame->length;
    blob_unref(frame);
    blob_unref(body);
    return bytes;
}

static void test_reconfiguration__a_liar_cannot_speak_in_the_name_of_who_passes_an_end_on(void)
{
    struct fleet *f = fleet_new(1);
    const struct bft *a = f->machines[A].replica->bft;
    const uint64_t day_ms = 86400000, wall_ms = bft_wall_ms(a);
    const struct bft_message m = {
        .kind = BFT_MESSAGE_ALIVE,
        .alive = {.view = BFT_NUMBER_MAX - 1, .wall_ms = wall_ms + day_ms}};

    f->machines[LIAR].lies = true;
    for (uint32_t to = A; to < LIAR; to++)
        (void)tell_of_an_end(f, to, &m);
    fleet_run(f, MACHINES_TICK_MS);
    CU_ASSERT_TRUE(bft_wall_ms(a) < wall_ms + day_ms); /* else every kept lock would end */
    CU_ASSERT_EQUAL(bft_status(a).view, 1);
    expect_service(f);
    end(f);
}

static void test_reconfiguration__only_a_new_and_genuine_proof_is_passed_on_and_no_block(void)
{
    enum { PROOFS_BYTES_MAX = 8192 };
    struct fleet *f = fleet_new(1);
    const struct machine *liar = &f->machines[LIAR];
    struct bft_message m;
    uint8_t *signature = m.fetched.proof.certificate.signatures[0].bytes;

    f->tamper = slow_is_deaf;
    work(f);
    CU_ASSERT_TRUE_FATAL(bft_decode(&liar->replica->signing, &f->scratch,
                                    blob_slice(disk_row(&liar->disk, liar->disk.rows_count)->value),
                                    &m));
    blob_unref(m.fetched.blocks[0].body);
    m.fetched.blocks[0].body = blob_new(BFT_BODY_BYTES_MAX);
    memset(m.fetched.blocks[0].body->data, 0, BFT_BODY_BYTES_MAX);
    fleet_run(f, 100);
    CU_ASSERT_EQUAL(tell_of_an_end(f, A, &m), 0);
    signature[0] ^= 1;
    CU_ASSERT_EQUAL(tell_of_an_end(f, SLOW, &m), 0);
    signature[0] ^= 1;
    const size_t bytes = tell_of_an_end(f, SLOW, &m);

    CU_ASSERT_TRUE(bytes > 0 && bytes < PROOFS_BYTES_MAX);
    bft_message_release(&m);
    end(f);
}

static void test_reconfiguration__hellos_make_a_member_neither_write_nor_log_again_and_again(void)
{
    struct fleet *f = fleet_new(1);
    struct machine *a = &f->machines[A];
    uint32_t writes = 0, notes = 0;

    f->machines[LIAR].lies = f->machines[LIAR].is_isolated = true;
    fleet_run(f, 1000);
    a->replica->reconfiguration.peers.incarnations[LIAR] = 0; /* as before they first met */
    for (uint64_t i = 0; i < 40; i++) {
        struct blob *frame = false_hello(&f->machines[LIAR], a);

        memset(frame->data + BFT_FRAME_HEADER_BYTES, i < 20 ? 0 : 1 + (int)(i % 2), 8);
        machine_hear(f, a, LIAR, frame);
        for (uint32_t k = 0; k < a->effects.count; k++) {
            writes += a->effects.list[k].kind == EFFECT_PERSIST_ITEM;
            notes += a->effects.list[k].kind == EFFECT_NOTE;
        }
        blob_unref(frame);
        fleet_run(f, 4 * MACHINES_TICK_MS);
    }
    CU_ASSERT_EQUAL(writes, 1);
    CU_ASSERT_EQUAL(notes, 1);
    end(f);
}

static void test_reconfiguration__only_an_operators_sound_request_is_witnessed(void)
{
    static const char *const addresses[] = {"", "sim", "0.0.0.0:7400", "a..b:1", "sim:1"};
    struct fleet *f = fleet_new(1);
    struct machine *a = &f->machines[A];
    const Coord__V1__ReplaceKey good = fleet_request(f, fleet_join(f, OLD));
    Coord__V1__ReplaceKey m = good, bad[10];

    for (int i = 0; i < 10; i++)
        bad[i] = good;
    for (int i = 0; i < 5; i++)
        bad[i].address = (char *)(uintptr_t)addresses[i];
    bad[5].member = 0;
    bad[6].member = 6;
    bad[7].key.len--;
    bad[8].key = bft_binary(&f->key_set.keys[B], BFT_KEY_BYTES);
    bad[9].incarnation = 0;
    for (int i = 0; i < 10; i++)
        CU_ASSERT_EQUAL(machine_ask(f, a, "operator:root", &bad[i]), COORD__V1__STATUS__INVALID);
    CU_ASSERT_EQUAL((enum err)machine_ask(f, a, "user:ann", &m), ERR_PERMISSION);
    CU_ASSERT_EQUAL((enum err)machine_ask(f, a, "member:5", &m), ERR_PERMISSION);
    m.term = 2;
    CU_ASSERT_EQUAL(machine_ask(f, a, "operator:root", &m), COORD__V1__STATUS__UNAVAILABLE);
    m.term = 0;
    CU_ASSERT_EQUAL(machine_ask(f, a, "operator:root", &m), COORD__V1__STATUS__OK);
    CU_ASSERT_EQUAL(inputs_count(a->replica->inputs), 0);
    end(f);
}

/* ---- random runs ---- */

static struct blob *liar_misleads(struct fleet *f, const struct machine *from,
                                  const struct machine *to, struct blob *frame)
{
    if (from->lies && frame->data[0] != BFT_FRAME_INPUTS && prng_chance(&f->random, 1, 3))
        return NULL;
    return liars_greet_falsely(f, from, to, frame);
}

/* Ends a fault, or begins one. Several may overlap. */
static void disturb(struct fleet *f)
{
    struct machine *m = &f->machines[prng_below(&f->random, f->count)];

    if (m->has_halted || (m->replica == NULL && !machine_is_member(f, m)))
        return;
    switch (prng_below(&f->random, 3)) {
    case 0:
        machine_crash(f, m);
        machine_start(f, m);
        break;
    case 1:
        m->is_isolated = !m->is_isolated;
        break;
    default:
        m->disk_hangs = !m->disk_hangs;
    }
}

static bool all_are_ready(const struct fleet *f)
{
    for (const struct machine *m = f->machines; m < f->machines + f->count; m++)
        if (machine_is_member(f, m) && !m->lies && !machine_is_ready(f, m))
            return false;
    return true;
}

static bool replace_among_faults(struct fleet *f, struct machine *old)
{
    const struct machine *newcomer = fleet_join(f, old->seat);
    const int faulty_rounds = (int)prng_below(&f->random, 100);

    for (int round = 0; !machine_is_member(f, newcomer) || !all_are_ready(f); round++) {
        if (round == 3000)
            return false;
        if (round < faulty_rounds && prng_chance(&f->random, 1, 6))
            disturb(f);
        for (uint32_t i = 0; round == faulty_rounds && i < f->count; i++)
            f->machines[i].is_isolated = f->machines[i].disk_hangs = false;
        if (round < 200)
            (void)fleet_open_session(f);
        if (round % 4 == 0 && !machine_is_member(f, newcomer))
            fleet_replace(f, newcomer, EVERYBODY);
        fleet_run(f, MACHINES_TICK_MS * (1 + (int64_t)prng_below(&f->random, 8)));
    }
    machine_crash(f, old);
    return true;
}

static void test_reconfiguration__all_five_are_replaced_among_crashes_partitions_and_a_liar(void)
{
    const char *full = getenv("COORD_TEST_FULL");
    const uint64_t runs = full != NULL && full[0] != '\0' ? 30 : 8;

    for (uint64_t seed = 1; seed <= runs; seed++) {
        struct fleet *f = fleet_new(seed);
        const uint32_t first = (uint32_t)prng_below(&f->random, BFT_MEMBERS);
        bool done = true;

        f->machines[prng_below(&f->random, BFT_MEMBERS)].lies = true;
        work(f);
        f->tamper = liar_misleads;
        for (uint32_t i = 0; done && i < BFT_MEMBERS; i++)
            done = replace_among_faults(f, &f->machines[(first + i) % BFT_MEMBERS]);
        if (!done || f->failure != NULL)
            printf("seed %llu, term %llu\n", (unsigned long long)seed,
                   (unsigned long long)f->key_set.number);
        CU_ASSERT_TRUE(done && f->key_set.number == 6);
        CU_ASSERT_TRUE(!done || machine_has_session(&f->machines[f->count - 1], 1));
        end(f);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_reconfiguration__a_lost_machine_is_replaced_and_the_sessions_stay),
        TEST(test_reconfiguration__the_replaced_machine_stops_serving_and_is_linked_with_nobody),
        TEST(test_reconfiguration__a_block_behind_the_end_is_void_and_its_input_is_decided_anew),
        TEST(test_reconfiguration__a_crash_between_the_last_block_and_the_next_term_loses_nothing),
        TEST(test_reconfiguration__a_new_machine_stores_its_term_before_a_state),
        TEST(test_reconfiguration__the_end_needs_all_four_stayers_as_witnesses),
        TEST(test_reconfiguration__two_members_with_cut_logs_prove_the_end_to_a_slow_one),
        TEST(test_reconfiguration__a_member_that_waits_for_its_disk_keeps_its_state),
        TEST(test_reconfiguration__the_old_machine_and_two_kept_roots_give_a_slow_member_its_state),
        TEST(test_reconfiguration__the_old_machine_gives_the_third_root_while_the_new_one_has_none),
        TEST(test_reconfiguration__a_member_that_fetched_the_last_state_keeps_its_root),
        TEST(test_reconfiguration__a_crash_between_the_last_state_and_its_root_loses_nothing),
        TEST(test_reconfiguration__a_slow_member_passes_the_proof_on_to_the_old_machine),
        TEST(test_reconfiguration__a_member_that_has_skipped_past_the_end_turns_to_the_new_machine),
        TEST(test_reconfiguration__a_second_directory_of_one_key_has_no_vote_and_stops),
        TEST(test_reconfiguration__two_members_ignore_a_second_directory_that_does_not_stop),
        TEST(test_reconfiguration__two_liars_neither_invent_a_term_nor_stop_a_member),
        TEST(test_reconfiguration__a_liar_cannot_speak_in_the_name_of_who_passes_an_end_on),
        TEST(test_reconfiguration__only_a_new_and_genuine_proof_is_passed_on_and_no_block),
        TEST(test_reconfiguration__hellos_make_a_member_neither_write_nor_log_again_and_again),
        TEST(test_reconfiguration__only_an_operators_sound_request_is_witnessed),
        TEST(test_reconfiguration__all_five_are_replaced_among_crashes_partitions_and_a_liar),
    };

    return run_suite("reconfiguration", cases, sizeof cases / sizeof cases[0], argc, argv);
}
