/* answer.c - see answer.h. */
#include "coordd/state/answer.h"

#include "coord/v1/command.pb-c.h"
#include "libcoord/base/reasons.h"
#include "libcoord/base/varint.h"

#define SAME(name) ((int)REASON_##name == (int)COORD__V1__ANSWER__REASON__##name)
_Static_assert(SAME(UNSAID) && SAME(OTHER) && SAME(UNKNOWN_REQUEST) && SAME(SESSION_KILLED) &&
                   SAME(NO_PARENT) && SAME(GATE_HELD) && SAME(PERMIT_HELD) &&
                   SAME(TOO_MANY_CHILDREN) && SAME(NO_SUCCESSOR) && SAME(TOO_MANY_CONNECTIONS) &&
                   SAME(EPOCH_WAITS) && SAME(OUTDATED) && SAME(OTHER_CELL) && SAME(UNKNOWN_CELL) &&
                   SAME(CELL_DOWN) && SAME(SEAT_EMPTY) && SAME(ALL_SEATS_EMPTY) &&
                   SAME(NOT_ADMITTED) && SAME(ADMISSIONS_UNUSABLE),
               "one table of reasons");

enum {
    WIRE_TYPE_MASK = 7,
    WIRE_DELIMITED = 2, /* the other fields of an Answer are varints */
    STATUS_TAG = ANSWER_FIELD_STATUS << 3,
    MESSAGE_TAG = ANSWER_FIELD_MESSAGE << 3 | WIRE_DELIMITED,
    REASON_TAG = ANSWER_FIELD_REASON << 3,
};

size_t answer_hashed_bytes(struct slice packed)
{
    if (packed.length == 0 || packed.data[0] != STATUS_TAG) /* the status OK is left out */
        return packed.length;
    bool is_numbered = false;
    for (struct reader r = reader_of(packed); r.left > 0 && !r.failed;) {
        size_t start = packed.length - r.left;
        uint64_t tag = varint_take(&r);
        uint64_t value = varint_take(&r);
        if (is_numbered && tag == MESSAGE_TAG && value == r.left && !r.failed)
            return start;
        is_numbered |= tag == REASON_TAG;
        if ((tag & WIRE_TYPE_MASK) == WIRE_DELIMITED)
            (void)reader_bytes(&r, (size_t)value);
    }
    return packed.length;
}
