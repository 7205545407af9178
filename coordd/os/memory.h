/* memory.h - how much memory this process may have. */
#ifndef COORD_OS_MEMORY_H
#define COORD_OS_MEMORY_H

#include <stdint.h>

/* The machine's, or less if a control group of the process or one above it allows less (as
 * containers and systemd's MemoryMax do), or the process itself may not have so much. `root`
 * is where /proc and /sys are, "" for the system's own. 0: not known. */
uint64_t memory_bytes(const char *root);
/* The default limit of the state's size, in bytes. 0: not known. */
uint64_t memory_for_state(const char *root);
/* The default limit on connections of clients. */
uint32_t memory_for_connections(const char *root);

#endif
