/* history.c - see history.h. */
#define _GNU_SOURCE
#include "tools/coordctl/shell/history.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/common/memory.h"

static FILE *open_file(void)
{
    const char *name = getenv("COORD_HISTORY"), *home = getenv("HOME");
    if (name == NULL && home == NULL)
        return NULL;
    char *path =
        name != NULL ? memory_join(name, "", "") : memory_join(home, "/", ".coordctl_history");
    int fd = open(path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    free(path);
    if (fd < 0)
        return NULL;
    struct stat about;
    FILE *file = fstat(fd, &about) == 0 && S_ISREG(about.st_mode) ? fdopen(fd, "a+") : NULL;
    if (file != NULL)
        (void)flock(fd, LOCK_EX);
    else
        close(fd);
    return file;
}

void history_file_append(const char *line, size_t length)
{
    FILE *file = open_file();
    if (file == NULL)
        return;
    fprintf(file, "%.*s\n", (int)length, line);
    fclose(file);
}

void history_file_read(void (*each)(void *context, const char *line), void *context)
{
    FILE *file = open_file();
    if (file == NULL)
        return;
    char *ring[HISTORY_LINES_MAX] = {NULL}, *line = NULL;
    size_t count = 0, capacity = 0;
    for (; getline(&line, &capacity, file) > 0; count++) {
        free(ring[count % HISTORY_LINES_MAX]);
        ring[count % HISTORY_LINES_MAX] = memory_copy(line, strcspn(line, "\n"));
    }
    free(line);
    size_t first = count > HISTORY_LINES_MAX ? count - HISTORY_LINES_MAX : 0;
    if (first > 0 && feof(file) && ftruncate(fileno(file), 0) == 0)
        for (size_t i = first; i < count; i++)
            fprintf(file, "%s\n", ring[i % HISTORY_LINES_MAX]);
    fclose(file);
    for (size_t i = first; i < count; i++) {
        each(context, ring[i % HISTORY_LINES_MAX]);
        free(ring[i % HISTORY_LINES_MAX]);
    }
}
