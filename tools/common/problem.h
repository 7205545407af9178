/* problem.h - the reason why a version was not rendered. The caller decides when to print it. */
#ifndef COMMON_PROBLEM_H
#define COMMON_PROBLEM_H

#include <stdbool.h>

enum { PROBLEM_BYTES = 2048 }; /* longer text is cut */

struct problem {
    char text[PROBLEM_BYTES];
};

/* Both return false. The second describes errno. */
__attribute__((format(printf, 2, 3))) bool problem_set(struct problem *p, const char *format, ...);
bool problem_errno(struct problem *p, const char *action, const char *name);

#endif
