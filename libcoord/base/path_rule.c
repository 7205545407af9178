/* path_rule.c - see path_rule.h. */
#include "libcoord/base/path_rule.h"

#include <string.h>

#include "libcoord/base/utf8.h"

enum { PATH_BYTES_MAX = 1024, COMPONENT_BYTES_MAX = 255, LEVELS_MAX = 64 };

static const char *component_flaw(const char *at, size_t length)
{
    if (length == 0)
        return "has an empty component";
    if (length > COMPONENT_BYTES_MAX)
        return "has a component longer than 255 bytes";
    if ((length == 1 && at[0] == '.') || (length == 2 && at[0] == '.' && at[1] == '.'))
        return "has a component . or ..";
    for (size_t i = 0; i < length;) {
        uint32_t code;
        size_t step = utf8_decode(at + i, length - i, &code);
        if (step == 0)
            return "is not UTF-8";
        if (code < 0x20 || (code >= 0x7f && code <= 0x9f))
            return "has a control character";
        i += step;
    }
    return NULL;
}

const char *path_flaw(const char *path)
{
    if (path[0] != '/')
        return "does not begin with /";
    if (strlen(path) > PATH_BYTES_MAX)
        return "is longer than 1024 bytes";
    if (path[1] == '\0')
        return NULL;
    int levels = 0;
    for (const char *at = path; *at == '/';) {
        size_t length = strcspn(++at, "/");
        const char *wrong = component_flaw(at, length);
        if (wrong != NULL)
            return wrong;
        if (++levels > LEVELS_MAX)
            return "has more than 64 levels";
        at += length;
    }
    return NULL;
}
