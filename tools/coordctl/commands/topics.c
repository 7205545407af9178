/* topics.c - the files of commands, in the order of the help. */
#include "tools/coordctl/cli/command.h"

extern const struct topic topic_list, topic_tree, topic_read, topic_write, topic_txn, topic_export,
    topic_import, topic_diff, topic_edit, topic_copy, topic_search, topic_history, topic_watch,
    topic_lock, topic_leader, topic_resign, topic_locks, topic_unlock, topic_session_ls,
    topic_session_kill, topic_status, topic_cells, topic_backup, topic_step_down, topic_member_ls,
    topic_member_add, topic_level, topic_level_hold, topic_cert, topic_acl, topic_quota;

const struct topic *const topics[] = {
    &topic_list,      &topic_tree,       &topic_read,       &topic_write,
    &topic_txn,       &topic_export,     &topic_import,     &topic_diff,
    &topic_edit,      &topic_copy,       &topic_search,     &topic_history,
    &topic_watch,     &topic_lock,       &topic_leader,     &topic_resign,
    &topic_locks,     &topic_unlock,     &topic_session_ls, &topic_session_kill,
    &topic_status,    &topic_cells,      &topic_backup,     &topic_step_down,
    &topic_member_ls, &topic_member_add, &topic_level,      &topic_level_hold,
    &topic_cert,      &topic_acl,        &topic_quota,      NULL};
