/* who.c - see who.h. */
#include "coordd/state/who.h"

#include <string.h>

#include "coordd/state/text.h"

const char *who_check(struct slice pattern)
{
    if (pattern.length == 0 || pattern.length > WHO_BYTES_MAX)
        return "who: must have 1 to 255 bytes";
    if (text_flaw(pattern) != TEXT_GOOD)
        return "who: must be UTF-8 without control characters";
    if (memchr(pattern.data, '*', pattern.length - 1) != NULL)
        return "who: * is allowed only at the end";
    return NULL;
}
