/* proc.h - reads facts about a process of this host from /proc. */
#ifndef COORDCTL_CLI_PROC_H
#define COORDCTL_CLI_PROC_H

#include <stdint.h>
#include <sys/types.h>

/* Inside a command with --contain, /proc lists other pids than those of fork and kill. These
 * translate between the two, and return 0 if /proc does not tell. `listed` must be a process of
 * our PID namespace or of one below it. */
pid_t proc_listed_pid(pid_t own);
pid_t proc_own_pid(pid_t listed);

/* The numbers are those of proc_pid_stat(5). */
enum proc_field { PROC_PARENT = 4, PROC_START_TICKS = 22 };

/* 0 if it is unknown. */
int64_t proc_stat_field(uint32_t pid, enum proc_field field);

#endif
