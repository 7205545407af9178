/* pending_io.c - see pending_io.h. A slot is one atomic word: serial number, size and kind. */
#include "coordd/os/pending_io.h"

#include <stdatomic.h>

#include "coordd/os/scope.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum { KIND_MASK = 0xff, SIZE_SHIFT = 8, SIZE_MASK = 0xffffff, SERIAL_SHIFT = 32 };

uint32_t pending_io_begin(enum io_kind kind, uint64_t size_bytes)
{
    struct scope *scope = scope_current();

    if (scope == NULL)
        return PENDING_IO_MAX;
    uint64_t word = atomic_fetch_add(&scope->io.serial, 1) << SERIAL_SHIFT |
                    (size_bytes / MIB & SIZE_MASK) << SIZE_SHIFT | kind;
    for (uint32_t slot = 0;; slot++) {
        uint64_t vacant = 0;

        CHECK(slot < PENDING_IO_MAX);
        if (atomic_compare_exchange_strong(&scope->io.slots[slot], &vacant, word))
            return slot;
    }
}

void pending_io_end(uint32_t slot)
{
    if (slot < PENDING_IO_MAX)
        atomic_store(&scope_current()->io.slots[slot], 0);
}

struct pending_io pending_io_at(const struct pending_io_table *table, uint32_t slot)
{
    static const char *const names[] = {
        [IO_READ] = "read", [IO_WRITE] = "write", [IO_SYNC] = "fsync", [IO_METADATA] = "metadata"};
    uint64_t word = atomic_load(&table->slots[slot]);

    return (struct pending_io){.id = word,
                               .name = names[word & KIND_MASK],
                               .size_mib = (uint32_t)(word >> SIZE_SHIFT & SIZE_MASK)};
}
