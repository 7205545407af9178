/* foreign.h - reads the output of `etcdctl get -w json` and of `consul kv export`. Pure.
 *
 * etcd gives {"header":...,"kvs":[{"key":BASE64,"value":BASE64,"lease":N}],"more":BOOL,"count":N}
 * and omits fields that are empty or zero. Consul gives [{"key":TEXT,"flags":N,"value":BASE64}].
 * A file may have several such documents. */
#ifndef COORDCTL_COMMANDS_DATA_FOREIGN_H
#define COORDCTL_COMMANDS_DATA_FOREIGN_H

#include "tools/common/problem.h"
#include "tools/coordctl/commands/data/nodes.h"

struct foreign_notes {
    size_t leased;     /* keys that became ephemeral items */
    size_t flagged;    /* keys whose flags were dropped */
    bool lacks_values; /* an answer of etcd has keys, but no value at all */
    bool lacks_keys;   /* an answer of etcd counts more keys than it has */
    bool is_foreign;
};

#define FOREIGN_LACKS_KEYS "has fewer keys than its \"count\", as after a filter by revision"

/* Like jsonl_parse, to which it leaves a file in neither format. */
bool foreign_or_jsonl_parse(const char *data, size_t length, struct nodes *n,
                            struct foreign_notes *notes, struct problem *why);
/* These formats do not record the prefix that was exported. Makes `prefix`, a key or a path, the
 * top of the parsed subtree. If it is NULL, the file must leave no doubt about its top, unless
 * `new_path`, which will replace the top, is NULL or equal to it. */
bool foreign_choose_top(struct nodes *n, const struct foreign_notes *notes, const char *prefix,
                        const char *new_path, struct problem *why);

#endif
