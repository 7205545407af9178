/* nested.c - see nested.h. */
#define _GNU_SOURCE
#include "libcoord/src/guard/nested.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "libcoord/src/guard/guardian.h"

enum { NAME_BYTES = 64, WORDS_BYTES = 256, LEVELS_MAX = 33 /* of PID namespaces in Linux */ };

/* Inside a contained command, /proc belongs to an outer PID namespace, so its pids are not those
 * of getpid and kill. Lists a process's pids from that namespace inwards, and returns their count:
 * 0 if /proc does not tell. */
static size_t read_pids(const char *status_name, pid_t ret[LEVELS_MAX])
{
    static const char key[] = "NSpid:";
    char *line = NULL;
    size_t line_bytes = 0, count = 0;
    FILE *file = fopen(status_name, "re");
    while (file != NULL && count == 0 && getline(&line, &line_bytes, file) > 0) {
        if (strncmp(line, key, strlen(key)) != 0)
            continue;
        char *at = line + strlen(key);
        for (long pid; count < LEVELS_MAX && (pid = strtol(at, &at, 10)) > 0;)
            ret[count++] = (pid_t)pid;
    }
    free(line);
    if (file != NULL)
        fclose(file);
    return count;
}

/* `listed` is a child's pid in /proc; our namespace is `depth` levels below that of /proc. */
static void resume(pid_t listed, size_t depth)
{
    char name[NAME_BYTES];
    pid_t pids[LEVELS_MAX] = {listed};
    snprintf(name, sizeof(name), "/proc/%d/status", (int)listed);
    if (depth > 0 && read_pids(name, pids) <= depth)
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
    pid_t own[LEVELS_MAX] = {getpid()};
    size_t levels = read_pids("/proc/self/status", own);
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
