/* table.h - the command table. Parsing, help, man pages and completion all read it.
 *
 * Each topic has a file here with its commands and their options, and a line in commands.c. */
#ifndef COORDCTL_TABLE_TABLE_H
#define COORDCTL_TABLE_TABLE_H

#include "tools/coordctl/cli/command.h"

#define TOPIC(title, rows)                                \
    {                                                     \
        (title), (rows), sizeof(rows) / sizeof((rows)[0]) \
    }

/* The kind of an option, and the field of struct arguments that it sets. */
#define SETS_SWITCH(field)   .kind = OPTION_SWITCH, .offset = offsetof(struct arguments, field)
#define SETS_TEXT(field)     .kind = OPTION_TEXT, .offset = offsetof(struct arguments, field)
#define SETS_NUMBER(field)   .kind = OPTION_NUMBER, .offset = offsetof(struct arguments, field)
#define SETS_DURATION(field) .kind = OPTION_DURATION, .offset = offsetof(struct arguments, field)
#define SETS_FORMAT(field)   .kind = OPTION_FORMAT, .offset = offsetof(struct arguments, field)
#define SETS_JSON(field)     .kind = OPTION_JSON, .offset = offsetof(struct arguments, field)
#define SETS_IDS(field)      .kind = OPTION_IDS, .offset = offsetof(struct arguments, field)

extern const struct option_row option_stale, option_quorum, option_if_seq, option_ttl,
    option_parents;

extern const struct topic topic_nodes;
extern const struct topic topic_data;
extern const struct topic topic_watches;
extern const struct topic topic_locks;
extern const struct topic topic_cell;
extern const struct topic topic_members;
extern const struct topic topic_certs;
extern const struct topic topic_acls;
extern const struct topic topic_quotas;

#endif
