/* tab.c - see tab.h. */
#define _GNU_SOURCE
#include "tools/coordctl/shell/tab.h"

#include <glob.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"
#include "tools/common/width.h"
#include "tools/coordctl/shell/screen.h"
#include "tools/coordctl/shell/words.h"

static void offer_files(const char *typed, struct completion *c)
{
    const char *equals = typed[0] == '-' ? strchr(typed, '=') : NULL;
    const char *name = equals != NULL ? equals + 1 : typed, *home = getenv("HOME");
    if (home != NULL && home[0] == '/' && strncmp(name, "~/", 2) == 0)
        name++;
    else
        home = "";
    char *head = memory_copy(typed, (size_t)(name - typed)), *file = memory_join(home, name, "");
    char *literal = words_quote(file, 0), *pattern = memory_join(literal, "*", "");
    glob_t found = {0};
    if (glob(pattern, GLOB_MARK, NULL, &found) == 0 && found.gl_pathc <= COMPLETE_COUNT_MAX)
        for (size_t i = 0; i < found.gl_pathc; i++)
            completion_offer(c, typed, head,
                             found.gl_pathv[i] + strnlen(found.gl_pathv[i], strlen(home)));
    globfree(&found);
    free(pattern);
    free(literal);
    free(file);
    free(head);
}

/* Of whole characters. */
static size_t common_length(const struct completion *c)
{
    const char *first = c->words[0];
    size_t length = strlen(first);
    for (size_t i = 1; i < c->count; i++)
        while (strncmp(first, c->words[i], length) != 0 || ((uint8_t)first[length] & 0xc0) == 0x80)
            length--;
    return length;
}

static char *insertion(const struct words *w, const struct completion *c, char next)
{
    size_t typed = strlen(w->last), length = common_length(c);
    char *rest = memory_copy(c->words[0] + typed, length - typed);
    char *quoted = words_quote(rest, w->open_quote);
    bool ends = c->count == 1 && c->words[0][length - 1] != '/' && (next == '\0' || next == ' ');
    const char closing[] = {w->open_quote, '\0'};
    char *text = memory_join(quoted, ends ? closing : "", ends && next == '\0' ? " " : "");
    free(quoted);
    free(rest);
    return text;
}

char *tab_complete(const struct complete_scope *scope, const char *line, char next,
                   struct completion *ret)
{
    struct words w;
    *ret = (struct completion){0};
    (void)words_split(&w, line); /* the line is unfinished */
    if (w.last != NULL && w.last_role == ROLE_ARGUMENT) {
        if (w.count == 0 || w.list[w.count - 1] != w.last)
            w.list[w.count++] = w.last;
        complete_words(scope, w.count, w.list, ret);
    }
    if (w.last != NULL && (ret->wants_files || w.last_role != ROLE_ARGUMENT))
        offer_files(w.last, ret);
    char *text = w.last != NULL && ret->count > 0 ? insertion(&w, ret, next) : memory_copy("", 0);
    words_release(&w);
    return text;
}

bool tab_is_harmless(const char *line, char next)
{
    static const char *const readers[] = {"cd", "get", "ls", "stat", "tree"};
    struct words w;
    (void)words_split(&w, line); /* the line is unfinished */
    bool harmless = false;
    if (w.count > 0 && w.last == w.list[w.count - 1]) {
        const char *typed = line + w.starts[w.count - 1];
        harmless =
            w.open_quote == 0 && (w.count == 1 || (strncmp(typed, "--", 2) == 0 &&
                                                   typed[2] != '\0' && strchr(typed, '=') == NULL));
        for (int i = 0; i < w.count - 1; i++)
            harmless &= strcmp(w.list[i], "--") != 0;
        for (size_t i = 0; i < sizeof(readers) / sizeof(readers[0]); i++)
            harmless |= strcmp(w.list[0], readers[i]) == 0 && (next == '\r' || next == '\n');
    }
    words_release(&w);
    return harmless;
}

void tab_list(const struct completion *c, FILE *out)
{
    const char *slash = memrchr(c->words[0], '/', common_length(c));
    size_t skipped = slash != NULL ? (size_t)(slash + 1 - c->words[0]) : 0, widest = 2;
    for (size_t i = 0; i < c->count; i++) {
        size_t width = width_of(c->words[i] + skipped, strlen(c->words[i]) - skipped) + 2;
        widest = width > widest ? width : widest;
    }
    struct screen screen = screen_size();
    size_t columns = 1 + (screen.columns > widest ? (screen.columns - widest) / widest : 0);
    size_t room = columns * (screen.rows > 2 ? screen.rows - 2 : 1);
    for (size_t i = 0; i < c->count && i < room; i++) {
        const char *name = c->words[i] + skipped;
        if ((i + 1) % columns == 0 || i + 1 == c->count)
            fprintf(out, "%s\n", name);
        else
            fprintf(out, "%s%*s", name, (int)(widest - width_of(name, strlen(name))), "");
    }
    if (c->count > room)
        fprintf(out, "and %zu more\n", c->count - room);
}
