/* nodes.c - the node commands and their options. */
#include "tools/coordctl/table/table.h"

#define STALE_HELP                                                                  \
    "With --stale, any one server answers. The result may be out of date, so its\n" \
    "revision is printed too.\n"

static const struct option_row option_long = {
    .name = "long", .letter = 'l', SETS_SWITCH(details), .help = "show details of each node"};
static const struct option_row option_list_all = {.name = "recursive",
                                                  .letter = 'R',
                                                  SETS_SWITCH(recursive),
                                                  .help = "also list all descendants"};
static const struct option_row option_remove_all = {.name = "recursive",
                                                    .letter = 'r',
                                                    SETS_SWITCH(recursive),
                                                    .help =
                                                        "also delete all descendants (not atomic)"};
static const struct option_row option_file = {.name = "file",
                                              .letter = 'f',
                                              SETS_TEXT(file),
                                              .argument = "FILE",
                                              .help =
                                                  "the transaction script; - is standard input"};
static const struct option_row option_ephemeral = {.name = "ephemeral",
                                                   .letter = 'e',
                                                   SETS_SWITCH(ephemeral),
                                                   .help =
                                                       "delete the node when this command exits"};
static const struct option_row option_sequential = {
    .name = "sequential",
    .letter = 's',
    SETS_SWITCH(sequential),
    .help = "append an increasing 20-digit number to the name"};
static const struct option_row option_if_gen = {.name = "if-gen",
                                                SETS_NUMBER(if_generation),
                                                .argument = "N",
                                                .help = "only if the content generation is N"};

static const char *check_txn(const struct arguments *a)
{
    if (a->file == NULL)
        return "-f is missing";
    return NULL;
}

static const struct command rows[] = {
    {.name = "ls",
     .summary = "list the children of a node",
     .details = "With -R, prints full paths. Each page of a long listing is consistent, and a\n"
                "name that exists throughout appears exactly once. To see all later changes,\n"
                "pass the revision from -o json to 'watch --from'.\n" STALE_HELP,
     .example = "ls -l /app",
     .form = {.operands = "PATH",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_long, &option_list_all, &option_stale, &option_quorum}},
     .shell = SHELL_SESSION | SHELL_PAGED | SHELL_HERE,
     .run = node_list},
    {.name = "tree",
     .summary = "show a node and its descendants as a tree",
     .details = "Each node is listed separately, so the tree is not a snapshot of one moment.\n",
     .example = "tree /app",
     .form = {.operands = "[PATH]", .operands_max = 1, .options = {&option_long}},
     .shell = SHELL_SESSION | SHELL_PAGED | SHELL_HERE,
     .run = node_tree},
    {.name = "get",
     .summary = "print the content of a node",
     .details = "With -o raw, prints the exact bytes. Otherwise adds a final newline if it is\n"
                "missing, and escapes control characters on a terminal.\n" STALE_HELP,
     .example = "get /app/config",
     .form = {.operands = "PATH",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_stale, &option_quorum}},
     .shell = SHELL_SESSION | SHELL_PAGED,
     .run = node_get},
    {.name = "stat",
     .summary = "show the metadata of a node",
     .details = STALE_HELP,
     .example = "stat /app/config",
     .form = {.operands = "PATH",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_stale, &option_quorum}},
     .shell = SHELL_SESSION | SHELL_HERE,
     .run = node_stat},
    {.name = "put",
     .summary = "replace the content of a node",
     .details = "Creates a missing node, except with --if-gen. Without VALUE, or with -, reads\n"
                "the content from standard input. Write a VALUE that starts with - after --.\n"
                "With -o raw, prints the new generation.\n",
     .example = "put --parents /app/config 'colour=blue'",
     .form = {.operands = "PATH [VALUE|-]",
              .operands_min = 1,
              .operands_max = 2,
              .options = {&option_parents, &option_if_gen, &option_if_seq}},
     .shell = SHELL_SESSION,
     .run = node_put},
    {.name = "create",
     .summary = "create a node",
     .details = "Fails if the node exists. Without VALUE, the node is empty. Write a VALUE that\n"
                "starts with - after --. With --ephemeral, runs until INT or TERM and then\n"
                "deletes the node; exits with 76 if the session expires. With --sequential and\n"
                "-o raw, prints the new path.\n",
     .example = "create --sequential --parents /queue/job- 'first job'",
     .form = {.operands = "PATH [VALUE|-]",
              .operands_min = 1,
              .operands_max = 2,
              .options = {&option_parents, &option_ephemeral, &option_sequential, &option_if_seq,
                          &option_ttl}},
     .shell = SHELL_SESSION,
     .run = node_create},
    {.name = "mkdir",
     .summary = "create an empty permanent node",
     .details = "With -p, an existing node is not an error.\n",
     .example = "mkdir -p /app/workers",
     .form =
         {.operands = "PATH", .operands_min = 1, .operands_max = 1, .options = {&option_parents}},
     .shell = SHELL_SESSION,
     .run = node_make_directory},
    {.name = "rm",
     .summary = "delete a node",
     .details = "A node with children requires -r. A locked node can be deleted only by the lock\n"
                "holder.\n",
     .example = "rm -r /app",
     .form = {.operands = "PATH",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_remove_all, &option_if_gen}},
     .shell = SHELL_SESSION,
     .run = node_remove},
    {.name = "txn",
     .summary = "run checks and changes atomically",
     .details =
         "FILE has one check or change per line. Spaces separate words. 'Single quotes'\n"
         "keep text literal; \"double quotes\" allow \\\\ \\\" \\n \\t \\r and \\xHH. # starts a\n"
         "comment.\n"
         "\n"
         "  check exists PATH\n"
         "  check absent PATH\n"
         "  check generation PATH N\n"
         "  check sequencer SEQUENCER\n"
         "  put PATH VALUE [--parents] [--if-gen N] [--if-seq SEQUENCER]\n"
         "  create PATH [VALUE] [--parents] [--sequential] [--if-seq SEQUENCER]\n"
         "  delete PATH [--if-gen N] [--if-seq SEQUENCER]\n"
         "\n"
         "All checks run first, then the changes in order. Each change sees the earlier\n"
         "ones. If a line fails, coordctl names it, changes nothing and exits with 1. The\n"
         "limit is 128 checks and changes.\n",
     .example = "txn -f - <<'END'\ncheck absent /app/owner\nput /app/owner \"me\"\nEND",
     .form = {.operands = "", .options = {&option_file}, .check = check_txn},
     .shell = SHELL_SESSION,
     .run = txn_run},
};

const struct topic topic_nodes = TOPIC("Node", rows);
