/* process.c - see process.h. */
#define _GNU_SOURCE
#include "tools/coordctl/shell/process.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/common/disk.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/proc.h"
#include "tools/coordctl/cli/signals.h"

enum { EXIT_NOT_STARTED = 127 };

static _Atomic(coord_session *) guarded;
static atomic_int interruption, forward;
static atomic_bool redraw;
static sigset_t caught;

/* Runs in the main thread: the library's threads block all signals. */
static void on_signal(int number, siginfo_t *info, void *context)
{
    (void)context;
    int saved = errno;
    if (number == SIGINT)
        signals_note_interrupt(info->si_code, info->si_pid);
    if (signals_is_end(number)) {
        if (number != SIGINT || interruption == 0)
            interruption = number;
        if (number != SIGINT || info->si_code != SI_KERNEL)
            forward = number;
        if (guarded != NULL)
            coord_session_interrupt(guarded);
    }
    if (number == SIGWINCH || number == SIGCONT)
        redraw = true;
    signals_wake();
    errno = saved;
}

static void catch_signal(int number)
{
    struct sigaction old, action = {.sa_sigaction = on_signal, .sa_flags = SA_SIGINFO};
    if (!signals_is_end(number))
        action.sa_flags |= SA_RESTART;
    else if (sigaction(number, NULL, &old) == 0 && old.sa_handler == SIG_IGN)
        return; /* nohup */
    sigaction(number, &action, NULL);
    sigaddset(&caught, number);
}

int process_catch_signals(bool interactive)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGCHLD, SIGPIPE, SIGWINCH, SIGCONT};
    int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    signals_wake_through(fd);
    sigemptyset(&caught);
    if (interactive) {
        signal(SIGINT, SIG_DFL);
        catch_signal(SIGQUIT);
    }
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
        catch_signal(numbers[i]);
    pthread_sigmask(SIG_UNBLOCK, &caught, NULL);
    return fd;
}

void process_guard(coord_session *session)
{
    guarded = session;
}

int process_interruption(void)
{
    return interruption;
}

bool process_take_cancel(void)
{
    int expected = SIGINT;
    if (!atomic_compare_exchange_strong(&interruption, &expected, 0))
        return false;
    forward = 0;
    if (guarded != NULL)
        coord_session_resume(guarded);
    return true;
}

int process_take_forward(void)
{
    return atomic_exchange(&forward, 0);
}

bool process_take_redraw(void)
{
    return atomic_exchange(&redraw, false);
}

static _Noreturn void become(const struct launch *launch, pid_t parent)
{
    char *const *argv; /* execv does not change the words */
    memcpy(&argv, &launch->argv, sizeof(argv));
    for (int number = 1; number < NSIG; number++)
        if (sigismember(&caught, number) == 1)
            signal(number, SIG_DFL);
    if (launch->background)
        setpgid(0, 0);
    for (int fd = 0; fd <= STDERR_FILENO; fd++)
        dup2(launch->streams[fd], fd);
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    pthread_sigmask(SIG_UNBLOCK, &caught, NULL);
    if (getppid() == parent)
        execv(launch->program, argv);
    _exit(EXIT_NOT_STARTED);
}

pid_t process_start(const struct launch *launch)
{
    pid_t parent = getpid();
    fflush(stdout);
    pthread_sigmask(SIG_BLOCK, &caught, NULL);
    pid_t pid = access(launch->program, X_OK) == 0 ? fork() : -1;
    if (pid == 0)
        become(launch, parent);
    if (pid < 0)
        text_message("%s: %s", launch->program, strerror(errno));
    pthread_sigmask(SIG_UNBLOCK, &caught, NULL);
    return pid;
}

pid_t process_start_sh(const char *command, int input)
{
    /* With the traps, sh waits for the running program, such as a pager that handles Ctrl-C
     * itself, and then skips the rest of the line. */
    static const char script[] = "trap 'exit 129' HUP; trap 'exit 130' INT; trap 'exit 131' QUIT; "
                                 "trap 'exit 143' TERM; eval \"$1\"";
    const char *argv[] = {"sh", "-c", script, "sh", command, NULL};
    return process_start(
        &(struct launch){"/bin/sh", argv, {input, STDOUT_FILENO, STDERR_FILENO}, false});
}

static void signal_tree(pid_t pid, pid_t listed, int number)
{
    enum { NAME_BYTES = 64, LIST_BYTES_MAX = 1 << 20 }; /* a longer list is skipped */
    char name[NAME_BYTES];
    size_t length;
    snprintf(name, sizeof(name), "/proc/%d/task/%d/children", listed, listed);
    char *list = disk_read((struct place){AT_FDCWD, name}, LIST_BYTES_MAX, &length), *at = list;
    if (pid > 0)
        kill(pid, number); /* first, or it would start its next program */
    for (pid_t child; at != NULL && (child = (pid_t)strtol(at, &at, 0)) > 0;)
        signal_tree(proc_own_pid(child), child, number);
    free(list);
}

void process_signal_tree(pid_t pid, int number)
{
    signal_tree(pid, proc_listed_pid(pid), number);
}

bool process_is_running(pid_t pid)
{
    siginfo_t info = {.si_pid = 0};
    return waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid == 0;
}

bool process_has_ended(pid_t pid, int *ret_code)
{
    int status = 0;
    if (waitpid(pid, &status, WNOHANG) == 0)
        return false;
    *ret_code = WIFSIGNALED(status) ? EXIT_SIGNAL_BASE + WTERMSIG(status) : WEXITSTATUS(status);
    return true;
}
