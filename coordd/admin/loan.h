/* loan.h - `coordd recover` borrows the directory of a running seat, because a pod cannot stop its
 * server. The command holds a lock on a file there, so the loan ends even if it is killed. */
#ifndef COORD_ADMIN_LOAN_H
#define COORD_ADMIN_LOAN_H

#include <stdbool.h>

/* Waits for a limited time until a seat's server has closed the directory, or has refused. Returns
 * a descriptor for loan_end, or -1 if there is no such server. */
int loan_begin(const char *dir);
/* Returns whether the server has refused the loan because it has a leader. Call this between
 * loan_begin and loan_end. */
bool loan_was_refused(const char *dir);
void loan_end(const char *dir, int loan);
/* Tells the server whether a command wants to borrow the directory. With `refuses`, the command
 * gets a refusal and the result is false. */
bool loan_is_wanted(const char *dir, bool refuses);

#endif
