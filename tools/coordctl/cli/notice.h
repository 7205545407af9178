/* notice.h - messages of a command that must go on working, whatever becomes of standard error. */
#ifndef COORDCTL_CLI_NOTICE_H
#define COORDCTL_CLI_NOTICE_H

/* Prints like text_message, from any thread. The line is dropped if standard error is full, and it
 * does not stop a process in the background of a terminal. SIGPIPE must be blocked. */
__attribute__((format(printf, 1, 2))) void notice(const char *format, ...);

#endif
