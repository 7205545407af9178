/* cert.h - makes, reads and revokes X.509 certificates with P-256 keys.
 *
 * A certificate lives in a folder of mode 0700: ca.pem, cert.pem and key.pem (0600). A file gets
 * its name only when it is complete and synced. A CA's folder also keeps a copy of each certificate
 * that it signed, in issued/. Names are not checked here. A function that returns false has written
 * a sentence to `why`. */
#ifndef COORD_CERT_H
#define COORD_CERT_H

#include <stdbool.h>
#include <stdint.h>

enum {
    CERT_WHY_BYTES = 1024,
    CERT_NAME_BYTES_MAX = 255,
    CERT_ALT_NAMES_MAX = 4,
    CERT_CA_DAYS = 3650,
    CERT_DAYS = 400,
    CERT_DAY_SECONDS = 86400,
    CERT_BACKDATE_SECONDS = 3600,
    CERT_BYZANTINE_MEMBERS = 5,
    CERT_KEY_BYTES = 65, /* an uncompressed point of P-256 */
    CERT_PIN_BYTES = 32,
};

struct cert_spec {
    /* Not 0: a member's certificate. It is for servers too, and has the DNS names coord-member and
     * coord-member-N; the latter is also its CN. */
    uint32_t member;
    /* The member has the name coord-byzantine instead of coord-member. A client that would take one
     * server's word thus refuses it. */
    bool byzantine;
    bool is_operator;        /* a user with the DNS name coord-operator */
    const char *common_name; /* NULL: none */
    const char *dns[CERT_ALT_NAMES_MAX], *uris[CERT_ALT_NAMES_MAX];
    bool server;         /* serverAuth besides clientAuth */
    bool keep_key;       /* use the key of the folder's certificate; only a CA needs key.pem */
    const char *request; /* NULL, or a file whose key is used */
    int64_t not_before;  /* UNIX time; 0: an hour ago, for clocks that are behind */
    int64_t not_after;   /* UNIX time; 0: in CERT_DAYS or CERT_CA_DAYS */
};

/* Creates `folder` and its parents, or replaces its three files. With `ca_folder` NULL the result
 * is a CA, which needs a common_name. */
bool cert_issue(const char *ca_folder, const char *folder, const struct cert_spec *spec,
                char why[CERT_WHY_BYTES]);
/* Adds the certificate in `cert_file` to the revocation list `crl_file`, which need not exist. */
bool cert_revoke(const char *ca_folder, const char *cert_file, const char *crl_file,
                 char why[CERT_WHY_BYTES]);
/* Copies the list `crl_file`, if it exists, to crl.pem in `folder`. A crl.pem that is a link, or
 * holds anything but one list of this CA, is somebody else's and stays. */
bool cert_copy_list(const char *ca_folder, const char *crl_file, const char *folder,
                    char why[CERT_WHY_BYTES]);

struct cert_info {
    char name[CERT_NAME_BYTES_MAX + 1]; /* the first URI, else the CN; any bytes */
    uint32_t member;                    /* N of the DNS name coord-member-N; or 0 */
    bool is_ca, revoked;
    bool byzantine, is_operator;   /* as in cert_spec */
    int64_t not_before, not_after; /* the end is the earliest in the file */
    bool ends_with_ca;             /* that of an appended CA */
    int64_t ending_since;          /* the start of the certificate that ends first */
};
/* `crl_file` may be NULL or not exist. */
bool cert_read(const char *cert_file, const char *crl_file, struct cert_info *ret,
               char why[CERT_WHY_BYTES]);

/* The public key of the certificate in `cert_file`. It must be of P-256. */
bool cert_read_key(const char *cert_file, uint8_t ret[CERT_KEY_BYTES], char why[CERT_WHY_BYTES]);
bool cert_read_requested_key(const char *request, uint8_t ret[CERT_KEY_BYTES],
                             char why[CERT_WHY_BYTES]);
/* Writes request.pem for the folder's key.pem. Makes the folder and the key if they are missing. */
bool cert_request(const char *folder, char why[CERT_WHY_BYTES]);
/* Gets the SHA-256 of the SubjectPublicKeyInfo in the folder's certificate. It fails unless that is
 * the key of key.pem, because the CA could have certified a key of its own. */
bool cert_read_pin(const char *folder, uint8_t ret[CERT_PIN_BYTES], char why[CERT_WHY_BYTES]);
/* A members.pem pins the keys of a Byzantine cell: five public keys, that of member 1 first. */
bool cert_read_members(const char *file, uint8_t ret[CERT_BYZANTINE_MEMBERS][CERT_KEY_BYTES],
                       char why[CERT_WHY_BYTES]);

/* N if `name` is `prefix` and the number N; else 0. */
uint32_t cert_member_number(const char *name, const char *prefix);

#endif
