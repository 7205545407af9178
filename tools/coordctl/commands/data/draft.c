/* draft.c - see draft.h. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/data/draft.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "libcoord/system/ending.h"
#include "tools/common/disk.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"

static const int ending[DRAFT_SIGNALS_COUNT] = {SIGINT, SIGTERM, SIGHUP};
static char notice[PATH_MAX + 64]; /* for the signal handler */

static void notify_and_end(int number)
{
    ssize_t written = write(STDERR_FILENO, notice, strlen(notice));
    (void)written;
    ending_by_signal(number);
}

static const char *variable_or(const char *name, const char *otherwise)
{
    const char *value = getenv(name);
    return value != NULL && value[0] != '\0' ? value : otherwise;
}

bool draft_begin(struct draft *d, const char *node, const char *value, size_t length)
{
    const char *name = strrchr(node, '/') + 1, *base = variable_or("TMPDIR", "/tmp");
    d->directory = memory_join(base, "/coordctl-edit-XXXXXX", "");
    if (mkdtemp(d->directory) == NULL) {
        text_message("cannot create a directory in %s: %s", base, strerror(errno));
        free(d->directory);
        return false;
    }
    d->file = memory_join(d->directory, "/", name[0] != '\0' ? name : "root");
    for (char *at = d->file + strlen(d->directory) + 1; *at != '\0'; at++)
        if (!isalnum((unsigned char)*at) && *at != '.' && *at != '-')
            *at = '_';
    snprintf(notice, sizeof(notice), "coordctl: your text is kept in %s\n", d->file);
    const struct sigaction once = {.sa_handler = notify_and_end, .sa_flags = (int)SA_RESETHAND};
    for (size_t i = 0; i < DRAFT_SIGNALS_COUNT; i++)
        if (sigaction(ending[i], NULL, &d->saved[i]) == 0 && d->saved[i].sa_handler != SIG_IGN)
            sigaction(ending[i], &once, NULL);
    if (disk_create((struct place){AT_FDCWD, d->file}, (struct place){-1, ""}, NULL, value,
                    length) &&
        chmod(d->file, S_IRUSR | S_IWUSR) == 0)
        return true;
    text_message("cannot write %s: %s", d->file, strerror(errno));
    draft_end(d, false);
    return false;
}

/* Unlike SIG_IGN, a handler is not inherited by the editor. */
static void do_nothing(int number)
{
    (void)number;
}

bool draft_edit(const struct draft *d)
{
    static const int quiet[] = {SIGINT, SIGQUIT, SIGCHLD}; /* the keys belong to the editor */
    enum { QUIET_COUNT = sizeof(quiet) / sizeof(quiet[0]) };
    struct sigaction saved[QUIET_COUNT], nothing = {.sa_handler = do_nothing};
    const char *editor = variable_or("EDITOR", variable_or("VISUAL", "vi"));
    char shell[] = "sh", dash_c[] = "-c";
    char *script = memory_join("trap : INT QUIT; ", editor, " \"$1\"");
    char *const argv[] = {shell, dash_c, script, shell, d->file, NULL};
    pid_t pid;
    int status = 0;
    for (size_t i = 0; i < QUIET_COUNT; i++)
        sigaction(quiet[i], &nothing, &saved[i]);
    int error = posix_spawn(&pid, "/bin/sh", NULL, NULL, argv, environ);
    while (error == 0 && waitpid(pid, &status, 0) < 0)
        error = errno == EINTR ? 0 : errno;
    for (size_t i = 0; i < QUIET_COUNT; i++)
        sigaction(quiet[i], &saved[i], NULL);
    free(script);
    if (error != 0)
        text_message("cannot run the editor: %s", strerror(error));
    else if (status != 0)
        text_message("the editor '%s' failed; nothing was written", editor);
    return error == 0 && status == 0;
}

void draft_end(struct draft *d, bool keep)
{
    for (size_t i = 0; i < DRAFT_SIGNALS_COUNT; i++)
        sigaction(ending[i], &d->saved[i], NULL);
    if (keep)
        fputs(notice, stderr);
    else if (unlink(d->file) == 0 || errno == ENOENT)
        (void)rmdir(d->directory); /* other files that the user saved there stay */
    free(d->directory);
    free(d->file);
}
