/* reason.h - why a server gave no answer, in words for a person. */
#ifndef COORD_REASON_H
#define COORD_REASON_H

#include "libcoord/base/bytes.h"
#include "libcoord/base/epoch.h"
#include "libcoord/src/api/cause.h"

#define NO_ANSWER "no answer in time"
/* Begins the text that goes with CAUSE_UNKNOWN_CELL. The names of the cells follow. */
#define UNKNOWN_CELL "unknown cell: this server has "

enum { DETAIL_BYTES = 256 }; /* of coord_error_detail, with the NUL */

/* A constant. */
const char *reason_of_errno(int error);
/* Returns the cause (cause.h) that goes with that text, or 0. */
unsigned cause_of_errno(int error);
/* Decodes text such as a grpc-message. Control characters become spaces. */
void percent_decode(struct slice encoded, char ret[DETAIL_BYTES]);
/* Appends "address: why" for one more server, if it fits. */
void reason_add(char all[DETAIL_BYTES], const char *address, const char *why);

#endif
