/* store.h - the directory of `coordctl cert`: ca/, member-N/, a folder for each user, and crl.pem.
 * The members' folders get copies of crl.pem, and in a Byzantine cell of members.pem. Errors are as
 * in cert.h. */
#ifndef COORD_CERT_STORE_H
#define COORD_CERT_STORE_H

#include <linux/limits.h>
#include <stddef.h>

#include "libcoord/cert/cert.h"

struct cert_entry {
    char *folder; /* owned */
    struct cert_info info;
    char *damage; /* owned; why `info` is empty, or NULL */
};

struct cert_store {
    const char *dir; /* borrowed */
    char ca[PATH_MAX], crl[PATH_MAX];
    int lock;                   /* owned; commands on one directory run one at a time */
    struct cert_entry *entries; /* owned; the folders at or below `dir` when it was opened */
    size_t count;
    bool byzantine; /* the members' kind; the maker of a new directory sets it */
    char why[CERT_WHY_BYTES];
};

/* cert_store_close follows in any case. */
bool cert_store_open(struct cert_store *s, const char *dir, bool create);
void cert_store_close(struct cert_store *s);

/* NULL, or why a user cannot have this name. */
const char *cert_check_user_name(const char *name);
/* A name is "ca", "member-N" or a user's. NULL if it has no folder. */
const struct cert_entry *cert_store_find(const struct cert_store *s, const char *name);

struct cert_order {
    uint32_t days;       /* 0: the default */
    bool new_key;        /* for a member of a Byzantine cell, which otherwise keeps its key */
    bool is_operator;    /* an operator whose folder exists stays one without this */
    bool readmit;        /* the name may be a revoked one */
    const char *request; /* NULL, or the file with a member's or user's own key */
};
/* Makes or replaces the certificate of a name. The CA keeps its key. A revoked name is refused
 * without `readmit` or `new_key`, also if its folder is gone. */
bool cert_store_issue(struct cert_store *s, const char *name, const struct cert_order *order,
                      char ret_folder[PATH_MAX]);

enum cert_visit {
    CERT_COUNT,
    CERT_COUNT_UNREVOKED,
    CERT_REVOKE,
    CERT_REVOKE_OLD_KEYS, /* leaves out those with a key that members.pem names */
};
/* Counts the certificates ever issued for a name, and revokes them if asked. */
bool cert_store_issued(struct cert_store *s, const char *name, enum cert_visit visit,
                       uint32_t *ret_count);

/* ---- byzantine/members.c ---- */

/* What only one kind of cell allows. */
enum cert_wish {
    WISH_MEMBER,
    WISH_OPERATOR,
    WISH_NEW_KEY,
    WISH_OLD_KEYS,
    WISH_RENEWAL,
    WISH_REQUEST
};
bool cert_store_allows(struct cert_store *s, enum cert_wish wish, const char *name);
/* Writes members.pem into the directory and into each member's folder. A member whose folder was
 * moved away keeps the key that the old file names. */
bool cert_store_pin(struct cert_store *s);
bool cert_store_is_pinned(const struct cert_store *s);
bool cert_store_pins_key(struct cert_store *s, const char *cert_file, bool *ret);
bool cert_store_fit_key(struct cert_store *s, const char *name, const struct cert_entry *old,
                        bool new_key, struct cert_spec *spec);

/* ---- byzantine/request.c ---- */

/* Checks that the member may have the key of order->request, and makes the store a Byzantine
 * cell's. Counts the other members that have no key yet. */
bool cert_store_admits(struct cert_store *s, const char *name, const struct cert_order *order,
                       uint32_t *ret_missing_count);

/* ---- byzantine/users.c ---- */

/* Checks spec->request. Without one, a user who made their own key keeps it. */
bool cert_store_fit_user_key(struct cert_store *s, const char *name, const struct cert_entry *old,
                             struct cert_spec *spec);
/* Returns whether this folder of the CA is that of a user who made their own key. */
bool cert_has_own_key(const char *folder);
/* Copies a user's request into their folder, which marks the key as their own. */
bool cert_keep_request(const char *request, const char *folder, char why[CERT_WHY_BYTES]);

#endif
