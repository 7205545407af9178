/* proc.h - reads facts about a process of this host from /proc. */
#ifndef COORDCTL_PROC_H
#define COORDCTL_PROC_H

#include <stdint.h>

/* The numbers are those of proc_pid_stat(5). */
enum proc_field { PROC_PARENT = 4, PROC_START_TICKS = 22 };

/* 0 if it is unknown. */
int64_t proc_stat_field(uint32_t pid, enum proc_field field);

#endif
