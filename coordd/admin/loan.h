/* loan.h - `coordd recover` borrows the directory of a running seat on disk, because a pod cannot
 * stop its server. The command locks a file there, so the loan ends even if it is killed. */
#ifndef COORD_ADMIN_LOAN_H
#define COORD_ADMIN_LOAN_H

#include <stdbool.h>

/* Asks a seat's server for its directory, and waits for a limited time until the server has closed
 * it, or has refused. Returns a descriptor for loan_end. Returns -1 if the directory is not a
 * locked seat's, or the loan's file cannot be opened. */
int loan_begin(const char *dir);
/* Returns whether the server has refused the loan because it has a leader. Call this only while
 * holding a descriptor from loan_begin. */
bool loan_was_refused(const char *dir);
void loan_end(const char *dir, int loan);
/* Returns whether a command wants to borrow the directory; the server calls this. With `refuses`,
 * the command gets a refusal and the result is false. */
bool loan_is_wanted(const char *dir, bool refuses);

#endif
