/* data.c - the data commands and their options. */
#include "tools/coordctl/commands/data/data.h"

#include "tools/coordctl/table/table.h"

#define COPY_HELP                                                                   \
    "NEW_PATH is the full new name. The command is one transaction of at most 64\n" \
    "nodes and 2 MiB, and fails if one of the nodes changes meanwhile.\n"

static const struct option_row option_dry_run = {.name = "dry-run",
                                                 .letter = 'n',
                                                 SETS_SWITCH(data.dry_run),
                                                 .help = "check and report, but write nothing"};
static const struct option_row option_with_ephemeral = {
    .name = "ephemeral",
    SETS_SWITCH(ephemeral),
    .help = "include ephemeral nodes; import skips them"};
static const struct option_row option_overwrite = {.name = "overwrite",
                                                   SETS_SWITCH(data.overwrite),
                                                   .help = "replace the content of existing nodes"};
static const struct option_row option_skip = {.name = "skip-existing",
                                              SETS_SWITCH(data.skip_existing),
                                              .help = "leave existing nodes as they are"};
static const struct option_row option_bytes = {
    .name = "bytes", SETS_SWITCH(data.bytes), .help = "take the file as exact bytes"};
static const struct option_row option_subtree = {
    .name = "recursive", .letter = 'r', SETS_SWITCH(recursive), .help = "include all descendants"};
static const struct option_row option_always_subtree = {
    .name = "recursive",
    .letter = 'r',
    SETS_SWITCH(recursive),
    .help = "include all descendants (the default)"};
static const struct option_row option_name = {.name = "name",
                                              SETS_TEXT(data.name),
                                              .argument = "GLOB",
                                              .help = "only names that match, such as '*.conf'"};
static const struct option_row option_ignore_case = {.name = "ignore-case",
                                                     .letter = 'i',
                                                     SETS_SWITCH(data.ignore_case),
                                                     .help = "match upper and lower case alike"};
static const struct option_row option_only_ephemeral = {
    .name = "ephemeral", SETS_SWITCH(ephemeral), .help = "only ephemeral nodes"};
static const struct option_row option_locked = {
    .name = "locked", SETS_SWITCH(data.locked), .help = "only nodes whose lock is held"};
static const struct option_row option_newer = {.name = "newer",
                                               SETS_DURATION(data.newer_ms),
                                               .argument = "DURATION",
                                               .help = "only nodes modified within this time",
                                               .minimum_ms = 1,
                                               .maximum_ms = UNITS_DURATION_MS_MAX};
static const struct option_row option_fixed = {.name = "fixed-strings",
                                               .letter = 'F',
                                               SETS_SWITCH(data.fixed),
                                               .help = "PATTERN is plain text"};
static const struct option_row option_paths = {.name = "paths-only",
                                               .letter = 'l',
                                               SETS_SWITCH(data.paths_only),
                                               .help = "print only the paths of matching nodes"};
static const struct option_row option_numbers = {.name = "line-number",
                                                 .letter = 'n',
                                                 SETS_SWITCH(data.line_numbers),
                                                 .help = "print line numbers"};
static const struct option_row option_limit = {.name = "limit",
                                               .letter = 'n',
                                               SETS_NUMBER(data.limit),
                                               .argument = "N",
                                               .help = "show only the latest N events"};

static const char *check_import(const struct arguments *a)
{
    return a->data.overwrite && a->data.skip_existing
               ? "--overwrite and --skip-existing exclude each other"
               : NULL;
}

static const char *check_diff(const struct arguments *a)
{
    return a->recursive && a->data.bytes ? "--recursive and --bytes exclude each other" : NULL;
}

