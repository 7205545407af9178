/* exit_codes.h - the exit statuses of coordd; docs/reference/exit-codes.md lists their causes. */
#ifndef COORD_DAEMON_EXIT_CODES_H
#define COORD_DAEMON_EXIT_CODES_H

#include "coordd/daemon/listen.h"

enum coordd_exit {
    COORDD_EXIT_OK = 0,
    COORDD_EXIT_OTHER = 1,
    COORDD_EXIT_USAGE = 2,
    COORDD_EXIT_PORT_TAKEN = 10,
    COORDD_EXIT_NOT_INITIALISED = 11,
    COORDD_EXIT_FOREIGN = 12, /* the database is not ours, or has another format */
    COORDD_EXIT_CORRUPT = 13,
    COORDD_EXIT_LOCKED = 14,     /* e.g. another process has the directory */
    COORDD_EXIT_MISMATCH = 15,   /* e.g. the data is of another cell, member or seat */
    COORDD_EXIT_DISK = 16,       /* a disk operation failed */
    COORDD_EXIT_FULL = 17,       /* too little disk space */
    COORDD_EXIT_EXISTS = 18,     /* the directory is initialised already */
    COORDD_EXIT_HALTED = 19,     /* going on would have been unsafe */
    COORDD_EXIT_REMOVED = 20,    /* this member was removed, or must give up its data */
    COORDD_EXIT_TLS = 21,        /* a certificate or key file is unusable */
    COORDD_EXIT_NO_ADDRESS = 22, /* e.g. no interface has the listen address (yet) */
    COORDD_EXIT_DENIED = 23,     /* e.g. a directory or file has the wrong owner or mode */
    COORDD_EXIT_DISK_HUNG = 24,  /* a disk operation did not return */
    COORDD_EXIT_REFUSED = 25,    /* e.g. a join was refused, or the old cell still runs */
    COORDD_EXIT_NO_CELL = 26,    /* join, cell: no answer came in time */
};

int exit_for_rpc(enum rpc_result result);

#endif
