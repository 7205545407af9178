/* main.c - coord-witness: the witness of programs that cannot run themselves as one. */
#include <stdio.h>

#include "libcoord/src/witness/witness.h"

enum { EXIT_USAGE = 2 };

int main(int argc, char **argv)
{
    witness_main(argc, argv);
    (void)fputs(WITNESS_PROGRAM " " COORD_VERSION_STRING ": libcoord starts this program for a "
                                "session with the flag COORD_WITNESS\n",
                stderr);
    return EXIT_USAGE;
}
