/* pending_io.h - the disk operations in progress for one cell, so that another thread can
 * detect one that does not return. All functions are lock-free and read no clock. */
#ifndef COORD_OS_PENDING_IO_H
#define COORD_OS_PENDING_IO_H

#include <stdint.h>

/* The most operations that one scope can have in progress, nested ones included. One more fails a
 * CHECK. */
enum { PENDING_IO_MAX = 16 };

struct pending_io_table {
    _Atomic uint64_t slots[PENDING_IO_MAX], serial;
};

enum io_kind { IO_READ = 1, IO_WRITE, IO_SYNC, IO_METADATA };

struct pending_io {
    uint64_t id; /* differs between successive operations; 0: the slot is free */
    const char *name;
    uint32_t size_mib;
};

/* Notes the operation in the thread's scope (scope.h), if it has one. Returns the slot to pass to
 * pending_io_end. Neither changes errno. */
uint32_t pending_io_begin(enum io_kind kind, uint64_t size_bytes);
void pending_io_end(uint32_t slot);
/* Returns the operation in `slot`, which is below PENDING_IO_MAX. */
struct pending_io pending_io_at(const struct pending_io_table *table, uint32_t slot);

#endif
