/* coordd_main.h - the whole program, for main.c and for test programs that replace
 * one of its parts. */
#ifndef COORD_MAIN_COORDD_MAIN_H
#define COORD_MAIN_COORDD_MAIN_H

#include "coordd/host/load.h"

/* The parts that are shipped. No option or setting changes them. */
struct host_parts coordd_parts(void);
/* Returns the exit status. */
int coordd_main(int argc, char **argv, const struct host_parts *parts);

#endif
