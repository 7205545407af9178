/* fields.h - reads the few fields that the jury needs, in place.
 *
 * So the jury does not unpack a liar's message, and it compares reports as the bytes that
 * arrived. */
#ifndef LIBCOORD_JURY_FIELDS_H
#define LIBCOORD_JURY_FIELDS_H

#include "libcoord/base/bytes.h"

/* Takes the next Report from a SessionReply. Returns false at the end, or with r->failed set if the
 * bytes are malformed. */
bool fields_next_report(struct reader *r, struct slice *ret);

/* A coord.v1.Report. */
struct jury_report {
    uint64_t link, session, slot, number, direct;
    struct slice reply; /* borrowed from the bytes */
    bool last;
};
/* Reads the fields of a Report. Returns false if the bytes are malformed. */
bool fields_of_report(struct slice bytes, struct jury_report *ret);

/* The kind of service that a SessionRequest needs from a Byzantine cell: none, direct reads, or a
 * place in the log. */
enum jury_demand { JURY_NOTHING, JURY_READS, JURY_ORDER };
enum jury_demand fields_demand(struct slice request);

/* Returns the stamp of the only Beat in a KeepAliveRequest of the core. */
uint64_t fields_stamp(struct slice request);

#endif
