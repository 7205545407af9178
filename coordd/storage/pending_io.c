/* pending_io.c - see pending_io.h. A slot is one atomic word: serial number, size and kind. */
#include "coordd/storage/pending_io.h"

#include <stdatomic.h>

#include "libcoord/base/units.h"

enum { KIND_MASK = 0xff, SIZE_SHIFT = 8, SIZE_MASK = 0xffffff, SERIAL_SHIFT = 32 };

static _Atomic uint64_t slots[PENDING_IO_MAX], serial;

uint32_t pending_io_begin(enum io_kind kind, uint64_t size_bytes)
{
    uint64_t word = atomic_fetch_add(&serial, 1) << SERIAL_SHIFT |
                    (size_bytes / MIB & SIZE_MASK) << SIZE_SHIFT | kind;

    for (uint32_t slot = 0; slot < PENDING_IO_MAX; slot++) {
        uint64_t vacant = 0;

        if (atomic_compare_exchange_strong(&slots[slot], &vacant, word))
            return slot;
    }
    return PENDING_IO_MAX;
}

void pending_io_end(uint32_t slot)
{
    if (slot < PENDING_IO_MAX)
        atomic_store(&slots[slot], 0);
}

struct pending_io pending_io_at(uint32_t slot)
{
    static const char *const names[] = {
        [IO_READ] = "read", [IO_WRITE] = "write", [IO_SYNC] = "fsync", [IO_METADATA] = "metadata"};
    uint64_t word = atomic_load(&slots[slot]);

    return (struct pending_io){.id = word,
                               .name = names[word & KIND_MASK],
                               .size_mib = (uint32_t)(word >> SIZE_SHIFT & SIZE_MASK)};
}
