/* hunks.h - the difference of two texts in the unified format. Pure. */
#ifndef COORDCTL_COMMANDS_DATA_HUNKS_H
#define COORDCTL_COMMANDS_DATA_HUNKS_H

/* With more added and removed lines, all from the first to the last difference is replaced. */
enum { HUNKS_EDITS_MAX = 2000 };

/* The hunks without a file header; "" for equal texts. The caller frees it. */
char *hunks_format(const char *before, const char *after);

#endif
