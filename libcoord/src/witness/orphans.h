/* orphans.h - whether a dead holder has left subprocesses.
 *
 * The kernel keeps no ancestry. But it gives the holder's orphans to one process, which also
 * adopts the witness. So a child of the witness's new parent may be a subprocess if it is in the
 * holder's session (setsid(2)) and is not older than the holder. A stranger that fits only leaves
 * the decision to the lease. */
#ifndef LIBCOORD_WITNESS_ORPHANS_H
#define LIBCOORD_WITNESS_ORPHANS_H

#include <stdbool.h>

enum { ORPHANS_ORIGIN_BYTES = 64 };

/* In the holder: what the witness cannot look up after its death. */
void orphans_describe_origin(char ret[ORPHANS_ORIGIN_BYTES]);
/* In the witness, after the holder's death. False also if it cannot be known. */
bool orphans_are_dead(const char *origin);

#endif
