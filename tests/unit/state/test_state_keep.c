/* test_state_keep.c - kept locks in the state machine. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/state/epoch.h"
#include "coordd/state/keep.h"
#include "coordd/state/session.h"
#include "tests/support/runner.h"
#include "tests/unit/state/lab.h"

enum { A = 1, B, C, KEPT, TEXT_BYTES = 128 }; /* sessions, in the order of their opening */
#define OK(call) CU_ASSERT_EQUAL(call, ERR_OK)

static struct lab lab, *const l = &lab;
static char sequencer[TEXT_BYTES]; /* of the last keep */

static void begin(void)
{
    lab_init(l);
    for (uint64_t id = A; id <= C; id++)
        CU_ASSERT_EQUAL(lab_open(l, id), id);
    OK(lab_create(l, 0, "/l", ""));
}

static void reload(void)
{
    struct state *loaded = lab_reload(l->state);
    CU_ASSERT(lab_same_hash(loaded, l->state));
    state_free(l->state);
    l->state = loaded;
}

/* Keeps handle 1 of the session. Session 0 renews instead. */
static int keep(uint64_t session, uint64_t keep_ms, const char *note)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    Coord__V1__Keep m = COORD__V1__KEEP__INIT;
    Coord__V1__KeepClock clock = COORD__V1__KEEP_CLOCK__INIT;
    clock.clock_ms = l->time_ms;
    m.clock = &clock;
    m.path = (char *)"/l";
    m.note = (char *)note;
    m.keep_ms = keep_ms;
    m.handle = session != 0;
    if (session == 0)
        m.sequencer = sequencer;
    c.session = session;
    c.seq = session == 0 ? 0 : ++l->seq[session];
    c.op_case = COORD__V1__COMMAND__OP_KEEP;
    c.keep = &m;
    int status = lab_run(l, &c);
    if (status == ERR_OK) {
        char *text = lab_sequencer(l);
        (void)snprintf(sequencer, sizeof sequencer, "%s", text);
        free(text);
    }
    return status;
}

static int release(const char *path, char *text)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    Coord__V1__ReleaseKept m = COORD__V1__RELEASE_KEPT__INIT;
    m.path = (char *)path;
    m.sequencer = text;
    c.op_case = COORD__V1__COMMAND__OP_RELEASE_KEPT;
    c.release_kept = &m;
    return lab_run(l, &c);
}

static int expire(struct keep_end end)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    Coord__V1__ExpireKept m = COORD__V1__EXPIRE_KEPT__INIT;
    m.session = end.session;
    m.ends_ms = end.ends_ms;
    c.op_case = COORD__V1__COMMAND__OP_EXPIRE_KEPT;
    c.expire_kept = &m;
    return lab_run(l, &c);
}

static void test_keep__outlives_its_session_until_it_is_released(void)
{
    begin();
    OK(lab_acquire(l, A, 1, "/l"));
    char *held = lab_sequencer(l);
    CU_ASSERT_EQUAL(release("/l", held), ERR_LOCK_HELD);
    OK(keep(A, 5, "why"));
    l->seq[A]--; /* the answer was lost */
    OK(keep(A, 5, "why"));
    CU_ASSERT_STRING_EQUAL(sequencer, held);
    OK(lab_expire(l, A, 0));
    reload();
    CU_ASSERT_EQUAL(lab_delete(l, 0, "/l"), ERR_LOCK_HELD);
    CU_ASSERT_EQUAL(lab_acquire(l, B, 1, "/l"), LAB_WAITS);
    CU_ASSERT_EQUAL(release("/other", held), ERR_INVALID);
    OK(release("/l", held));
    OK(lab_answered(l, B, 1));
    CU_ASSERT_EQUAL(keep(0, 5, ""), ERR_STALE_SEQUENCER);
    free(held);
    lab_release(l);
}

static void test_keep__no_client_can_use_its_session(void)
{
    static const uint8_t zeros[STATE_SECRET_BYTES];
    begin();
    OK(lab_acquire(l, A, 1, "/l"));
    OK(keep(A, 5, ""));
    CU_ASSERT_FALSE(state_session_authentic(l->state, KEPT, slice_of(zeros, sizeof zeros)));
    CU_ASSERT_NOT_EQUAL(lab_open(l, 0), KEPT);
    CU_ASSERT_EQUAL(lab_end(l, KEPT), ERR_EXPIRED);
    lab_release(l);
}

static void test_keep__a_renewal_voids_an_expiry_in_flight(void)
{
    begin();
    OK(lab_acquire_as(l, A, 1, "/l", COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE, false, 70));
    OK(keep(A, 5, ""));
    struct keep_end first = *state_keep_of(l->state, KEPT);
    OK(keep(0, 0, ""));
    CU_ASSERT_EQUAL_FATAL(expire(first), ERR_BAD_GENERATION);
    OK(expire(*state_keep_of(l->state, KEPT)));
    OK(lab_end_first_delay(l, "/l", 70));
    lab_release(l);
}

static void keep_two_shares(char first[TEXT_BYTES])
{
    begin();
    OK(lab_acquire(l, C, 1, "/l"));
    CU_ASSERT(lab_share(l, A, 1, "/l") == LAB_WAITS && lab_share(l, B, 1, "/l") == LAB_WAITS);
    OK(lab_release_lock(l, C, 1, "/l"));
    OK(keep(A, 5, ""));
    memcpy(first, sequencer, TEXT_BYTES);
    OK(keep(B, 5, ""));
}

