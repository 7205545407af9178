/* locks.c - the lock and session commands and their options. */
#include <string.h>

#include "tools/coordctl/commands/lock/keep.h"
#include "tools/coordctl/table/table.h"

static const struct option_row option_tree = {
    .name = "tree", SETS_SWITCH(data.tree), .help = "show who waits for whom, and deadlocks"};
static const struct option_row option_shared = {
    .name = "shared", SETS_SWITCH(shared), .help = "acquire the lock in shared mode"};
static const struct option_row option_delay = {
    .name = "delay",
    SETS_DURATION(delay_ms),
    .argument = "DURATION",
    .help = "keep the lock unavailable this long if the session expires,\n"
            "0s to 60s (default 0s)",
    .maximum_ms = 60000};
static const struct option_row option_force = {
    .name = "force", SETS_SWITCH(force), .help = "revoke the lock from its holders"};
static const struct option_row option_follow = {.name = "follow",
                                                .own_process = true,
                                                SETS_SWITCH(follow),
                                                .help =
                                                    "print every leader change, until INT or TERM"};
static const struct option_row option_try = {
    .name = "try", SETS_SWITCH(try_once), .help = "fail at once if the lock is held"};
static const struct option_row option_wait = {.name = "wait",
                                              SETS_DURATION(wait_ms),
                                              .argument = "DURATION",
                                              .help =
                                                  "maximum wait for the lock (default: no limit)",
                                              .maximum_ms = UNITS_DURATION_MS_MAX};
static const struct option_row option_wait_force = {
    .name = "wait",
    SETS_DURATION(wait_ms),
    .argument = "DURATION",
    .help = "maximum wait for completion (default: no limit; it\n"
            "takes at most one lease)",
    .maximum_ms = UNITS_DURATION_MS_MAX};
static const struct option_row option_contain = {
    .name = "contain",
    SETS_SWITCH(contain),
    .help = "run CMD in a PID namespace, if the system allows it"};
static const struct option_row option_value = {
    .name = "value",
    SETS_TEXT(value),
    .argument = "VALUE",
    .help = "the node's content while leading, such as an address"};
static const struct option_row option_keep = {
    .name = "keep",
    .own_process = true,
    SETS_DURATION(keep_ms),
    .argument = "DURATION",
    .help = "exit, and let the cell hold the lock this long (up to 30d)",
    .minimum_ms = 1,
    .maximum_ms = COORD_KEEP_MS_MAX};
static const struct option_row option_note = {.name = "note",
                                              SETS_TEXT(note),
                                              .argument = "TEXT",
                                              .help = "why the lock is kept; 'locks' shows it"};
static const struct option_row option_renew = {
    .name = "renew",
    .own_process = true,
    SETS_SWITCH(renew),
    .help = "restart the time of a kept lock; give its sequencer\n"
            "in place of PATH"};

static const char *check_lock(const struct arguments *a)
{
    if (a->keep_ms == 0 && !a->renew)
        return a->note != NULL ? "--note needs --keep or --renew" : NULL;
    if (a->child != NULL || a->contain)
        return "--keep and --renew run no command";
    if (a->note != NULL &&
        (strlen(a->note) > COORD_NOTE_BYTES_MAX || !units_is_text(a->note, strlen(a->note))))
        return "--note must be UTF-8 of at most 256 bytes";
    if (a->renew && !keep_is_sequencer(a->operands[0]))
        return "--renew needs the sequencer that 'lock --keep' printed in place of PATH "
               "('locks --json' shows it)";
    if (a->renew && (a->shared || a->try_once || a->wait_ms >= 0 || a->delay_ms != 0))
        return "--renew excludes --shared, --try, --wait and --delay";
    return NULL;
}

static const char *check_elect(const struct arguments *a)
{
    if (a->value == NULL)
        return "--value is missing";
    return NULL;
}

static const char *check_unlock(const struct arguments *a)
{
    if (keep_is_sequencer(a->operands[0]))
        return a->force ? "--force takes a path; a sequencer needs no --force" : NULL;
    if (!a->force)
        return "--force is missing: without it, unlock takes the sequencer of a kept lock "
               "('locks --json' shows it)";
    return NULL;
}

