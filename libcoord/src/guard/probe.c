/* probe.c - see probe.h. */
#define _GNU_SOURCE
#include "libcoord/src/guard/probe.h"

#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum { PAUSE_MS = 50 }; /* between two children; well below the guardian's LEAVE_MS */
enum { FLAG_FORKED_WITHOUT_EXEC = 0x40, CMDLINE_BYTES = 1024 };

struct probe_question {
    struct process process;
    _Atomic enum probe_answer answer;
};

enum probe_answer probe_ask(struct probe *probe, const struct process *p)
{
    if (probe->questions == NULL)
        probe->questions = mmap(NULL, PROBE_QUESTIONS_MAX * sizeof(*probe->questions),
                                PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    CHECK(probe->questions != MAP_FAILED);
    size_t i = 0;
    while (i < probe->count && probe->questions[i].process.pid != p->pid)
        i++;
    if (i == PROBE_QUESTIONS_MAX)
        return PROBE_PROGRAM;
    if (i == probe->count)
        probe->questions[probe->count++] = (struct probe_question){*p, PROBE_PENDING};
    enum probe_answer answer = probe->questions[i].answer;
    probe->was_pending |= answer == PROBE_PENDING;
    probe->was_subshell |= answer == PROBE_SUBSHELL;
    return answer;
}

_Noreturn static void answer_all(const struct probe *probe)
{
    static const char word[] = "credential-cache--daemon";
    char line[CMDLINE_BYTES];
    closefrom(0); /* the guardian's death must close its pipes */
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)prctl(PR_SET_NAME, "coord-probe");
    for (struct probe_question *q = probe->questions; q < probe->questions + probe->count; q++) {
        if ((process_list_stat(&q->process, STAT_FLAGS) & FLAG_FORKED_WITHOUT_EXEC) != 0) {
            q->answer = PROBE_SUBSHELL;
            continue;
        }
        size_t length = process_list_read(&q->process, "cmdline", line, sizeof(line));
        q->answer = memmem(line, length, word, sizeof(word)) ? PROBE_GIT_CACHE : PROBE_PROGRAM;
    }
    _exit(0);
}

bool probe_update(struct probe *probe, int64_t now_ns)
{
    if (probe->pid != 0 && getsid(probe->pid) < 0) {
        probe->pid = 0;
        probe->next_ns = now_ns + ms_to_ns(PAUSE_MS);
    }
    for (size_t i = probe->count; probe->pid == 0 && i-- > 0;)
        if (getsid(probe->questions[i].process.pid) < 0) /* its pid will be used again */
            probe->questions[i] = probe->questions[--probe->count];
    bool was_pending = probe->was_pending;
    if (probe->pid == 0 && now_ns >= probe->next_ns && (was_pending || probe->was_subshell)) {
        pid_t pid = fork();
        if (pid == 0)
            answer_all(probe);
        probe->pid = pid > 0 ? pid : 0;
    }
    probe->was_pending = probe->was_subshell = false;
    return was_pending;
}
