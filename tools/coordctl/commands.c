/* commands.c - the table of commands. */
#include <stdio.h>
#include <string.h>

#include "tools/coordctl/command.h"
#include "tools/coordctl/units.h"

#define STALE_HELP                                                                  \
    "With --stale, any one server answers. The result may be out of date, so its\n" \
    "revision is printed too.\n"

const struct command commands[] = {
    {"status",
     "show the status of each server",
     "Unreachable servers are listed too. Exits with 69 if no server answers. Exits\n"
     "with 70, and prints the reason, if there is no leader, the leader cannot be\n"
     "reached from here, or the cell is not founded yet.\n",
     "status",
     {"", 0, 0, 0, false},
     false,
     status_show},
    {"hash",
     "check that all servers have the same state",
     "Compares state hashes at the same log position, retrying until the deadline.\n"
     "Prints AGREE and exits with 0, or DIFFER and 1. Exits with 69 if no two servers\n"
     "could be compared.\n",
     "hash",
     {"", 0, 0, 0, false},
     false,
     status_hash},
    {"backup",
     "save the cell's state in a file",
     "The backup contains every write that was acknowledged before the command began.\n"
     "FILE is replaced only by a complete backup. The deadline applies to each answer,\n"
     "not to the whole download. With --stale no leader is needed, but recent writes\n"
     "may be missing. Exits with 1 if FILE cannot be written, and with 69 if no member\n"
     "can supply a backup.\n",
     "backup prod.backup",
     {"FILE", TAKES_FRESHNESS, 1, 1, false},
     false,
     backup_save},
    {"cert new",
     "make a CA and the members' certificates",
     "Creates DIR/ca and a folder DIR/member-N for each member. Replaces nothing.\n",
     "cert new certs --members 1,2,3,4,5",
     {"DIR", TAKES_MEMBERS | TAKES_DAYS | TAKES_NO_CELL, 1, 1, false},
     false,
     certs_new},
    {"cert user",
     "make a certificate for a person or a service",
     "NAME is the principal in access lists: alice, shop/web, or a URI such as\n"
     "spiffe://example.org/web. Prints the folder to put in COORD_TLS.\n",
     "cert user certs alice",
     {"DIR NAME", TAKES_DAYS | TAKES_NO_CELL, 2, 2, false},
     false,
     certs_user},
    {"cert member",
     "make a certificate for a member that joins later",
     "'member add' and 'member replace' print the new member's id.\n",
     "cert member certs 6",
     {"DIR ID", TAKES_DAYS | TAKES_NO_CELL, 2, 2, false},
     false,
     certs_member},
    {"cert renew",
     "replace a certificate: same name, new key",
     "NAME is a user's, member-N, or ca; the CA keeps its key. The old certificate\n"
     "stays valid until it expires or is revoked.\n",
     "cert renew certs member-1",
     {"DIR NAME", TAKES_DAYS | TAKES_NO_CELL, 2, 2, false},
     false,
     certs_renew},
    {"cert revoke",
     "revoke all certificates of a name",
     "Writes DIR/crl.pem. It takes effect on each member that gets a copy.\n",
     "cert revoke certs alice",
     {"DIR NAME", TAKES_NO_CELL, 2, 2, false},
     false,
     certs_revoke},
    {"cert show",
     "show how long certificates remain valid",
     "Exits with 1 if one that is not revoked has fewer than 30 days left.\n",
     "cert show certs",
     {"DIR", TAKES_NO_CELL, 1, 1, false},
     false,
     certs_show},
    {"ls",
     "list the children of a node",
     "With -R, prints full paths. Each page of a long listing is consistent, and a\n"
     "name that exists throughout appears exactly once. To see all later changes,\n"
     "pass the revision from -o json to 'watch --from'.\n" STALE_HELP,
     "ls -l /app",
     {"PATH", TAKES_LONG | TAKES_RECURSIVE_LIST | TAKES_FRESHNESS, 1, 1, false},
     false,
     node_list},
    {"tree",
     "show a node and its descendants as a tree",
     "Each node is listed separately, so the tree is not a snapshot of one moment.\n",
     "tree /app",
     {"[PATH]", TAKES_LONG, 0, 1, false},
     false,
     node_tree},
    {"get",
     "print the content of a node",
     "With -o raw, prints the exact bytes. Otherwise adds a final newline if it is\n"
     "missing, and escapes control characters on a terminal.\n" STALE_HELP,
     "get /app/config",
     {"PATH", TAKES_FRESHNESS, 1, 1, false},
     false,
     node_get},
    {"stat",
     "show the metadata of a node",
     STALE_HELP,
     "stat /app/config",
     {"PATH", TAKES_FRESHNESS, 1, 1, false},
     false,
     node_stat},
    {"put",
     "replace the content of a node",
     "Creates a missing node, except with --if-gen. Without VALUE, or with -, reads\n"
     "the content from standard input. Write a VALUE that starts with - after --.\n"
     "With -o raw, prints the new generation.\n",
     "put --parents /app/config 'colour=blue'",
     {"PATH [VALUE|-]", TAKES_IF_GENERATION | TAKES_IF_SEQUENCER | TAKES_PARENTS, 1, 2, false},
     false,
     node_put},
    {"create",
     "create a node",
     "Fails if the node exists. Without VALUE, the node is empty. Write a VALUE that\n"
     "starts with - after --. With --ephemeral, runs until INT or TERM and then\n"
     "deletes the node; exits with 76 if the session expires. With --sequential and\n"
     "-o raw, prints the new path.\n",
     "create --sequential --parents /queue/job- 'first job'",
     {"PATH [VALUE|-]",
      TAKES_EPHEMERAL | TAKES_SEQUENTIAL | TAKES_PARENTS | TAKES_IF_SEQUENCER | TAKES_TTL, 1, 2,
      false},
     false,
     node_create},
    {"mkdir",
     "create an empty permanent node",
     "With -p, an existing node is not an error.\n",
     "mkdir -p /app/workers",
     {"PATH", TAKES_PARENTS, 1, 1, false},
     false,
     node_make_directory},
    {"rm",
     "delete a node",
     "A node with children requires -r. A locked node can be deleted only by the lock\n"
     "holder.\n",
     "rm -r /app",
     {"PATH", TAKES_RECURSIVE | TAKES_IF_GENERATION, 1, 1, false},
     false,
     node_remove},
    {"txn",
     "run checks and changes atomically",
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
     "txn -f - <<'END'\ncheck absent /app/owner\nput /app/owner \"me\"\nEND",
     {"", TAKES_FILE, 0, 0, false},
     false,
     txn_run},
    {"watch",
     "print the events of a node, or keep a file equal to it",
     "Runs until INT or TERM. The node need not exist. Control characters in values\n"
     "are escaped; -o json prints one object per line with exact values. If events\n"
     "were lost, a resync event gives the revision after which the stream is complete\n"
     "again. With --from, prints only the events after that revision.\n"
     "\n"
     "With --exec, runs CMD for the initial state and for each event, in order and\n"
     "one at a time. Its environment has COORD_EVENT_KIND, COORD_EVENT_PATH,\n"
     "COORD_EVENT_REVISION, COORD_EVENT_EXISTS (0 or 1) and COORD_EVENT_GENERATION\n"
     "(of the content). With --value, its standard input is the content. If CMD\n"
     "fails, the watch stops with its exit code; use 'CMD || true' to continue.\n"
     "\n"
     "With --render, keeps a file equal to the node, or with -r a folder equal to the\n"
     "subtree. Files are replaced atomically and keep their mode and owner. After each\n"
     "new version, --signal or --exec reloads the service. If the cell is unreachable,\n"
     "a node is missing or --check fails, the last version stays. Failures are retried.\n"
     "A template combines several nodes, all at one revision:\n"
     "  listen {{/app/port}};\n"
     "  {{#/app/servers}}server {{value}}; # {{name}}\n"
     "  {{/}}\n"
     "For example:\n"
     "  coordctl watch --render /etc/nginx/nginx.conf --template nginx.tmpl \\\n"
     "    --check 'nginx -t -c \"$1\"' --signal HUP --pidfile /run/nginx.pid\n",
     "watch -r --value /app --exec 'echo $COORD_EVENT_KIND $COORD_EVENT_PATH'",
     {"PATH",
      TAKES_VALUE_SHOWN | TAKES_SUBTREE | TAKES_CHILDREN | TAKES_FROM | TAKES_EXEC | TAKES_TTL |
          TAKES_RENDER,
      0, 1, false},
     true,
     watch_node},
    {"lock",
     "hold the lock of a node while CMD runs",
     "Creates the node and its ancestors if they are missing. CMD gets\n"
     "COORD_LOCK_SEQUENCER and COORD_LOCK_PATH in its environment, and signals are\n"
     "forwarded to it. When CMD exits, coordctl terminates the rest of its process\n"
     "group, releases the lock and exits with CMD's code. Exits with 75 if the lock\n"
     "was not acquired.\n"
     "\n"
     "If the lease is about to expire, CMD gets TERM and then KILL before another\n"
     "client can acquire the lock, and the exit code is 76. A guardian process does\n"
     "this even if coordctl is killed or stopped. The option --contain extends it to\n"
     "processes that left CMD's group. CMD should pass the sequencer to external\n"
     "services as a fencing token.\n"
     "\n"
     "Without CMD, prints the sequencer and holds the lock until INT or TERM.\n",
     "lock --wait 30s /app/backup -- sh -c 'echo alone, by $COORD_LOCK_SEQUENCER'",
     {"PATH [-- CMD ARG...]",
      TAKES_SHARED | TAKES_DELAY | TAKES_TRY | TAKES_WAIT | TAKES_TTL | TAKES_CONTAIN, 1, 1, true},
     true,
     lock_hold},
    {"elect",
     "campaign in an election and lead while CMD runs",
     "Works like lock. VALUE becomes the node's content atomically with the election,\n"
     "and is cleared on resignation. See also: leader, resign.\n",
     "elect /app/leader --value 10.0.0.1:80 -- sleep 1",
     {"PATH --value VALUE [-- CMD ARG...]",
      TAKES_VALUE_TEXT | TAKES_DELAY | TAKES_TRY | TAKES_WAIT | TAKES_TTL | TAKES_CONTAIN, 1, 1,
      true},
     true,
     lock_elect},
    {"leader",
     "show the value and sequencer of an election's leader",
     "Exits with 1 if there is no leader. With --follow, prints one line for the\n"
     "current leader and one for each change, until INT or TERM.\n",
     "leader /app/leader -o raw",
     {"PATH", TAKES_FOLLOW | TAKES_TTL, 1, 1, false},
     false,
     leader_show},
    {"resign",
     "force the leader of an election to resign",
     "The leader's command is terminated, and the next candidate is elected. With\n"
     "--if-seq, only the leader with that sequencer resigns. Without PATH, uses\n"
     "$COORD_LOCK_PATH and $COORD_LOCK_SEQUENCER, so a command under 'elect' can end\n"
     "its own leadership.\n",
     "resign /app/leader",
     {"[PATH]", TAKES_IF_SEQUENCER | TAKES_WAIT_FORCE, 0, 1, false},
     false,
     force_resign},
    {"locks",
     "list lock holders and waiters at PATH and below",
     "'revoking' marks a holder that was forced to release the lock and has not done\n"
     "so yet. 'delayed' marks a lock that is unavailable for the lock delay of an\n"
     "expired session.\n",
     "locks /app",
     {"[PATH]", 0, 0, 1, false},
     false,
     locks_show},
    {"check",
     "check whether a sequencer's lock is still held",
     "Exits with 0 if it is held, 1 if it is not, and 2 if the sequencer is\n"
     "malformed.\n",
     "check \"$COORD_LOCK_SEQUENCER\"",
     {"SEQUENCER", 0, 1, 1, false},
     false,
     locks_check},
    {"unlock",
     "revoke a lock from its holders",
     "Prints the holders and waits until they have released the lock. An unresponsive\n"
     "holder loses it when its lease expires; its lock delay then applies. Exits with\n"
     "1 if the lock is not held, or if --wait expires first; the revocation still\n"
     "completes.\n",
     "unlock --force /app/backup",
     {"PATH", TAKES_FORCE | TAKES_WAIT_FORCE, 1, 1, false},
     false,
     force_unlock},
    {"session ls",
     "list the sessions of the cell",
     "NOTE marks killed sessions that have not ended yet, and this command's own\n"
     "session.\n",
     "session ls",
     {"", 0, 0, 0, false},
     false,
     locks_sessions},
    {"session kill",
     "end a session and release its locks and ephemeral nodes",
     "Waits until the client confirms or its lease expires. Exits with 1 if the\n"
     "session does not exist, or if --wait expires first; the session still ends.\n",
     "session kill 12",
     {"ID", TAKES_WAIT_FORCE, 1, 1, false},
     false,
     force_session_kill},
    {"quota set",
     "limit a subtree or a principal",
     "A path takes nodes=N and bytes=SIZE. --who takes sessions=N, watches=N and\n"
     "rate=N (requests per second), which apply to each matching principal. Limits\n"
     "that are not named stay as they are; the value 'none' removes one.\n",
     "quota set /shop nodes=10000 bytes=64MiB",
     {"PATH LIMIT...", TAKES_WHO, 1, ARGUMENTS_OPERANDS_MAX, false},
     false,
     quota_set},
    {"quota get",
     "show the quotas that apply to a path or a principal",
     "Shows their usage too. All quotas at and above a path apply to it.\n",
     "quota get /shop",
     {"[PATH]", TAKES_WHO, 0, 1, false},
     false,
     quota_get},
    {"quota ls",
     "list all quotas with their usage",
     "For the usage under a pattern, run 'quota get --who NAME'.\n",
     "quota ls",
     {"", 0, 0, 0, false},
     false,
     quota_list},
    {"quota rm",
     "remove the quota of a path or a principal",
     "Exits with 1 if there is none.\n",
     "quota rm /shop",
     {"[PATH]", TAKES_WHO, 0, 1, false},
     false,
     quota_remove},
    {"step-down",
     "transfer the leadership of the cell to another member",
     "Use it before maintenance on the leader's machine. No data or session is lost;\n"
     "requests may be delayed briefly. Returns when another member leads.\n",
     "step-down --to 2",
     {"", TAKES_TO, 0, 0, false},
     false,
     force_step_down},
    {"member ls",
     "list the members of the cell and their roles",
     "A voter counts towards the majority. A learner receives the log but has no\n"
     "vote; an idle one is a spare. An invited member has not joined yet, and a\n"
     "leaving one has been voted out. BEHIND is in log slots.\n",
     "member ls",
     {"", 0, 0, 0, false},
     false,
     member_show},
    {"member add",
     "invite a new machine as a spare",
     "Prints the 'coordd join' command for the new machine, and returns. With --wait,\n"
     "it waits until that machine has caught up. With -o raw, prints only the token.\n"
     "'member cancel' withdraws the invitation.\n",
     "member add --zone rack-b",
     {"", TAKES_ZONE | TAKES_WAIT_CHANGE, 0, 0, false},
     false,
     member_add},
    {"member replace",
     "replace a member with a new machine or a spare",
     "Prints the 'coordd join' command for the new machine, and waits until that has\n"
     "caught up and votes in place of ID. ID is then removed for good. With -o raw,\n"
     "prints only the token, and waits for a new machine only with --wait. The change\n"
     "continues if the wait is interrupted.\n",
     "member replace 3",
     {"ID", TAKES_SUCCESSOR | TAKES_ZONE | TAKES_WAIT_CHANGE, 1, 1, false},
     false,
     member_replace},
    {"member promote",
     "make spares voters",
     "They get their votes together, when all of them have caught up.\n",
     "member promote 6 7",
     {"ID...", TAKES_EVEN | TAKES_WAIT_CHANGE, 1, ARGUMENTS_OPERANDS_MAX, false},
     false,
     member_promote},
    {"member demote",
     "make voters spares",
     "They keep their data and can be promoted again.\n",
     "member demote 6 7",
     {"ID...", TAKES_EVEN | TAKES_WAIT_CHANGE, 1, ARGUMENTS_OPERANDS_MAX, false},
     false,
     member_demote},
    {"member remove",
     "remove members for good",
     "Keep them running until the command returns. A removed server exits with 20,\n"
     "and so does every later start of its directory.\n",
     "member remove 6 7",
     {"ID...", TAKES_EVEN | TAKES_WAIT_CHANGE, 1, ARGUMENTS_OPERANDS_MAX, false},
     false,
     member_remove},
    {"member move",
     "change the address of a member",
     "The member keeps its id and data directory, and may be down. Start it at the\n"
     "new address with 'coordd serve --listen HOST:PORT'.\n",
     "member move 7 127.0.0.1:7410",
     {"ID HOST:PORT", 0, 2, 2, false},
     false,
     member_move},
    {"member cancel",
     "withdraw an invitation or a pending change",
     "A successor that has already joined stays as a spare.\n",
     "member cancel 6",
     {"ID", 0, 1, 1, false},
     false,
     member_cancel},
    {"member set",
     "set the zone or the leader priority of a member",
     "'member auto' avoids a majority of voters in one zone, and 'status' warns of\n"
     "one. Leadership moves to the healthy voter with the highest priority, at most\n"
     "once a minute.\n",
     "member set 1 --zone rack-b --priority 2",
     {"ID", TAKES_ZONE | TAKES_PRIORITY, 1, 1, false},
     false,
     member_set},
    {"member auto",
     "let spares replace lost voters automatically",
     "Off by default. The leader swaps one voter at a time for a spare that has\n"
     "caught up. The lost voter stays in the list, and is a spare if it returns.\n",
     "member auto --after 10m",
     {"", TAKES_AFTER, 0, 0, false},
     false,
     member_auto},
    {"level",
     "show the feature level and the members that hold it back",
     "PROGRAM is the highest level that a member's program supports. DATA is the\n"
     "lowest level of a program that can open its directory. The level rises an hour\n"
     "after all members support a higher one. See also: level hold, level raise.\n",
     "level",
     {"", 0, 0, 0, false},
     false,
     level_show},
    {"level hold",
     "keep the feature level until 'level raise'",
     "While the level stays, any member can return to the previous release.\n",
     "level hold",
     {"", 0, 0, 0, false},
     false,
     level_hold},
    {"level raise",
     "raise the feature level now",
     "This cannot be undone: older programs can no longer open the data directories.\n",
     "level raise",
     {"", TAKES_WITHOUT | TAKES_WAIT_CHANGE, 0, 0, false},
     false,
     level_raise},
    {NULL, NULL, NULL, NULL, {NULL, 0, 0, 0, false}, false, NULL},
};

