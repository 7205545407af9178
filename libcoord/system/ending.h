/* ending.h - ends a program on a signal, also as process 1 of a container. The kernel discards the
 * signals for which that process has no handler (pid_namespaces(7)). */
#ifndef LIBCOORD_SYSTEM_ENDING_H
#define LIBCOORD_SYSTEM_ENDING_H

#include <signal.h>
#include <unistd.h>

/* A signal handler, or the last step of one. */
static inline void ending_by_signal(int number)
{
    if (getpid() == 1)
        _exit(128 + number);
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

/* For the start of main. */
static inline void ending_prepare(void)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0] && getpid() == 1; i++) {
        if (signal(numbers[i], ending_by_signal) == SIG_IGN)
            (void)signal(numbers[i], SIG_IGN);
    }
}

#endif
