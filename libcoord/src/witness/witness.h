/* witness.h - the process beside a session's holder that reports the holder's death to the cell:
 *
 *   PROGRAM --coord-witness PIPE HOLDER
 *
 * PIPE and HOLDER are file descriptors; HOLDER is a pidfd. The pipe carries one struct
 * witness_brief with its text, and then notes (enum witness_note). The witness reports only when
 * the kernel says that the whole holder has ended, and every command that started is dead. With
 * `awaits_orphans`, it also waits for the subprocesses that it can find (orphans.h). A closed pipe
 * proves nothing. */
#ifndef LIBCOORD_WITNESS_H
#define LIBCOORD_WITNESS_H

#include "libcoord/src/inner.h"

#define WITNESS_ARGUMENT "--coord-witness"
#define WITNESS_PROGRAM  "coord-witness"
enum {
    WITNESS_ARGUMENTS = 4,
    WITNESS_VERSION = 1, /* of the pipe's format; a witness of another version exits */
    WITNESS_TEXT_BYTES_MAX = 16 * 1024, /* more than the longest endpoints and path */
};

/* The notes on the pipe. The holder writes STARTS before it spawns a guardian. DEAD comes from the
 * guardian, or from the holder if the guardian did not start, or ended without reporting its
 * command's exit. ENDPOINTS is followed, in the same atomic write, by a string with a NUL, which
 * replaces the endpoints of the brief. GUARDIAN is followed by a guardian's pid: if that guardian
 * dies, the witness kills what is left of its command. */
enum witness_note {
    WITNESS_COMMAND_STARTS = '+',
    WITNESS_COMMAND_DEAD = '-',
    WITNESS_ENDPOINTS = '@',
    WITNESS_GUARDIAN = '#',
};

/* The first message on the pipe. Five strings follow it, each with a NUL: the endpoints, the TLS
 * folder, the server name, the cell's name and the origin of orphans. The last is empty or missing
 * if orphans do not count. */
struct witness_brief {
    uint32_t version, text_bytes;
    uint64_t session;
    uint32_t ttl_ms;
    uint8_t secret[COORD_SECRET_BYTES];
    char cell[2 * CELL_ID_BYTES + 1];
};

/* ---- in the holder (holder.c) ---- */

struct witness;
/* Starts the process, which waits for its brief. An error has a detail. */
coord_error witness_start(bool awaits_orphans, struct witness **ret);
/* A flag of coord_session_options that is not public. It opens the session as witnessed without
 * starting a witness, so that witness_start_late can add one. */
#define WITNESS_MAY_START_LATE (UINT64_C(1) << 47)
/* Gives a witness to an open session that has this flag and runs no commands. It does nothing if
 * the session has one. If no witness starts, a dead holder's session lasts until its lease ends. */
void witness_start_late(struct coord_session *s, bool awaits_orphans);

/* These accept NULL, and need session.mutex. If a write fails, they dismiss the witness. */
void witness_brief(struct witness *w, struct coord_session *s);
void witness_update_endpoints(struct witness *w, struct coord_client *client);
void witness_note(struct witness *w, enum witness_note note);
/* Kills and reaps the process. If the signal is refused, it keeps the witness from reporting. */
void witness_dismiss(struct witness *w);

/* Returns the pipe's writing end for a guardian, or -1 if `w` is NULL. It is valid until
 * witness_free. */
int witness_pipe(const struct witness *w);
/* Dismisses the witness and frees it. In the child of a fork this only frees the memory. Accepts
 * NULL. */
void witness_free(struct witness *w);

/* ---- in the witness (witness.c) ---- */

/* Runs the witness and exits. It returns only if the arguments are not those of a witness. */
void witness_main(int argc, char **argv);

#endif
