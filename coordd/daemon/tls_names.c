/* tls_names.c - see tls_names.h. */
#define _GNU_SOURCE
#include "coordd/daemon/tls_names.h"

#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>

/* Returns whether the text, which is valid UTF-8, has a control character: C0, DEL or C1. */
static bool has_control(const unsigned char *text, int length)
{
    for (int i = 0; i < length; i++) {
        if (text[i] < 0x20 || text[i] == 0x7f || (i > 0 && text[i - 1] == 0xc2 && text[i] < 0xa0))
            return true;
    }
    return false;
}

static const char *copy_name(const ASN1_STRING *string, char ret[TLS_NAME_BYTES])
{
    unsigned char *text = NULL;
    const char *error = NULL;
    int length = ASN1_STRING_to_UTF8(&text, string);
    if (length <= 0)
        error = "has an empty or unreadable name";
    else if (length >= TLS_NAME_BYTES)
        error = "has a name that is too long: the limit is 255 bytes";
    else if (has_control(text, length))
        error = "has a name with control characters";
    else
        (void)snprintf(ret, TLS_NAME_BYTES, "%.*s", length, (const char *)text);
    OPENSSL_free(text);
    return error;
}

static bool has_name(const X509 *cert, const char *dns)
{
    const unsigned exactly = X509_CHECK_FLAG_NO_WILDCARDS | X509_CHECK_FLAG_NEVER_CHECK_SUBJECT;
    return X509_check_host((X509 *)(uintptr_t)cert, dns, 0, exactly, NULL) == 1;
}

bool tls_names_byzantine(const X509 *cert)
{
    return has_name(cert, "coord-byzantine");
}

uint32_t tls_member_of(const struct tls_members *members, const X509 *cert, uint32_t wanted)
{
    if (tls_names_byzantine(cert) != members->byzantine)
        return 0;
    GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
    uint32_t id = 0;
    for (int i = 0; id == 0 && i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        char dns[TLS_NAME_BYTES];
        if (name->type == GEN_DNS && copy_name(name->d.dNSName, dns) == NULL)
            id = tls_member_named(members, dns, wanted);
    }
    GENERAL_NAMES_free(names);
    return id;
}

static const char *copy_common_name(const X509 *cert, char ret[TLS_NAME_BYTES])
{
    const X509_NAME *subject = X509_get_subject_name(cert);
    int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (at < 0)
        return "has no name: it needs one URI or a CN";
    if (X509_NAME_get_index_by_NID(subject, NID_commonName, at) >= 0)
        return "has several CNs: it needs exactly one";
    return copy_name(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)), ret);
}

static const char *copy_user_name(const X509 *cert, char ret[TLS_NAME_BYTES])
{
    GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
    const char *error = NULL;
    int uris = 0;
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type == GEN_URI)
            error = ++uris == 1 ? copy_name(name->d.uniformResourceIdentifier, ret)
                                : "has several URIs: only one can be its name";
    }
    GENERAL_NAMES_free(names);
    return uris == 0 ? copy_common_name(cert, ret) : error;
}

static const char *check_user_name(const char *name)
{
    const char *colon = strchr(name, ':');
    if (strcmp(name, "anonymous") == 0 || strcmp(name, "known") == 0 ||
        strcmp(name, "anyone") == 0 || strncmp(name, "member:", strlen("member:")) == 0 ||
        strncmp(name, "uid:", strlen("uid:")) == 0)
        return "has a reserved name (member:N, uid:N, anonymous, known, anyone)";
    if (colon != NULL && strncmp(colon, "://", strlen("://")) != 0)
        return "has a name with a ':' but without '//', which is reserved";
    return NULL;
}

static const char *name_operator(char name[TLS_NAME_BYTES])
{
    static const char prefix[] = "operator:";
    size_t length = strlen(name);
    if (length + sizeof prefix > TLS_NAME_BYTES)
        return "has a name that is too long: the limit for an operator is 246 bytes";
    memmove(name + strlen(prefix), name, length + 1);
    memcpy(name, prefix, sizeof prefix - 1);
    return NULL;
}

const char *tls_principal_of(const struct tls_members *members, const X509 *cert,
                             char ret[TLS_NAME_BYTES])
{
    uint32_t id = tls_member_of(members, cert, 0);
    if (id != 0) {
        (void)snprintf(ret, TLS_NAME_BYTES, "member:%u",
                       tls_member_of(members, cert, TLS_ANY_MEMBER) != 0 ? 0 : id);
        return NULL;
    }
    const char *error = copy_user_name(cert, ret);
    if (error == NULL)
        error = check_user_name(ret);
    if (error == NULL && tls_names_byzantine(cert))
        error = "belongs to a member of a Byzantine cell, but not to a member of this cell";
    if (error == NULL && members->byzantine && has_name(cert, "coord-operator"))
        error = name_operator(ret);
    return error;
}
