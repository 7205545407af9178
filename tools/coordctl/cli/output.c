/* output.c - see output.h. */
#define _GNU_SOURCE
#include "tools/coordctl/cli/output.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/progress/progress.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/common/width.h"

enum { COLUMN_GAP = 2 };

void table_init(struct table *t, uint32_t columns)
{
    *t = (struct table){.columns = columns};
}

void table_begin(struct table *t, const char *const *titles, uint32_t columns)
{
    table_init(t, columns);
    for (uint32_t i = 0; i < columns; i++)
        table_add(t, "%s", titles[i]);
}

void table_release(struct table *t)
{
    for (size_t i = 0; i < t->count; i++)
        free(t->cells[i]);
    free(t->cells);
    *t = (struct table){0};
}

void table_add(struct table *t, const char *format, ...)
{
    char text[TABLE_CELL_BYTES_MAX];
    va_list list;
    va_start(list, format);
    vsnprintf(text, sizeof(text), format, list);
    va_end(list);
    if (t->count == t->capacity) {
        t->capacity = t->capacity > 0 ? 2 * t->capacity : 64;
        t->cells = memory_resize(t->cells, t->capacity, sizeof(*t->cells));
    }
    t->cells[t->count++] = t->raw ? memory_join(text, "", "") : text_escape(text, strlen(text));
}

void table_add_number(struct table *t, uint64_t number, bool known)
{
    if (known)
        table_add(t, "%" PRIu64, number);
    else
        table_add(t, "-");
}

void table_print(const struct table *t, FILE *out)
{
    size_t widths[TABLE_COLUMNS_MAX] = {0};
    for (size_t i = 0; i < t->count; i++) {
        size_t columns = width_of(t->cells[i], strlen(t->cells[i]));
        size_t *width = &widths[i % t->columns];
        *width = columns > *width ? columns : *width;
    }
    for (size_t row = 0; row < t->count; row += t->columns) {
        size_t last = t->columns;
        while (last > 1 && t->cells[row + last - 1][0] == '\0')
            last--;
        for (size_t column = 0; column < last; column++) {
            const char *cell = t->cells[row + column];
            size_t pad =
                column + 1 < last ? widths[column] - width_of(cell, strlen(cell)) + COLUMN_GAP : 0;
            fprintf(out, "%s%*s", cell, (int)pad, "");
        }
        fputc('\n', out);
    }
}

static void report(void *progress, size_t done, size_t total)
{
    progress_update(progress, done, total);
}

struct walk_progress output_progress(struct progress *progress)
{
    return (struct walk_progress){report, progress};
}

bool output_flush(void)
{
    return fflush(stdout) == 0 && !ferror(stdout);
}
