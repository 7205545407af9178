/* tls_members.c - the setting tls_members; see tls_names.h. It calls no OpenSSL function. */
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/contract/member.h"
#include "coordd/daemon/tls_names.h"

#define MEMBER_PREFIX "coord-member-"
#define BLANKS        " \t\r\n"

/* Reads a member id and advances *text. Returns 0 if the text does not begin with one. */
static uint32_t read_id(const char **text)
{
    char *end;
    if (**text < '1' || **text > '9')
        return 0;
    unsigned long id = strtoul(*text, &end, 10);
    *text = end;
    return id <= CELL_ID_MAX ? (uint32_t)id : 0;
}

/* Reads one ID=NAME. Returns the rest of the text, or NULL on a syntax error. */
static const char *read_member(const char *at, struct tls_member *m)
{
    m->id = *at == '*' ? TLS_ANY_MEMBER : read_id(&at);
    at += m->id == TLS_ANY_MEMBER;
    at += strspn(at, BLANKS);
    if (m->id == 0 || *at++ != '=')
        return NULL;
    at += strspn(at, BLANKS);
    size_t length = strspn(at, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.");
    if (length == 0 || length >= sizeof m->name || strchr("," BLANKS, at[length]) == NULL)
        return NULL;
    bool is_absolute = length > 1 && at[length - 1] == '.'; /* certificates have no final dot */
    (void)snprintf(m->name, sizeof m->name, "%.*s", (int)length - is_absolute, at);
    at += length + strspn(at + length, BLANKS);
    return at + (*at == ',');
}

static const struct tls_member *find_member(const struct tls_members *members, uint32_t id)
{
    for (uint32_t i = 0; i < members->count; i++)
        if (members->list[i].id == id)
            return &members->list[i];
    return NULL;
}

bool tls_members_parse(const char *text, struct tls_members *ret, char why[TLS_WHY_BYTES])
{
    struct tls_members all = {.count = 0};
    while (*(text += strspn(text, BLANKS)) != '\0') {
        struct tls_member m;
        const char *rest = read_member(text, &m);
        if (rest == NULL) {
            (void)snprintf(why, TLS_WHY_BYTES, "tls_members: expected ID=DNS-NAME, not '%.64s'",
                           text);
            return false;
        }
        if (find_member(&all, m.id) != NULL) {
            (void)snprintf(why, TLS_WHY_BYTES, "tls_members: the id %.*s is used twice",
                           (int)strcspn(text, "=" BLANKS), text);
            return false;
        }
        if (all.count == TLS_MEMBERS_MAX) {
            (void)snprintf(why, TLS_WHY_BYTES, "tls_members: more than %d names", TLS_MEMBERS_MAX);
            return false;
        }
        all.list[all.count++] = m;
        text = rest;
    }
    *ret = all;
    return true;
}

bool tls_members_equal(const struct tls_members *a, const struct tls_members *b)
{
    bool equal = a->count == b->count;
    for (uint32_t i = 0; equal && i < a->count; i++)
        equal = a->list[i].id == b->list[i].id && strcmp(a->list[i].name, b->list[i].name) == 0;
    return equal;
}

bool tls_member_name(const struct tls_members *members, uint32_t id, char ret[TLS_NAME_BYTES])
{
    const struct tls_member *m = find_member(members, id);
    if (m == NULL)
        m = find_member(members, TLS_ANY_MEMBER);
    if (m != NULL) {
        memcpy(ret, m->name, TLS_NAME_BYTES);
        return true;
    }
    if (members->count == 0)
        (void)snprintf(ret, TLS_NAME_BYTES, MEMBER_PREFIX "%u", id);
    return members->count == 0;
}

uint32_t tls_member_named(const struct tls_members *members, const char *dns, uint32_t wanted)
{
    for (const struct tls_member *m = members->list; m < members->list + members->count; m++) {
        if ((wanted == 0 || m->id == wanted || m->id == TLS_ANY_MEMBER) &&
            strcasecmp(m->name, dns) == 0)
            return wanted != 0 ? wanted : m->id;
    }
    if (members->count > 0 || strncmp(dns, MEMBER_PREFIX, strlen(MEMBER_PREFIX)) != 0)
        return 0;
    dns += strlen(MEMBER_PREFIX);
    uint32_t id = read_id(&dns);
    return *dns == '\0' && (wanted == 0 || id == wanted) ? id : 0;
}
