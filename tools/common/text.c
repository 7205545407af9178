/* text.c - see text.h. */
#include "tools/common/text.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/bytes.h"
#include "libcoord/base/lookalike.h"
#include "libcoord/base/utf8.h"
#include "tools/common/memory.h"

char *text_escape_json(const char *json)
{
    size_t length = strlen(json);
    char *text = memory_resize(NULL, length + 1, strlen("\\u0000")), *out = text;
    for (size_t i = 0; i < length;) {
        uint32_t code;
        size_t count = utf8_decode(json + i, length - i, &code);
        if (count > 0 && code != '\n' && text_needs_escape(code)) {
            out += snprintf(out, sizeof("\\u0000"), "\\u%04x", (unsigned)(uint16_t)code);
            i += count;
        } else {
            *out++ = json[i++];
        }
    }
    *out = '\0';
    return text;
}

void text_write(FILE *out, const void *data, size_t length)
{
    char *text = text_escape(data, length);
    fputs(text, out);
    free(text);
}

void text_write_lines(FILE *out, const void *data, size_t length)
{
    const char *at = data, *end = at + length;
    for (const char *feed; (feed = memchr(at, '\n', (size_t)(end - at))) != NULL; at = feed + 1) {
        text_write(out, at, (size_t)(feed - at));
        fputc('\n', out);
    }
    text_write(out, at, (size_t)(end - at));
}

__attribute__((format(printf, 3, 0))) static void print_line(FILE *out, const char *prefix,
                                                             const char *format, va_list list)
{
    va_list again;
    va_copy(again, list);
    int length = vsnprintf(NULL, 0, format, again);
    va_end(again);
    if (length < 0)
        return;
    char *line = memory_resize(NULL, (size_t)length + 1, 1);
    vsnprintf(line, (size_t)length + 1, format, list);
    char *escaped = text_escape(line, (size_t)length);
    const char *culprit = out == stderr ? lookalike_culprit(escaped) : NULL;
    fprintf(out, "%s%s%s%s\n", prefix, escaped, culprit != NULL ? "; the text contains " : "",
            culprit != NULL ? culprit : "");
    free(escaped);
    free(line);
}

void text_line(const char *format, ...)
{
    va_list list;
    va_start(list, format);
    print_line(stdout, "", format, list);
    va_end(list);
}

void text_message(const char *format, ...)
{
    va_list list;
    va_start(list, format);
    print_line(stderr, "coordctl: ", format, list);
    va_end(list);
}

char *text_for_shell(const char *text)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-:";
    if (text[0] != '\0' && text[strspn(text, plain)] == '\0')
        return memory_join(text, "", "");
    char *word = memory_resize(NULL, strlen(text) + 1, strlen("'\\''")), *out = word;
    *out++ = '\'';
    for (; *text != '\0'; text++)
        for (const char *piece = *text == '\'' ? "'\\''" : (const char[]){*text, '\0'};
             *piece != '\0'; piece++)
            *out++ = *piece;
    memcpy(out, "'", 2);
    return word;
}

size_t text_unescape(const char *at, const char *end, char *ret)
{
    static const char from[] = "\\\"ntr", to[] = "\\\"\n\t\r";
    if (at == end)
        return 0;
    const char *simple = memchr(from, *at, sizeof(from) - 1);
    if (simple != NULL) {
        *ret = to[simple - from];
        return 1;
    }
    if (*at != 'x' || end - at <= 2 || !hex_decode((char[]){at[1], at[2], '\0'}, ret, 1))
        return 0;
    return 3;
}
