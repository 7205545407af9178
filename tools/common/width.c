/* width.c - see width.h. */
#define _GNU_SOURCE
#include "tools/common/width.h"

#include <locale.h>
#include <pthread.h>
#include <stdint.h>
#include <wchar.h>

#include "libcoord/base/utf8.h"

enum { ASCII_END = 0x80 };

static locale_t unicode; /* the C library's own; 0 if it has none */

static void load_unicode(void)
{
    unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
}

static size_t columns_of(uint32_t code)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    if (code < ASCII_END)
        return 1;
    pthread_once(&once, load_unicode);
    locale_t before = uselocale(unicode);
    int columns = wcwidth((wchar_t)code);
    uselocale(before);
    return columns >= 0 ? (size_t)columns : 1;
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
