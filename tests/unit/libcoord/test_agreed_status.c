/* test_agreed_status.c - what a client takes from the status answers of a Byzantine cell. */
#include "libcoord/src/byzantine/jury/agreed_status.h"
#include "tests/support/runner.h"

struct word {
    Coord__V1__Answer answer;
    Coord__V1__MemberStatus status;
    Coord__V1__ByzantineStatus byzantine;
    Coord__V1__MemberInfo second, *list[1];
    uint32_t lied[3];
};

static char true_text[] = "true", false_text[] = "false";

/* A liar names other values for everything, and accuses member 1 three times. */
static const Coord__V1__Answer *word(struct word *w, bool lies)
{
    char *text = lies ? false_text : true_text;
    *w = (struct word){COORD__V1__ANSWER__INIT,
                       COORD__V1__MEMBER_STATUS__INIT,
                       COORD__V1__BYZANTINE_STATUS__INIT,
                       COORD__V1__MEMBER_INFO__INIT,
                       {&w->second},
                       {lies ? 1 : 5, 1, 1}};
    w->answer.body_case = COORD__V1__ANSWER__BODY_MEMBER;
    w->answer.member = &w->status;
    w->status.cell_name = true_text;
    w->status.epoch = w->status.revision = w->status.leader = lies ? 5 : 2;
    w->status.byzantine = &w->byzantine;
    w->byzantine.lied = w->lied;
    w->byzantine.n_lied = lies ? 3 : 1;
    w->second.id = 2;
    w->second.address = text;
    w->status.list = w->list;
    w->status.n_list = 1;
    return &w->answer;
}

static uint64_t revision_of(const Coord__V1__MemberStatus *m)
{
    return m->revision;
}

static void test_agreed_status__two_liars_decide_nothing_however_often_they_answer(void)
{
    struct word lie, truth;
    struct agreed_status t = {0};
    for (uint32_t member = 4; member < 12; member++)
        CU_ASSERT(agreed_status_add(&t, 4 + member % 2, word(&lie, true)));
    CU_ASSERT_FALSE(agreed_status_add(&t, 0, &lie.answer));
    CU_ASSERT_FALSE(agreed_status_add(&t, 6, &lie.answer));
    for (uint32_t member = 1; member <= 3; member++) {
        CU_ASSERT_PTR_NULL(agreed_cell(&t));
        CU_ASSERT_PTR_NULL(agreed_address(&t, 2));
        CU_ASSERT_EQUAL(agreed_leader(&t), 0);
        CU_ASSERT_FALSE(agreed_liar(&t, 1) || agreed_liar(&t, 5));
        CU_ASSERT(agreed_floor(&t, revision_of) <= 2);
        CU_ASSERT(agreed_status_add(&t, member, word(&truth, false)));
    }
    CU_ASSERT_PTR_EQUAL(agreed_cell(&t), &truth.status);
    CU_ASSERT_PTR_EQUAL(agreed_address(&t, 2), true_text);
    CU_ASSERT_EQUAL(agreed_leader(&t), 2);
    CU_ASSERT(agreed_liar(&t, 5) && !agreed_liar(&t, 1));
    CU_ASSERT_EQUAL(agreed_floor(&t, revision_of), 2);
}

static void test_agreed_status__id_and_name_count_like_the_epoch(void)
{
    struct word truth, other_name, other_id;
    struct agreed_status t = {0};
    (void)agreed_status_add(&t, 1, word(&truth, false));
    (void)agreed_status_add(&t, 2, &truth.answer);
    (void)agreed_status_add(&t, 3, word(&other_name, false));
    (void)agreed_status_add(&t, 4, word(&other_id, false));
    other_name.status.cell_name = false_text;
    other_id.status.cell = (ProtobufCBinaryData){1, (uint8_t *)false_text};
    CU_ASSERT_PTR_NULL(agreed_cell(&t));
}

struct working {
    struct word word;
    Coord__V1__MemberInfo members[JURY_MEMBERS], *list[JURY_MEMBERS];
};

static struct agreed_status all_work(struct working w[JURY_MEMBERS])
{
    struct agreed_status t = {0};
    for (uint32_t i = 0; i < JURY_MEMBERS; i++) {
        (void)agreed_status_add(&t, i + 1, word(&w[i].word, false));
        for (uint32_t k = 0; k < JURY_MEMBERS; k++) {
            w[i].members[k] = (Coord__V1__MemberInfo){.id = k + 1, .alive = true};
            w[i].list[k] = &w[i].members[k];
        }
        w[i].word.status.id = i + 1;
        w[i].word.status.list = w[i].list;
        w[i].word.status.n_list = JURY_MEMBERS;
        w[i].word.byzantine.term = 1;
    }
    return t;
}

static void test_agreed_status__a_member_is_absent_by_its_own_word_or_by_that_of_three(void)
{
    const ProtobufCBinaryData other = {1, (uint8_t *)false_text};
    struct working w[JURY_MEMBERS];
    struct agreed_status t = all_work(w);
    for (int i = 0; i < AGREED_QUORUM; i++) {
        CU_ASSERT_EQUAL(agreed_absence(&t, 5), ABSENCE_NONE);
        w[i].members[4].alive = false;
    }
    CU_ASSERT_EQUAL(agreed_absence(&t, 5), ABSENCE_CUT_OFF);
    w[0].members[0].alive = false;
    CU_ASSERT_EQUAL(agreed_absence(&t, 1), ABSENCE_NO_STATE);
    CU_ASSERT_EQUAL(agreed_absence(&t, 5), ABSENCE_NONE);

    t = all_work(w);
    w[0].word.byzantine.genesis = w[1].word.byzantine.genesis = other;
    CU_ASSERT_EQUAL(agreed_absence(&t, 1), ABSENCE_OTHER_START);
    CU_ASSERT_EQUAL(agreed_absence(&t, 5), ABSENCE_NONE);
    w[0].word.status.epoch++;
    CU_ASSERT_EQUAL(agreed_absence(&t, 1), ABSENCE_OTHER_CELL);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_agreed_status__two_liars_decide_nothing_however_often_they_answer),
        TEST(test_agreed_status__id_and_name_count_like_the_epoch),
        TEST(test_agreed_status__a_member_is_absent_by_its_own_word_or_by_that_of_three),
    };
    return run_suite("agreed_status", cases, sizeof cases / sizeof cases[0], argc, argv);
}
