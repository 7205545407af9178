/* orphans.h - finds out whether a dead holder has left subprocesses.
 *
 * The kernel keeps no ancestry. But it gives the holder's orphans to one process, which also adopts
 * the witness. So a child of the witness's new parent may be a subprocess if it is in the holder's
 * session (setsid(2)) and is not older than the holder. If an unrelated process fits that
 * description, the report waits for it, and at worst the session ends with its lease. */
#ifndef LIBCOORD_WITNESS_ORPHANS_H
#define LIBCOORD_WITNESS_ORPHANS_H

#include <stdbool.h>

enum { ORPHANS_ORIGIN_BYTES = 64 };

/* Called in the holder. Writes the facts that the witness cannot look up after the holder's
 * death. */
void orphans_describe_origin(char ret[ORPHANS_ORIGIN_BYTES]);
/* Called in the witness after the holder's death. Returns whether no subprocess is left, and false
 * if that cannot be known. It misses a subprocess that has called setsid. */
bool orphans_are_dead(const char *origin);

#endif
