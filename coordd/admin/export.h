/* export.h - `coordd export`: writes a subtree of a backup in the format of `coordctl export`. */
#ifndef COORD_ADMIN_EXPORT_H
#define COORD_ADMIN_EXPORT_H

/* Writes to standard output, and returns the exit status. */
int export_run(const char *backup, const char *path);

#endif
