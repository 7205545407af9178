/* fields.c - see fields.h. The numbers are those of coord.proto. */
#include "libcoord/src/byzantine/jury/fields.h"

#include "libcoord/base/varint.h"

enum { WIRE_VARINT = 0, WIRE_FIXED64 = 1, WIRE_BYTES = 2, WIRE_FIXED32 = 5 };
enum { REPLY_REPORTS = 2 };
enum {
    REPORT_LINK = 1,
    REPORT_SESSION,
    REPORT_SLOT,
    REPORT_NUMBER,
    REPORT_REPLY,
    REPORT_LAST,
    REPORT_DIRECT
};
enum { SESSION_OPEN = 1, SESSION_ATTACH = 2, SESSION_REQUESTS = 4 };
enum { REQUEST_READ = 2 };
enum { BEAT_STAMP = 3 };

struct field {
    uint64_t number;
    uint64_t value;     /* of a varint; else 0 */
    struct slice bytes; /* of a length-delimited field; else empty */
};

static bool next_field(struct reader *r, struct field *f)
{
    if (r->left == 0 || r->failed)
        return false;
    uint64_t key = varint_take(r), type = key & 7;
    *f = (struct field){.number = key >> 3};
    if (type == WIRE_VARINT) {
        f->value = varint_take(r);
    } else if (type == WIRE_BYTES) {
        uint64_t length = varint_take(r);
        f->bytes = reader_bytes(r, length <= r->left ? (size_t)length : r->left + 1);
    } else if (type == WIRE_FIXED64 || type == WIRE_FIXED32) {
        (void)reader_bytes(r, type == WIRE_FIXED64 ? 8 : 4);
    } else {
        r->failed = true;
    }
    return !r->failed;
}

bool fields_next_report(struct reader *r, struct slice *ret)
{
    for (struct field f; next_field(r, &f);) {
        if (f.number == REPLY_REPORTS) {
            *ret = f.bytes;
            return true;
        }
    }
    return false;
}

bool fields_of_report(struct slice bytes, struct jury_report *ret)
{
    struct reader r = reader_of(bytes);
    uint64_t values[REPORT_DIRECT + 1] = {0};
    struct slice reply = {0};
    for (struct field f; next_field(&r, &f);) {
        if (f.number == REPORT_REPLY)
            reply = f.bytes;
        else if (f.number <= REPORT_DIRECT)
            values[f.number] = f.value;
    }
    if (r.failed)
        return false;
    *ret = (struct jury_report){.link = values[REPORT_LINK],
                                .session = values[REPORT_SESSION],
                                .slot = values[REPORT_SLOT],
                                .number = values[REPORT_NUMBER],
                                .direct = values[REPORT_DIRECT],
                                .reply = reply,
                                .last = values[REPORT_LAST] != 0};
    return true;
}

uint64_t fields_stamp(struct slice request)
{
    struct reader r = reader_of(request);
    struct field f;
    if (!next_field(&r, &f))
        return 0;
    for (r = reader_of(f.bytes); next_field(&r, &f);)
        if (f.number == BEAT_STAMP)
            return f.value;
    return 0;
}

/* Returns whether an encoded Request is a read. The session core writes the field with the kind
 * first. */
static bool is_read(struct slice request)
{
    struct reader r = reader_of(request);
    struct field f;
    return next_field(&r, &f) && f.number == REQUEST_READ;
}

enum jury_demand fields_demand(struct slice request)
{
    enum jury_demand demand = JURY_NOTHING;
    struct reader r = reader_of(request);
    for (struct field f; next_field(&r, &f);) {
        if (f.number == SESSION_OPEN || f.number == SESSION_ATTACH ||
            (f.number == SESSION_REQUESTS && !is_read(f.bytes)))
            return JURY_ORDER;
        if (f.number == SESSION_REQUESTS)
            demand = JURY_READS;
    }
    return demand;
}
