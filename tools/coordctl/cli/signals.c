/* signals.c - see signals.h. */
#define _GNU_SOURCE
#include "tools/coordctl/cli/signals.h"

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "libcoord/base/units.h"
#include "libcoord/clock/lease_clock.h"
#include "libcoord/src/guard/process.h"
#include "libcoord/system/ending.h"
#include "tools/common/text.h"

/* Written once, before there is a second thread. */
static pthread_t main_thread;
static sigset_t held, ignored_at_start;
static bool holding;
static int wake_fd = -1;

static atomic_bool has_got_int;    /* from anybody */
static atomic_bool is_interrupted; /* by an INT that our parent has not sent */
static atomic_bool has_hidden_ctrl_c;

/* The thread that takes them while the main one cannot. */
static struct {
    pthread_t thread;
    bool runs; /* the main thread's alone */
    int code;
    atomic_bool over;
} ender;

bool signals_are_held(void)
{
    return holding;
}

bool signals_was_ignored(int number)
{
    return sigismember(&ignored_at_start, number) == 1;
}

void signals_set_spawn_defaults(posix_spawnattr_t *attributes)
{
    signals_reset_at_spawn(attributes, &ignored_at_start);
}

void signals_hold(void)
{
    signals_get_ignored(&ignored_at_start);
    /* While CHLD is ignored, the kernel discards the exit status of children. */
    signal(SIGCHLD, SIG_DFL);
    sigemptyset(&held);
    sigaddset(&held, SIGINT);
    sigaddset(&held, SIGHUP);
    sigaddset(&held, SIGTERM);
    sigaddset(&held, SIGCHLD);
    sigaddset(&held, SIGUSR1); /* our own, to wake */
    pthread_sigmask(SIG_BLOCK, &held, NULL);
    main_thread = pthread_self();
    holding = true;
}

void signals_hold_for_command(void)
{
    signals_add_forwarded(&held, &ignored_at_start);
    pthread_sigmask(SIG_BLOCK, &held, NULL);
}

/* What it takes ends us, so nothing is lost with it: all else waits for the main thread.
 * SIGUSR1 wakes it to look whether it is over. */
static void *end_when_told(void *context)
{
    (void)context;
    while (!atomic_load(&ender.over)) {
        if (!signals_is_end(signals_wait(-1)))
            continue;
        if (ender.code != 0)
            text_message("interrupted before the cell answered");
        signals_pass_on_interrupt(false);
        _exit(ender.code);
    }
    return NULL;
}

void signals_end_with(int code)
{
    if (!holding || ender.runs)
        return;
    ender.code = code;
    atomic_store(&ender.over, false);
    ender.runs = pthread_create(&ender.thread, NULL, end_when_told, NULL) == 0;
}

void signals_end_no_more(void)
{
    if (!ender.runs)
        return;
    atomic_store(&ender.over, true);
    pthread_kill(ender.thread, SIGUSR1);
    pthread_join(ender.thread, NULL);
    ender.runs = false;
}

int signals_wait_to_forward(int64_t timeout_ms)
{
    siginfo_t info;
    struct timespec timeout = {.tv_sec = (time_t)(timeout_ms / 1000),
                               .tv_nsec = (long)(timeout_ms % 1000) * 1000000};
    int taken = timeout_ms < 0 ? sigwaitinfo(&held, &info) : sigtimedwait(&held, &info, &timeout);
    if (taken < 0 || taken == SIGCHLD)
        return 0;
    if (signals_was_ignored(taken)) /* a blocked signal is queued even if it is ignored */
        return 0;
    if (taken == SIGINT)
        signals_note_interrupt(info.si_code, info.si_pid);
    bool is_own = (taken == SIGUSR1 || taken == SIGPIPE) && info.si_pid == getpid();
    return is_own ? 0 : taken;
}

bool signals_await_input(int fd, int64_t timeout_ms)
{
    struct pollfd sources[] = {{.fd = fd, .events = POLLIN},
                               {.fd = signalfd(-1, &held, SFD_CLOEXEC), .events = POLLIN}};
    struct timespec timeout = {.tv_sec = (time_t)(timeout_ms / 1000),
                               .tv_nsec = (long)(timeout_ms % 1000) * 1000000};
    (void)ppoll(sources, 2, &timeout, NULL);
    if (sources[1].fd >= 0)
        close(sources[1].fd);
    return sources[0].revents != 0;
}

static void take_default_action(int number)
{
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, number);
    pthread_sigmask(SIG_UNBLOCK, &one, NULL);
    raise(number);
    pthread_sigmask(SIG_BLOCK, &one, NULL);
}

void signals_note_interrupt(int code, pid_t sender)
{
    has_got_int = true;
    if (code == SI_KERNEL || sender != getppid())
        is_interrupted = true;
}

void signals_note_command_end(int code, bool had_ctrl_c)
{
    if (code == CODE_SIGNAL + SIGINT)
        has_hidden_ctrl_c = had_ctrl_c && !has_got_int; /* else we have forwarded that INT */
    else
        is_interrupted = false;
}

void signals_pass_on_interrupt(bool was_handled)
{
    sigset_t key;
    siginfo_t info;
    sigemptyset(&key);
    sigaddset(&key, SIGINT);
    if (was_handled || signals_was_ignored(SIGINT))
        return;
    if (holding && sigtimedwait(&key, &info, &(struct timespec){0}) == SIGINT)
        signals_note_interrupt(info.si_code, info.si_pid);
    if (has_hidden_ctrl_c)
        kill(0, SIGINT); /* it stays blocked here */
    if (!has_hidden_ctrl_c && !is_interrupted)
        return;
    ending_by_signal(SIGINT);
    pthread_sigmask(SIG_UNBLOCK, &key, NULL);
}

int signals_wait_or_quit(int64_t timeout_ms)
{
    int taken = signals_wait_to_forward(timeout_ms);
    while (waitpid(-1, NULL, WNOHANG) > 0) /* process 1 of a container inherits orphans */
        continue;
    if (signals_is_end(taken) || taken == SIGQUIT)
        return taken;
    if (taken != 0 && taken != SIGUSR1)
        take_default_action(taken);
    return 0;
}

int signals_wait(int64_t timeout_ms)
{
    int taken = signals_wait_or_quit(timeout_ms);
    if (taken == SIGQUIT)
        take_default_action(taken);
    return taken == SIGQUIT ? 0 : taken;
}

bool signals_end_within(int64_t ms)
{
    int64_t end_ms = signals_now_ms() + ms;
    for (int64_t left_ms = ms; left_ms > 0; left_ms = end_ms - signals_now_ms())
        if (signals_is_end(signals_wait(left_ms)))
            return true;
    return false;
}

void signals_wake_through(int fd)
{
    wake_fd = fd;
}

void signals_wake(void)
{
    if (wake_fd >= 0)
        (void)eventfd_write(wake_fd, 1);
    else if (holding)
        pthread_kill(main_thread, SIGUSR1);
}

int64_t signals_now_ms(void)
{
    return lease_clock_ns() / NS_PER_MS;
}

void signals_sleep(int64_t ms)
{
    const struct timespec pause = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};
    nanosleep(&pause, NULL);
}

bool signals_is_end(int signal_number)
{
    return signal_number == SIGINT || signal_number == SIGTERM || signal_number == SIGHUP;
}