static const struct command rows[] = {
    {.name = "export",
     .summary = "write a subtree as JSON lines",
     .details =
         "Each line has a node's \"path\" and its \"content\", or \"content_base64\" if that is\n"
         "not text. All nodes are from one revision. Locks, access lists and quotas are\n"
         "not exported. Replaces FILE; without it, or with -, writes to standard output.\n"
         "Exits with 1 if a node is unreadable.\n",
     .example = "export /app app.jsonl",
     .form = {.operands = "PATH [FILE]",
              .operands_min = 1,
              .operands_max = 2,
              .options = {&option_dry_run, &option_with_ephemeral}},
     .run = data_export},
    {.name = "import",
     .summary = "create the nodes of an export, also of etcd or Consul",
     .details = "With NEW_PATH, the top node of the export gets that path. Nothing is written if\n"
                "a line is invalid or a node exists with other content. No node is deleted.\n"
                "A large import is not atomic; if it stops, run it again. Without FILE, or with\n"
                "-, reads standard input.\n"
                "FILE may also be the output of 'etcdctl get --prefix -w json' or of\n"
                "'consul kv export'. Keys with a lease are skipped, like ephemeral nodes.\n",
     .example = "import --dry-run app.jsonl /staging/app",
     .form = {.operands = "[FILE [NEW_PATH]]",
              .operands_max = 2,
              .options = {&option_dry_run, &option_overwrite, &option_skip},
              .check = check_import},
     .run = data_import},
    {.name = "diff",
     .summary = "compare a node with a file, or a subtree with an export",
     .details = "Prints a unified diff, and exits with 1 if they differ. FILE is read as an\n"
                "export if it starts like one, or with -r. The encoding and line endings of\n"
                "another text file count only with --bytes. FILE may be - for standard input.\n"
                "To compare two subtrees: coordctl export /b | coordctl diff /a -\n",
     .example = "diff /app app.jsonl",
     .form = {.operands = "PATH FILE",
              .operands_min = 2,
              .operands_max = 2,
              .options = {&option_subtree, &option_bytes},
              .check = check_diff},
     .shell = SHELL_PAGED,
     .run = data_diff},
    {.name = "edit",
     .summary = "change a node in your editor",
     .details = "Runs $EDITOR, $VISUAL or vi, and writes the result unless the node has changed\n"
                "meanwhile. After a failure, your text stays in a file whose name is printed.\n"
                "Creates a missing node. Without --bytes, removes what the editor added: a byte\n"
                "order mark, UTF-16, CRLF, or a newline after a one-line value.\n",
     .example = "edit /app/config",
     .form = {.operands = "PATH", .operands_min = 1, .operands_max = 1, .options = {&option_bytes}},
     .run = data_edit},
    {.name = "cp",
     .summary = "copy a node or a subtree atomically",
     .details = COPY_HELP "Ephemeral descendants are skipped.\n"
                          "For a local file, use 'put PATH < FILE' or 'get -o raw PATH > FILE'.\n",
     .example = "cp -r /app /app-old",
     .form = {.operands = "PATH NEW_PATH",
              .operands_min = 2,
              .operands_max = 2,
              .options = {&option_subtree, &option_parents, &option_overwrite}},
     .run = data_copy},
    {.name = "mv",
     .summary = "move a node and its descendants atomically",
     .details = COPY_HELP "Locked and ephemeral nodes cannot be moved.\n",
     .example = "mv /app-old /archive",
     .form = {.operands = "PATH NEW_PATH",
              .operands_min = 2,
              .operands_max = 2,
              .options = {&option_always_subtree, &option_parents, &option_overwrite}},
     .run = data_move},
    {.name = "find",
     .summary = "find nodes by name, kind or age",
     .details = "Prints the paths at PATH and below that meet all conditions. Exits with 1 if a\n"
                "node is unreadable.\n",
     .example = "find /app --name '*.conf'",
     .form = {.operands = "[PATH]",
              .operands_max = 1,
              .options = {&option_name, &option_ignore_case, &option_only_ephemeral, &option_locked,
                          &option_newer}},
     .shell = SHELL_PAGED | SHELL_HERE,
     .run = data_find},
    {.name = "grep",
     .summary = "search the contents of a subtree",
     .details = "PATTERN is a POSIX extended regular expression. Prints each matching line with\n"
                "its path, and exits with 1 if there is none or a node is unreadable.\n",
     .example = "grep -i 'colou?r' /app",
     .form = {.operands = "PATTERN [PATH]",
              .operands_min = 1,
              .operands_max = 2,
              .options = {&option_ignore_case, &option_fixed, &option_paths, &option_numbers,
                          &option_always_subtree}},
     .shell = SHELL_PAGED | SHELL_HERE,
     .run = data_grep},
    {.name = "history",
     .summary = "show the recent changes of a node",
     .details = "Lists creations, writes, deletions and lock changes, oldest first. The cell\n"
                "keeps its latest 4 MiB of events, and no old contents. A time is - if the leader\n"
                "no longer knows it, as after a restart.\n",
     .example = "history -r /app",
     .form = {.operands = "PATH",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_subtree, &option_limit}},
     .shell = SHELL_PAGED,
     .run = data_history},
};

const struct topic topic_data = TOPIC("Data", rows);
