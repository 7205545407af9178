/* rights.c - see rights.h. */
#define _GNU_SOURCE
#include "tools/common/rights.h"

#include <grp.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/common/memory.h"
#include "tools/common/units.h"

static bool parse_mode(struct rights *r, const char *text, struct problem *why)
{
    size_t digits = strspn(text, "01234567");
    unsigned long mode = strtoul(text, NULL, 8);
    if (digits < 3 || text[digits] != '\0' || mode > ACCESSPERMS)
        return problem_set(why, "--mode '%s' is not an octal mode from 000 to 777", text);
    r->has_mode = true;
    r->mode = (uint32_t)mode;
    return true;
}

/* `known` is the id of that name, or NULL. As with chown, a name counts before a number. */
static bool parse_id(const char *text, const uint32_t *known, const char *kind, uint32_t *ret,
                     struct problem *why)
{
    uint64_t number = known != NULL ? *known : 0;
    if (known == NULL && (!units_parse_u64(text, &number) || number >= UINT32_MAX))
        return problem_set(why, "--owner: there is no %s '%s'", kind, text);
    *ret = (uint32_t)number;
    return true;
}

static bool parse_owner(struct rights *r, const char *text, struct problem *why)
{
    char *user = memory_join(text, "", ""), *group = user;
    (void)strsep(&group, ":");
    r->has_group = group != NULL;
    r->has_user = user[0] != '\0' || !r->has_group;
    const struct passwd *u = r->has_user ? getpwnam(user) : NULL;
    bool ok = !r->has_user || parse_id(user, u != NULL ? &u->pw_uid : NULL, "user", &r->user, why);
    if (ok && group != NULL) {
        const struct group *g = getgrnam(group);
        ok = parse_id(group, g != NULL ? &g->gr_gid : NULL, "group", &r->group, why);
    }
    free(user);
    return ok;
}

bool rights_parse(struct rights *r, const char *mode, const char *owner, struct problem *why)
{
    *r = (struct rights){0};
    return (mode == NULL || parse_mode(r, mode, why)) &&
           (owner == NULL || parse_owner(r, owner, why));
}

bool rights_give(const struct rights *r, int fd)
{
    struct stat s;
    if ((r->has_user || r->has_group) &&
        fchown(fd, r->has_user ? r->user : (uid_t)-1, r->has_group ? r->group : (gid_t)-1) != 0)
        return false;
    if (!r->has_mode)
        return true;
    if (fstat(fd, &s) != 0)
        return false;
    mode_t search = (r->mode & (S_IRGRP | S_IROTH)) >> 2;
    mode_t extra = S_ISDIR(s.st_mode) ? S_IRWXU | search | (s.st_mode & S_ISGID) : 0;
    return fchmod(fd, r->mode | extra) == 0;
}
