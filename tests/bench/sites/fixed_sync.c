/* fixed_sync.c - becomes a command whose every fsync and fdatasync only waits for a fixed time.
 *
 *     fixed_sync DIALS COMMAND...
 *
 * The file DIALS has that time in microseconds. It may name a second time for a share of the syncs,
 * which are drawn at random. The program uses seccomp, because Go calls the kernel without libc. */
#define _GNU_SOURCE
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "tests/bench/sites/dials.h"

enum { SYNCS_AT_ONCE = 4 };

static int listener;
static const volatile struct {
    uint32_t usual_us, other_us, other_ppm;
} * dials;

static uint32_t draw_sync_us(void)
{
    uint32_t number = 0;
    if (dials->other_ppm != 0 && getrandom(&number, sizeof number, 0) != sizeof number)
        die("cannot draw a random number");
    return number % 1000000 < dials->other_ppm ? dials->other_us : dials->usual_us;
}

static void *answer_syncs(void *unused)
{
    (void)prctl(PR_SET_TIMERSLACK, 1000UL);
    for (;;) {
        struct seccomp_notif call = {0};
        if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0)
            continue;
        (void)usleep(draw_sync_us());
        (void)ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND,
                    &(struct seccomp_notif_resp){.id = call.id});
    }
    return unused;
}

static int intercept_syncs(void)
{
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
    };
    struct sock_fprog program = {sizeof steps / sizeof steps[0], steps};
    (void)prctl(PR_SET_NO_NEW_PRIVS, 1UL, 0UL, 0UL, 0UL);
    return (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER,
                        &program);
}

int main(int argc, char **argv)
{
    if (argc < 3)
        die("usage: fixed_sync DIALS COMMAND...");
    dials = dials_map(argv[1], sizeof *dials);
    listener = intercept_syncs();
    pid_t command = getpid(), child = listener < 0 ? -1 : fork();
    if (child < 0)
        die("cannot intercept system calls");
    if (child > 0) {
        (void)execvp(argv[2], argv + 2);
        die("cannot run %s", argv[2]);
    }
    if (prctl(PR_SET_PDEATHSIG, (unsigned long)SIGKILL) != 0 || getppid() != command)
        return 1;
    for (int i = 1; i < SYNCS_AT_ONCE; i++)
        if (pthread_create(&(pthread_t){0}, NULL, answer_syncs, NULL) != 0)
            die("cannot start a thread");
    (void)answer_syncs(NULL);
}
