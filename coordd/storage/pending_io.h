/* pending_io.h - the disk operations in progress in this process, so that another thread can
 * detect one that does not return. All functions are lock-free and read no clock. */
#ifndef COORD_STORAGE_PENDING_IO_H
#define COORD_STORAGE_PENDING_IO_H

#include <stdint.h>

/* A server has four threads that use the disk. Operations beyond the bound are not tracked. */
enum { PENDING_IO_MAX = 8 };

enum io_kind { IO_READ = 1, IO_WRITE, IO_SYNC, IO_METADATA };

struct pending_io {
    uint64_t id; /* differs between successive operations; 0: the slot is free */
    const char *name;
    uint32_t size_mib;
};

/* Returns the slot to pass to pending_io_end. Neither changes errno. */
uint32_t pending_io_begin(enum io_kind kind, uint64_t size_bytes);
void pending_io_end(uint32_t slot);
/* `slot` is below PENDING_IO_MAX. */
struct pending_io pending_io_at(uint32_t slot);

#endif
