/* fields.h - reads the few fields that the jury needs, in place.
 *
 * A liar's message is thus never unpacked and allocates nothing, and reports are compared as the
 * bytes that arrived. */
#ifndef LIBCOORD_JURY_FIELDS_H
#define LIBCOORD_JURY_FIELDS_H

#include "libcoord/base/bytes.h"

/* Takes the next Report from a SessionReply. False at its end, or with r->failed. */
bool fields_next_report(struct reader *r, struct slice *ret);

/* A coord.v1.Report. */
struct jury_report {
    uint64_t link, session, slot, number, direct;
    struct slice reply; /* borrowed from the bytes */
    bool last;
};
/* False if the bytes are malformed. */
bool fields_of_report(struct slice bytes, struct jury_report *ret);

/* What a SessionRequest asks of a Byzantine cell. */
enum jury_demand { JURY_NOTHING, JURY_READS, JURY_ORDER };
enum jury_demand fields_demand(struct slice request);

/* Returns the stamp of the only Beat in a KeepAliveRequest of the core. */
uint64_t fields_stamp(struct slice request);

#endif
