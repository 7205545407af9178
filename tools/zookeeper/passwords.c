/* passwords.c - see passwords.h. */
#define _GNU_SOURCE
#include "tools/zookeeper/passwords.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"

bool passwords_read(const char *path, size_t count_max, struct passwords *ret, char *why)
{
    *ret = (struct passwords){.lines = check_calloc(count_max, sizeof *ret->lines)};
    enum err e = settings_read_text(path, &ret->text, why);
    char *rest = ret->text;
    for (unsigned number = 1; e == ERR_OK && *rest != '\0'; number++) {
        char *line = rest, *end = line + strcspn(line, "\r\n");
        rest = end + (end[0] != '\0') + (end[0] == '\r' && end[1] == '\n');
        *end = '\0';
        char first = line[strspn(line, " \t")];
        if (strchr(line, ':') == NULL) {
            if (first != '\0' && first != '#')
                e = settings_refuse(why, "%.400s:%u: expected USER:PASSWORD", path, number);
        } else if (ret->count == count_max) {
            e = settings_refuse(why, "%.400s has more than %zu lines", path, count_max);
        } else {
            ret->lines[ret->count++] = line;
        }
    }
    return e == ERR_OK;
}

const char *passwords_find(const struct passwords *p, struct slice user)
{
    for (size_t i = 0; i < p->count; i++) {
        const char *line = p->lines[i] + strspn(p->lines[i], " \t");
        if (line[0] != '#' && slice_equal(slice_of(line, strcspn(line, ":")), user))
            return line + user.length + 1;
    }
    return NULL;
}

void passwords_release(struct passwords *p)
{
    for (size_t i = 0; i < p->count; i++)
        explicit_bzero(p->lines[i], strlen(p->lines[i]));
    free(p->lines);
    free(p->text);
    *p = (struct passwords){0};
}
