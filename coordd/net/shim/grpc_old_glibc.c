/* grpc_old_glibc.c - lets a program that carries gRPC start on glibc 2.34.
 *
 * The static C++ runtime under gRPC calls two functions of later versions. The linker routes both
 * calls here, so the program names neither. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <link.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/random.h>

uint32_t random_number(void) __asm__("__wrap_arc4random");

/* Replaces arc4random for std::random_device. glibc has that function only from 2.36 on. */
uint32_t random_number(void)
{
    uint32_t number;

    if (getrandom(&number, sizeof number, 0) != sizeof number)
        abort();
    return number;
}

#ifdef DLFO_EH_SEGMENT_TYPE /* the headers are of glibc 2.35 or later */

int find_object(void *address, struct dl_find_object *ret) __asm__("__wrap__dl_find_object");

struct search {
    uintptr_t address;
    void *unwind_table;
};

static int look_into(struct dl_phdr_info *object, size_t size, void *context)
{
    struct search *search = context;
    uintptr_t table = 0;
    bool has_address = false;

    (void)size;
    for (size_t i = 0; i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
        uintptr_t start = object->dlpi_addr + segment->p_vaddr;

        if (segment->p_type == DLFO_EH_SEGMENT_TYPE)
            table = start;
        if (segment->p_type == PT_LOAD && search->address - start < segment->p_memsz)
            has_address = true;
    }
    if (has_address)
        search->unwind_table = (void *)table;
    return has_address;
}

/* Replaces _dl_find_object for C++ exceptions. libgcc asks it only for the unwind table of the code
 * at an address. */
int find_object(void *address, struct dl_find_object *ret)
{
    struct search search = {.address = (uintptr_t)address};

    if (dl_iterate_phdr(look_into, &search) == 0)
        return -1;
    *ret = (struct dl_find_object){.dlfo_eh_frame = search.unwind_table};
    return 0;
}

#endif
