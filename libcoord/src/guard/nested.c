/* nested.c - see nested.h. */
#define _GNU_SOURCE
#include "libcoord/src/guard/nested.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "libcoord/src/guard/guardian.h"
#include "libcoord/src/guard/process.h"

enum { NAME_BYTES = 64, WORDS_BYTES = 256 };

/* `listed` is a child's pid in /proc; our namespace is `depth` levels below that of /proc. */
static void resume(pid_t listed, size_t depth)
{
    char name[NAME_BYTES];
    pid_t pids[PID_LEVELS_MAX] = {listed};
    snprintf(name, sizeof(name), "/proc/%d/status", (int)listed);
    if (depth > 0 && pids_read(name, pids) <= depth)
        return;
    if (waitpid(pids[depth], NULL, WNOHANG) == 0)
        kill(pids[depth], SIGCONT);
}

static bool is_guardian(pid_t pid)
{
    char name[NAME_BYTES], words[WORDS_BYTES];
    snprintf(name, sizeof(name), "/proc/%d/cmdline", (int)pid);
    FILE *file = fopen(name, "re");
    size_t length = file != NULL ? fread(words, 1, sizeof(words) - 1, file) : 0;
    if (file != NULL)
        fclose(file);
    words[length] = '\0';
    size_t first = strlen(words) + 1; /* of the second word */
    return first < length && strcmp(words + first, GUARDIAN_ARGUMENT) == 0;
}

bool nested_are_dead(void)
{
    char name[NAME_BYTES];
    int pid;
    bool all_dead = true;
    pid_t own[PID_LEVELS_MAX] = {getpid()};
    size_t levels = pids_read("/proc/self/status", own);
    snprintf(name, sizeof(name), "/proc/self/task/%d/children", (int)own[0]);
    FILE *children = fopen(name, "re");
    while (children != NULL && fscanf(children, "%d", &pid) == 1) {
        if (!is_guardian(pid))
            continue;
        resume(pid, levels > 0 ? levels - 1 : 0);
        all_dead = false; /* also if it is now: the list may have lost one while we read it */
    }
    if (children != NULL)
        fclose(children);
    return all_dead;
}
