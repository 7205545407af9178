/* owner.h - lets root write a data directory as the user whose server runs on it.
 *
 * The files then have the right owner from their creation, also after a crash. Writing as that
 * user is also meant to keep a link in the directory from redirecting root's writes. */
#ifndef COORD_ADMIN_OWNER_H
#define COORD_ADMIN_OWNER_H

/* Until owner_leave, this thread writes as the owner of the member's files, else of the directory,
 * else of its parent. It keeps CAP_DAC_READ_SEARCH if it has that. Both functions do nothing unless
 * the user is root, and both keep errno. */
void owner_enter(const char *dir);
void owner_leave(void);

#endif
