/* pidfile.h - sends a signal to the process that a file names. */
#ifndef COORDCTL_RENDER_PIDFILE_H
#define COORDCTL_RENDER_PIDFILE_H

#include "tools/common/problem.h"

/* The number of "HUP", "SIGHUP", "hup" or "1"; 0 if there is no such signal. */
int pidfile_parse_signal(const char *name);
/* Refuses a process that started after the file was written: its id was reused. */
bool pidfile_signal(const char *path, int number, struct problem *why);

#endif
