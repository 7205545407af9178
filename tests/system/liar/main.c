/* main.c - coordd-liar: every command of coordd, and `--liar N=KIND` among the options. */
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>

#include "coordd/host/exit_codes.h"
#include "coordd/main/coordd_main.h"
#include "libcoord/base/check.h"
#include "tests/system/liar/liar.h"

/* `dev` passes the plan to the members that it starts: five masks. */
#define PLAN_VARIABLE "COORD_LIAR_PLAN"

static bool add_lie(const char *text)
{
    if (text[0] < '1' || text[0] > '0' + BFT_MEMBERS || text[1] != '=')
        return false;
    for (enum lie lie = 0; lie < LIES_COUNT; lie++) {
        if (strcmp(text + 2, lie_names[lie]) == 0) {
            liar_plan[text[0] - '0'] |= 1u << lie;
            return true;
        }
    }
    return false;
}

static void share_plan(void)
{
    char *rest = getenv(PLAN_VARIABLE), text[BFT_MEMBERS * sizeof " 4294967295"] = "";
    for (uint32_t id = 1; id <= BFT_MEMBERS; id++) {
        if (rest != NULL)
            liar_plan[id] |= (uint32_t)strtoul(rest, &rest, 10);
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), " %u", liar_plan[id]);
    }
    CHECK(setenv(PLAN_VARIABLE, text, 1) == 0);
}

int main(int argc, char **argv)
{
    struct host_parts parts = coordd_parts();
    int kept = 1;
    if (argc == 2 && strcmp(argv[1], "kinds") == 0) {
        for (enum lie lie = 0; lie < LIES_COUNT; lie++)
            (void)puts(lie_names[lie]);
        return COORDD_EXIT_OK;
    }
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--liar") != 0) {
            argv[kept++] = argv[i];
        } else if (++i == argc || !add_lie(argv[i])) {
            (void)fputs("coordd-liar: --liar: expected N=KIND, with N from 1 to 5 and a KIND from "
                        "`coordd-liar kinds`\n",
                        stderr);
            return COORDD_EXIT_USAGE;
        }
    }
    argv[kept] = NULL;
    share_plan();
    parts.byzantine = liar_new;
    return coordd_main(kept, argv, &parts);
}
