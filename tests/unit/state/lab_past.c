/* lab_past.c - see lab_past.h. */
#include "tests/unit/state/lab_past.h"

#include <CUnit/CUnit.h>
#include <stdlib.h>

#include "libcoord/base/check.h"

int lab_set_history(struct lab *l, uint64_t days, uint64_t bytes)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    Coord__V1__SetHistory limits = COORD__V1__SET_HISTORY__INIT;
    limits.new_days_case = COORD__V1__SET_HISTORY__NEW_DAYS_DAYS;
    limits.days = days;
    limits.new_bytes_case = COORD__V1__SET_HISTORY__NEW_BYTES_BYTES;
    limits.bytes = bytes;
    c.principal = (char *)LAB_OPERATOR;
    c.op_case = COORD__V1__COMMAND__OP_SET_HISTORY;
    c.set_history = &limits;
    return lab_run(l, &c);
}

uint32_t lab_forget(struct lab *l, const char *path, bool subtree)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    Coord__V1__Forget forget = COORD__V1__FORGET__INIT;
    uint32_t count = 0;
    forget.path = (char *)path;
    forget.subtree = subtree;
    c.principal = (char *)LAB_OPERATOR;
    c.op_case = COORD__V1__COMMAND__OP_FORGET;
    c.forget = &forget;
    do {
        forget.cursor = check_strdup(count++ == 0 ? "" : l->answer->forgetting->cursor);
        CU_ASSERT_EQUAL_FATAL(lab_run(l, &c), ERR_OK);
        free(forget.cursor);
    } while (l->answer->body_case == COORD__V1__ANSWER__BODY_FORGETTING);
    return count;
}

void lab_idle(struct lab *l, uint64_t ms, bool is_short_of_space)
{
    Coord__V1__Batch batch = COORD__V1__BATCH__INIT;
    uint8_t packed[32];
    batch.time_ms = l->time_ms += ms;
    batch.short_of_space = is_short_of_space;
    state_apply(l->state, slice_of(packed, coord__v1__batch__pack(&batch, packed)), &l->out);
    CU_ASSERT_PTR_NULL_FATAL(state_check(l->state));
}

static Coord__V1__Answer *read_as(const struct lab *l, const char *principal,
                                  const Coord__V1__Read *read)
{
    struct buffer packed = BUFFER_INIT;
    state_read_as(l->state, principal, read, NULL, NULL, NULL, &packed);
    Coord__V1__Answer *answer = coord__v1__answer__unpack(NULL, packed.length, packed.data);
    CU_ASSERT_PTR_NOT_NULL_FATAL(answer);
    buffer_release(&packed);
    return answer;
}

Coord__V1__Answer *lab_past(const struct lab *l, const char *principal, Coord__V1__GetPast *asked)
{
    Coord__V1__Read read = COORD__V1__READ__INIT;
    read.op_case = COORD__V1__READ__OP_PAST;
    read.past = asked;
    return read_as(l, principal, &read);
}

Coord__V1__Answer *lab_changes(const struct lab *l, const char *principal,
                               Coord__V1__ListChanges *asked)
{
    Coord__V1__Read read = COORD__V1__READ__INIT;
    read.op_case = COORD__V1__READ__OP_CHANGES;
    read.changes = asked;
    return read_as(l, principal, &read);
}

void lab_answer_free(Coord__V1__Answer *answer)
{
    coord__v1__answer__free_unpacked(answer, NULL);
}
