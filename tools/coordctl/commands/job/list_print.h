/* list_print.h - prints the result of `job ls` on standard output, in each of its formats. */
#ifndef COORDCTL_COMMANDS_JOB_LIST_PRINT_H
#define COORDCTL_COMMANDS_JOB_LIST_PRINT_H

#include "tools/coordctl/commands/job/health.h"

struct job_list {
    const char *path;        /* borrowed from the arguments */
    struct listed_job *jobs; /* owned */
    size_t count;
    int64_t now_ms;
};

/* With `is_raw`, the table has no titles and no escapes. */
void job_list_print_table(const struct job_list *l, bool is_raw);
void job_list_print_json(const struct job_list *l);
void job_list_print_prometheus(const struct job_list *l);

#endif
