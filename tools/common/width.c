/* width.c - see width.h. */
#include "tools/common/width.h"

#include <stdint.h>
#include <stdlib.h>

#include "libcoord/base/utf8.h"

/* Sorted, and without overlap. */
static const struct range {
    uint32_t first, last, columns;
} ranges[] = {
#include "tools/common/width_ranges.h"
};

static int compare(const void *key, const void *element)
{
    const uint32_t *code = key;
    const struct range *range = element;
    return *code < range->first ? -1 : *code > range->last;
}

static size_t columns_of(uint32_t code)
{
    if (code < ranges[0].first)
        return 1;
    const struct range *found =
        bsearch(&code, ranges, sizeof(ranges) / sizeof(ranges[0]), sizeof(ranges[0]), compare);
    return found != NULL ? found->columns : 1;
}

size_t width_of(const char *text, size_t length)
{
    size_t width = 0;
    for (size_t i = 0; i < length;) {
        uint32_t code;
        size_t count = utf8_decode(text + i, length - i, &code);
        width += count > 0 ? columns_of(code) : 1;
        i += count > 0 ? count : 1;
    }
    return width;
}
