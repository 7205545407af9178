/* memory.h - how much memory this process may have. */
#ifndef COORD_OS_MEMORY_H
#define COORD_OS_MEMORY_H

#include <stdint.h>

/* Returns the machine's memory, or a lower limit of the process's control group, of a group above
 * it, or of its own resource limits. Containers and systemd's MemoryMax and MemoryHigh limit a
 * control group. `root` is the folder that has /proc and /sys, or "" for the system's own. Returns
 * 0 if nothing is known. */
uint64_t memory_bytes(const char *root);
/* Returns the bytes of memory for the state, or 0 if the memory is not known. The cells of a
 * process share them. */
uint64_t memory_for_state(const char *root);
/* The default limit on connections of clients. */
uint32_t memory_for_connections(const char *root);

#endif