static void test_keep__shares_granted_together_are_released_apart(void)
{
    char first[TEXT_BYTES];
    keep_two_shares(first);
    OK(release("/l", sequencer));
    CU_ASSERT_EQUAL(release("/l", sequencer), ERR_STALE_SEQUENCER);
    OK(lab_check(l, first));
    lab_release(l);
}

static void test_keep__force_and_kill_end_it_at_once_and_spare_the_next_holder(void)
{
    char first[TEXT_BYTES];
    keep_two_shares(first);
    CU_ASSERT_EQUAL(lab_acquire(l, C, 1, "/l"), LAB_WAITS);
    OK(lab_force(l, 0, "/l"));
    OK(keep(C, 5, ""));
    OK(lab_kill(l, 0, KEPT + 2));
    OK(lab_try(l, A, 1, "/l"));
    OK(lab_force(l, 0, "/l"));
    CU_ASSERT_EQUAL(keep(A, 5, ""), ERR_NOT_HELD);
    lab_release(l);
}

static void note_change(void *changes, struct slice path, bool now)
{
    *(bool *)changes |= now && slice_equal(path, slice_of_string("/l"));
}

static void test_keep__forcing_one_grant_invalidates_caches_and_spares_later_grants(void)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    Coord__V1__ForceUnlock m = COORD__V1__FORCE_UNLOCK__INIT;
    bool changes = false;
    begin();
    OK(lab_acquire(l, A, 1, "/l"));
    OK(keep(A, 5, ""));
    m.path = (char *)"/l";
    m.generation = l->answer->granted->generation;
    c.op_case = COORD__V1__COMMAND__OP_FORCE_UNLOCK;
    c.force_unlock = &m;
    CU_ASSERT_EQUAL(lab_campaign(l, B, 1, "/l", "next"), LAB_WAITS);
    CU_ASSERT(state_write_set(l->state, &c, note_change, &changes) && changes);
    OK(lab_run(l, &c));
    CU_ASSERT_EQUAL(lab_run(l, &c), ERR_STALE_SEQUENCER);
    lab_release(l);
}

static void test_keep__a_new_epoch_keeps_it_under_a_new_sequencer(void)
{
    char first[TEXT_BYTES];
    keep_two_shares(first);
    OK(lab_share(l, C, 1, "/l"));
    struct epoch_terms terms = {.epoch = 1700000000, .cell = lab_cell};
    CU_ASSERT_EQUAL(state_begin_epoch(l->state, &terms).sessions_count, 3);
    reload();
    CU_ASSERT_EQUAL(state_keeps_count(l->state), 2);
    CU_ASSERT_EQUAL(lab_check(l, first), ERR_STALE_SEQUENCER);
    lab_release(l);
}

static void test_keep__is_bounded(void)
{
    char note[KEEP_NOTE_BYTES_MAX + 2] = "";
    memset(note, 'n', sizeof note - 1);
    begin();
    for (int i = 0; i <= KEEPS_PER_LOCK_MAX; i++) {
        OK(lab_share(l, A, 1, "/l"));
        CU_ASSERT_EQUAL(keep(A, KEEP_MS_MAX, note + 1),
                        i < KEEPS_PER_LOCK_MAX ? ERR_OK : ERR_QUOTA);
    }
    CU_ASSERT_EQUAL(keep(A, 5, note), ERR_TOO_LARGE);
    CU_ASSERT_EQUAL(keep(A, 5, "\xff"), ERR_INVALID);
    CU_ASSERT_EQUAL(keep(A, 0, ""), ERR_INVALID);
    CU_ASSERT_EQUAL(keep(0, KEEP_MS_MAX + 1, ""), ERR_INVALID);
    OK(lab_end(l, A));
    OK(lab_force(l, 0, "/l"));
    OK(lab_delete(l, 0, "/l"));
    OK(lab_create_ephemeral(l, B, "/l"));
    OK(lab_try(l, B, 1, "/l"));
    CU_ASSERT_EQUAL(keep(B, 5, ""), ERR_EPHEMERAL);
    lab_release(l);
}

static void test_keep__its_note_outlasts_a_restart(void)
{
    begin();
    OK(lab_acquire(l, A, 1, "/l"));
    OK(keep(A, 5, "why"));
    reload();
    CU_ASSERT_STRING_EQUAL(sessions_find(l->state, KEPT)->keep->note, "why");
    lab_release(l);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_keep__outlives_its_session_until_it_is_released),
        TEST(test_keep__no_client_can_use_its_session),
        TEST(test_keep__a_renewal_voids_an_expiry_in_flight),
        TEST(test_keep__shares_granted_together_are_released_apart),
        TEST(test_keep__force_and_kill_end_it_at_once_and_spare_the_next_holder),
        TEST(test_keep__a_new_epoch_keeps_it_under_a_new_sequencer),
        TEST(test_keep__forcing_one_grant_invalidates_caches_and_spares_later_grants),
        TEST(test_keep__is_bounded),
        TEST(test_keep__its_note_outlasts_a_restart),
    };
    return run_suite("state keep", cases, sizeof cases / sizeof cases[0], argc, argv);
}
