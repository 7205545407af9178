/* loan.c - see loan.h. */
#define _GNU_SOURCE
#include "coordd/admin/loan.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <unistd.h>

#include "coordd/admin/cell_files.h"

#define LOAN_FILE "recovering"

enum { LOOK_MS = 50, LOOKS_MAX = 300 };

int loan_begin(const char *dir)
{
    if (!cell_file_exists(dir, CELL_FILE_SEATED) || !cell_is_locked(dir))
        return -1;
    int loan = open(cell_file_path(dir, LOAN_FILE).text, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (loan < 0 || flock(loan, LOCK_EX) != 0)
        return loan;
    for (int i = 0; i < LOOKS_MAX && cell_file_exists(dir, LOAN_FILE) && cell_is_locked(dir); i++)
        (void)poll(NULL, 0, LOOK_MS);
    return loan;
}

bool loan_was_refused(const char *dir)
{
    return !cell_file_exists(dir, LOAN_FILE);
}

void loan_end(const char *dir, int loan)
{
    if (loan < 0)
        return;
    (void)cell_file_delete(dir, LOAN_FILE);
    (void)close(loan);
}

bool loan_is_wanted(const char *dir, bool refuses)
{
    int fd = open(cell_file_path(dir, LOAN_FILE).text, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool is_wanted = flock(fd, LOCK_SH | LOCK_NB) != 0;
    (void)close(fd);
    if (refuses)
        (void)cell_file_delete(dir, LOAN_FILE);
    return is_wanted && !refuses;
}
