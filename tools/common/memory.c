/* memory.c - see memory.h. */
#include "tools/common/memory.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"

void *memory_resize(void *old, size_t count, size_t size_bytes)
{
    CHECK(size_bytes == 0 || count <= SIZE_MAX / size_bytes);
    return check_realloc(old, count * size_bytes);
}

void *memory_grow(void *old, size_t count, size_t size_bytes)
{
    /* The array doubles at powers of two. */
    return (count & (count - 1)) == 0 ? memory_resize(old, 2 * count + 1, size_bytes) : old;
}

char *memory_copy(const void *data, size_t length)
{
    return check_strndup(data, length);
}

char *memory_join(const char *a, const char *b, const char *c)
{
    size_t bytes = strlen(a) + strlen(b) + strlen(c) + 1;
    char *joined = memory_resize(NULL, bytes, 1);
    (void)snprintf(joined, bytes, "%s%s%s", a, b, c);
    return joined;
}