static const struct command rows[] = {
    {.name = "lock",
     .summary = "hold the lock of a node while CMD runs, or for a set time",
     .details =
         "Creates the node and its ancestors if they are missing. CMD gets\n"
         "COORD_LOCK_SEQUENCER and COORD_LOCK_PATH in its environment, and signals are\n"
         "forwarded to it. When CMD exits, coordctl terminates the rest of its process\n"
         "group, releases the lock and exits with CMD's code. Exits with 75 if the lock\n"
         "was not acquired. In a cron job, use --try to skip a run while another is active,\n"
         "and --endpoints, because cron does not pass on your environment.\n"
         "\n"
         "If the lease is about to expire, CMD gets TERM and then KILL before another\n"
         "client can acquire the lock, and the exit code is 76. A guardian process does\n"
         "this even if coordctl is killed or stopped. The option --contain extends it to\n"
         "processes that left CMD's group. CMD should pass the sequencer to external\n"
         "services as a fencing token.\n"
         "\n"
         "Without CMD, prints the sequencer and holds the lock until INT or TERM.\n"
         "The interactive shell holds it until 'unlock PATH'.\n"
         "\n"
         "With --keep, prints the sequencer and exits. The lock stays until its time is\n"
         "over, or until 'unlock SEQUENCER'. 'lock --renew SEQUENCER' restarts the time.\n",
     .example = "lock --wait 30s /app/backup -- sh -c 'echo alone, by $COORD_LOCK_SEQUENCER'",
     .form = {.operands = "PATH [-- CMD ARG...]",
              .operands_min = 1,
              .operands_max = 1,
              .takes_child = true,
              .options = {&option_shared, &option_delay, &option_try, &option_wait, &option_ttl,
                          &option_contain, &option_keep, &option_note, &option_renew},
              .check = check_lock},
     .holds = true,
     .shell = SHELL_SESSION,
     .run = lock_hold},
    {.name = "elect",
     .summary = "campaign in an election and lead while CMD runs",
     .details = "Works like lock. VALUE becomes the node's content atomically with the election,\n"
                "and is cleared on resignation. See also: leader, resign.\n",
     .example = "elect /app/leader --value 10.0.0.1:80 -- sleep 1",
     .form = {.operands = "PATH --value VALUE [-- CMD ARG...]",
              .operands_min = 1,
              .operands_max = 1,
              .takes_child = true,
              .options = {&option_delay, &option_try, &option_wait, &option_ttl, &option_contain,
                          &option_value},
              .check = check_elect},
     .holds = true,
     .shell = SHELL_SESSION,
     .run = lock_elect},
    {.name = "leader",
     .summary = "show the value and sequencer of an election's leader",
     .details = "Exits with 1 if there is no leader. With --follow, prints one line for the\n"
                "current leader and one for each change, until INT or TERM.\n",
     .example = "leader /app/leader -o raw",
     .form = {.operands = "PATH",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_follow, &option_ttl}},
     .shell = SHELL_SESSION,
     .run = leader_show},
    {.name = "resign",
     .summary = "force the leader of an election to resign",
     .details = "The leader's command is terminated, and the next candidate is elected. With\n"
                "--if-seq, only the leader with that sequencer resigns. Without PATH, uses\n"
                "$COORD_LOCK_PATH and $COORD_LOCK_SEQUENCER, so a command under 'elect' can end\n"
                "its own leadership.\n",
     .example = "resign /app/leader",
     .form = {.operands = "[PATH]",
              .operands_max = 1,
              .options = {&option_if_seq, &option_wait_force}},
     .shell = SHELL_SESSION,
     .run = force_resign},
    {.name = "locks",
     .summary = "list lock holders and waiters at PATH and below",
     .details = "'revoking' marks a holder that was forced to release the lock and has not done\n"
                "so yet. 'delayed' marks a lock that is unavailable for the lock delay of an\n"
                "expired session. For a kept lock, NOTE says who keeps it, until when and why,\n"
                "and --json adds its sequencer.\n",
     .example = "locks /app",
     .form = {.operands = "[PATH]", .operands_max = 1, .options = {&option_tree}},
     .shell = SHELL_SESSION | SHELL_PAGED | SHELL_HERE,
     .run = locks_show},
    {.name = "check",
     .summary = "check whether a sequencer's lock is still held",
     .details = "Exits with 0 if it is held, 1 if it is not, and 2 if the sequencer is\n"
                "malformed.\n",
     .example = "check \"$COORD_LOCK_SEQUENCER\"",
     .form = {.operands = "SEQUENCER", .operands_min = 1, .operands_max = 1},
     .shell = SHELL_SESSION,
     .run = locks_check},
    {.name = "unlock",
     .summary = "release a kept lock, or revoke a lock from its holders",
     .details = "With the SEQUENCER that 'lock --keep' printed, releases that lock. Exits with 1\n"
                "if it has ended already.\n"
                "\n"
                "With --force and PATH, prints the holders and waits until they have released\n"
                "the lock. A kept lock ends at once. An unresponsive holder loses the lock when\n"
                "its lease expires; its lock delay then applies. Exits with 1 if the lock is not\n"
                "held, or if --wait expires first; the revocation still completes.\n",
     .example = "unlock --force /app/backup",
     .form = {.operands = "PATH|SEQUENCER",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_force, &option_wait_force},
              .check = check_unlock},
     .shell = SHELL_SESSION,
     .run = force_unlock},
    {.name = "session ls",
     .summary = "list the sessions of the cell",
     .details = "NOTE marks killed sessions that have not ended yet, and this command's own\n"
                "session.\n",
     .example = "session ls",
     .form = {.operands = ""},
     .shell = SHELL_SESSION | SHELL_PAGED,
     .run = locks_sessions},
    {.name = "session kill",
     .summary = "end a session and release its locks and ephemeral nodes",
     .details = "Waits until the client confirms or its lease expires. Exits with 1 if the\n"
                "session does not exist, or if --wait expires first; the session still ends.\n",
     .example = "session kill 12",
     .form =
         {.operands = "ID", .operands_min = 1, .operands_max = 1, .options = {&option_wait_force}},
     .shell = SHELL_SESSION,
     .run = force_session_kill},
};

const struct topic topic_locks = TOPIC("Lock and session", rows);
