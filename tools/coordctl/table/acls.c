/* acls.c - the access list commands and their options. */
#include "tools/coordctl/table/table.h"

static const struct option_row option_if_rev = {
    .name = "if-rev",
    SETS_NUMBER(if_generation),
    .argument = "N",
    .help = "only if the list's revision is N (see acl get --json)"};

static const struct command rows[] = {
    {.name = "acl set",
     .summary = "replace the access list of a path",
     .details = "WHO is a name, prefix*, known or anyone. RIGHT is none, read, lock, write or\n"
                "admin; each includes those before it. The nearest list at or above a node\n"
                "decides, and admins of a list above stay admins. Only operators set a list\n"
                "where none applies yet. To add an entry, repeat those that 'acl get' shows;\n"
                "the ones you leave out are removed, and named on standard error.\n",
     .example = "acl set /shop 'shop/*=write' known=read",
     .form = {.operands = "PATH WHO=RIGHT...",
              .operands_min = 2,
              .operands_max = 1 + COORD_ACL_ENTRIES_MAX,
              .options = {&option_if_rev}},
     .shell = SHELL_SESSION,
     .run = acl_set},
    {.name = "acl get",
     .summary = "show the list that covers a path, or the right of WHO",
     .details = "Without WHO, also shows your own name and right. With WHO and -o raw, prints\n"
                "only the right.\n",
     .example = "acl get /shop/stock alice",
     .form = {.operands = "PATH [WHO]", .operands_min = 1, .operands_max = 2},
     .shell = SHELL_SESSION | SHELL_PAGED,
     .run = acl_get},
    {.name = "acl ls",
     .summary = "show all access lists at and below a path",
     .details = "Leaves out the lists of paths that you may not read.\n",
     .example = "acl ls /shop",
     .form = {.operands = "[PATH]", .operands_max = 1},
     .shell = SHELL_SESSION | SHELL_PAGED | SHELL_HERE,
     .run = acl_list},
    {.name = "acl rm",
     .summary = "remove the access list of a path",
     .details = "The list above then decides; without one, the path is open to everybody.\n"
                "Exits with 1 if the path has no list of its own.\n",
     .example = "acl rm /shop",
     .form =
         {.operands = "PATH", .operands_min = 1, .operands_max = 1, .options = {&option_if_rev}},
     .shell = SHELL_SESSION,
     .run = acl_set},
};

const struct topic topic_acls = TOPIC("Access", rows);
