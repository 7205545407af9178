/* jsonl.h - the export format: one JSON object for each node and line. Pure. */
#ifndef COORDCTL_COMMANDS_DATA_JSONL_H
#define COORDCTL_COMMANDS_DATA_JSONL_H

#include "tools/common/problem.h"
#include "tools/coordctl/commands/data/nodes.h"

/* Larger inputs are refused. Each limit is above that of any export, except that a stream has no
 * room for the escapes of 100 MiB of control characters. */
enum {
    JSONL_FILE_BYTES_MAX = 2000 << 20,
    JSONL_STREAM_BYTES_MAX = 600 << 20,
    JSONL_ENTRY_BYTES_MAX = 8 << 20, /* cJSON takes up to 40 times as much */
    JSONL_ENTRIES_MAX = 4000000,
};
#define JSONL_ENTRY_TOO_LONG   "is longer than the limit of 8 MiB"
#define JSONL_TOO_MANY_ENTRIES "has more than the limit of 4000000 entries"

/* A line without its line feed. The caller frees it. */
char *jsonl_format(const struct item *item);
/* Reads a file in any encoding of decode.h into one sorted subtree. After a failure, `n` has the
 * lines before the bad one. The caller releases it in any case. */
bool jsonl_parse(const char *data, size_t length, struct nodes *n, struct problem *why);
/* Whether the file is what people most often give in place of an export. */
bool jsonl_is_backup(const char *data, size_t length);

/* For other JSON formats. cJSON ends a string at \u0000, so JSONL_NUL_MARK, which UTF-8 never uses,
 * replaces it in the text. False at a malformed \u escape, which cJSON would also read as NUL. */
#define JSONL_NUL_MARK '\xff'
bool jsonl_mark_nuls(char *text);
/* Checks what nodes.h relies on, and returns NULL or the error. The cell checks the rest. */
const char *jsonl_check_path(const char *path);

#endif
