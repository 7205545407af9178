/* nested.c - see nested.h. */
#define _GNU_SOURCE
#include "libcoord/src/guard/nested.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "libcoord/src/guard/guardian.h"

enum { NAME_BYTES = 64, WORDS_BYTES = 256 };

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
    snprintf(name, sizeof(name), "/proc/self/task/%d/children", (int)getpid());
    FILE *children = fopen(name, "re");
    while (children != NULL && fscanf(children, "%d", &pid) == 1) {
        if (!is_guardian(pid))
            continue;
        if (waitpid(pid, NULL, WNOHANG) == 0)
            kill(pid, SIGCONT);
        all_dead = false; /* also if it is now: the list may have lost one while we read it */
    }
    if (children != NULL)
        fclose(children);
    return all_dead;
}
