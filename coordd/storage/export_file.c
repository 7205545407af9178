/* export_file.c - see export_file.h. The database is empty and in memory, so only a lack of memory
 * can make its calls fail. */
#include "coordd/storage/export_file.h"

#include <sqlite3.h>
#include <stdlib.h>

#include "libcoord/base/base64.h"
#include "libcoord/base/check.h"
#include "libcoord/base/utf8.h"

struct export_file {
    FILE *out;
    sqlite3 *db;
    sqlite3_stmt *format;
};

struct export_file *export_file_begin(FILE *out)
{
    struct export_file *f = check_malloc(sizeof *f);
    f->out = out;
    CHECK(sqlite3_open(":memory:", &f->db) == SQLITE_OK);
    CHECK(sqlite3_prepare_v2(f->db, "SELECT json_object('path', ?, ?, ?)", -1, &f->format, NULL) ==
          SQLITE_OK);
    return f;
}

static void bind_text(const struct export_file *f, int place, struct slice text)
{
    const char *data = text.length > 0 ? (const char *)text.data : "";
    CHECK(sqlite3_bind_text(f->format, place, data, (int)text.length, SQLITE_STATIC) == SQLITE_OK);
}

void export_file_add(struct export_file *f, struct slice path, struct slice content)
{
    bool is_text = utf8_is_text(content.data, content.length);
    char *encoded = is_text ? NULL : base64_encode(BASE64_PLAIN, content.data, content.length);

    bind_text(f, 1, path);
    bind_text(f, 2, slice_of_string(is_text ? "content" : "content_base64"));
    bind_text(f, 3, is_text ? content : slice_of_string(encoded));
    CHECK(sqlite3_step(f->format) == SQLITE_ROW);
    (void)fprintf(f->out, "%s\n", (const char *)sqlite3_column_text(f->format, 0));
    (void)sqlite3_reset(f->format);
    free(encoded);
}

void export_file_end(struct export_file *f)
{
    (void)sqlite3_finalize(f->format);
    (void)sqlite3_close(f->db);
    free(f);
}
