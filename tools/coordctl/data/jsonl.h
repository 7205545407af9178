/* jsonl.h - the export format: one JSON object for each node and line. Pure. */
#ifndef COORDCTL_DATA_JSONL_H
#define COORDCTL_DATA_JSONL_H

#include "tools/coordctl/data/nodes.h"
#include "tools/coordctl/render/problem.h"

enum { JSONL_FILE_BYTES_MAX = 2000 << 20 }; /* more than any export; larger files are refused */

/* A line without its line feed. The caller frees it. */
char *jsonl_format(const struct item *item);
/* Reads a file in any encoding of decode.h into one sorted subtree. After a failure, `n` has the
 * lines before the bad one. The caller releases it in any case. */
bool jsonl_parse(const char *data, size_t length, struct nodes *n, struct problem *why);

#endif
