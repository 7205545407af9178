/* notice.c - see notice.h. */
#define _GNU_SOURCE
#include "tools/coordctl/cli/notice.h"

#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <unistd.h>

#include "tools/common/text.h"

enum { NOTICE_BYTES = 1024 }; /* the rest is cut, so that the escaped line fits a pipe's page */

void notice(const char *format, ...)
{
    struct pollfd errors = {.fd = STDERR_FILENO, .events = POLLOUT};
    if (poll(&errors, 1, 0) != 1 || errors.revents != POLLOUT)
        return;
    char line[NOTICE_BYTES];
    va_list list;
    va_start(list, format);
    vsnprintf(line, sizeof(line), format, list);
    va_end(list);
    sigset_t stop, before;
    sigemptyset(&stop);
    sigaddset(&stop, SIGTTOU);
    pthread_sigmask(SIG_BLOCK, &stop, &before);
    text_message("%s", line);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}
