/* tab.h - what the Tab key inserts or lists. */
#ifndef COORDCTL_SHELL_TAB_H
#define COORDCTL_SHELL_TAB_H

#include "tools/coordctl/cli/complete.h"

/* Returns the text to insert after `line`, which the caller frees; `next` is the character under
 * the cursor. *ret has the candidates. */
char *tab_complete(const struct complete_scope *scope, const char *line, char next,
                   struct completion *ret);
/* Whether completing `line` cannot make a command change another node or value: the word is the
 * name of a command or option, or the last word of a command that only reads. `next` is the key
 * after the tab. */
bool tab_is_harmless(const char *line, char next);
/* Prints the last components of the candidates in columns, at most one screen of them. */
void tab_list(const struct completion *c, FILE *out);

#endif
