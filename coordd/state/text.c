/* text.c - see text.h. */
#include "coordd/state/text.h"

#include "libcoord/base/utf8.h"

/* How much printable ASCII the text begins with: nearly always all of it. */
static size_t plain_length(struct slice text)
{
    size_t i = 0;
    while (i < text.length && text.data[i] >= 0x20 && text.data[i] < 0x7f)
        i++;
    return i;
}

enum text_flaw text_flaw(struct slice text)
{
    for (size_t i = plain_length(text); i < text.length;) {
        uint32_t code;
        size_t length = utf8_decode(text.data + i, text.length - i, &code);
        if (length == 0)
            return TEXT_NOT_UTF8;
        if (code < 0x20 || (code >= 0x7f && code <= 0x9f))
            return TEXT_CONTROL;
        i += length;
    }
    return TEXT_GOOD;
}

bool text_is_utf8(struct slice text)
{
    return utf8_is_text(text.data, text.length);
}

bool text_fits(struct slice text, size_t bytes_max)
{
    return text.length <= bytes_max && text_is_utf8(text);
}