const struct command *command_find(int argc, char **argv, int *ret_words)
{
    char two[64];
    for (int words = argc > 1 ? 2 : 1; words > 0; words--) {
        snprintf(two, sizeof(two), "%s%s%s", argv[0], words > 1 ? " " : "",
                 words > 1 ? argv[1] : "");
        for (const struct command *c = commands; c->name != NULL; c++) {
            if (strcmp(c->name, two) == 0) {
                *ret_words = words;
                return c;
            }
        }
    }
    return NULL;
}

/* What it is called elsewhere. */
static const struct {
    const char *word, *command;
} elsewhere[] = {
    {"set", "put"},
    {"del", "rm"},
    {"delete", "rm"},
    {"deleteall", "rm"},
    {"snapshot", "backup"},
    {"move-leader", "step-down"},
    {"init", "coordd init"},
    {"serve", "coordd serve"},
    {"join", "coordd join"},
    {"verify", "coordd verify"},
    {"restore", "coordd restore"},
    {"recover", "coordd recover"},
};

const char *command_nearest(const char *word)
{
    for (size_t i = 0; i < sizeof(elsewhere) / sizeof(elsewhere[0]); i++)
        if (strcmp(word, elsewhere[i].word) == 0)
            return elsewhere[i].command;
    const char *nearest = NULL;
    /* One slip in a short word, two in a longer one. */
    size_t least = strlen(word) < 4 ? 2 : 3;
    for (const struct command *c = commands; c->name != NULL; c++) {
        size_t distance = units_distance(word, c->name);
        if (distance < least) {
            least = distance;
            nearest = c->name;
        }
    }
    return nearest;
}
