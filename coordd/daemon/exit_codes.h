/* exit_codes.h - the exit statuses of a server, for scripts and for `coordd dev`. */
#ifndef COORD_DAEMON_EXIT_CODES_H
#define COORD_DAEMON_EXIT_CODES_H

#include "coordd/daemon/listen.h"

enum coordd_exit {
    COORDD_EXIT_OK = 0,
    COORDD_EXIT_OTHER = 1,
    COORDD_EXIT_USAGE = 2,
    COORDD_EXIT_PORT_TAKEN = 10,
    COORDD_EXIT_NOT_INITIALISED = 11,
    COORDD_EXIT_FOREIGN = 12, /* the directory holds a database that is not ours */
    COORDD_EXIT_CORRUPT = 13,
    COORDD_EXIT_LOCKED = 14,     /* another process has the directory */
    COORDD_EXIT_MISMATCH = 15,   /* another cell's or member's directory */
    COORDD_EXIT_DISK = 16,       /* a disk error; what is durable is not known */
    COORDD_EXIT_FULL = 17,       /* the disk has too little space at the start */
    COORDD_EXIT_EXISTS = 18,     /* init, join: initialised already */
    COORDD_EXIT_HALTED = 19,     /* going on would have been unsafe */
    COORDD_EXIT_REMOVED = 20,    /* this member was removed from the cell */
    COORDD_EXIT_TLS = 21,        /* the files in tls_dir are unusable */
    COORDD_EXIT_NO_ADDRESS = 22, /* the machine does not have the listen address (yet) */
    COORDD_EXIT_DENIED = 23,     /* the directory or a file has the wrong owner or mode */
    COORDD_EXIT_DISK_HUNG = 24,  /* a disk operation did not return */
    COORDD_EXIT_REFUSED = 25,    /* join: the cell refused the token or the address */
    COORDD_EXIT_NO_CELL = 26,    /* join: no leader answered in time */
};

int exit_for_rpc(enum rpc_result result);

#endif
